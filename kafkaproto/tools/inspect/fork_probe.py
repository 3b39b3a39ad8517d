"""Sends the requests of ``kafkaproto check-fork``, and returns the server's error codes and the records it wrote."""

from __future__ import annotations

import random
from collections.abc import Mapping
from typing import NamedTuple, TypeVar

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.features import FeatureUpdate
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.registrations import Registrations, read_registrations
from kafkaproto.client.views import Node, NodeApiVersions
from kafkaproto.common.constants import UpgradeType
from kafkaproto.common.uuids import random_uuid
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    RegisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
    UpdateFeaturesRequest,
    UpdateFeaturesResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of

R = TypeVar("R", bound=Message)

_CONNECT_TIMEOUT_S = 10.0
_STALE_LISTENER = Listener(name="CONTROLLER", host="stale-controller.invalid", port=9093)
"""The endpoint of the nonexistent controller that the probe registers. The domain ``.invalid`` never resolves."""


class Removal(NamedTuple):
    """The result of one UnregisterController request (API key 94)."""

    controller_id: int
    error_code: int
    written: Mapping[int, RegisterControllerRecord | None]
    """The registrations that were written during the request, by controller id. ``None`` means a deletion."""


class ForkProbe:
    """Sends requests to the controller that was active at the start, and follows the registrations in its log.

    A request is never retried, and is never sent to a later leader, since either would change its response's meaning.
    """

    def __init__(self, reader: MetadataObserver, active: Node) -> None:
        self.reader = reader
        self.active = active
        self._log = Registrations()

    async def read_log(self) -> Registrations:
        """Read the log to its committed end, and return the registrations in it."""
        self._log = await read_registrations(self.reader, self._log)
        return self._log

    async def read_versions(self) -> NodeApiVersions:
        """Ask the active controller for its APIs and features."""
        connection = await self._connect_to_active()
        return await connection.handshake()

    async def remove(self, controller_id: int, connection: Connection | None = None) -> Removal:
        """Send UnregisterController on the given connection, or by default to the active controller."""
        before = dict((await self.read_log()).controllers)
        request = UnregisterControllerRequest(controller_id=controller_id)
        response = await self._send(request, UnregisterControllerResponse, connection)

        # A controller responds after the commit, so the log now has whatever the request wrote.
        after = (await self.read_log()).controllers
        # Each record is a new object, so identity also reveals a record that repeats the old one.
        written_ids = [node_id for node_id in {*before, *after} if before.get(node_id) is not after.get(node_id)]
        written = {node_id: after.get(node_id) for node_id in written_ids}
        return Removal(controller_id, response.error_code, written)

    async def register(self, controller_id: int, ranges: Mapping[str, tuple[int, int]]) -> int:
        """Register a controller that does not exist, as a new incarnation. Returns the error code."""
        features = [
            Feature(name=name, min_supported_version=lowest, max_supported_version=highest)
            for name, (lowest, highest) in ranges.items()
        ]
        request = ControllerRegistrationRequest(
            controller_id=controller_id,
            incarnation_id=random_uuid(random.SystemRandom()),
            listeners=[_STALE_LISTENER],
            features=features,
        )
        response = await self._send(request, ControllerRegistrationResponse)
        return response.error_code

    async def upgrade(self, update: FeatureUpdate, *, validate_only: bool) -> tuple[int, str]:
        """Raise a feature's level. Returns the error code and the server's message."""
        key = FeatureUpdateKey(feature=update.feature, max_version_level=update.level, upgrade_type=UpgradeType.UPGRADE)
        request = UpdateFeaturesRequest(feature_updates=[key], validate_only=validate_only)
        response = await self._send(request, UpdateFeaturesResponse)
        # Before Kafka 4.0, the error is in the feature's result instead of at the top level.
        for result in response.results:
            if result.error_code:
                return result.error_code, result.error_message or ""
        return response.error_code, response.error_message or ""

    async def _send(self, request: Message, response_class: type[R], connection: Connection | None = None) -> R:
        """Send a request once. Raises ``ClientError`` if its outcome is unknown, as after REQUEST_TIMED_OUT."""
        connection = connection or await self._connect_to_active()
        response = await connection.request(request, response_class)
        if ErrorCode.REQUEST_TIMED_OUT in errors_of(response):
            api_name = request.NAME.removesuffix("Request")
            # ``check`` raises the client's usual exception for this error code.
            check(api_name, ErrorCode.REQUEST_TIMED_OUT, message=None, connection=connection)
        return response

    async def _connect_to_active(self) -> Connection:
        # The connection is looked up each time: the reader shares it, and may have closed it for a retry.
        return await connect_to_controller(self.reader, self.active)


async def connect_to_controller(
    reader: MetadataObserver, node: Node, other_client: MetadataObserver | None = None
) -> Connection:
    """Connect to one controller, with the credentials of ``other_client`` if it is given."""
    deadline = trio.current_time() + _CONNECT_TIMEOUT_S
    verified = await reader.discovery.connect_to_node(CONTROLLER, node.id, [node.address], deadline)
    if other_client is None:
        return verified
    # A principal without permissions can't read the cluster id, so it relies on the address that was just verified.
    return await other_client.discovery.pool.connect(verified.address, deadline)
