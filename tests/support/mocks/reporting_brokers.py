"""Builds and sends the registrations of brokers that report their static configs.

A draft KIP adds these configs in BrokerRegistration v6. Its message classes form an overlay on Kafka's own schemas.
"""

from __future__ import annotations

from kafkaproto.messages import static_configs as overlay
from kafkaproto.messages.static_configs.broker_registration_request import StaticConfig
from tests.support.mocks.broker_requests import build_broker_registration
from tests.support.mocks.controller_harness import Peer

STATIC_CONFIGS_VERSION = 6


def build_reporting_registration(
    broker_id: int, *configs: tuple[str, str | None], **overrides: object
) -> overlay.BrokerRegistrationRequest:
    """Build a registration that reports ``configs``, each a name and a value. ``overrides`` replace other fields."""
    plain = build_broker_registration(broker_id, **overrides)  # type: ignore[arg-type]
    request_class = overlay.BrokerRegistrationRequest
    # The overlay has its own classes for nested structs, so those are copied field by field.
    structs = request_class.STRUCTS
    fields = _get_fields(plain)
    fields["listeners"] = [structs["Listener"](**_get_fields(listener)) for listener in plain.listeners]
    fields["features"] = [structs["Feature"](**_get_fields(feature)) for feature in plain.features]
    static_configs = [StaticConfig(name=name, value=value) for name, value in configs]
    return request_class(**fields, static_configs=static_configs)


async def send_registration(
    peer: Peer, request: overlay.BrokerRegistrationRequest, version: int = STATIC_CONFIGS_VERSION
) -> int:
    """Send a registration, and return the error code."""
    response = await peer.send(overlay.BrokerRegistrationResponse, request, version)
    return response.error_code


def _get_fields(struct):
    return {name: getattr(struct, name) for name in struct.FIELDS}
