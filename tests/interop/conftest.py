"""These tests run real Kafka."""

from tests.support.real_kafka.fixtures import *  # noqa: F403
