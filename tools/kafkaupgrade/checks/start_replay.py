"""Simulates how a starting node applies its stored dynamic configs on top of its file.

A node builds its thread pools and listeners from its file. It then applies the cluster-wide configs and its own as two
changes, in an order that varies between starts. A value that was reached in several valid steps is now one large
step. A rejected value stays among the node's dynamic configs, so the other change fails too unless it overrides that.

From 4.1 on, a broker first loads the configs in its latest metadata snapshot, without comparing them with its file.
That leaves out the configs of single listeners, and a controller does not do it. ``stale_snapshots`` judges a snapshot
that has other values.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from kafkaproto.common.constants import LISTENER_PREFIX, ConfigResourceType
from kafkaproto.config.builtin import (
    cluster_wide_at_listeners,
    definitions,
    get_broker_default,
    only_at_listeners,
    synonyms,
    update_mode,
)
from kafkaproto.config.node_rules import OLDEST_MEASURED, validate_node
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade.checks.reconfiguration import Reconfiguration, Rejection, find_rejections, is_compared_with_file
from kafkaupgrade.checks.start_doubts import Doubt, depends_on_local_files, find_reporter_doubts, find_store_doubts
from kafkaupgrade.checks.static_validation import hide_unknowns, is_whole_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.unknown import Unknown

SNAPSHOT_CONFIGS = "4.1"
"""The first release whose brokers start with the dynamic configs in their snapshot."""
SNAPSHOT_INTERVAL = "metadata.log.max.snapshot.interval.ms"
_SNAPSHOT_WRITE_MS = 10_000
"""The time that a broker gets to write a snapshot that is due."""


class StoredConfigs(NamedTuple):
    """The dynamic configs that apply to one node."""

    cluster_wide: Mapping[str, str]
    own: Mapping[str, str]

    @classmethod
    def of(cls, configs: DynamicConfigs, node_id: int) -> StoredConfigs:
        """Select the configs of a node."""
        own = configs.get(Resource(ConfigResourceType.BROKER, str(node_id)), {})
        return cls(configs.get(ALL_BROKERS, {}), own)

    @property
    def effective(self) -> dict[str, str]:
        """The values by name, with the node's own before the cluster-wide ones."""
        return {**self.cluster_wide, **self.own}

    @property
    def names(self) -> set[str]:
        """The names of all these configs."""
        return {*self.cluster_wide, *self.own}


class StartResult(NamedTuple):
    """The reasons why a node drops its dynamic configs when it starts."""

    rejections: tuple[Rejection, ...] = ()
    fix: Mapping[str, str] = {}
    """The edit of its file that prevents the loss. It is empty if only the operator can choose one."""
    is_saved_by_snapshot: bool = False
    """Whether the broker keeps them nevertheless, as long as it has its metadata directory."""
    doubts: tuple[Doubt, ...] = ()
    """What may go wrong besides, depending on files that only the node has."""
    unchecked_names: tuple[str, ...] = ()
    """The configs that a start compares with the file, and whose values the copy of a cluster has replaced."""

    @property
    def loses_configs(self) -> bool:
        """Whether the loss must be expected."""
        return not self.is_saved_by_snapshot and any(rejection.is_certain for rejection in self.rejections)


def simulate_start(member: Member, file: Properties, release: str, configs: DynamicConfigs) -> StartResult:
    """Return what happens to the dynamic configs if a node starts with this file and this release.

    ``member`` is the node before its start. Raises ``UnknownFactError`` if that depends on an unknown value.
    """
    stored = StoredConfigs.of(configs, member.node_id)
    if not stored.names:
        return StartResult()
    stored = select_applied(stored, choose_known_release(release))
    names = tuple(name for name, text in sorted(stored.own.items()) if _needs_replaced_value(name, text, file))
    stored = stored._replace(own={name: text for name, text in stored.own.items() if name not in names})
    return _apply_stored(member, file, release, configs, stored)._replace(unchecked_names=names)


