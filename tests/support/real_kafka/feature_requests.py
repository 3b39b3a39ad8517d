"""Sends controller registrations and feature updates to a mock or a real controller."""

from __future__ import annotations

import socket
import uuid
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import kafkaproto
from kafkaproto.common.constants import UpgradeType
from kafkaproto.messages import ControllerRegistrationRequest, UpdateFeaturesRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, release_facts
from mockcontroller import MockController
from tests.support.real_kafka.nodes import RealController, wait_until
from tests.support.releases import NEWEST

from .kafka_frames import receive_exactly

Ranges = Mapping[str, tuple[int, int]]
"""The lowest and highest supported level of each feature."""

STALE = 9990
"""The id that tests give to a controller that is registered, but no longer runs."""
MAX_LEVEL = 32767
"""A feature level is an int16."""
_MARKER_RANGE = {DECOMMISSION_MARKER: (1, 1)}
"""The pseudo-feature that marks a registration as decommissioned."""

# The ranges that a controller of each release registers.
RANGES_4_0: Ranges = release_facts("4.0").feature_ranges()
RANGES_4_4: Ranges = release_facts("4.4").feature_ranges()
NEWEST_RANGES: Ranges = release_facts(NEWEST).feature_ranges()
# A decommissioned registration that keeps its ranges.
MARKED_4_0: Ranges = {**RANGES_4_0, **_MARKER_RANGE}
# Decommissioned registrations that allow any upgrade of the features that their release knows.
PERMISSIVE_4_0: Ranges = {name: (low, MAX_LEVEL) for name, (low, _) in RANGES_4_0.items()} | _MARKER_RANGE
PERMISSIVE_4_4: Ranges = {name: (low, MAX_LEVEL) for name, (low, _) in RANGES_4_4.items()} | _MARKER_RANGE

_BASE_UUID = uuid.UUID("80000000-0000-4000-0000-000000000000")


class Client:
    """A blocking connection to one node."""

    def __init__(self, host: str, port: int) -> None:
        self._socket = socket.create_connection((host, port), timeout=30)

    def request(self, body: Message, version: int) -> dict[str, Any]:
        """Send a request, and return the response in Kafka's JSON form."""
        self._socket.sendall(kafkaproto.encode_request(body, version, correlation_id=1, client_id="test"))
        size_prefix = receive_exactly(self._socket, LENGTH_BYTES)
        frame = size_prefix + receive_exactly(self._socket, int.from_bytes(size_prefix, signed=True))
        api_key = body.schema().api_key
        assert api_key is not None
        value = kafkaproto.to_json(kafkaproto.decode_response(frame, api_key, version).body, version)
        assert isinstance(value, dict)
        return value

    def close(self) -> None:
        self._socket.close()


@contextmanager
def open_client(host: str, port: int) -> Iterator[Client]:
    client = Client(host, port)
    try:
        yield client
    finally:
        client.close()


def register(node: MockController | RealController, controller_id: int, ranges: Ranges) -> None:
    """Register a controller with exactly these feature ranges."""
    features = [
        Feature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    request = ControllerRegistrationRequest(
        controller_id=controller_id,
        incarnation_id=build_uuid(controller_id),
        listeners=[Listener(name="CONTROLLER", host="127.0.0.1", port=1)],
        features=features,
    )
    with open_client(node.host, node.port) as client:
        response = client.request(request, version=0)
    assert response["errorCode"] == ErrorCode.NONE
    if isinstance(node, RealController):
        wait_until(lambda: node.lists(controller_id), f"{controller_id} is listed")


def build_uuid(number: int) -> uuid.UUID:
    """Build a reproducible UUID outside the range that Kafka reserves."""
    return uuid.UUID(int=_BASE_UUID.int | number)


def try_upgrade(mock: MockController, feature: str, level: int, *, dry_run: bool = False) -> str:
    """Request an upgrade. Returns the error message, which is empty on success."""
    update = FeatureUpdateKey(feature=feature, max_version_level=level, upgrade_type=UpgradeType.UPGRADE.value)
    with open_client(mock.host, mock.port) as client:
        response = client.request(UpdateFeaturesRequest(feature_updates=[update], validate_only=dry_run), version=2)
    assert response["errorCode"] in {ErrorCode.NONE, ErrorCode.INVALID_UPDATE_VERSION}
    return response["errorMessage"] or ""
