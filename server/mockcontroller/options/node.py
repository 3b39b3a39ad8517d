"""The configuration of one mock node.

A ``NodeConfig`` is complete and consistent, with the documented defaults. It opens no socket and generates no id.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Unpack

from kafkaproto.protocol.addresses import Address, parse_voter
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import (
    REGISTERING_RELEASES,
    RELEASES,
    MetadataVersionFacts,
    ReleaseFacts,
    release_facts,
    release_of,
)
from mockcontroller.options.behaviour import Behaviour, behaviour_of
from mockcontroller.options.configs import ConfigSettings
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerKind
from mockcontroller.options.table import OptionError, node_values

if TYPE_CHECKING:
    from mockcontroller.options.typed import NodeOptions

NODE_ID_MAX = 2**31 - 1
NODES_MAX = 100
"""The limit for nodes, and for voters. Real quorums have three to seven."""
REGISTRATIONS_MAX = 10_000


FIRST_RELEASE_WITH_UPSTREAM_KEY_94 = "4.4"
"""In earlier releases an overlay defines the messages of key 94."""


class StaleRegistration(NamedTuple):
    """The stale registration of a controller of ``release``. Nothing has to listen at its endpoint."""

    node_id: int
    release: str
    host: str = "127.0.0.1"
    port: int = 1

    @classmethod
    def parse(cls, text: str) -> StaleRegistration:
        """Parse ``ID=RELEASE[@HOST:PORT]``. Raises ``OptionError``."""
        option = f"--register {text}"
        node, separator, rest = text.partition("=")
        if not separator:
            raise OptionError(f"{option}: expected ID=RELEASE[@HOST:PORT], for example 9990=4.0")
        release, at, address = rest.partition("@")
        found = cls(_node_id(node, option), _release(release, option, REGISTERING_RELEASES))
        if not at:
            return found
        try:
            host, port = Address.parse(address, remote=True)
        except ValueError as error:
            raise OptionError(f"{option}: {error}") from None
        return found._replace(host=host, port=port)

    @classmethod
    def parse_all(cls, register: str | Iterable[str | StaleRegistration]) -> list[StaleRegistration]:
        """Parse ``--register``: one string or several."""
        entries = [register] if isinstance(register, str) else list(register)
        if len(entries) > REGISTRATIONS_MAX:
            raise OptionError(f"--register: {len(entries):,} registrations; the limit is {REGISTRATIONS_MAX:,}")
        return [cls.parse(entry) if isinstance(entry, str) else entry for entry in entries]


class AuthorizerConfig(NamedTuple):
    """Kafka's StandardAuthorizer by its settings: ``super.users`` and ``allow.everyone.if.no.acl.found``."""

    super_users: frozenset[str] = frozenset()
    allow_everyone_if_no_acl_found: bool = False


