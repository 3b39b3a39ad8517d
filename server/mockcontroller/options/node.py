"""The configuration of one mock node.

A ``NodeConfig`` is complete and consistent, with the documented defaults. It opens no socket and generates no id.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Unpack

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.controller_rules.behaviour import Behaviour, behaviour_of
from kafkaproto.protocol.addresses import Address, parse_voter
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import (
    REGISTERING_RELEASES,
    RELEASES,
    UNREGISTERS_CONTROLLERS,
    ReleaseFacts,
    is_since,
    release_facts,
    release_of,
)
from mockcontroller.options.configs import ConfigSettings
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerKind
from mockcontroller.options.table import node_values

if TYPE_CHECKING:
    from mockcontroller.options.typed import NodeOptions

NODE_ID_MAX = 2**31 - 1
NODES_MAX = 100
"""The limit for nodes, and for voters. Real quorums have three to seven."""
REGISTRATIONS_MAX = 10_000
"""The limit for ``--register``, far above the number of controllers in a real cluster."""

STRING_MAX_BYTES = 32_767
"""The longest string that the protocol can carry."""

AUTO_JOIN = "controller_quorum_auto_join_enable"

Roles = frozenset[ListenerKind]
"""The values of ``process.roles``. A node has the listeners of these kinds."""
CONTROLLER_ONLY: Roles = frozenset({"controller"})

_PATCH_RELEASE = re.compile(r"^(\d+\.\d+)\.\d+$")
"""A release such as 3.9.1. The group is its minor release."""


class StaleRegistration(NamedTuple):
    """The registration left by a controller of ``release`` that no longer runs. The default endpoint is a dummy."""

    node_id: int
    release: str
    host: str = "127.0.0.1"
    port: int = 1

    @classmethod
    def parse(cls, text: str) -> StaleRegistration:
        """Parse ``ID=RELEASE[@HOST:PORT]``. Raises ``OptionError``."""
        option = f"--register {text}"
        id_text, separator, rest = text.partition("=")
        if not separator:
            raise OptionError(f"{option}: expected ID=RELEASE[@HOST:PORT], for example 9990=4.0")
        release_text, at_sign, address = rest.partition("@")
        node_id = _parse_node_id(id_text, option)
        release = parse_known_release(release_text, option, REGISTERING_RELEASES)
        if not at_sign:
            return cls(node_id, release)

        try:
            host, port = Address.parse(address, remote=True)
        except ValueError as error:
            raise OptionError(f"{option}: {error}") from None
        return cls(node_id, release, host, port)

    @classmethod
    def parse_all(cls, register: str | Iterable[str | StaleRegistration]) -> list[StaleRegistration]:
        """Parse ``--register``: one string or several."""
        entries = [register] if isinstance(register, str) else list(register)
        if len(entries) > REGISTRATIONS_MAX:
            raise OptionError(f"--register: {len(entries):,} registrations; the limit is {REGISTRATIONS_MAX:,}")

        registrations = []
        for entry in entries:
            if isinstance(entry, str):
                entry = cls.parse(entry)
            registrations.append(entry)
        return registrations


class AuthorizerConfig(NamedTuple):
    """The settings of Kafka's StandardAuthorizer: ``super.users`` and ``allow.everyone.if.no.acl.found``."""

    super_users: frozenset[str] = frozenset()
    allow_everyone_if_no_acl_found: bool = False