def _needs_replaced_value(name: str, text: str, file: Properties) -> bool:
    """Return whether a dynamic value may equal the file's, and was replaced when the cluster was copied."""
    if suffix := listener_suffix(name):
        return text == HIDDEN and isinstance(file.get(name, file.get(suffix)), str)
    return LEFT_OUT_HOST in text


def _apply_stored(
    member: Member, file: Properties, release: str, configs: DynamicConfigs, stored: StoredConfigs
) -> StartResult:
    has_new_binaries = release != member.release
    release = choose_known_release(release)
    start = build_start(member, file, release, stored)
    doubts = tuple(find_store_doubts(start, stored.own))
    if has_new_binaries:
        doubts += tuple(find_reporter_doubts(start))
    if contradictions := tuple(_find_contradictions(start)):
        return StartResult(contradictions, doubts=doubts)
    rejections = _apply_in_any_order(start, stored)
    if not rejections:
        doubted_names = {name for doubt in doubts for name in doubt.configs}
        replaced = (store for store in _find_replaced_stores(member, file, stored) if store.config not in doubted_names)
        return StartResult(tuple(replaced), doubts=doubts)
    is_saved = _has_values_in_snapshot(member, release, configs) and not _apply_after_snapshot(start)
    return StartResult(rejections, _choose_fix(start, stored, rejections), is_saved_by_snapshot=is_saved, doubts=doubts)


def may_be_rejected(name: str) -> bool:
    """Return whether a start can reject a dynamic value of this config although the node's file was never edited."""
    return is_compared_with_file(name) or depends_on_local_files(name)


def choose_known_release(release: str | Unknown) -> str:
    """Return the release whose checks apply. Those of the oldest known one stand in for earlier ones."""
    return release if isinstance(release, str) and is_since(release, OLDEST_MEASURED) else OLDEST_MEASURED


def build_start(member: Member, file: Properties, release: str, stored: StoredConfigs) -> Reconfiguration:
    """Return the change from a node's file to all its configs."""
    return Reconfiguration(
        old=file,
        new=_override(_override(file, stored.cluster_wide), stored.own),
        release=release,
        is_broker=member.broker is not None,
        is_controller=member.controller is not None,
    )


def select_applied(stored: StoredConfigs, release: str) -> StoredConfigs:
    """Leave out the values that a node ignores one by one, without harm to the others."""
    broker_definitions = definitions("broker", release)

    def is_applied(name: str, text: str) -> bool:
        is_dynamic = _get_update_mode(name, release) != "read-only"
        return is_dynamic and not broker_definitions.violations(name, text, metadata_version=None)

    cluster_wide, own = ({name: text for name, text in layer.items() if is_applied(name, text)} for layer in stored)
    cluster_wide = {
        name: text for name, text in cluster_wide.items() if _get_update_mode(name, release) != "per-broker"
    }
    return StoredConfigs(cluster_wide, own)


@cache
def _get_update_mode(name: str, release: str) -> str:
    """Return `update_mode` for the name as it is stored, which may have the prefix of a listener."""
    if suffix := listener_suffix(name):
        return "cluster-wide" if cluster_wide_at_listeners(suffix) else "per-broker"
    return "read-only" if only_at_listeners(name) else update_mode(name, release)


def _override(values: Properties, overrides: Mapping[str, str]) -> Properties:
    """Return the values with the overrides, each of which also replaces its synonyms."""
    replaced_names = {synonym for name in overrides for synonym in synonyms(name)}
    return {name: value for name, value in values.items() if name not in replaced_names} | dict(overrides)


