"""A running broker at most doubles or halves a thread pool in one change (kafka-behaviour § 14)."""

from __future__ import annotations

from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.changes import NewValues
from mockcontroller.decisions.configs.rules import rules_of
from mockcontroller.decisions.configs.sources import NodeConfigs
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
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
    """Raise ``ApiError`` if a count in effect changes too much. ``resource`` is this broker or the cluster default."""
    own = Resource(resource.type, str(node.node_id))
    layers = {owner: node.committed.configs.get(owner, {}) for owner in (own, ALL_BROKERS)}
    broker = rules_of(node.config.configs).broker
    before = NodeConfigs(broker, layers[own], layers[ALL_BROKERS], {})
    altered = own if resource.name else ALL_BROKERS
    layers[altered] = {name: value for name, value in {**layers[altered], **changes}.items() if value is not None}
    after = NodeConfigs(broker, layers[own], layers[ALL_BROKERS], {})
    pools = [(name, name) for name in _THREAD_COUNTS if name in broker.keys]
    # Each listener has its own network threads.
    listeners = node.raft.broker_state.endpoints.get(node.node_id, ())
    pools += [(build_config_prefix(listener.name) + _NETWORK_THREADS, _NETWORK_THREADS) for listener in listeners]
    for specific, name in pools:
        old, new = (int(configs.in_force(specific) or configs.in_force(name) or 0) for configs in (before, after))
        lowest, highest = max(old // 2, 1), old * 2
        if old > 0 and not lowest <= new <= highest:
            text = f"{name}: expected {lowest} to {highest}, since a change may at most halve or double it"
            raise ApiError(ErrorCode.INVALID_REQUEST, text)