class NodeConfig(NamedTuple):
    """The validated configuration of one node, which `NodeConfig.of` builds."""

    node_id: int
    cluster_id: str | None
    """The cluster id, or ``None`` if the controller generates one."""
    release: str
    roles: Roles
    """The roles of ``--roles``. Without that option the node is a controller, until `with_default_roles` is called."""
    behaviour: Behaviour
    """How the node retires controllers: as stock Kafka does, or with the decommission patch."""
    metadata_version: int
    """The level of metadata.version."""
    quorum: str
    """``dynamic`` or ``static``."""
    voters: tuple[int, ...]
    """The voter set at the first start. In a static quorum it equals ``static_voters``."""
    absent_voters_up: bool
    """Whether voters that are never started acknowledge records."""
    static_voters: tuple[int, ...]
    """The ids in this node's own ``controller.quorum.voters``."""
    registrations: tuple[StaleRegistration, ...]
    """The stale registrations that the log begins with."""
    listener_name: str
    """The name of the controller listener."""
    authorizer: AuthorizerConfig | None
    """The authorizer's settings, or ``None`` if ACLs are not enforced."""
    configs: ConfigSettings
    values: Mapping[str, Any]
    """The unparsed value or default of every node option. An option that has its own field must be read from there."""

    @property
    def facts(self) -> ReleaseFacts:
        """The APIs, features and error codes of this node's release."""
        return release_facts(self.release)

    @property
    def is_controller(self) -> bool:
        """Whether the node has the controller role."""
        return "controller" in self.roles

    @property
    def is_broker(self) -> bool:
        """Whether the node has the broker role."""
        return "broker" in self.roles

    def with_default_roles(self, roles: Roles) -> NodeConfig:
        """Return the config with these roles, unless it has its own."""
        return self._replace(roles=roles) if self.values["roles"] is None else self

    def check_auto_join(self) -> None:
        """Raise `OptionError` if the node has auto-join although it is no controller, as Kafka does."""
        if self.values[AUTO_JOIN] and not self.is_controller:
            raise OptionError(f"node {self.node_id} has only the broker role, so it cannot have auto-join")

    def check_against_voters(self, voter_ids: Collection[int]) -> None:
        """Raise `OptionError` if the node is among these voters, although it is no controller."""
        if not self.is_controller and self.node_id in voter_ids:
            raise OptionError(
                f"node {self.node_id} has only the broker role, so it cannot be one of the voters "
                f"({_join_ids(voter_ids)})"
            )

    @property
    def dynamic(self) -> bool:
        """Whether the log starts at kraft.version 1, with the voters in it."""
        return self.quorum == "dynamic"

    @property
    def overlays(self) -> tuple[str, ...]:
        """The bundled overlays, by name, that define messages which the node's release does not have."""
        overlays = []
        if self.behaviour.patched and not is_since(self.release, UNREGISTERS_CONTROLLERS):
            overlays.append("decommission")
        if self.configs.static_configs:
            overlays.append("static-configs")
        return tuple(overlays)

    def list_api_versions(self) -> dict[ListenerKind, Mapping[int, tuple[int, int]]]:
        """Return the served version range of each API key, by kind of listener. Raises ``OptionError``."""
        from mockcontroller.options.api_versions import list_api_versions, parse_version_limits

        overlays: list[str | Path] = list(self.overlays)
        if self.values["overlay"] is not None:
            overlays.append(Path(self.values["overlay"]))
        supported_by_kind = {kind: list_api_versions(self.facts, overlays, kind) for kind in LISTENER_KINDS}
        all_supported = {**supported_by_kind["controller"], **supported_by_kind["broker"]}
        limits = parse_version_limits(self.values["api_versions"] or (), all_supported)

        served_by_kind: dict[ListenerKind, Mapping[int, tuple[int, int]]] = {}
        for kind, supported in supported_by_kind.items():
            served = {}
            for key, supported_range in supported.items():
                served_range = limits.get(key, supported_range)
                if served_range is not None:
                    served[key] = served_range
            served_by_kind[kind] = served
        return served_by_kind

    @property
    def fetch_timeout_s(self) -> float:
        """How long followers wait for the leader before they start an election."""
        return float(self.values["controller_quorum_fetch_timeout_ms"]) / 1000

    def with_release(self, version: str) -> NodeConfig:
        """Return the config with the same options on another release. Raises ``OptionError`` if they do not fit it."""
        release = parse_known_release(version, "release")
        values = {**self.values, "release": version}
        config = self._replace(
            release=release,
            behaviour=behaviour_of(release_facts(release), values),
            configs=self.configs._replace(release=release),
            values=values,
        )
        _check_unparsed_values(config)
        return config

    @classmethod
    def of(
        cls, *, listener_name: str = "CONTROLLER", observer: bool = False, **options: Unpack[NodeOptions]
    ) -> NodeConfig:
        """Build a node's config from its options. A list may be comma-separated text.

        With ``observer`` the node need not be a voter, as in a cluster of several nodes. Raises ``OptionError``, with a
        one-line message, for an option that is out of range, unknown or contradictory.

        A dynamic quorum below metadata.version 21, where kraft.version 1 appeared, is allowed: ``kafka-storage``
        of 4.x formats one, and it is how an old log that was moved to a dynamic quorum looks.
        """
        values = node_values(options)
        node_id = _parse_node_id(values["node_id"], "--node-id")
        static_voters = None
        if values["static_voters"] is not None:
            static_voters = ids_of(values["static_voters"], "--static-voters")
        facts = release_facts(parse_known_release(values["release"], "--release"))
        level = _parse_metadata_version(facts, values["metadata_version"])

        roles = parse_roles(values["roles"])
        if "controller" not in roles and not observer:
            raise OptionError("--roles broker: a broker needs a controller; start both with --nodes")

        voters = _choose_voters(values, node_id, static_voters, observer=observer)
        if values["quorum"] == "static":
            static_voters = voters

        cluster_id = values["cluster_id"]
        if cluster_id is not None and not 1 <= _count_bytes(cluster_id, "--cluster-id") <= STRING_MAX_BYTES:
            raise OptionError(f"--cluster-id: may not be empty or longer than {STRING_MAX_BYTES} bytes")
        if not listener_name:
            raise OptionError("--listener-name: may not be empty")

        config = cls(
            node_id=node_id,
            cluster_id=cluster_id,
            release=facts.release,
            roles=roles,
            behaviour=behaviour_of(facts, values),
            metadata_version=level,
            quorum=values["quorum"],
            voters=voters,
            absent_voters_up=values["absent_voters"] == "up",
            static_voters=static_voters or (),
            registrations=_parse_registrations(values["register"] or (), node_id, roles, level),
            listener_name=listener_name,
            authorizer=_parse_authorizer(values),
            configs=ConfigSettings.of(values),
            values=values,
        )
        config.check_against_voters(config.voters)
        config.check_auto_join()
        _check_unparsed_values(config)
        return config


