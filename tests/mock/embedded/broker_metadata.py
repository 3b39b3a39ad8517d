"""Reads Metadata from the broker listener of an embedded mock."""

from __future__ import annotations

from kafkaproto.messages import (
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from tests.support.mocks.blocking_client import Client

ANY_PORT = "127.0.0.1:0"


def parse_port(server: str) -> int:
    _, _, port = server.rpartition(":")
    return int(port)


def request_metadata(server: str, *topics: str) -> MetadataResponse:
    """Return the Metadata response of the broker at that address."""
    requested_topics = [MetadataRequestTopic(name=name) for name in topics]
    with Client(parse_port(server)) as client:
        response = client.send(MetadataRequest(topics=requested_topics, allow_auto_topic_creation=False), version=12)
    assert isinstance(response, MetadataResponse)
    return response
