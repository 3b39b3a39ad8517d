"""Runs third-party Kafka clients in several languages against the mock (L4).

The ids refer to docs/dev/requirements.md.
"""
