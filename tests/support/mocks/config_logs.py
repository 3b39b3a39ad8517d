"""Writes configs into the log of a data directory."""

from __future__ import annotations

import socket
from typing import Any

from kafkaproto.messages import (
    IncrementalAlterConfigsRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet
from mockcontroller import MockController
from tests.support.mocks.config_requests import BROKER, CANARY, SET, TOPIC, Change, build_resource
from tests.support.mocks.feature_requests import build_feature_update
from tests.support.mocks.reporting_brokers import build_reporting_registration

STATIC_CONFIGS_CODEC = SchemaSet.bundled("static-configs")
PASSWORD_CONFIG = "listener.name.internal.ssl.key.password"
CONSTRAINTS_SOURCE = """
from kafkaproto.config.constraints import Constraint
from kafkaproto.config.validators import at_least

CONSTRAINTS = [
    Constraint("num.io.threads", 31, at_least(8)),
    Constraint("retention.ms", 31, at_least(1000), "topic"),
]
"""
VIOLATIONS = (
    "broker 1, static num.io.threads=3",
    "the default of all brokers, dynamic num.io.threads=4",
    "topic t, dynamic retention.ms=7",
)
"""The sample configs that violate those constraints from level 31, as the audit describes them."""


def exchange(mock: MockController, frame: bytes) -> bytes:
    """Send a request frame on a new connection, and return the response frame."""
    host, _, port = mock.bootstrap.rpartition(":")
    with socket.create_connection((host, int(port)), timeout=10) as client, client.makefile("rb") as stream:
        client.sendall(frame)
        length = stream.read(LENGTH_BYTES)
        return length + stream.read(int.from_bytes(length, "big"))


def send_request(mock: MockController, body: Message, version: int) -> Any:
    """Send a request with the static-configs schemas, and return the body of its response."""
    frame = STATIC_CONFIGS_CODEC.encode_request(body, version, correlation_id=1, client_id="broker")
    api_key = body.schema().api_key
    assert api_key is not None
    return STATIC_CONFIGS_CODEC.decode_response(exchange(mock, frame), api_key, version).body


def alter(mock: MockController, resource_type: int, name: str, *changes: Change) -> int:
    """Change the configs of one resource, and return the error code."""
    request = IncrementalAlterConfigsRequest(resources=[build_resource(resource_type, name, *changes)])
    (result,) = send_request(mock, request, version=1).responses
    return int(result.error_code)


def upgrade(mock: MockController, level: int, *, dry_run: bool = False) -> tuple[int, str]:
    """Set metadata.version, and return the error code and message."""
    response = send_request(mock, build_feature_update(("metadata.version", level), dry_run=dry_run), version=2)
    return response.error_code, response.error_message or ""


def add_sample_configs(mock: MockController) -> None:
    """Register two brokers, of which one reports static configs, and set topic, broker and cluster configs."""
    reporting = build_reporting_registration(1, ("num.io.threads", "3"), ("ssl.key.password", None))
    # Only version 6 of the registration carries static configs.
    assert send_request(mock, reporting, version=6).error_code == ErrorCode.NONE
    assert send_request(mock, build_reporting_registration(2), version=4).error_code == ErrorCode.NONE
    assert alter(mock, TOPIC, "t", ("retention.ms", "7", SET), ("cleanup.policy", "compact", SET)) == ErrorCode.NONE
    assert alter(mock, BROKER, "1", ("num.io.threads", "9", SET), (PASSWORD_CONFIG, CANARY, SET)) == ErrorCode.NONE
    assert alter(mock, BROKER, "", ("num.io.threads", "4", SET)) == ErrorCode.NONE
