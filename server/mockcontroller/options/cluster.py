"""The configs of several nodes, from ``--nodes`` and the shared options.

This is an example of ``--nodes``::

    3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched/static-voters=3000+9990/guards=static
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from kafkaproto.protocol.releases import RELEASES, release_facts, release_of
from kafkaproto.uuids import random_uuid, uuid_to_text
from mockcontroller.options.node import NODES_MAX, NodeConfig, StaleRegistration
from mockcontroller.options.table import OPTIONS, Option, OptionError, default_of

_FORM = "expected ID=RELEASE[/patched|vanilla][/SETTING=VALUE]..., for example 3000=4.2/patched"
_SETTINGS = {option.flag.removeprefix("--"): option for option in OPTIONS.values() if option.in_nodes}
"""The options that ``--nodes`` can set for a single node, by the names that they have there."""


def node_configs(
    *,
    nodes: str | Iterable[str],
    cluster_id: str | None = None,
    metadata_version: int | str | None = None,
    quorum: str = default_of("quorum"),
    voters: str | Iterable[int] | None = None,
    register: str | Iterable[str | StaleRegistration] = (),
    seed: int | None = None,
    **shared: Any,
) -> tuple[NodeConfig, ...]:
    """The nodes in the order in which they start. The first voter leads, and has the stale registrations.

    All nodes have the same cluster id, quorum form, metadata.version and voters. By default metadata.version is the
    latest that every node knows, and all nodes are voters. In a static quorum a node may have a list of voters of its
    own.

    ``shared`` are options that every node has, unless its entry in ``nodes`` has another value. Raises ``OptionError``
    with one line of text.
    """
    parsed = [_Node.parse(entry) for entry in (nodes.split(",") if isinstance(nodes, str) else nodes)]
    if not 1 <= len(parsed) <= NODES_MAX:
        raise OptionError(f"--nodes: expected 1 to {NODES_MAX} nodes, got {len(parsed):,}")
    ids = [spec.node_id for spec in parsed]
    if len(set(ids)) != len(ids):
        raise OptionError(f"--nodes: duplicate id in {', '.join(ids)}")
    stale = StaleRegistration.parse_all(register)
    for registration in stale:
        if str(registration.node_id) in ids:
            raise OptionError(
                f"--register {registration.node_id}={registration.release}: one of --nodes; it registers itself"
            )
    if metadata_version is None:
        oldest = min((spec.release for spec in parsed), key=RELEASES.index)
        metadata_version = release_facts(oldest).latest_production_metadata_version.level
    common: dict[str, Any] = {
        "cluster_id": cluster_id or uuid_to_text(random_uuid(random.Random(seed))),
        "metadata_version": metadata_version,
        "quorum": quorum,
        "voters": ",".join(ids) if voters is None else voters,
        "register": stale,
    }
    made = [spec.config(common, shared) for spec in parsed]
    leader = next((config for config in made if config.node_id in config.voters), None)
    if leader is None:
        voter_ids = ",".join(map(str, made[0].voters))
        raise OptionError(f"--voters {voter_ids}: one of --nodes must lead, and none is a voter")
    return (leader, *(config._replace(registrations=()) for config in made if config is not leader))


@dataclass(frozen=True, slots=True)
class _Node:
    node_id: str
    release: str
    behaviour: str
    settings: Mapping[str, str]

    @classmethod
    def parse(cls, text: str) -> _Node:
        node_id, equals, rest = text.strip().partition("=")
        release, *more = rest.split("/")
        if not equals or not release:
            raise OptionError(f"--nodes {text}: {_FORM}")
        release = release_of(release)
        if release not in RELEASES:
            raise OptionError(f"--nodes {text}: unknown release {release!r}; expected one of {', '.join(RELEASES)}")
        behaviour = more.pop(0) if more and "=" not in more[0] else "patched"
        settings: dict[str, str] = {}
        for entry in _join_rack(more):
            name, equals, value = entry.partition("=")
            if not equals or name not in _SETTINGS:
                raise OptionError(
                    f"--nodes {text}: unknown node setting {entry!r}; expected one of {', '.join(_SETTINGS)}"
                )
            settings[name] = value
        return cls(node_id.strip(), release, behaviour, settings)

    def config(self, common: Mapping[str, Any], shared: Mapping[str, Any]) -> NodeConfig:
        options = {**common, "node_id": self.node_id, "release": self.release, "behaviour": self.behaviour}
        # Of the shared options, a vanilla node has no use for those of patched ones.
        vanilla = self.behaviour != "patched"
        options |= {name: value for name, value in shared.items() if not (vanilla and OPTIONS[name].of_patched)}
        for name, value in self.settings.items():
            options[_SETTINGS[name].name] = _value(_SETTINGS[name], value)
        try:
            return NodeConfig.of(**options, observer=True)
        except OptionError as error:
            raise OptionError(f"node {self.node_id} of --nodes: {error}") from None


def _join_rack(parts: Iterable[str]) -> list[str]:
    """The settings, with the parts of a rack joined again, since Kafka allows slashes in a rack."""
    entries: list[str] = []
    for part in parts:
        follows_rack = bool(entries) and entries[-1].startswith("broker-rack=")
        # A misspelled setting or a misplaced behaviour must remain an error.
        is_setting = "=" in part or part in ("patched", "vanilla")
        if follows_rack and not is_setting:
            entries[-1] += f"/{part}"
        else:
            entries.append(part)
    return entries


def _value(option: Option, text: str) -> str | bool:
    if option.type.form == "yes or no":
        if text not in ("on", "off"):
            raise OptionError(f"--nodes: {option.name}={text}: must be on or off")
        return text == "on"
    # A comma would end the node's entry, so a list has + in its place.
    return text.replace("+", ",") if option.type.form == "list" else text