def _find_contradictions(start: Reconfiguration) -> Iterator[Rejection]:
    """Yield the violations of the rules across settings that only the file and the dynamic configs together have."""
    if not start.is_broker or not is_whole_file(start.old):
        return
    violations = validate_node(hide_unknowns(start.new), start.release).violations
    if not violations:
        return
    # static_configs_are_accepted reports the violations of the file, and plans their fixes.
    names_in_file = {
        violation.config for violation in validate_node(hide_unknowns(start.old), start.release).violations
    }
    for violation in violations:
        if violation.config not in names_in_file:
            yield Rejection(violation.config, f"with the dynamic configs, {violation.config} {violation.rule}")


def _apply_in_any_order(start: Reconfiguration, stored: StoredConfigs) -> tuple[Rejection, ...]:
    """Return the rejections of the second change, after which the node has all its configs, in either order."""
    rejections: dict[str, Rejection] = {}
    for first_layer in stored:
        first_change = replace(start, new=_override(start.old, first_layer))
        running = start.old if find_rejections(first_change) else first_change.new
        for rejection in find_rejections(replace(start, old=running)):
            rejections.setdefault(rejection.config, rejection)
    return tuple(rejections.values())


def _choose_fix(start: Reconfiguration, stored: StoredConfigs, rejections: tuple[Rejection, ...]) -> dict[str, str]:
    """Return the edit with which the node accepts its configs, or no edit if it would still reject some."""
    fix = {rejection.config: rejection.file_value for rejection in rejections if rejection.file_value is not None}
    repaired = replace(start, old={**start.old, **fix}, new={**fix, **start.new})
    return {} if any(rejection.is_certain for rejection in _apply_in_any_order(repaired, stored)) else fix


def _has_values_in_snapshot(member: Member, release: str, configs: DynamicConfigs) -> bool:
    """Return whether the broker has run with the present configs for so long that it must have a snapshot of them.

    No request shows a broker's snapshots, and each node writes them at its own times.
    """
    if member.broker is None or member.broker.running is not True or not is_since(release, SNAPSHOT_CONFIGS):
        return False
    period_ms = read_snapshot_period_ms(member)
    return period_ms is not None and configs.unchanged_ms.get(member.node_id, 0) > period_ms


def read_snapshot_period_ms(member: Member) -> int | None:
    """Return the longest time for which a running node writes no snapshot, if there is a known one."""
    text = read_setting(member.config.current, SNAPSHOT_INTERVAL, get_broker_default(SNAPSHOT_INTERVAL))
    if isinstance(text, Unknown) or member.config.is_from_file:
        return None
    interval_ms = whole_number(text.strip(), bits=64)
    # An interval of 0 disables these snapshots.
    return interval_ms + _SNAPSHOT_WRITE_MS if interval_ms else None


def _apply_after_snapshot(start: Reconfiguration) -> list[Rejection]:
    """Return the rejections of a broker that has loaded the present configs from its snapshot."""
    loaded = {name: value for name, value in start.new.items() if not name.startswith(LISTENER_PREFIX)}
    overrides_in_file = {name: value for name, value in start.old.items() if name.startswith(LISTENER_PREFIX)}
    return find_rejections(replace(start, old=loaded | overrides_in_file))


def _find_replaced_stores(member: Member, file: Properties, stored: StoredConfigs) -> Iterator[Rejection]:
    """Yield a doubt for each dynamic TLS store whose counterpart in the file has been edited.

    A listener rejects a keystore with other names than the one that it has started with, and a store that it did not
    have at all. The stores themselves cannot be read from here.
    """
    running = member.config.current
    if isinstance(running, Unknown):
        return
    for name in sorted(stored.own):
        suffix = listener_suffix(name)
        if not suffix.endswith(".location") or not only_at_listeners(suffix):
            continue
        old_path, new_path = (values.get(name, values.get(suffix)) for values in (running, file))
        is_edited = old_path != new_path and new_path != stored.own[name] and not isinstance(old_path, Unknown)
        if is_edited and (new_path is None or suffix.startswith("ssl.keystore.")):
            problem = f"the dynamic {name} may not be compatible with the store in the edited file"
            yield Rejection(name, problem, is_certain=False)