def parse_roles(value: str | Iterable[str] | None, option: str = "--roles") -> Roles:
    """Parse a list of roles, or comma-separated text. ``None`` means a controller. Raises `OptionError`."""
    if value is None:
        return CONTROLLER_ONLY
    names = [str(name).strip() for name in (value.split(",") if isinstance(value, str) else value)]
    roles = frozenset(kind for kind in LISTENER_KINDS if kind in names)
    if not roles or len(roles) != len(names):
        raise OptionError(f"{option}: expected broker, controller or both, each once; got {','.join(names)!r}")
    return roles


def _choose_voters(
    values: Mapping[str, Any], node_id: int, static_voters: tuple[int, ...] | None, *, observer: bool
) -> tuple[int, ...]:
    """Validate the options of the quorum, and return its voter set.

    In a static quorum ``--static-voters`` takes precedence over ``--voters``. By default the node is the only voter.
    """
    quorum = values["quorum"]
    if quorum not in ("dynamic", "static"):
        raise OptionError(f"--quorum {quorum}: must be dynamic or static")

    option = "--voters"
    voters = (node_id,) if values["voters"] is None else ids_of(values["voters"], option)
    if quorum == "static" and static_voters is not None:
        if not static_voters:
            raise OptionError("--static-voters: may not be empty in a static quorum, where it is the voter set")
        option = "--static-voters"
        voters = static_voters

    if values["absent_voters"] not in ("up", "down"):
        raise OptionError(f"--absent-voters {values['absent_voters']}: must be up or down")
    if node_id not in voters and not observer:
        raise OptionError(f"{option} {_join_ids(voters)}: this node ({node_id}) leads, so it must be one of the voters")
    return voters


def _check_unparsed_values(config: NodeConfig) -> None:
    """Validate the options that have no field of their own, so that they fail before the node starts."""
    values = config.values
    if values["overlay"] is not None:
        from mockcontroller.options.overlay import check_overlay

        check_overlay(values["overlay"], config.overlays)
    if values["api_versions"]:
        # Listing the versions parses the option, and raises if it is invalid.
        config.list_api_versions()
    rack = values["broker_rack"] or ""
    if _count_bytes(rack, "--broker-rack") > STRING_MAX_BYTES:
        raise OptionError(f"--broker-rack: may not be longer than {STRING_MAX_BYTES} bytes")


def _parse_authorizer(options: Mapping[str, Any]) -> AuthorizerConfig | None:
    super_users = options["super_users"] or ()
    if isinstance(super_users, str):
        # As in super.users, the separator is a semicolon, because a principal may contain commas.
        super_users = super_users.split(";")
    principals = [entry.strip() for entry in super_users if entry.strip()]
    for principal in principals:
        if ":" not in principal:
            raise OptionError(f"--super-users {principal}: expected principals with their type, as User:alice;User:bob")

    name = options["authorizer"]
    allow_everyone = bool(options["allow_everyone_if_no_acl_found"])
    if name == "standard":
        return AuthorizerConfig(frozenset(principals), allow_everyone)
    if name != "none":
        raise OptionError(f"--authorizer {name}: must be standard or none")
    if principals or allow_everyone:
        raise OptionError("--super-users and --allow-everyone-if-no-acl-found require --authorizer standard")
    return None


