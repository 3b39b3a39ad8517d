"""Rules about a node's id, its roles, and the voters.

Each rule yields pairs of a config name and the requirement that it fails. Reading an unknown or invalid value raises
``UndecidedError``, which ends the rule. In `RULES`, the release ``since`` is inclusive and ``before`` exclusive.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from kafkaproto.common.constants import PROCESS_ROLES, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, RuleViolations, UndecidedError
from kafkaproto.config.values import whole_number

_HOST_AND_PORT = r"\[?(?P<host>[0-9a-zA-Z%._:-]*)\]?:(?P<port>[0-9]+)"
_ADDRESS = re.compile(rf"(?:[0-9a-zA-Z%._-]*://)?{_HOST_AND_PORT}")
_LENIENT_ADDRESS = re.compile(rf".*?{_HOST_AND_PORT}")
_LENIENT_RELEASES = ("3.7", "3.9")
"""The releases that ignore any text before the host."""
_MAX_PORT = 65535


class _Voter(NamedTuple):
    node_id: int
    host: str


def _parse_host(config: NodeConfig, address: str) -> str | None:
    """Return the host of ``HOST:PORT``, or ``None`` if the node's release rejects the address."""
    pattern = _LENIENT_ADDRESS if config.release in _LENIENT_RELEASES else _ADDRESS
    match = pattern.fullmatch(address)
    if match is None:
        return None
    port = whole_number(match["port"], bits=32)
    if port is None or port > _MAX_PORT:
        return None
    return match["host"]


def _parse_voter(config: NodeConfig, entry: str) -> _Voter | None:
    """Parse ``ID@HOST:PORT``, or return ``None`` if the node's release rejects the entry."""
    # Java's String.split drops trailing empty parts, so trailing @ signs are ignored.
    parts = entry.rstrip("@").split("@")
    if len(parts) != 2:
        return None
    id_text, address = parts
    node_id = whole_number(id_text, bits=32)
    host = _parse_host(config, address)
    if node_id is None or host is None:
        return None
    return _Voter(node_id, host)


def _read_voters(config: NodeConfig) -> list[_Voter]:
    """Return the static voters. Raises ``UndecidedError`` if an entry is invalid."""
    voters = []
    for entry in config.get(STATIC_VOTERS):
        voter = _parse_voter(config, entry)
        if voter is None:
            raise UndecidedError(STATIC_VOTERS)
        voters.append(voter)
    return voters


def check_required(config: NodeConfig) -> RuleViolations:
    """Require every config that has no default to be set."""
    for name in config.list_missing():
        yield name, "must be set"


def check_roles(config: NodeConfig) -> RuleViolations:
    """Reject duplicate roles."""
    roles = config.get(PROCESS_ROLES)
    if len(set(roles)) < len(roles):
        yield PROCESS_ROLES, "must not have a role twice"


def check_kraft_mode(config: NodeConfig) -> RuleViolations:
    """Require the node to run in either KRaft mode or ZooKeeper mode."""
    if not config.get(PROCESS_ROLES) and not config.get("zookeeper.connect"):
        yield PROCESS_ROLES, "must be set, unless zookeeper.connect is"


def check_ids(config: NodeConfig) -> RuleViolations:
    """Require ``node.id`` and ``broker.id`` to agree, and a KRaft node to have a non-negative id."""
    if config.get("node.id") != config.get("broker.id"):
        yield "broker.id", "must be the same as node.id, of which it is another name"
    if config.get(PROCESS_ROLES) and config.get("node.id") < 0:
        yield "node.id", "must be set, and at least 0"


def check_voter_syntax(config: NodeConfig) -> RuleViolations:
    """Require each static voter to have the form ``ID@HOST:PORT``."""
    if any(_parse_voter(config, entry) is None for entry in config.get(STATIC_VOTERS)):
        yield STATIC_VOTERS, "each entry must be ID@HOST:PORT"


def check_voter_hosts(config: NodeConfig) -> RuleViolations:
    """Reject the wildcard address as a voter's host, because the other nodes cannot connect to it."""
    if any(voter.host == "0.0.0.0" for voter in _read_voters(config)):
        yield STATIC_VOTERS, "must have a routable host for each voter, not 0.0.0.0"


def check_bootstrap_syntax(config: NodeConfig) -> RuleViolations:
    """Require each bootstrap server to have the form ``HOST:PORT``."""
    if any(_parse_host(config, entry) is None for entry in config.get(QUORUM_BOOTSTRAP_SERVERS)):
        yield QUORUM_BOOTSTRAP_SERVERS, "each entry must be HOST:PORT"


def check_quorum_is_named(config: NodeConfig) -> RuleViolations:
    """Require a KRaft node to list the static voters or, from 3.9 on, the bootstrap servers."""
    if not config.get(PROCESS_ROLES) or config.get(STATIC_VOTERS):
        return
    if not config.is_since("3.9"):
        yield STATIC_VOTERS, "must be set"
    elif not config.get(QUORUM_BOOTSTRAP_SERVERS):
        yield STATIC_VOTERS, f"must be set, unless {QUORUM_BOOTSTRAP_SERVERS} is"


def check_own_id_in_voters(config: NodeConfig) -> RuleViolations:
    """Require the static voters to include the node if and only if it is a controller."""
    voter_ids = {voter.node_id for voter in _read_voters(config)}
    if not voter_ids or not config.get(PROCESS_ROLES):
        return

    node_id = config.get("node.id")
    if config.is_controller and node_id not in voter_ids:
        yield STATIC_VOTERS, f"must have {node_id}, since {PROCESS_ROLES} of this node has controller"
    if not config.is_controller and node_id in voter_ids:
        yield STATIC_VOTERS, f"must not have {node_id}, since {PROCESS_ROLES} of this node has no controller"


def check_auto_join(config: NodeConfig) -> RuleViolations:
    """Allow only a controller to join the quorum automatically."""
    name = "controller.quorum.auto.join.enable"
    if config.get(name) and not config.is_controller:
        yield name, f"must be false, since {PROCESS_ROLES} has no controller"


# The order matters: only the first violation of each config is reported.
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
