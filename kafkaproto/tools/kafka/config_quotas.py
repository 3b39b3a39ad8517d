"""``kafka-configs`` for users, clients and IPs: quotas and SCRAM credentials."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import cast

import trio

from kafkaproto.client.config_entities import ConfigEntitiesAdmin
from kafkaproto.client.configs import ConfigChange
from kafkaproto.config.values import ConfigError, ConfigType, parse_value, text_of
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS
from kafkaproto.tools.kafka.config_arguments import CLIENTS, IPS, USERS
from kafkaproto.tools.runner import ToolError

_WIRE_TYPES = {USERS: "user", CLIENTS: "client-id", IPS: "ip"}
_LABELS = {"user": "user-principal", "client-id": "client-id", "ip": "ip"}
_CLIENT_QUOTAS = ("consumer_byte_rate", "controller_mutation_rate", "producer_byte_rate", "request_percentage")
_IP_QUOTAS = ("connection_creation_rate",)
_CREDENTIAL = re.compile(r"(?:iterations=(-?[0-9]{1,9}),)?password=(.*)")


async def describe_quotas(admin: ConfigEntitiesAdmin, entities: Mapping[str, str | None]) -> None:
    """Print the quotas and, for users, the credentials."""
    any_name = [_WIRE_TYPES[kind] for kind, name in entities.items() if name is None]
    lines = []
    for quota in await admin.describe_client_quotas(await _entity(entities), any_name=any_name):
        owner = ", ".join(
            f"the default {label}" if quota.entity[kind] is None else f"{label} '{quota.entity[kind]}'"
            for kind, label in _LABELS.items()
            if kind in quota.entity
        )
        values = ", ".join(f"{name}={text_of(value)}" for name, value in sorted(quota.values.items()))
        lines.append(f"Quota configs for {owner} are {values}")
    for line in sorted(lines):
        print(line)
    if list(entities) == [USERS] and entities[USERS] != "":
        for user, credentials in (await admin.describe_scram_credentials(entities[USERS])).items():
            values = ", ".join(f"{mechanism}=iterations={count}" for mechanism, count in credentials.items())
            print(f"SCRAM credential configs for user-principal '{user}' are {values}")


async def alter_quotas(
    admin: ConfigEntitiesAdmin, entities: Mapping[str, str | None], changes: Sequence[ConfigChange]
) -> None:
    """Alter quotas, or one credential. Raises ``ToolError`` for changes that the entity can't have."""
    user = entities.get(USERS) if len(entities) == 1 else None
    allowed = _IP_QUOTAS if IPS in entities else (*_CLIENT_QUOTAS, *(MECHANISMS if user else ()))
    # The name is not echoed: without brackets it may be a piece of a password.
    if not changes or any(change.name not in allowed for change in changes):
        raise ToolError(f"invalid config for this entity: expected {', '.join(allowed)}")
    if user and any(change.name in MECHANISMS for change in changes):
        if len(changes) > 1:
            raise ToolError("a SCRAM credential must be the only change of a command")
        await _alter_credential(admin, user, changes[0])
        return
    values = {change.name: _quota_value(change) for change in changes}
    if len(values) < len(changes):
        raise ToolError("a quota is changed more than once")
    entity = await _entity(entities)
    if deleted := {name for name, value in values.items() if value is None}:
        existing = {name for quota in await admin.describe_client_quotas(entity) for name in quota.values}
        if not deleted <= existing:
            raise ToolError(f"can't delete quotas that are not set: {', '.join(sorted(deleted - existing))}")
    await admin.alter_client_quotas(entity, values)


async def _alter_credential(admin: ConfigEntitiesAdmin, user: str, change: ConfigChange) -> None:
    if change.value is None:
        await admin.delete_scram_credential(user, change.name)
        return
    match = _CREDENTIAL.fullmatch(change.value)
    if match is None:
        raise ToolError(f"{change.name}: expected [password=TEXT] or [iterations=N,password=TEXT]")
    iterations = ITERATIONS.start if match[1] in (None, "-1") else int(match[1])
    await admin.set_scram_credential(user, change.name, match[2], iterations=iterations)


def _quota_value(change: ConfigChange) -> float | None:
    if change.value is None:
        return None
    try:
        return cast("float", parse_value(change.name, ConfigType.DOUBLE, change.value))
    except ConfigError as error:
        raise ToolError(str(error)) from None


async def _entity(entities: Mapping[str, str | None]) -> dict[str, str | None]:
    if address := entities.get(IPS):
        try:
            await trio.socket.getaddrinfo(address, None)
        except (OSError, UnicodeError):
            raise ToolError(f"invalid ip {address!r}: expected an IP address or a resolvable host") from None
    return {_WIRE_TYPES[kind]: name or None for kind, name in entities.items() if name is not None}
