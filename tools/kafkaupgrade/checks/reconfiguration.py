"""The checks by which a node accepts or rejects a change from one set of configs to another.

A node runs them whenever it applies dynamic configs, also during its start. They were read in the source of Kafka 3.7
to 4.2 and in the classes of 4.4; docs/dev/upgrade-hazards.md has the measurements. Checks of a single value are left to
``config_hazards``, and those of plugins are unknown.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache, cached_property
from typing import NamedTuple

from kafkaproto.config import node_listeners
from kafkaproto.config.builtin import (
    broker_synonym,
    cluster_wide_at_listeners,
    definitions,
    only_at_listeners,
    synonyms,
    update_mode,
)
from kafkaproto.config.effective import find_effective_value
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, OF_CONTROLLERS, PROTOCOLS
from kafkaproto.config.node_rules import OLDEST_MEASURED
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.config_facts import listener_suffix
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.unknown import Unknown, require

_IO_THREADS = "num.io.threads"
_NETWORK_THREADS = "num.network.threads"
_UNLIMITED = -1
_SAME_AS_RETENTION = -2
_STATIC_ADVERTISED_LISTENERS = "4.0"
"""From this release on, only the file determines what a broker advertises."""


class Rejection(NamedTuple):
    """A config for which a node rejects a whole change. ``problem`` is a clause that names the config."""

    config: str
    problem: str
    file_value: str | None = None
    """The value of that config in the file with which the check passes, unless only the operator can choose one."""
    is_certain: bool = True


@dataclass(frozen=True)
class Reconfiguration:
    """A node's change from the configs ``old`` to the configs ``new``."""

    old: Properties
    new: Properties
    release: str
    is_broker: bool
    is_controller: bool

    @cached_property
    def changed_names(self) -> frozenset[str]:
        """The configs that differ, or may differ. Kafka runs only the checks that concern one of them."""
        return frozenset(name for name, value in self.new.items() if self.old.get(name) != value)

    def read(self, values: Properties, name: str) -> str:
        """Return a config's text or the release's default. Raises ``UnknownFactError`` if the value is unknown."""
        key = definitions("broker", self.release).key_of(name)
        default = "" if key is None else key.default_text or ""
        return require(f"the {name}", values.get(name, default)).strip()

    def read_number(self, values: Properties, name: str) -> int | None:
        """Return a config's number, or ``None`` if it is invalid, which other rules report."""
        return whole_number(self.read(values, name), bits=64)


def _is_always_checked(_change: Reconfiguration) -> bool:
    return True


def _has_log_cleaner(change: Reconfiguration) -> bool:
    return change.read(change.old, "log.cleaner.enable").lower() != "false"


def _changes_remote_config(change: Reconfiguration) -> bool:
    return any(name.startswith("remote.") for name in change.changed_names)


class ThreadPool(NamedTuple):
    """A pool that one change can at most double, or reduce to half of its size, rounded down."""

    name: str
    since: str = OLDEST_MEASURED
    is_checked: Callable[[Reconfiguration], bool] = _is_always_checked
    on_controllers: bool = False
    """Whether a controller checks it too. It does so only if its num.io.threads changes."""
    fallback: str | None = None
    """The config that gives the old size if this one is not set. Kafka reads the new size without that fallback."""


THREAD_POOLS = (
    ThreadPool(_IO_THREADS, on_controllers=True),
    ThreadPool("num.replica.fetchers", on_controllers=True),
    ThreadPool("num.recovery.threads.per.data.dir", on_controllers=True),
    ThreadPool("background.threads", on_controllers=True),
    ThreadPool("log.cleaner.threads", is_checked=_has_log_cleaner),
    ThreadPool("remote.log.reader.threads", since="4.0"),
    ThreadPool("remote.log.manager.copier.thread.pool.size", since="4.0"),
    ThreadPool("remote.log.manager.expiration.thread.pool.size", since="4.0"),
    ThreadPool(
        "remote.log.manager.follower.thread.pool.size",
        since="4.2",
        is_checked=_changes_remote_config,
        fallback="remote.log.manager.thread.pool.size",
    ),
)
"""The pools of a whole node. Each listener also has a pool of network threads."""


