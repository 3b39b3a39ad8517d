"""Rules about the entries of lists, which Kafka checks outside their definitions."""

from __future__ import annotations

from functools import partial

from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, Objections
from kafkaproto.config.values import whole_number

_SHARE_ASSIGNORS = "group.share.assignors"


def check_log_directories(config: NodeConfig) -> Objections:
    name = config.find_first_set("log.dirs", "log.dir")
    if not config.get_list(name):
        yield name, "must have a directory"


def check_cordoned_directories(config: NodeConfig) -> Objections:
    cordoned = config.get_list("cordoned.log.dirs")
    if config.is_broker and cordoned and cordoned != ["*"]:
        name = config.find_first_set("log.dirs", "log.dir")
        if not set(cordoned) <= set(config.get_list(name)):
            yield "cordoned.log.dirs", f"must have only exact entries of {name}, or * alone"


def check_rebalance_protocols(config: NodeConfig) -> Objections:
    if "classic" not in config.get("group.coordinator.rebalance.protocols"):
        yield "group.coordinator.rebalance.protocols", "must have classic"


def check_assignor_names(name: str, config: NodeConfig) -> Objections:
    """Later releases have this limit in the definition."""
    if "" in config.get(name):
        yield name, "must not have an empty entry"


def check_one_share_assignor(config: NodeConfig) -> Objections:
    if len(config.get(_SHARE_ASSIGNORS)) != 1:
        yield _SHARE_ASSIGNORS, "must have exactly one entry"


def check_assignment_tags(config: NodeConfig) -> Objections:
    name = "group.streams.rack.aware.assignment.tags"
    # The parsed value has each entry only once.
    if len(config.get(name)) < len(split_list(config.show(name))):
        yield name, "must not have an entry twice"


def check_connection_overrides(config: NodeConfig) -> Objections:
    name = "max.connections.per.ip.overrides"
    entries = [entry.rpartition(":") for entry in config.get_list(name)]
    if any(not colon or whole_number(count.strip(), 32) is None for _, colon, count in entries):
        yield name, "each entry must be HOST:COUNT"


RULES = (
    NodeRule(check_log_directories),
    NodeRule(check_cordoned_directories, since="4.3"),
    NodeRule(check_rebalance_protocols),
    NodeRule(partial(check_assignor_names, "group.consumer.assignors"), before="4.2"),
    NodeRule(partial(check_assignor_names, _SHARE_ASSIGNORS), since="4.1", before="4.2"),
    NodeRule(check_one_share_assignor, since="4.1"),
    NodeRule(check_assignment_tags, since="4.4"),
    NodeRule(check_connection_overrides),
)
