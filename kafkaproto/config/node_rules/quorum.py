"""Rules about a node's id, its roles, and the voters."""

from __future__ import annotations

import re

from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, Objections, UndecidedError
from kafkaproto.config.values import whole_number
from kafkaproto.constants import PROCESS_ROLES, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS

_HOST_AND_PORT = r"\[?(?P<host>[0-9a-zA-Z%._:-]*)\]?:(?P<port>[0-9]+)"
_ADDRESS = re.compile(rf"(?:[0-9a-zA-Z%._-]*://)?{_HOST_AND_PORT}")
_LENIENT_ADDRESS = re.compile(rf".*?{_HOST_AND_PORT}")
_LENIENT_RELEASES = ("3.7", "3.9")
"""These skip anything before the host."""
_HIGHEST_PORT = 65535


def _parse_host(config: NodeConfig, address: str) -> str | None:
    """``None`` if Kafka does not take this for HOST:PORT."""
    pattern = _LENIENT_ADDRESS if config.release in _LENIENT_RELEASES else _ADDRESS
    found = pattern.fullmatch(address)
    port = None if found is None else whole_number(found["port"], 32)
    if found is None or port is None or port > _HIGHEST_PORT:
        return None
    return found["host"]


def _parse_voter(config: NodeConfig, entry: str) -> tuple[int, str] | None:
    id_text, _, address = entry.rstrip("@").partition("@")
    voter_id, host = whole_number(id_text, 32), _parse_host(config, address)
    return None if voter_id is None or host is None else (voter_id, host)


def _read_voters(config: NodeConfig) -> list[tuple[int, str]]:
    """Each voter's id and host."""
    voters = [_parse_voter(config, entry) for entry in config.get(STATIC_VOTERS)]
    if None in voters:
        raise UndecidedError(STATIC_VOTERS)
    return [voter for voter in voters if voter is not None]


def check_required(config: NodeConfig) -> Objections:
    for name in config.list_missing():
        yield name, "must be set"


def check_roles(config: NodeConfig) -> Objections:
    roles = config.get(PROCESS_ROLES)
    if len(set(roles)) < len(roles):
        yield PROCESS_ROLES, "must not have a role twice"


def check_kraft_mode(config: NodeConfig) -> Objections:
    if not config.get(PROCESS_ROLES) and not config.get("zookeeper.connect"):
        yield PROCESS_ROLES, "must be set, unless zookeeper.connect is"


def check_ids(config: NodeConfig) -> Objections:
    if config.get("node.id") != config.get("broker.id"):
        yield "broker.id", "must be the same as node.id, of which it is another name"
    if config.get(PROCESS_ROLES) and config.get("node.id") < 0:
        yield "node.id", "must be set, and at least 0"


def check_voter_syntax(config: NodeConfig) -> Objections:
    if any(_parse_voter(config, entry) is None for entry in config.get(STATIC_VOTERS)):
        yield STATIC_VOTERS, "each entry must be ID@HOST:PORT"


def check_voter_hosts(config: NodeConfig) -> Objections:
    """The other nodes dial that host."""
    if any(host == "0.0.0.0" for _, host in _read_voters(config)):
        yield STATIC_VOTERS, "must have a routable host for each voter, not 0.0.0.0"


def check_bootstrap_syntax(config: NodeConfig) -> Objections:
    if any(_parse_host(config, entry) is None for entry in config.get(QUORUM_BOOTSTRAP_SERVERS)):
        yield QUORUM_BOOTSTRAP_SERVERS, "each entry must be HOST:PORT"


def check_quorum_is_named(config: NodeConfig) -> Objections:
    if not config.get(PROCESS_ROLES) or config.get(STATIC_VOTERS):
        return
    if not config.is_since("3.9"):
        yield STATIC_VOTERS, "must be set"
    elif not config.get(QUORUM_BOOTSTRAP_SERVERS):
        yield STATIC_VOTERS, f"must be set, unless {QUORUM_BOOTSTRAP_SERVERS} is"


def check_own_id_in_voters(config: NodeConfig) -> Objections:
    voter_ids = {voter_id for voter_id, _ in _read_voters(config)}
    if not voter_ids or not config.get(PROCESS_ROLES):
        return
    node_id = config.get("node.id")
    if config.is_controller and node_id not in voter_ids:
        yield STATIC_VOTERS, f"must have {node_id}, since {PROCESS_ROLES} of this node has controller"
    if not config.is_controller and node_id in voter_ids:
        yield STATIC_VOTERS, f"must not have {node_id}, since {PROCESS_ROLES} of this node has no controller"


def check_auto_join(config: NodeConfig) -> Objections:
    name = "controller.quorum.auto.join.enable"
    if config.get(name) and not config.is_controller:
        yield name, f"must be false, since {PROCESS_ROLES} has no controller"


RULES = (
    NodeRule(check_required),
    NodeRule(check_roles),
    NodeRule(check_kraft_mode, before="4.0"),
    NodeRule(check_ids),
    NodeRule(check_voter_syntax),
    NodeRule(check_voter_hosts, since="3.8"),
    NodeRule(check_bootstrap_syntax, since="3.8"),
    NodeRule(check_quorum_is_named),
    NodeRule(check_own_id_in_voters),
    NodeRule(check_auto_join, since="4.2"),
)
