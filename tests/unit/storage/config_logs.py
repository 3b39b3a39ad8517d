"""Writes configs into the log of a data directory."""

from __future__ import annotations

import socket
from typing import Any

from kafkaproto.messages import (
    IncrementalAlterConfigsRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.sets import SchemaSet
from mockcontroller import MockController
from tests.unit.decisions.configs.reporting_brokers import telling
from tests.unit.handlers.config_requests import (
    BROKER,
    CANARY,
    SET,
    TOPIC,
    Change,
    build_resource,
)
from tests.unit.handlers.feature_requests import build_feature_update

WITH_CONFIGS = SchemaSet.bundled("static-configs")
PASSWORD = "listener.name.internal.ssl.key.password"


def exchange(mock: MockController, frame: bytes) -> bytes:
    host, _, port = mock.bootstrap.rpartition(":")
    with socket.create_connection((host, int(port)), timeout=10) as client, client.makefile("rb") as stream:
        client.sendall(frame)
        length = stream.read(4)
        return length + stream.read(int.from_bytes(length, "big"))


def ask(mock: MockController, body: Message, version: int) -> Message:
    """The answer's body, from a socket."""
    frame = WITH_CONFIGS.encode_request(body, version, correlation_id=1, client_id="broker")
    key = body.schema().api_key
    assert key is not None
    return WITH_CONFIGS.decode_response(exchange(mock, frame), key, version).body


def answer_to(mock: MockController, body: Message, version: int) -> Any:
    """The same, with the fields that it happens to have."""
    return ask(mock, body, version)


def alter(mock: MockController, kind: int, name: str, *changes: Change) -> int:
    request = IncrementalAlterConfigsRequest(resources=[build_resource(kind, name, *changes)])
    (found,) = answer_to(mock, request, 1).responses
    return int(found.error_code)


def upgrade(mock: MockController, level: int, *, dry_run: bool = False) -> tuple[int, str]:
    answer = answer_to(mock, build_feature_update(("metadata.version", level), dry_run=dry_run), 2)
    return answer.error_code, answer.error_message or ""


PYTHON = """
from kafkaproto.config.constraints import Constraint
from kafkaproto.config.validators import at_least

CONSTRAINTS = [
    Constraint("num.io.threads", 31, at_least(8)),
    Constraint("retention.ms", 31, at_least(1000), "topic"),
]
"""


def fill(mock: MockController) -> None:
    """Two brokers, one of which tells its configs, and configs of the topic, a broker, and all brokers: three of them
    are against the rules from level 31 on.
    """
    assert answer_to(mock, telling(1, ("num.io.threads", "3"), ("ssl.key.password", None)), 6).error_code == 0
    assert answer_to(mock, telling(2), 4).error_code == 0
    assert alter(mock, TOPIC, "t", ("retention.ms", "7", SET), ("cleanup.policy", "compact", SET)) == 0
    assert alter(mock, BROKER, "1", ("num.io.threads", "9", SET), (PASSWORD, CANARY, SET)) == 0
    assert alter(mock, BROKER, "", ("num.io.threads", "4", SET)) == 0


BAD = ("broker 1, static num.io.threads=3", "the default of all brokers, dynamic num.io.threads=4",
       "topic t, dynamic retention.ms=7")  # fmt: skip