class NodeConfig(NamedTuple):
    """One node, checked.  Made by ``NodeConfig.of``.

    ``metadata_version`` is a level, ``voters`` the voter set of the first boot, ``static_voters`` this node's own
    ``controller.quorum.voters``, and in a static quorum both are that; ``absent_voters_up`` is whether voters that are
    never started acknowledge; ``cluster_id`` is ``None`` where the controller is to make one, ``authorizer`` where
    there is none.
    """

    node_id: int
    cluster_id: str | None
    release: str
    behaviour: Behaviour
    metadata_version: int
    quorum: str
    voters: tuple[int, ...]
    absent_voters_up: bool
    static_voters: tuple[int, ...]
    registrations: tuple[StaleRegistration, ...]
    listener_name: str
    authorizer: AuthorizerConfig | None
    configs: ConfigSettings
    values: Mapping[str, Any]
    """Every option of the node as it was given, or its default.  What has a field of its own is to be read there."""

    @property
    def facts(self) -> ReleaseFacts:
        """The APIs, features and error codes of this node's release."""
        return release_facts(self.release)

    @property
    def dynamic(self) -> bool:
        """Whether the log starts at kraft.version 1, with the voters in it."""
        return self.quorum == "dynamic"

    @property
    def overlays(self) -> tuple[str, ...]:
        """The bundled overlays, by name, that define messages which the node's release does not have."""
        decommission = self.behaviour.patched and self.release != FIRST_RELEASE_WITH_UPSTREAM_KEY_94
        wanted = {"decommission": decommission, "static-configs": self.configs.static_configs}
        return tuple(name for name in wanted if wanted[name])

    def list_api_versions(self) -> dict[ListenerKind, Mapping[int, tuple[int, int]]]:
        """The served version range of each API key, by kind of listener. Raises ``OptionError``."""
        from mockcontroller.options.api_versions import list_api_versions, parse_version_limits

        overlays: Iterable[str | Path] = (
            self.overlays if self.values["overlay"] is None else (*self.overlays, Path(self.values["overlay"]))
        )
        supported = {kind: list_api_versions(self.facts, overlays, kind) for kind in LISTENER_KINDS}
        limits = parse_version_limits(
            self.values["api_versions"] or (), {**supported["controller"], **supported["broker"]}
        )
        return {
            kind: {key: narrowed for key, versions in apis.items() if (narrowed := limits.get(key, versions))}
            for kind, apis in supported.items()
        }

    @property
    def fetch_timeout_s(self) -> float:
        """How long followers wait for the leader before they start an election."""
        return float(self.values["controller_quorum_fetch_timeout_ms"]) / 1000

    @classmethod
    def of(
        cls, *, listener_name: str = "CONTROLLER", observer: bool = False, **options: Unpack[NodeOptions]
    ) -> NodeConfig:
        """A node from options of the table; lists may be comma-separated text.

        ``observer`` lets it be none of the voters, as a node of a cluster may be.
        ``OptionError`` (one line) for anything out of range, unknown or contradictory.

        A dynamic quorum below metadata.version 21, where kraft.version 1 appeared, is allowed: ``kafka-storage``
        of 4.x formats one, and it is how an old log that was moved to a dynamic quorum looks.
        """
        found = node_values(options)
        quorum, voters, static_voters, cluster_id = (
            found[name] for name in ("quorum", "voters", "static_voters", "cluster_id")
        )
        node = _node_id(found["node_id"], "--node-id")
        static_ids = () if static_voters is None else ids_of(static_voters, "--static-voters")
        facts = release_facts(_release(found["release"], "--release"))
        level = _metadata_version(facts, found["metadata_version"])
        if quorum not in ("dynamic", "static"):
            raise OptionError(f"--quorum {quorum}: must be dynamic or static")
        voter_ids, option = ids_of(voters, "--voters") if voters is not None else (node,), "--voters"
        if quorum == "static":
            if static_voters is not None:
                if not static_ids:
                    raise OptionError("--static-voters: may not be empty in a static quorum, where it is the voter set")
                voter_ids, option = static_ids, "--static-voters"
            static_ids = voter_ids
        if found["absent_voters"] not in ("up", "down"):
            raise OptionError(f"--absent-voters {found['absent_voters']}: must be up or down")
        if node not in voter_ids and not observer:
            raise OptionError(f"{option} {_text(voter_ids)}: this node ({node}) leads, so it must be one of the voters")
        if cluster_id is not None and not 1 <= len(cluster_id.encode()) <= 2**15 - 1:
            raise OptionError("--cluster-id: may not be empty or longer than 32767 bytes")
        if not listener_name:
            raise OptionError("--listener-name: may not be empty")
        made = cls(
            node_id=node,
            cluster_id=cluster_id,
            release=facts.release,
            behaviour=behaviour_of(facts, found),
            metadata_version=level,
            quorum=quorum,
            voters=voter_ids,
            absent_voters_up=found["absent_voters"] == "up",
            static_voters=static_ids,
            registrations=_registrations(found["register"] or (), node, level),
            listener_name=listener_name,
            authorizer=_authorizer(found),
            configs=ConfigSettings.of(found),
            values=found,
        )
        if found["overlay"] is not None:
            from mockcontroller.options.overlay import check_overlay

            check_overlay(found["overlay"], made.overlays)
        if found["api_versions"]:
            made.list_api_versions()
        if len((found["broker_rack"] or "").encode()) >= 2**15:
            raise OptionError("--broker-rack: may not be longer than 32767 bytes")
        return made


