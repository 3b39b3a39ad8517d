"""Rules about the entries of list configs, which Kafka checks outside the config definitions."""

from __future__ import annotations

from functools import partial

from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, RuleViolations
from kafkaproto.config.values import whole_number

_SHARE_ASSIGNORS = "group.share.assignors"


def check_log_directories(config: NodeConfig) -> RuleViolations:
    """Require at least one log directory."""
    name = config.find_first_set("log.dirs", "log.dir")
    if not config.get_list(name):
        yield name, "must have a directory"


def check_cordoned_directories(config: NodeConfig) -> RuleViolations:
    """Require a broker's cordoned directories to be among its log directories, unless ``*`` selects them all."""
    cordoned = config.get_list("cordoned.log.dirs")
    if not config.is_broker or not cordoned or cordoned == ["*"]:
        return
    name = config.find_first_set("log.dirs", "log.dir")
    if not set(cordoned) <= set(config.get_list(name)):
        yield "cordoned.log.dirs", f"must have only exact entries of {name}, or * alone"


def check_rebalance_protocols(config: NodeConfig) -> RuleViolations:
    """Require the classic rebalance protocol to be enabled."""
    if "classic" not in config.get("group.coordinator.rebalance.protocols"):
        yield "group.coordinator.rebalance.protocols", "must have classic"


def check_assignor_names(name: str, config: NodeConfig) -> RuleViolations:
    """Reject an empty assignor name. From 4.2 on, the config definition enforces this itself."""
    if "" in config.get(name):
        yield name, "must not have an empty entry"


def check_one_share_assignor(config: NodeConfig) -> RuleViolations:
    """Require exactly one share group assignor."""
    if len(config.get(_SHARE_ASSIGNORS)) != 1:
        yield _SHARE_ASSIGNORS, "must have exactly one entry"


def check_assignment_tags(config: NodeConfig) -> RuleViolations:
    """Reject duplicate tags for the rack-aware assignment of streams groups."""
    name = "group.streams.rack.aware.assignment.tags"
    # Parsing removes duplicates, so they are visible only in the original text.
    distinct_tags = config.get(name)
    written_tags = split_list(config.show(name))
    if len(distinct_tags) < len(written_tags):
        yield name, "must not have an entry twice"


def check_connection_overrides(config: NodeConfig) -> RuleViolations:
    """Require each override of the connection limit to have the form ``HOST:COUNT``."""
    name = "max.connections.per.ip.overrides"
    if not all(_is_connection_override(entry) for entry in config.get_list(name)):
        yield name, "each entry must be HOST:COUNT"


def _is_connection_override(entry: str) -> bool:
    _, colon, count = entry.rpartition(":")
    if not colon:
        return False
    return whole_number(count.strip(), bits=32) is not None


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
