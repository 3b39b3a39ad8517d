"""Groups rejected requests by client, in bounded memory."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.schema.names import snake_case
from kafkaupgrade.facts.client_evidence import ApiVersion, RejectedClient, is_later

# Clients choose their own ids, and may use a new one for each connection.
MAX_CLIENTS = 10_000
MAX_NAMES = 100_000
"""The limit for the hosts, topics and groups of all clients together."""
MAX_NAME_LENGTH = 255
NAME_FIELDS = ("groupId", "name", "topic")
"""The fields with groups and topics. A rejected version that has any of them has no such name elsewhere."""


class Sighting(NamedTuple):
    """One request. ``None`` is a value that the file does not show."""

    api_version: ApiVersion
    client_id: str | None
    principal: str | None
    host: str | None
    time: datetime | None
    body: object
    """The request as Kafka's JSON, or as a message."""
    connection_id: str | None = None
    """It is set only for a broker from 4.0 on."""
    has_failed: bool = False


@dataclass(slots=True)
class _Usage:
    """What the requests of one client have shown so far."""

    api_versions: set[ApiVersion] = field(default_factory=set)
    hosts: set[str] = field(default_factory=set)
    topics: set[str] = field(default_factory=set)
    groups: set[str] = field(default_factory=set)
    last_seen: datetime | None = None
    omits_names: bool = False
    has_failed: bool = False

    def see_at(self, time: datetime | None) -> None:
        if is_later(time, self.last_seen):
            self.last_seen = time

    def absorb(self, other: _Usage) -> None:
        self.api_versions |= other.api_versions
        self.topics |= other.topics
        self.groups |= other.groups
        self.omits_names |= other.omits_names
        self.has_failed |= other.has_failed
        self.see_at(other.last_seen)


class _ClientKey(NamedTuple):
    """What one row of a report stands for."""

    client_id: str | None
    principal: str | None = None
    host: str | None = None
    """It is set only if the client id is unknown, and then tells clients apart."""


_OTHER_CLIENTS = _ClientKey(None)


class Sightings:
    """The requests of all files that have one of the ``rejected_versions``."""

    def __init__(self, rejected_versions: frozenset[ApiVersion]) -> None:
        self.rejected_versions = rejected_versions
        self._usages: dict[_ClientKey, _Usage] = {}
        self._name_count = 0

    def add(self, sighting: Sighting) -> None:
        """Count a rejected request for its client."""
        if sighting.client_id is None:
            key = _ClientKey("", host=sighting.host or "")
        else:
            key = _ClientKey(shorten_name(sighting.client_id), sighting.principal and shorten_name(sighting.principal))
        if key not in self._usages and len(self._usages) >= MAX_CLIENTS:
            key = _OTHER_CLIENTS
        usage = self._usages.get(key) or self._usages.setdefault(key, _Usage())
        usage.api_versions.add(sighting.api_version)
        usage.see_at(sighting.time)
        usage.has_failed |= sighting.has_failed
        self._add_names(usage, usage.hosts, [sighting.host])
        self._add_names(usage, usage.groups, [_get_field(sighting.body, "groupId")])
        self._add_names(usage, usage.topics, _iter_topics(sighting.body))

    def _add_names(self, usage: _Usage, known_names: set[str], names: Iterable[object]) -> None:
        for name in names:
            if not isinstance(name, str) or not name or shorten_name(name) in known_names:
                continue
            # Each client gets its first names even after another has used up the limit.
            if self._name_count >= MAX_NAMES and known_names:
                usage.omits_names = True
                return
            known_names.add(shorten_name(name))
            self._name_count += 1

    def list_clients(self) -> tuple[RejectedClient, ...]:
        """Return the clients in the order of their ids."""
        self._merge_unknown_principals()
        keys = sorted(self._usages, key=lambda key: (key == _OTHER_CLIENTS, *(part or "" for part in key)))
        return tuple(_build_client(key, self._usages[key]) for key in keys)

    def _merge_unknown_principals(self) -> None:
        """Join a client of a capture with the same client in a log. Other applications may have the same id."""
        known_by_id: dict[str | None, list[_Usage]] = {}
        for (client_id, principal, _), usage in self._usages.items():
            if principal is not None:
                known_by_id.setdefault(client_id, []).append(usage)
        for client_id, usages in known_by_id.items():
            unknown = self._usages.get(_ClientKey(client_id))
            if unknown is not None and len(usages) == 1 and unknown.hosts <= usages[0].hosts:
                usages[0].absorb(self._usages.pop(_ClientKey(client_id)))


def _build_client(key: _ClientKey, usage: _Usage) -> RejectedClient:
    return RejectedClient(
        client_id=key.client_id,
        principal=key.principal,
        hosts=tuple(sorted(usage.hosts)),
        api_versions=tuple(sorted(usage.api_versions)),
        topics=tuple(sorted(usage.topics)),
        groups=tuple(sorted(usage.groups)),
        last_seen=usage.last_seen,
        omits_names=usage.omits_names,
        is_id_known=key.host is None,
        has_failed=usage.has_failed,
    )


def shorten_name(name: str) -> str:
    """Limit the length of a name that a client has chosen."""
    return name if len(name) <= MAX_NAME_LENGTH else f"{name[: MAX_NAME_LENGTH - 1]}…"


def _get_field(struct: object, name: str) -> object:
    """Return a field by its name in Kafka's JSON, or ``None`` if the struct lacks it."""
    if isinstance(struct, dict):
        return struct.get(name)
    return None if struct is None else getattr(struct, snake_case(name), None)


def _list_elements(struct: object, name: str) -> list[object]:
    elements = _get_field(struct, name)
    return elements if isinstance(elements, list) else []


def _iter_topics(body: object) -> Iterator[object]:
    """Yield the topic names, from each place in which a rejected version has them."""
    yield from _list_elements(body, "topicNames")
    for parent in (body, *_list_elements(body, "dirs")):
        for topic in (*_list_elements(parent, "topics"), *_list_elements(parent, "topicData")):
            yield _get_field(topic, "name") or _get_field(topic, "topic")
    for resource in _list_elements(body, "resources"):
        if _get_field(resource, "resourceType") == ConfigResourceType.TOPIC:
            yield _get_field(resource, "resourceName")
