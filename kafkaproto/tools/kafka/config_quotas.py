"""Implements ``kafka-configs`` for users, clients and IPs, which have quotas and SCRAM credentials."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import cast

import trio

from kafkaproto.client.config_views import ConfigChange
from kafkaproto.client.quotas import alter_client_quotas, describe_client_quotas
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.scram_credentials import (
    delete_scram_credential,
    describe_scram_credentials,
    set_scram_credential,
)
from kafkaproto.config.values import ConfigError, ConfigType, parse_value, text_of
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS
from kafkaproto.tools.kafka.config_arguments import CLIENTS, IPS, USERS
from kafkaproto.tools.runner import ToolError

_WIRE_TYPES = {USERS: "user", CLIENTS: "client-id", IPS: "ip"}
_LABELS = {"user": "user-principal", "client-id": "client-id", "ip": "ip"}
"""The name of each wire type in the output, in the order in which the parts of an entity are printed."""

_CLIENT_QUOTAS = ("consumer_byte_rate", "controller_mutation_rate", "producer_byte_rate", "request_percentage")
_IP_QUOTAS = ("connection_creation_rate",)

_CREDENTIAL = re.compile(r"(?:iterations=(?P<iterations>-?[0-9]{1,9}),)?password=(?P<password>.*)")
"""Matches ``password=TEXT``, which may be preceded by ``iterations=N,``."""
_MISPLACED_ITERATIONS = re.compile(r",\s*iterations=-?[0-9]+\s*$")
"""Matches an iteration count after the password, which Kafka's tool takes for a part of the password."""
_DEFAULT_ITERATIONS = "-1"
"""The iteration count that selects the default, as if none were given."""


async def describe_quotas(router: RequestRouter, entities: Mapping[str, str | None]) -> None:
    """Print the quotas of the entities, and the SCRAM credentials if only users are selected.

    ``entities`` maps each entity type to a name, which is empty for the default entity and ``None`` for all entities.
    """
    types_with_any_name = [_WIRE_TYPES[entity_type] for entity_type, name in entities.items() if name is None]
    quotas = await describe_client_quotas(router, await _build_wire_entity(entities), any_name=types_with_any_name)
    lines = []
    for quota in quotas:
        values = ", ".join(f"{name}={text_of(value)}" for name, value in sorted(quota.values.items()))
        lines.append(f"Quota configs for {_describe_entity(quota.entity)} are {values}")
    for line in sorted(lines):
        print(line)

    # The default user has no credentials.
    if list(entities) == [USERS] and entities[USERS] != "":
        await _describe_credentials(router, entities[USERS])


def _describe_entity(wire_entity: Mapping[str, str | None]) -> str:
    parts = []
    for wire_type, label in _LABELS.items():
        if wire_type not in wire_entity:
            continue
        name = wire_entity[wire_type]
        if name is None:
            parts.append(f"the default {label}")
        else:
            parts.append(f"{label} '{name}'")
    return ", ".join(parts)


async def _describe_credentials(router: RequestRouter, selected_user: str | None) -> None:
    credentials_by_user = await describe_scram_credentials(router, selected_user)
    for user, credentials in credentials_by_user.items():
        values = ", ".join(f"{mechanism}=iterations={count}" for mechanism, count in credentials.items())
        print(f"SCRAM credential configs for user-principal '{user}' are {values}")


async def alter_quotas(
    router: RequestRouter, entities: Mapping[str, str | None], changes: Sequence[ConfigChange]
) -> None:
    """Alter the quotas of an entity, or one SCRAM credential of a user.

    Raises ``ToolError`` for changes that are invalid for the entity.
    """
    # Only a named user without a client id has credentials.
    user = entities.get(USERS) if len(entities) == 1 else None
    allowed_names: tuple[str, ...]
    if IPS in entities:
        allowed_names = _IP_QUOTAS
    elif user:
        allowed_names = (*_CLIENT_QUOTAS, *MECHANISMS)
    else:
        allowed_names = _CLIENT_QUOTAS
    if not changes or any(change.name not in allowed_names for change in changes):
        # The invalid name is not quoted: if the brackets were forgotten, it may be a piece of a password.
        raise ToolError(f"invalid config for this entity: expected {', '.join(allowed_names)}")

    if user and any(change.name in MECHANISMS for change in changes):
        if len(changes) > 1:
            raise ToolError("a SCRAM credential must be the only change of a command")
        await _alter_credential(router, user, changes[0])
        return

    values = {change.name: _parse_quota_value(change) for change in changes}
    if len(values) < len(changes):
        raise ToolError("a quota is changed more than once")
    wire_entity = await _build_wire_entity(entities)
    deleted_names = {name for name, value in values.items() if value is None}
    if deleted_names:
        await _check_quotas_exist(router, wire_entity, deleted_names)
    await alter_client_quotas(router, wire_entity, values)


async def _check_quotas_exist(router: RequestRouter, wire_entity: Mapping[str, str | None], names: set[str]) -> None:
    missing_names = set(names)
    for quota in await describe_client_quotas(router, wire_entity):
        missing_names.difference_update(quota.values)
    if missing_names:
        raise ToolError(f"can't delete quotas that are not set: {', '.join(sorted(missing_names))}")


async def _alter_credential(router: RequestRouter, user: str, change: ConfigChange) -> None:
    mechanism = change.name
    if change.value is None:
        await delete_scram_credential(router, user, mechanism)
        return

    match = _CREDENTIAL.fullmatch(change.value)
    if match is None:
        raise ToolError(f"{mechanism}: expected [password=TEXT] or [iterations=N,password=TEXT]")
    if _MISPLACED_ITERATIONS.search(match["password"]):
        raise ToolError(
            f"{mechanism}: iterations=N would become part of the password; expected [iterations=N,password=TEXT]"
        )
    iterations = ITERATIONS.start
    if match["iterations"] not in (None, _DEFAULT_ITERATIONS):
        iterations = int(match["iterations"])
    await set_scram_credential(router, user, mechanism, match["password"], iterations=iterations)


def _parse_quota_value(change: ConfigChange) -> float | None:
    """Return the new quota, or ``None`` for a deletion."""
    if change.value is None:
        return None
    try:
        return cast("float", parse_value(change.name, ConfigType.DOUBLE, change.value))
    except ConfigError as error:
        raise ToolError(str(error)) from None


async def _build_wire_entity(entities: Mapping[str, str | None]) -> dict[str, str | None]:
    """Return the entity as the quota APIs take it, where ``None`` names the default entity.

    Types that select all names are left out. Raises ``ToolError`` for an IP that does not resolve.
    """
    if address := entities.get(IPS):
        try:
            await trio.socket.getaddrinfo(address, port=None)
        except (OSError, UnicodeError):
            raise ToolError(f"invalid ip {address!r}: expected an IP address or a resolvable host") from None
    return {_WIRE_TYPES[entity_type]: name or None for entity_type, name in entities.items() if name is not None}
