"""Rules about numbers that limit each other, or that Kafka limits outside their definitions."""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from kafkaproto.config.builtin import synonyms
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, Objections

_HIGHEST_CODEC = 4
_MOST_RECORDS_PER_SNAPSHOT = 500


class Order(NamedTuple):
    """``lower`` must not exceed ``higher``, in each release that defines both."""

    lower: str
    higher: str
    is_strict: bool = False


def _list_between(group: str, setting: str) -> list[Order]:
    """A default with the bounds that a group's own value has."""
    lowest, default, highest = (f"group.{group}.{bound}{setting}" for bound in ("min.", "", "max."))
    return [Order(lowest, highest), Order(lowest, default), Order(default, highest)]


def _list_group_orders(group: str) -> list[Order]:
    return [
        *_list_between(group, "heartbeat.interval.ms"),
        *_list_between(group, "session.timeout.ms"),
        *_list_between(group, "assignment.interval.ms"),
        Order(f"group.{group}.heartbeat.interval.ms", f"group.{group}.session.timeout.ms", is_strict=True),
    ]


_ORDERS = (
    Order("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    Order("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    *_list_group_orders("consumer"),
    *_list_group_orders("share"),
    *_list_group_orders("streams"),
    *_list_between("share", "record.lock.duration.ms"),
    *_list_between("share", "delivery.count.limit"),
    *_list_between("share", "partition.max.record.locks"),
    Order("group.share.max.size", "group.share.max.share.sessions"),
    Order("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    Order("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
    Order("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
)


def check_order(order: Order, config: NodeConfig) -> Objections:
    if not config.is_defined(order.lower) or not config.is_defined(order.higher):
        return
    lower, higher = config.get(order.lower), config.get(order.higher)
    if lower < higher or (lower == higher and not order.is_strict):
        return
    if config.is_set(order.lower):
        yield order.lower, f"must be {'below' if order.is_strict else 'at most'} {order.higher}, which is {higher}"
    else:
        yield order.higher, f"must be {'above' if order.is_strict else 'at least'} {order.lower}, which is {lower}"


def check_retention(config: NodeConfig) -> Objections:
    name = config.find_first_set(*synonyms("log.retention.ms"))
    if config.get(name) == 0:
        yield name, "must be at least 1, or -1 to keep records for ever"


def check_roll_time(config: NodeConfig) -> Objections:
    for name, lowest in (("log.roll.ms", 1), ("log.roll.jitter.ms", 0)):
        if config.get(name) is not None and config.get(name) < lowest:
            yield name, f"must be at least {lowest}"


def check_cleaner_buffer(config: NodeConfig) -> Objections:
    threads = config.get("log.cleaner.threads")
    if threads == 0:
        yield "log.cleaner.threads", "must be at least 1"
    elif config.get("log.cleaner.dedupe.buffer.size") // threads <= 1 << 20:
        yield "log.cleaner.dedupe.buffer.size", "must be more than 1 MiB for each of log.cleaner.threads"


def check_request_queue(config: NodeConfig) -> Objections:
    if 0 < config.get("queued.max.request.bytes") < config.get("socket.request.max.bytes"):
        yield "queued.max.request.bytes", "must be at least socket.request.max.bytes"


def check_authentication_delay(config: NodeConfig) -> Objections:
    if 0 <= config.get("connections.max.idle.ms") <= config.get("connection.failed.authentication.delay.ms"):
        yield "connection.failed.authentication.delay.ms", "must be below connections.max.idle.ms"


def check_connection_limits(config: NodeConfig) -> Objections:
    if config.get("max.connections.per.ip") == 0 and not config.get("max.connections.per.ip.overrides"):
        yield "max.connections.per.ip", "must be at least 1 without max.connections.per.ip.overrides"


def check_compression_codec(name: str, config: NodeConfig) -> Objections:
    if not 0 <= config.get(name) <= _HIGHEST_CODEC:
        yield name, f"must be between 0 and {_HIGHEST_CODEC}"


def check_share_snapshot_interval(config: NodeConfig) -> Objections:
    """Later releases have this limit in the definition."""
    name = "share.coordinator.snapshot.update.records.per.snapshot"
    if config.get(name) > _MOST_RECORDS_PER_SNAPSHOT:
        yield name, f"must be at most {_MOST_RECORDS_PER_SNAPSHOT}"


RULES = (
    *(NodeRule(partial(check_order, order)) for order in _ORDERS),
    NodeRule(check_retention),
    NodeRule(check_roll_time),
    NodeRule(check_cleaner_buffer),
    NodeRule(check_request_queue),
    NodeRule(check_authentication_delay),
    NodeRule(check_connection_limits),
    NodeRule(partial(check_compression_codec, "offsets.topic.compression.codec")),
    NodeRule(partial(check_compression_codec, "share.coordinator.state.topic.compression.codec"), since="4.0"),
    NodeRule(check_share_snapshot_interval, since="4.0", before="4.3"),
)
