"""Compares the nodes' values of a shared config, as they run or once all have started with their next files."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations
from typing import NamedTuple

from kafkaproto.config.builtin import get_broker_default
from kafkaproto.constants import LISTENER_PREFIX
from kafkaupgrade.checks.overridden_edits import ELECTION_CONFIGS, normalize
from kafkaupgrade.checks.peer_authorization import ALLOW_EVERYONE, SUPER_USERS, AuthorizerSettings
from kafkaupgrade.checks.shared_configs import Readers, SharedConfig
from kafkaupgrade.checks.start_replay import StoredConfigs
from kafkaupgrade.checks.static_validation import complete_next_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

Value = str | frozenset[str] | Unknown
"""A value in one spelling, or the super users. It is unknown if the config is set, but hidden."""

_OVERRIDDEN = Unknown("a listener overrides it", inherent=True)


class Setting(NamedTuple):
    """What a node has of one config."""

    value: Value
    is_broker: bool
    is_voter: bool
    is_edited: bool
    """Whether the next file is known to change the value."""


class Comparison(NamedTuple):
    """The nodes that are compared for one config, grouped by their settings."""

    config: SharedConfig
    node_ids: dict[Setting, list[int]]

    @property
    def differs(self) -> bool:
        """Whether two nodes are known to disagree."""
        return any(self._iter_conflicts())

    @property
    def is_created(self) -> bool:
        """Whether an edited value disagrees. No restart can make this true, so a roll meets no new decision."""
        return any(one.is_edited or other.is_edited for one, other in self._iter_conflicts())

    def _iter_conflicts(self) -> Iterator[tuple[Setting, Setting]]:
        return (pair for pair in permutations(self.node_ids, 2) if self._is_conflict(*pair))

    def _is_conflict(self, one: Setting, other: Setting) -> bool:
        if isinstance(other.value, Unknown):
            return False
        # A controller rightly has further super users, such as the other controllers.
        if self.config.name == SUPER_USERS and not (one.is_broker and other.is_voter):
            return False
        if isinstance(one.value, Unknown):
            return not other.value
        if isinstance(one.value, frozenset):
            return not one.value.issubset(other.value)
        return one.value != other.value


def list_readers(situation: Situation, config: SharedConfig) -> list[Member]:
    """Return the nodes that apply a config."""
    brokers = () if config.readers is Readers.CONTROLLERS else situation.broker_members
    voters = () if config.readers is Readers.BROKERS else situation.voting_members
    return list({member.node_id: member for member in (*voters, *brokers)}.values())


def compare_nodes(situation: Situation, config: SharedConfig, *, after_roll: bool) -> Comparison:
    """Compare the nodes whose static configs are known."""
    reader_ids = {member.node_id for member in list_readers(situation, config)}
    node_ids: dict[Setting, list[int]] = {}
    for member in situation.members.values():
        is_reader = member.node_id in reader_ids
        if not is_reader and member.broker is None:
            continue
        overrides = _read_overrides(situation, member, config.name)
        value = running_value = _read_value(config.name, member.config.current, overrides, is_reader=is_reader)
        if after_roll and member.config.next is not member.config.current:
            value = _read_value(config.name, complete_next_file(member), overrides, is_reader=is_reader)
        if value is None:
            continue
        is_edited = value != running_value
        if isinstance(running_value, Unknown):
            is_edited &= config.name not in _list_names(complete_next_file(member))
        setting = Setting(value, member.broker is not None, member.is_voter, is_edited)
        node_ids.setdefault(setting, []).append(member.node_id)
    return Comparison(config, node_ids)


def _list_names(properties: Properties | Unknown) -> list[str]:
    return [] if isinstance(properties, Unknown) else list(properties)


def _read_overrides(situation: Situation, member: Member, name: str) -> Properties:
    configs = situation.facts.dynamic_configs
    if name not in ELECTION_CONFIGS or isinstance(configs, Unknown):
        return {}
    return StoredConfigs.of(configs, member.node_id).effective


def _read_value(name: str, properties: Properties | Unknown, overrides: Properties, *, is_reader: bool) -> Value | None:
    """Return a node's value, or ``None`` if it has none to compare."""
    if isinstance(properties, Unknown):
        return None
    text = overrides.get(name, properties.get(name))
    if text is None and not is_reader:
        return None
    if name in (SUPER_USERS, ALLOW_EVERYONE):
        return _read_authorizer_value(name, properties)
    if any(other.startswith(LISTENER_PREFIX) and other.endswith(name) for other in properties):
        return _OVERRIDDEN
    if isinstance(text, Unknown):
        return text
    text = (get_broker_default(name) or "") if text is None else text.strip()
    # Kafka takes a boolean in any case, and a number with a sign or leading zeros.
    if text.lower() in ("true", "false"):
        return text.lower()
    return text and (normalize(name, text) or text)


def _read_authorizer_value(name: str, properties: Properties) -> Value | None:
    settings = AuthorizerSettings.read(properties)
    if settings.class_name == "":
        return None
    if name == SUPER_USERS:
        return settings.super_users
    is_allowed = settings.allows_everyone
    return is_allowed if isinstance(is_allowed, Unknown) else str(is_allowed).lower()
