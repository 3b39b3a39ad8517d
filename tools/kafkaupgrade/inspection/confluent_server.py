"""Recognizes Confluent Server, whose feature levels the planner cannot relate to Apache Kafka's releases."""

from __future__ import annotations

from collections.abc import Container

from kafkaproto.protocol.releases import METADATA_VERSION

_FEATURE = "confluent.metadata.version"

UNSUPPORTED_REASON = (
    f"this is Confluent Server, which has {_FEATURE} instead of {METADATA_VERSION}, so plan, check and apply cannot "
    "work; the gates ok-to-stop and health do"
)


def is_confluent_server(finalized_features: Container[str]) -> bool:
    """Return whether Confluent's feature takes the place of metadata.version among these features."""
    return _FEATURE in finalized_features and METADATA_VERSION not in finalized_features
