"""Decides which features a node serves now, and which it serves after its next start.

The conditions were read in the source of Kafka 3.9 to 4.3; docs/dev/upgrade-hazards.md has the measurements.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import NamedTuple

from kafkaproto.config.builtin import definitions
from kafkaproto.config.node_listeners import split_list
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.patch_conditions import TIERED_BROKER
from kafkaupgrade.checks.peer_authorization import AUTHORIZER
from kafkaupgrade.checks.start_replay import StoredConfigs, choose_known_release, select_applied
from kafkaupgrade.checks.static_validation import complete_next_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, UnknownFactError, require

CLEANUP_POLICY = "cleanup.policy"
REBALANCE_PROTOCOLS = "group.coordinator.rebalance.protocols"
SHARE_ENABLE = "group.share.enable"
GROUP_VERSION = "group.version"
SHARE_VERSION = "share.version"
_STREAMS_VERSION = "streams.version"
_NEW_COORDINATOR = "group.coordinator.new.enable"
_CLEANER_ENABLE = "log.cleaner.enable"
_CLEANER_THREADS = "log.cleaner.threads"
TOKEN_KEYS = ("delegation.token.secret.key", "delegation.token.master.key")


class Process(NamedTuple):
    """A node with one release and one set of configs. Its methods raise ``UnknownFactError``."""

    situation: Situation
    configs: Properties
    release: str

    def has(self, name: str, entry: str) -> bool:
        """Return whether a config or its default has this entry. A config that the release lacks has none."""
        key = definitions("broker", self.release).key_of(name)
        if key is None:
            return False
        text = require(f"the {name}", self.configs.get(name, key.default_text or ""))
        return entry in split_list(text.lower())

    def sets(self, name: str) -> bool:
        """Return whether a config has a value, even a hidden one."""
        text = self.configs.get(name, "")
        return isinstance(text, Unknown) or bool(text.strip())


Switch = Callable[[Process], str | None]
"""Returns the config or feature level that keeps a feature off, or ``None`` if the feature is on."""


def check_tiered_storage(process: Process) -> str | None:
    """Return what turns off tiered storage."""
    return None if process.has(TIERED_BROKER, "true") else TIERED_BROKER


def check_log_cleaner(process: Process) -> str | None:
    """Return what turns off compaction."""
    if process.has(_CLEANER_ENABLE, "false"):
        return _CLEANER_ENABLE
    return _CLEANER_THREADS if process.has(_CLEANER_THREADS, "0") else None


def check_delegation_tokens(process: Process) -> str | None:
    """Return what turns off delegation tokens. ``config_hazards`` reports a key that still has its former name."""
    return None if any(map(process.sets, TOKEN_KEYS)) else TOKEN_KEYS[0]


def check_authorizer(process: Process) -> str | None:
    """Return what turns off ACLs."""
    return None if process.sets(AUTHORIZER) else AUTHORIZER


def check_consumer_groups(process: Process) -> str | None:
    """Return what turns off the consumer rebalance protocol (KIP-848)."""
    if not is_since(process.release, "3.9") and process.has(_NEW_COORDINATOR, "true"):
        return None
    if not process.has(REBALANCE_PROTOCOLS, "consumer"):
        return REBALANCE_PROTOCOLS
    if not is_since(process.release, "4.0"):
        return None
    if process.has(_NEW_COORDINATOR, "false"):
        return _NEW_COORDINATOR
    return None if process.situation.get_level(GROUP_VERSION) else GROUP_VERSION


def check_share_groups(process: Process) -> str | None:
    """Return what turns off share groups (KIP-932). From 4.3 on, no config enables them."""
    if not is_since(process.release, "4.0"):
        return SHARE_VERSION
    has_flag = not is_since(process.release, "4.3") and process.has(SHARE_ENABLE, "true")
    if is_since(process.release, "4.1"):
        if has_flag or process.situation.get_level(SHARE_VERSION):
            return None
        has_obsolete_config = process.has(REBALANCE_PROTOCOLS, "share") or is_since(process.release, "4.3")
        return SHARE_VERSION if has_obsolete_config else SHARE_ENABLE
    if process.has(_NEW_COORDINATOR, "false"):
        return _NEW_COORDINATOR
    return None if has_flag or process.has(REBALANCE_PROTOCOLS, "share") else f"{SHARE_ENABLE} or {REBALANCE_PROTOCOLS}"


def check_streams_groups(process: Process) -> str | None:
    """Return what turns off the streams rebalance protocol (KIP-1071)."""
    if not process.situation.get_level(_STREAMS_VERSION):
        return _STREAMS_VERSION
    return None if process.has(REBALANCE_PROTOCOLS, "streams") else REBALANCE_PROTOCOLS


GROUP_SWITCHES: Mapping[str, Switch] = {
    "consumer": check_consumer_groups,
    "share": check_share_groups,
    "streams": check_streams_groups,
}
"""The switch of each type of group, as ListGroups names it."""


def build_process(situation: Situation, member: Member, file: Properties, release: str | Unknown) -> Process:
    """Return the node with this file, and with its dynamic configs."""
    known_release = choose_known_release(release)
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        return Process(situation, file, known_release)
    stored = select_applied(StoredConfigs.of(configs, member.node_id), known_release)
    return Process(situation, {**file, **stored.effective}, known_release)


def find_cause(situation: Situation, member: Member, switch: Switch, *, only_if_on: bool = True) -> str | None:
    """Return what turns a feature off at the node's next start, if anything does. Raises ``UnknownFactError``."""
    running, file = member.config.current, complete_next_file(member)
    release = situation.get_next_release(member)
    if isinstance(running, Unknown) or isinstance(file, Unknown) or isinstance(situation.facts.levels, Unknown):
        # Other rules report those.
        return None
    if only_if_on:
        is_unchanged = file == running and release == member.release
        if is_unchanged or switch(build_process(situation, member, running, member.release)) is not None:
            return None
    return switch(build_process(situation, member, file, release))


def may_disable_groups(situation: Situation) -> bool:
    """Return whether the next start of a broker may end its support for a type of groups."""
    with suppress(UnknownFactError):
        brokers = situation.broker_members
        return any(find_cause(situation, member, switch) for member in brokers for switch in GROUP_SWITCHES.values())
    return True