def _authorizer(options: Mapping[str, Any]) -> AuthorizerConfig | None:
    name, super_users = options["authorizer"], options["super_users"] or ()
    allow_everyone = bool(options["allow_everyone_if_no_acl_found"])
    # As super.users is written: a principal may hold a comma, but no semicolon.
    named = super_users.split(";") if isinstance(super_users, str) else super_users
    principals = [entry.strip() for entry in named if entry.strip()]
    for principal in principals:
        if ":" not in principal:
            raise OptionError(f"--super-users {principal}: expected principals with their type, as User:alice;User:bob")
    if name == "standard":
        return AuthorizerConfig(frozenset(principals), allow_everyone)
    if name != "none":
        raise OptionError(f"--authorizer {name}: must be standard or none")
    if principals or allow_everyone:
        raise OptionError("--super-users and --allow-everyone-if-no-acl-found require --authorizer standard")
    return None


def _metadata_version(facts: ReleaseFacts, requested: int | str | None) -> int:
    latest = facts.latest_production_metadata_version
    if requested is None:
        return latest.level
    try:
        # A patch release, such as 3.9.1, has the metadata.version of its minor release.
        found: MetadataVersionFacts = facts.metadata_version(
            re.sub(r"^(\d+\.\d+)\.\d+$", r"\1", str(requested).strip())
        )
    except ValueError as error:
        raise OptionError(f"--metadata-version {requested}: {error}") from None
    if not found.production:
        raise OptionError(
            f"--metadata-version {requested}: level {found.level} is not for production in release {facts.release}, "
            f"whose latest is {latest.level} ({latest.version})"
        )
    return found.level


def _registrations(
    register: str | Iterable[str | StaleRegistration], node_id: int, metadata_version: int
) -> tuple[StaleRegistration, ...]:
    found: dict[int, StaleRegistration] = {}
    for stale in StaleRegistration.parse_all(register):
        if metadata_version < CONTROLLER_REGISTRATION_LEVEL:
            raise OptionError(
                f"--register {stale.node_id}={stale.release}: there are no registrations below metadata.version "
                f"{CONTROLLER_REGISTRATION_LEVEL} (3.7-IV0), and this one is {metadata_version}"
            )
        if stale.node_id == node_id:
            raise OptionError(
                f"--register {stale.node_id}={stale.release}: this is the node's own id; it registers itself"
            )
        if stale.node_id in found:
            raise OptionError(f"--register {stale.node_id}={stale.release}: {stale.node_id} is registered already")
        found[stale.node_id] = stale
    return tuple(found.values())


def _release(text: str, option: str, known: tuple[str, ...] = RELEASES) -> str:
    release = release_of(str(text))
    if release not in known:
        raise OptionError(f"{option}: unknown release {text!r}; expected one of {', '.join(known)}")
    return release


def _node_id(value: int | str, option: str) -> int:
    text = str(value).strip()
    if not text.isascii() or not text.removeprefix("-").isdigit():
        raise OptionError(f"{option}: invalid node id {value!r}: expected an integer")
    number = int(text)
    if not 0 <= number <= NODE_ID_MAX:
        raise OptionError(f"{option}: node ids must be between 0 and {NODE_ID_MAX}")
    return number


def ids_of(values: str | Iterable[int], option: str) -> tuple[int, ...]:
    """The node ids in an option, each ``ID`` or Kafka's ``ID@HOST:PORT``. Raises `OptionError`."""
    parts: list[int | str] = list(values.split(",") if isinstance(values, str) else values)
    if parts == [""]:
        return ()
    if len(parts) > NODES_MAX:
        raise OptionError(f"{option}: {len(parts):,} nodes; the limit is {NODES_MAX}")
    ids = tuple(_node_id(_strip_address(str(part)), f"{option} {_text(parts)}") for part in parts)
    if len(set(ids)) != len(ids):
        raise OptionError(f"{option} {_text(ids)}: duplicate id")
    return ids


def _strip_address(entry: str) -> str:
    """The id of a valid ``ID@HOST:PORT``. Anything else is left for the check of the id."""
    try:
        node_id, _ = parse_voter(entry)
    except ValueError:
        return entry
    return str(node_id)


def _text(ids: Iterable[object]) -> str:
    return ",".join(str(node_id) for node_id in ids)
