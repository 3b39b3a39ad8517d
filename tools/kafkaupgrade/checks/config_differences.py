"""Compares the nodes' values of a shared config, as they run or once all have started with their next files."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations
from typing import NamedTuple

from kafkaproto.config.builtin import get_broker_default
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.feature_switches import TOKEN_KEYS
from kafkaupgrade.checks.overridden_edits import ELECTION_CONFIGS, normalize
from kafkaupgrade.checks.peer_authorization import ALLOW_EVERYONE, SUPER_USERS, AuthorizerSettings
from kafkaupgrade.checks.shared_configs import Readers, SharedConfig
from kafkaupgrade.checks.start_replay import StoredConfigs
from kafkaupgrade.checks.static_validation import complete_next_file, is_whole_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.peer_connections import PRINCIPAL_BUILDER
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

Value = str | frozenset[str] | Unknown
"""A value in one spelling, or the super users. It is unknown if the config is set, but hidden."""

_AUTO_CREATE = "auto.create.topics.enable"
_DEFERS_TO_CONTROLLER = "4.3"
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
        """Whether an edited value disagrees. An old difference counts too, since it could seem new in mid-roll."""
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


def applies_config(situation: Situation, member: Member, config: SharedConfig, *, after_roll: bool) -> bool:
    """Return whether a node applies its value, even if that is only the default."""
    if member.is_voter and config.readers is not Readers.BROKERS:
        return True
    if member.broker is None or config.readers is Readers.CONTROLLERS:
        return False
    if config.readers is not Readers.TOPIC_CREATORS:
        return True
    release = situation.get_next_release(member) if after_roll else member.release
    if isinstance(release, str) and is_since(release, _DEFERS_TO_CONTROLLER):
        return False
    creates_topics = read_setting(_select_configs(member, after_roll=after_roll), _AUTO_CREATE)
    return isinstance(creates_topics, Unknown) or creates_topics.strip().lower() != "false"


def _select_configs(member: Member, *, after_roll: bool) -> Properties | Unknown:
    return complete_next_file(member) if after_roll else member.config.current


def compare_nodes(situation: Situation, config: SharedConfig, *, after_roll: bool) -> Comparison:
    """Compare the nodes whose static configs are known."""
    node_ids: dict[Setting, list[int]] = {}
    for member in situation.members.values():
        value = _read_value(situation, member, config, after_roll=after_roll)
        if value is None:
            continue
        is_edited = after_roll and _is_edited(situation, member, config, value)
        setting = Setting(value, member.broker is not None, member.is_voter, is_edited)
        node_ids.setdefault(setting, []).append(member.node_id)
    return Comparison(config, node_ids)


def _is_edited(situation: Situation, member: Member, config: SharedConfig, next_value: Value) -> bool:
    running_value = _read_value(situation, member, config, after_roll=False)
    if next_value == running_value:
        return False
    # Of a hidden value, only the removal is certain to be an edit.
    return not isinstance(running_value, Unknown) or _read_text(complete_next_file(member), config.name) is None


def _read_text(properties: Properties | Unknown, name: str) -> str | Unknown | None:
    if isinstance(properties, Unknown):
        return properties
    names = TOKEN_KEYS if name in TOKEN_KEYS else (name,)
    return next((properties[other] for other in names if other in properties), None)


def _read_overrides(situation: Situation, member: Member, name: str) -> Properties:
    configs = situation.facts.dynamic_configs
    if name not in ELECTION_CONFIGS or isinstance(configs, Unknown):
        return {}
    return StoredConfigs.of(configs, member.node_id).effective


def _read_value(situation: Situation, member: Member, config: SharedConfig, *, after_roll: bool) -> Value | None:
    """Return a node's value, or ``None`` if it has none to compare."""
    properties = _select_configs(member, after_roll=after_roll)
    if isinstance(properties, Unknown):
        return None
    name = config.name
    text = _read_overrides(situation, member, name).get(name, _read_text(properties, name))
    is_set_on_broker = text is not None and member.broker is not None
    if not is_set_on_broker and not applies_config(situation, member, config, after_roll=after_roll):
        return None
    if text is None and member.config.is_from_file and not is_whole_file(properties):
        # static_configs_are_accepted reports the excerpt.
        return None
    if name in (SUPER_USERS, ALLOW_EVERYONE):
        return _read_authorizer_value(name, properties)
    if name == PRINCIPAL_BUILDER and any(key.endswith(name) and other != text for key, other in properties.items()):
        return _OVERRIDDEN
    return _normalize_text(name, text)


def _normalize_text(name: str, text: str | Unknown | None) -> Value:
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
