"""Rules about numeric configs that limit each other, or that Kafka limits outside the config definitions."""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from kafkaproto.config.builtin import synonyms
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, RuleViolations

_MAX_CODEC_ID = 4
_MAX_RECORDS_PER_SNAPSHOT = 500
_ONE_MIB = 1 << 20


class Order(NamedTuple):
    """A pair of configs of which ``lower`` must not exceed ``higher``, in each release that defines both.

    If ``is_strict`` is true, the two values must not be equal either.
    """

    lower: str
    higher: str
    is_strict: bool = False


def _list_bound_orders(group: str, setting: str) -> list[Order]:
    """Return the orders that keep the default of a group setting between its minimum and its maximum."""
    minimum = f"group.{group}.min.{setting}"
    default = f"group.{group}.{setting}"
    maximum = f"group.{group}.max.{setting}"
    return [Order(minimum, maximum), Order(minimum, default), Order(default, maximum)]


def _list_group_orders(group: str) -> list[Order]:
    """Return the orders that consumer, share and streams groups have in common."""
    return [
        *_list_bound_orders(group, "heartbeat.interval.ms"),
        *_list_bound_orders(group, "session.timeout.ms"),
        *_list_bound_orders(group, "assignment.interval.ms"),
        Order(f"group.{group}.heartbeat.interval.ms", f"group.{group}.session.timeout.ms", is_strict=True),
    ]


_ORDERS = (
    Order("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    Order("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    *_list_group_orders("consumer"),
    *_list_group_orders("share"),
    *_list_group_orders("streams"),
    *_list_bound_orders("share", "record.lock.duration.ms"),
    *_list_bound_orders("share", "delivery.count.limit"),
    *_list_bound_orders("share", "partition.max.record.locks"),
    Order("group.share.max.size", "group.share.max.share.sessions"),
    Order("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    Order("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
    Order("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
)


def check_order(order: Order, config: NodeConfig) -> RuleViolations:
    """Require the values of two configs to be in the given order."""
    if not config.is_defined(order.lower) or not config.is_defined(order.higher):
        return
    lower = config.get(order.lower)
    higher = config.get(order.higher)
    if lower < higher or (lower == higher and not order.is_strict):
        return

    # The violation names a config that is set explicitly, because that is the one to correct.
    if config.is_set(order.lower):
        relation = "below" if order.is_strict else "at most"
        yield order.lower, f"must be {relation} {order.higher}, which is {higher}"
    else:
        relation = "above" if order.is_strict else "at least"
        yield order.higher, f"must be {relation} {order.lower}, which is {lower}"


def check_retention(config: NodeConfig) -> RuleViolations:
    """Reject a log retention time of zero."""
    name = config.find_first_set(*synonyms("log.retention.ms"))
    if config.get(name) == 0:
        yield name, "must be at least 1, or -1 to keep records for ever"


def check_roll_time(config: NodeConfig) -> RuleViolations:
    """Require a positive log roll time and a non-negative jitter, if they are set."""
    for name, minimum in (("log.roll.ms", 1), ("log.roll.jitter.ms", 0)):
        value = config.get(name)
        if value is not None and value < minimum:
            yield name, f"must be at least {minimum}"


def check_cleaner_buffer(config: NodeConfig) -> RuleViolations:
    """Require at least one log cleaner thread, and a large enough deduplication buffer for each."""
    threads = config.get("log.cleaner.threads")
    if threads == 0:
        yield "log.cleaner.threads", "must be at least 1"
    elif config.get("log.cleaner.dedupe.buffer.size") // threads <= _ONE_MIB:
        yield "log.cleaner.dedupe.buffer.size", "must be more than 1 MiB for each of log.cleaner.threads"


def check_request_queue(config: NodeConfig) -> RuleViolations:
    """Require a limited request queue to hold a request of the maximum size."""
    if 0 < config.get("queued.max.request.bytes") < config.get("socket.request.max.bytes"):
        yield "queued.max.request.bytes", "must be at least socket.request.max.bytes"


def check_authentication_delay(config: NodeConfig) -> RuleViolations:
    """Require the delay after a failed authentication to be shorter than the idle timeout, if there is one."""
    if 0 <= config.get("connections.max.idle.ms") <= config.get("connection.failed.authentication.delay.ms"):
        yield "connection.failed.authentication.delay.ms", "must be below connections.max.idle.ms"


def check_connection_limits(config: NodeConfig) -> RuleViolations:
    """Reject a connection limit of zero, unless an override lets some address connect."""
    if config.get("max.connections.per.ip") == 0 and not config.get("max.connections.per.ip.overrides"):
        yield "max.connections.per.ip", "must be at least 1 without max.connections.per.ip.overrides"


def check_compression_codec(name: str, config: NodeConfig) -> RuleViolations:
    """Require the id of an existing compression codec."""
    if not 0 <= config.get(name) <= _MAX_CODEC_ID:
        yield name, f"must be between 0 and {_MAX_CODEC_ID}"


def check_share_snapshot_interval(config: NodeConfig) -> RuleViolations:
    """Limit the number of updates between share snapshots. From 4.3 on, the config definition enforces this itself."""
    name = "share.coordinator.snapshot.update.records.per.snapshot"
    if config.get(name) > _MAX_RECORDS_PER_SNAPSHOT:
        yield name, f"must be at most {_MAX_RECORDS_PER_SNAPSHOT}"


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
