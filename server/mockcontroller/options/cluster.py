"""Builds the configs of several nodes from ``--nodes`` and the shared options.

This is an example of ``--nodes``::

    3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched/static-voters=3000+9990/guards=static,1=4.4/roles=broker
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.uuids import random_uuid, uuid_to_text
from kafkaproto.protocol.releases import RELEASES, release_facts, release_of
from mockcontroller.options.node import AUTO_JOIN, NODES_MAX, NodeConfig, Roles, StaleRegistration, parse_roles
from mockcontroller.options.table import OPTIONS, Option, Scope, default_of, get_or_default

_EXPECTED_FORM = "expected ID=RELEASE[/patched|vanilla][/SETTING=VALUE]..., for example 3000=4.2/patched"
_NODE_SETTINGS = {option.flag.removeprefix("--"): option for option in OPTIONS.values() if option.in_nodes}
"""The options that ``--nodes`` can set for a single node, by the names that they have there."""
_OPTIONS_OF_FIRST_NODES = ("nodes", "behaviour", "metadata_version", "register", "quorum", "voters", "static_voters")
"""The options that an added node does not take as they are, since the cluster may have changed."""


def node_configs(
    *,
    nodes: str | Iterable[str],
    cluster_id: str | None = None,
    metadata_version: int | str | None = None,
    quorum: str = default_of("quorum"),
    voters: str | Iterable[int] | None = None,
    register: str | Iterable[str | StaleRegistration] = (),
    seed: int | None = None,
    behaviour: str = default_of("behaviour"),
    **shared: Any,
) -> tuple[NodeConfig, ...]:
    """Return the configs of the nodes in the order in which they start.

    The first voter leads, and has the stale registrations. All nodes have the same cluster id, kind of quorum,
    metadata.version and voters. By default metadata.version is the latest that every node knows, and all
    controllers are voters. In a static quorum a node may have its own list of voters.

    Every node has ``behaviour`` and the ``shared`` options, unless its entry in ``nodes`` has another value. Raises
    ``OptionError`` with a one-line message.
    """
    entries = _parse_entries(nodes)
    controller_ids = [entry.node_id for entry in entries if entry.is_controller]
    if not controller_ids:
        raise OptionError("--nodes: at least one node must have the controller role")
    stale_registrations = StaleRegistration.parse_all(register)
    for registration in stale_registrations:
        if str(registration.node_id) in controller_ids:
            raise OptionError(
                f"--register {registration.node_id}={registration.release}: one of --nodes; it registers itself"
            )

    if metadata_version is None:
        oldest_release = min((release_of(entry.version) for entry in entries), key=RELEASES.index)
        metadata_version = release_facts(oldest_release).latest_production_metadata_version.level
    if voters is None:
        voters = ",".join(controller_ids)
    quorum_options = {
        "cluster_id": cluster_id or uuid_to_text(random_uuid(random.Random(seed))),
        "metadata_version": metadata_version,
        "quorum": quorum,
        "voters": voters,
        "register": stale_registrations,
    }
    configs = [entry.build_config(quorum_options, behaviour, shared) for entry in entries]
    for config, other in product(configs, repeat=2):
        config.check_against_voters(other.static_voters)

    leader = next((config for config in configs if config.node_id in config.voters), None)
    if leader is None:
        voter_ids = ",".join(map(str, configs[0].voters))
        raise OptionError(f"--voters {voter_ids}: one of --nodes must lead, and none is a voter")
    followers = [config._replace(registrations=()) for config in configs if config is not leader]
    return (leader, *followers)


def added_node_config(text: str, options: Mapping[str, Any], *, quorum: str, voters: Sequence[int]) -> NodeConfig:
    """Return the config of a node that joins a mock with these options and voters. Raises `OptionError`.

    Kafka requires a controller of a static quorum to list itself, so by default it lists the voters and its own id.
    """
    entry = _NodeEntry.parse(text)
    voter_ids = list(map(str, voters))
    if quorum == "static" and entry.is_controller and entry.node_id not in voter_ids:
        voter_ids.append(entry.node_id)
    shared = {
        name: value
        for name, value in options.items()
        if OPTIONS[name].scope is Scope.CLUSTER and name not in _OPTIONS_OF_FIRST_NODES
    }
    quorum_options = {"quorum": quorum, "voters": voter_ids}
    return entry.build_config(quorum_options, get_or_default(options, "behaviour"), shared)


def select_shared_options(options: Mapping[str, Any], *, is_controller: bool) -> dict[str, Any]:
    """Return those of a cluster's options that apply to a node. Auto-join is only for controllers."""
    return {name: value for name, value in options.items() if is_controller or name != AUTO_JOIN}


