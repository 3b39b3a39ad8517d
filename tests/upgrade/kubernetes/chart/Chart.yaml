apiVersion: v2
name: kafka
description: Combined KRaft nodes in one StatefulSet, for the test of the guide
version: 1.0.0
