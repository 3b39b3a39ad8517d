"""The settings in which the cluster for testing an application differs from a plain mock with real brokers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import add_property_options
from mockcontroller.node.real_brokers.config import FETCH_SESSION_SLOTS
from mockcontroller.options.table import check

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan

_MAX_REPLICAS = 3
_PARTITIONS = 2
"""The default number of partitions for a topic. More than one exposes code that tracks only a single offset."""
_BROKER_PROPERTIES = (
    # Few partitions start and move quickly.
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    # A follower adds a new topic only to its next Fetch, so the first write of each run waits up to this long.
    "replica.fetch.wait.max.ms=100",
    # A follower that learns of a topic before its leader retries after this time.
    "replica.fetch.backoff.ms=50",
    # This is Kafka's default. Some defects of clients show only in a fetch session.
    f"{FETCH_SESSION_SLOTS}=1000",
)
_HEARTBEAT_INTERVAL_MS = 500
"""The heartbeat interval that the brokers set for consumer groups and share groups.

A member learns its assignment from a heartbeat, and Kafka's default of 5 s would slow down every run.
"""


def bind_both_loopbacks(plan: Plan) -> Plan:
    """Return the plan with each proxy bound to both 127.0.0.1 and ::1, since localhost may resolve to either."""
    assert plan.real_brokers is not None
    proxies = tuple(proxy._replace(binds_both_loopbacks=True) for proxy in plan.real_brokers.proxies)
    return plan._replace(real_brokers=plan.real_brokers._replace(proxies=proxies))


def add_defaults(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the mock's options with the defaults for applications. Raises `OptionError`."""
    check(options)
    if options.get("proxy_brokers") is False:
        raise OptionError("--proxy-brokers: every-fault needs the proxies to inject its faults")
    properties = options.get("real_broker_property", ())
    if isinstance(properties, str):
        properties = [properties]
    defaults = {
        "num_partitions": _PARTITIONS,
        "default_replication_factor": min(options["real_brokers"], _MAX_REPLICAS),
        "proxy_brokers": True,
    }
    # Kafka's sample properties file sets a single partition, which hides some losses. So a file can only raise these
    # defaults.
    configured = add_property_options(options)
    for name in ("num_partitions", "default_replication_factor"):
        defaults[name] = max(defaults[name], configured.get(name, 0))
    # A later value of a property replaces an earlier one.
    all_properties = [*_BROKER_PROPERTIES, *_list_heartbeat_properties(properties), *properties]
    completed = {**defaults, **options, "real_broker_property": all_properties}
    if completed["default_replication_factor"] > options["real_brokers"]:
        raise OptionError("--default-replication-factor: must not be above --real-brokers")
    return completed


def _list_heartbeat_properties(user_properties: Sequence[str]) -> Iterator[str]:
    for prefix in ("group.consumer", "group.share"):
        minimum = f"{prefix}.min.heartbeat.interval.ms"
        # A broker would not start with our interval below the user's minimum.
        if not any(minimum in entry for entry in user_properties):
            yield f"{minimum}={_HEARTBEAT_INTERVAL_MS}"
            yield f"{prefix}.heartbeat.interval.ms={_HEARTBEAT_INTERVAL_MS}"