def list_own_roles(nodes: str | Iterable[str]) -> list[Roles | None]:
    """Return the roles that each entry of ``--nodes`` sets, or ``None`` if it sets none. Raises `OptionError`."""
    return [entry.roles for entry in _parse_entries(nodes)]


def list_own_options(nodes: str | Iterable[str]) -> list[dict[str, str | bool]]:
    """Return the options that each entry of ``--nodes`` sets, by their keywords. Raises `OptionError`."""
    return [entry.parse_settings() for entry in _parse_entries(nodes)]


def _parse_entries(nodes: str | Iterable[str]) -> list[_NodeEntry]:
    """Parse ``--nodes``, and check the number of nodes and that their ids are unique."""
    texts = nodes.split(",") if isinstance(nodes, str) else nodes
    entries = [_NodeEntry.parse(text) for text in texts]
    if not 1 <= len(entries) <= NODES_MAX:
        raise OptionError(f"--nodes: expected 1 to {NODES_MAX} nodes, got {len(entries):,}")
    node_ids = [entry.node_id for entry in entries]
    if len(set(node_ids)) != len(node_ids):
        raise OptionError(f"--nodes: duplicate id in {', '.join(node_ids)}")
    return entries


@dataclass(frozen=True, slots=True)
class _NodeEntry:
    """One entry of ``--nodes``. Its id, behaviour and values are validated only by `build_config`."""

    node_id: str
    version: str
    """The release as it was written, which may name a patch release."""
    behaviour: str | None
    settings: Mapping[str, str]

    @classmethod
    def parse(cls, text: str) -> _NodeEntry:
        node_id, equals, rest = text.strip().partition("=")
        version, *parts = rest.split("/")
        if not equals or not version:
            raise OptionError(f"--nodes {text}: {_EXPECTED_FORM}")
        release = release_of(version)
        if release not in RELEASES:
            raise OptionError(f"--nodes {text}: unknown release {release!r}; expected one of {', '.join(RELEASES)}")

        behaviour = None
        if parts and "=" not in parts[0]:
            behaviour = parts.pop(0)

        settings: dict[str, str] = {}
        for entry in _join_rack(parts):
            name, equals, value = entry.partition("=")
            if not equals or name not in _NODE_SETTINGS:
                raise OptionError(
                    f"--nodes {text}: unknown node setting {entry!r}; expected one of {', '.join(_NODE_SETTINGS)}"
                )
            settings[name] = value
        return cls(node_id.strip(), version, behaviour, settings)

    @property
    def roles(self) -> Roles | None:
        """The roles that the entry sets, if any. Raises `OptionError` if they are invalid."""
        if "roles" not in self.settings:
            return None
        return parse_roles(self.settings["roles"].split("+"), f"node {self.node_id} of --nodes: roles")

    @property
    def is_controller(self) -> bool:
        """Whether the node has the controller role, as each node has by default."""
        return self.roles is None or "controller" in self.roles

    def parse_settings(self) -> dict[str, str | bool]:
        """Return the node's own options by their keywords."""
        texts = {_NODE_SETTINGS[name].name: text for name, text in self.settings.items()}
        return {name: _parse_setting_value(OPTIONS[name], text) for name, text in texts.items()}

    def build_config(
        self, quorum_options: Mapping[str, Any], shared_behaviour: str, shared_options: Mapping[str, Any]
    ) -> NodeConfig:
        """Build the node's config. Its own settings take precedence over the shared options."""
        behaviour = shared_behaviour if self.behaviour is None else self.behaviour
        options = {**quorum_options, "node_id": self.node_id, "release": self.version, "behaviour": behaviour}
        for name, value in select_shared_options(shared_options, is_controller=self.is_controller).items():
            # A vanilla node in a patched cluster would reject the options that are meant for the nodes beside it.
            if behaviour in ("patched", shared_behaviour) or not OPTIONS[name].of_patched:
                options[name] = value
        options |= self.parse_settings()

        try:
            return NodeConfig.of(**options, observer=True)
        except OptionError as error:
            raise OptionError(f"node {self.node_id} of --nodes: {error}") from None


def _join_rack(parts: Iterable[str]) -> list[str]:
    """Return the settings with the parts of a rack joined again, since Kafka allows slashes in a rack."""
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


def _parse_setting_value(option: Option, text: str) -> str | bool:
    if option.type.form == "yes or no":
        if text not in ("on", "off"):
            raise OptionError(f"--nodes: {option.name}={text}: must be on or off")
        return text == "on"
    if option.type.form == "list":
        # A comma would end the node's entry, so a list has + in its place.
        return text.replace("+", ",")
    return text
