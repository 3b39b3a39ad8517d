"""Builds brokers that report their static configs."""

from __future__ import annotations

from kafkaproto.messages import static_configs as overlay
from kafkaproto.messages.static_configs.broker_registration_request import StaticConfig
from tests.unit.handlers.broker_requests import build_broker_registration


def build_reporting_registration(
    broker_id: int, *configs: tuple[str, str | None], **overrides: object
) -> overlay.BrokerRegistrationRequest:
    """Build a BrokerRegistration of the overlay schema that reports these static configs."""
    plain = build_broker_registration(broker_id, **overrides)  # type: ignore[arg-type]
    request_class = overlay.BrokerRegistrationRequest
    structs = request_class.STRUCTS
    fields = _get_fields(plain)
    fields["listeners"] = [structs["Listener"](**_get_fields(listener)) for listener in plain.listeners]
    fields["features"] = [structs["Feature"](**_get_fields(feature)) for feature in plain.features]
    static_configs = [StaticConfig(name=name, value=value) for name, value in configs]
    return request_class(**fields, static_configs=static_configs)


def _get_fields(struct):
    return {name: getattr(struct, name) for name in struct.FIELDS}
