"""Follows the guide for StatefulSets on real Kubernetes. docs/dev/kubernetes-test.md has the method."""
