apiVersion: v2
name: split-roles
description: Two StatefulSets with one image tag and separate update strategies, and an unrelated one
version: 1.0.0