class RetentionLimits(NamedTuple):
    """The configs of one unit. The local retention must not exceed the whole one, nor the copy lag the local one."""

    whole: str
    local: str
    copy_lag: str


RETENTION_LIMITS = (
    RetentionLimits("log.retention.ms", "log.local.retention.ms", "log.remote.copy.lag.ms"),
    RetentionLimits("log.retention.bytes", "log.local.retention.bytes", "log.remote.copy.lag.bytes"),
)
_COPY_LAG_SINCE = "4.4"


def find_rejections(change: Reconfiguration) -> list[Rejection]:
    """Return the reasons why the node rejects the change. Raises ``UnknownFactError`` if a check needs a value."""
    rejections = [*_check_thread_pools(change), *_check_network_threads(change)]
    if change.is_broker:
        rejections += [*_check_retention(change), *_check_listeners(change)]
    # Several listeners may take their threads from one config.
    return list(dict.fromkeys(rejections))


def is_thread_pool(name: str) -> bool:
    """Return whether this config sizes a pool of the whole node, or those of all its listeners."""
    return name == _NETWORK_THREADS or any(name == pool.name for pool in THREAD_POOLS)


def is_compared_with_file(name: str) -> bool:
    """Return whether a dynamic value of this config can be rejected although the node's file was never edited."""
    if suffix := listener_suffix(name):
        return suffix == _NETWORK_THREADS or not _may_change_at_listener(suffix)
    return is_thread_pool(name) or name.startswith("remote.")


def _may_change_at_listener(suffix: str) -> bool:
    """Return whether this is a listener's TLS store, or one of its limits, or its threads."""
    return only_at_listeners(suffix) or cluster_wide_at_listeners(suffix)


def _check_thread_pools(change: Reconfiguration) -> Iterator[Rejection]:
    controller_checks = change.is_controller and _IO_THREADS in change.changed_names
    for pool in THREAD_POOLS:
        has_pool = change.is_broker or (controller_checks and pool.on_controllers)
        may_differ = pool.name in change.changed_names or pool.fallback in change.old
        if not has_pool or not may_differ or not is_since(change.release, pool.since) or not pool.is_checked(change):
            continue
        old_name = pool.name if pool.name in change.old else pool.fallback or pool.name
        yield from _compare_sizes(change, old_name, pool.name)


def _check_network_threads(change: Reconfiguration) -> Iterator[Rejection]:
    if not any(name.endswith(_NETWORK_THREADS) for name in change.changed_names):
        return
    for listener in _read_listeners(change, change.old, LISTENERS):
        override = node_listeners.build_config_prefix(listener) + _NETWORK_THREADS
        old_name = override if override in change.old else _NETWORK_THREADS
        new_name = override if override in change.new else _NETWORK_THREADS
        if new_name in change.changed_names:
            yield from _compare_sizes(change, old_name, new_name)


def _compare_sizes(change: Reconfiguration, old_name: str, new_name: str) -> Iterator[Rejection]:
    old_size = change.read_number(change.old, old_name)
    new_size = change.read_number(change.new, new_name)
    if old_size is None or new_size is None or old_size < 1 or old_size // 2 <= new_size <= old_size * 2:
        return
    relation = "more than twice" if new_size > old_size else "less than half"
    if new_name in change.new:
        problem = f"the dynamic {new_name}={new_size} is {relation} the {old_size} that the node starts with"
        yield Rejection(new_name, problem, file_value=str(new_size))
    else:
        problem = f"the default {new_name}={new_size} is {relation} the node's {old_name}={old_size}"
        yield Rejection(new_name, problem, file_value=str(old_size))


@cache
def _list_log_configs(release: str) -> frozenset[str | None]:
    """Return the broker configs that are the defaults of topic configs."""
    return frozenset(broker_synonym(name) for name in definitions("topic", release).keys)


