"""Validates the resizing of a running broker's thread pools.

One change may at most double or halve a pool (kafka-behaviour § 14).
"""

from __future__ import annotations

from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.kraft.controller_rules.configs.rules import rules_of
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.changes import NewValues
from mockcontroller.decisions.configs.sources import NodeConfigs
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.state.node import NodeState

_NETWORK_THREADS = "num.network.threads"
_THREAD_COUNTS = (
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
)


def check_thread_counts(node: NodeState, resource: Resource, changes: NewValues) -> None:
    """Raise ``ApiError`` if the changes would more than double or halve the effective size of a thread pool.

    ``resource`` is this broker or the cluster default.
    """
    this_broker = Resource(resource.type, str(node.node_id))
    layers = {owner: node.committed.configs.get(owner, {}) for owner in (this_broker, ALL_BROKERS)}
    definitions = rules_of(node.config.configs).broker
    before = NodeConfigs(definitions, layers[this_broker], layers[ALL_BROKERS], static={})

    altered = this_broker if resource.name else ALL_BROKERS
    merged = {**layers[altered], **changes}
    layers[altered] = {name: value for name, value in merged.items() if value is not None}
    after = NodeConfigs(definitions, layers[this_broker], layers[ALL_BROKERS], static={})

    for name in _THREAD_COUNTS:
        if name in definitions.keys:
            _check_resize(before, after, name)
    # Each listener has its own network threads.
    for listener in node.raft.broker_state.endpoints.get(node.node_id, ()):
        _check_resize(before, after, _NETWORK_THREADS, prefix=build_config_prefix(listener.name))


def _check_resize(before: NodeConfigs, after: NodeConfigs, name: str, prefix: str = "") -> None:
    old_count = _find_thread_count(before, name, prefix)
    new_count = _find_thread_count(after, name, prefix)
    lowest = max(old_count // 2, 1)
    highest = old_count * 2
    if old_count > 0 and not lowest <= new_count <= highest:
        message = f"{name}: expected {lowest} to {highest}, since a change may at most halve or double it"
        raise ApiError(ErrorCode.INVALID_REQUEST, message)


def _find_thread_count(configs: NodeConfigs, name: str, prefix: str) -> int:
    """Return the effective value of a config, or 0 if it has none. A value with the listener ``prefix`` comes first."""
    return int(configs.find_effective_value(prefix + name) or configs.find_effective_value(name) or 0)
