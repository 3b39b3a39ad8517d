apiVersion: v2
name: fixed-strategy
description: A StatefulSet without a value for its update strategy, whose pod is slow to shut down
version: 1.0.0