def _check_retention(change: Reconfiguration) -> Iterator[Rejection]:
    if change.changed_names.isdisjoint(_list_log_configs(change.release)):
        return
    for limits in RETENTION_LIMITS:
        if limits.local not in change.new and limits.copy_lag not in change.new:
            continue
        values = {name: change.read(change.new, name) or None for name in synonyms(limits.whole)}
        effective = find_effective_value(values, limits.whole)
        whole = None if effective is None else whole_number(effective.text, bits=64)
        local = change.read_number(change.new, limits.local)
        if whole is None or local is None:
            continue
        if local == _SAME_AS_RETENTION:
            local = whole
        if whole >= 0 and (local == _UNLIMITED or local > whole):
            yield Rejection(limits.local, f"{limits.local}={local} exceeds {limits.whole}={whole}")

        copy_lag = change.read_number(change.new, limits.copy_lag)
        if is_since(change.release, _COPY_LAG_SINCE) and copy_lag is not None and 0 <= local < copy_lag:
            yield Rejection(limits.copy_lag, f"{limits.copy_lag}={copy_lag} exceeds the local retention of {local}")


@cache
def _concerns_all_listeners(name: str) -> bool:
    """Return whether a change of this config makes a broker check each of its listeners."""
    return update_mode(name) == "per-broker" or name == ADVERTISED or cluster_wide_at_listeners(name)


def _read_listeners(change: Reconfiguration, values: Properties, name: str) -> Mapping[str, Address]:
    try:
        return node_listeners.addresses({name: change.read(values, name)}, name)
    except ConfigError:
        # static_configs_are_accepted reports that.
        return {}


def _check_listeners(change: Reconfiguration) -> Iterator[Rejection]:
    if not any(map(_concerns_all_listeners, change.changed_names)):
        return
    old_listeners = _read_listeners(change, change.old, LISTENERS)
    new_listeners = _read_listeners(change, change.new, LISTENERS)
    for listener in sorted(old_listeners.keys() & new_listeners.keys()):
        yield from _check_listener_overrides(change, listener)
        if PROTOCOLS not in change.changed_names:
            continue
        if _read_protocol(change, change.old, listener) != _read_protocol(change, change.new, listener):
            yield Rejection(PROTOCOLS, f"the dynamic {PROTOCOLS} changes the protocol of the listener {listener}")

    name = ADVERTISED if ADVERTISED in change.changed_names else LISTENERS
    if name not in change.changed_names:
        return
    old_advertised = _read_advertised(change, change.old)
    if is_since(change.release, _STATIC_ADVERTISED_LISTENERS):
        is_accepted = old_advertised.keys() <= new_listeners.keys()
    else:
        is_accepted = old_advertised == _read_advertised(change, change.new)
    if not is_accepted:
        yield Rejection(name, f"the dynamic value of {name} changes what the node's file advertises")


def _check_listener_overrides(change: Reconfiguration, listener: str) -> Iterator[Rejection]:
    """Reject a change of any of a listener's own configs, apart from its TLS stores, its limits and its threads."""
    prefix = node_listeners.build_config_prefix(listener)
    for name in sorted(change.changed_names):
        suffix = name.removeprefix(prefix)
        if suffix == name or _may_change_at_listener(suffix):
            continue
        # The values may be secret, so the text has neither.
        if isinstance(change.old.get(name), Unknown):
            yield Rejection(name, f"the dynamic {name} may differ from the file's hidden value", is_certain=False)
        else:
            yield Rejection(name, f"the dynamic {name} is not in the node's file, or differs from it")


def _read_protocol(change: Reconfiguration, values: Properties, listener: str) -> str | None:
    protocol_map = change.read(values, PROTOCOLS) if PROTOCOLS in values else ""
    return node_listeners.protocols({PROTOCOLS: protocol_map}, _read_controller_listeners(change)).get(listener)


def _read_controller_listeners(change: Reconfiguration) -> list[str]:
    return node_listeners.controller_listeners({OF_CONTROLLERS: change.read(change.old, OF_CONTROLLERS)})


def _read_advertised(change: Reconfiguration, values: Properties) -> Mapping[str, Address]:
    """Return the listeners that the broker role advertises."""
    listeners = _read_listeners(change, values, ADVERTISED) or _read_listeners(change, values, LISTENERS)
    controller_listeners = _read_controller_listeners(change)
    return {name: address for name, address in listeners.items() if name not in controller_listeners}
