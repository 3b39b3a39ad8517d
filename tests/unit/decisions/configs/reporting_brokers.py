"""Builds brokers that report their static configs."""

from __future__ import annotations

from kafkaproto.messages import static_configs as overlay
from kafkaproto.messages.static_configs.broker_registration_request import StaticConfig
from tests.unit.handlers.broker_requests import build_broker_registration


def telling(broker_id: int, *configs: tuple[str, str | None], **more: object) -> overlay.BrokerRegistrationRequest:
    """A registration that tells these static configs."""
    plain = build_broker_registration(broker_id, **more)  # type: ignore[arg-type]
    fields = {name: getattr(plain, name) for name in type(plain).FIELDS}
    for part in ("listeners", "features"):
        struct = overlay.BrokerRegistrationRequest.STRUCTS[part.capitalize().removesuffix("s")]
        fields[part] = [struct(**{name: getattr(one, name) for name in one.FIELDS}) for one in fields[part]]
    told = [StaticConfig(name=name, value=value) for name, value in configs]
    return overlay.BrokerRegistrationRequest(**fields, static_configs=told)
