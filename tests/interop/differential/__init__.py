"""Differential tests, which give the same seeded input to real Kafka and to this project (F1, D11, U1).

The ids refer to docs/dev/requirements.md.
"""
