"""Reproduces each bug on a Kafka node alone, without the mock, the proxy or the judge of ``every-fault``."""