def _parse_metadata_version(facts: ReleaseFacts, requested: int | str | None) -> int:
    """Return the level of ``--metadata-version``, by default the release's latest level for production."""
    latest = facts.latest_production_metadata_version
    if requested is None:
        return latest.level

    # A patch release has the metadata.version of its minor release.
    name = _PATCH_RELEASE.sub(r"\1", str(requested).strip())
    try:
        version = facts.metadata_version(name)
    except ValueError as error:
        raise OptionError(f"--metadata-version {requested}: {error}") from None
    if not version.production:
        raise OptionError(
            f"--metadata-version {requested}: level {version.level} is not for production in release {facts.release}, "
            f"whose latest is {latest.level} ({latest.version})"
        )
    return version.level


def _parse_registrations(
    register: str | Iterable[str | StaleRegistration], node_id: int, roles: Roles, metadata_version: int
) -> tuple[StaleRegistration, ...]:
    registrations: dict[int, StaleRegistration] = {}
    for stale in StaleRegistration.parse_all(register):
        option = f"--register {stale.node_id}={stale.release}"
        if metadata_version < CONTROLLER_REGISTRATION_LEVEL:
            raise OptionError(
                f"{option}: there are no registrations below metadata.version "
                f"{CONTROLLER_REGISTRATION_LEVEL} (3.7-IV0), and this one is {metadata_version}"
            )
        if stale.node_id == node_id and "controller" in roles:
            raise OptionError(f"{option}: this is the node's own id; it registers itself")
        if stale.node_id in registrations:
            raise OptionError(f"{option}: {stale.node_id} is registered already")
        registrations[stale.node_id] = stale
    return tuple(registrations.values())


def parse_known_release(text: str, option: str, releases: tuple[str, ...] = RELEASES) -> str:
    """Return the release of a version, such as 4.2 for 4.2.1. Raises ``OptionError`` unless it is in ``releases``."""
    release = release_of(str(text))
    if release not in releases:
        raise OptionError(f"{option}: unknown release {text!r}; expected one of {', '.join(releases)}")
    return release


def _count_bytes(text: str, option: str) -> int:
    """Return the length of an option's text in UTF-8. Raises `OptionError` if it has a lone surrogate."""
    try:
        return len(text.encode())
    except UnicodeEncodeError:
        raise OptionError(f"{option}: expected valid Unicode text") from None


def _parse_node_id(value: int | str, option: str) -> int:
    text = str(value).strip()
    if not text.isascii() or not text.removeprefix("-").isdigit():
        raise OptionError(f"{option}: invalid node id {value!r}: expected an integer")
    # int() rejects a number with thousands of digits.
    with suppress(ValueError):
        number = int(text)
        if 0 <= number <= NODE_ID_MAX:
            return number
    raise OptionError(f"{option}: node ids must be between 0 and {NODE_ID_MAX}")


def ids_of(values: str | Iterable[int], option: str) -> tuple[int, ...]:
    """Parse the node ids of an option, each ``ID`` or Kafka's ``ID@HOST:PORT``. Raises `OptionError`."""
    parts: Sequence[int | str] = values.split(",") if isinstance(values, str) else list(values)
    if parts == [""]:
        return ()
    if len(parts) > NODES_MAX:
        raise OptionError(f"{option}: {len(parts):,} nodes; the limit is {NODES_MAX}")

    option_with_value = f"{option} {_join_ids(parts)}"
    ids = tuple(_parse_node_id(_strip_address(str(part)), option_with_value) for part in parts)
    if len(set(ids)) != len(ids):
        raise OptionError(f"{option} {_join_ids(ids)}: duplicate id")
    return ids


def _strip_address(entry: str) -> str:
    """Return the id of a valid ``ID@HOST:PORT``. Any other entry is returned unchanged, to be parsed as an id."""
    if "@" not in entry:
        return entry
    try:
        node_id, _ = parse_voter(entry)
    except ValueError:
        return entry
    return str(node_id)


def _join_ids(ids: Iterable[object]) -> str:
    return ",".join(str(node_id) for node_id in ids)
