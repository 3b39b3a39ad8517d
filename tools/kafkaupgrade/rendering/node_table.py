"""Renders the nodes of a cluster: one JSON object per role, and one table row per node.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kafkaproto.kraft.controller_rules.features import LACKS_IT
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import METADATA_VERSION, infer_release
from kafkaupgrade.checks.rules.addresses import find_listings
from kafkaupgrade.facts.image_facts import is_open
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import format_metadata_version

_HEADER = ("ID", "ROLE", "STATE", "RELEASE", "SUPPORTS UP TO")
_MAX_SEPARATE_ROWS = 12
"""The number of nodes above which nodes with identical cells share a row."""
_UNKNOWN = "unknown"


class _Row(NamedTuple):
    """The cells of a table row that follow the node id."""

    role: str
    state: str
    release: str
    highest_level: str


def list_nodes_json(situation: Situation) -> list[dict[str, object]]:
    """Return one JSON object for each controller and for each broker."""
    roles: list[Controller | Broker] = [*situation.facts.controllers.values(), *situation.facts.brokers.values()]
    return [
        {
            "nodeId": role.node_id,
            "kind": _classify_role(situation, role),
            "state": _classify_state(situation, role),
            "release": _infer_role_release(role),
            "lastFetchAgeMs": role.last_fetch_age_ms,
            "hosts": list_hosts(situation, role),
        }
        for role in roles
    ]


def list_hosts(situation: Situation, role: Controller | Broker) -> list[str]:
    """Return the distinct hosts that the cluster knows for a role. A voter's first is that which its peers use."""
    hosts: list[str] = []
    if isinstance(role, Broker):
        hosts += role.hosts
    else:
        if not isinstance(situation.facts.quorum.voters, Unknown) and role.node_id in situation.voters:
            hosts += [host for _, host, _ in situation.voters[role.node_id].endpoints]
        # A dynamic quorum ignores a leftover voter list, whose addresses may be outdated.
        if situation.facts.quorum.is_dynamic is False:
            hosts += [listing.address.host for listing in find_listings(situation, role.node_id)]
        hosts += [endpoint.host for endpoint in role.endpoints]
    return [host for host in dict.fromkeys(hosts) if host != LEFT_OUT_HOST and not Address(host, 0).is_wildcard]


def build_node_rows(situation: Situation, *, with_levels: bool = True) -> list[Sequence[str]]:
    """Return the node table. ``with_levels`` adds a last column with the highest metadata.version of each node."""
    table = _build_table(situation)
    return table if with_levels else [row[:-1] for row in table]


def _build_table(situation: Situation) -> list[Sequence[str]]:
    """Return the header and the rows of the node table, or an empty list if there are no nodes.

    In a large cluster, nodes with identical cells share a row.
    """
    node_rows = _build_row_per_node(situation)
    if not node_rows:
        return []

    table: list[Sequence[str]] = [_HEADER]
    if len(node_rows) <= _MAX_SEPARATE_ROWS:
        for node_id, row in node_rows:
            table.append((str(node_id), *row))
        return table

    ids_by_row: dict[_Row, list[int]] = {}
    for node_id, row in node_rows:
        ids_by_row.setdefault(row, []).append(node_id)
    for row, node_ids in ids_by_row.items():
        table.append((_format_id_ranges(node_ids), *row))
    return table


def _build_row_per_node(situation: Situation) -> list[tuple[int, _Row]]:
    """Return the id and the row of each node, controllers first. A combined node has a single row."""
    facts = situation.facts
    node_rows = []
    combined_ids = set()
    for node_id, controller in facts.controllers.items():
        row = _build_row(situation, controller)
        broker = facts.brokers.get(node_id)
        if broker is not None and _is_one_process(situation, controller, broker):
            row = _combine_rows(row, _build_row(situation, broker))
            combined_ids.add(node_id)
        node_rows.append((node_id, row))

    for node_id, broker in facts.brokers.items():
        if node_id not in combined_ids:
            node_rows.append((node_id, _build_row(situation, broker)))
    return node_rows


def _format_id_ranges(node_ids: Sequence[int]) -> str:
    """Format node ids with consecutive ids collapsed to a range, as in ``1-3,7``."""
    runs: list[list[int]] = []
    for node_id in node_ids:
        if runs and runs[-1][-1] == node_id - 1:
            runs[-1].append(node_id)
        else:
            runs.append([node_id])
    return ",".join(map(_format_run, runs))


def _format_run(consecutive_ids: Sequence[int]) -> str:
    if len(consecutive_ids) == 1:
        return str(consecutive_ids[0])
    return f"{consecutive_ids[0]}-{consecutive_ids[-1]}"


def _is_one_process(situation: Situation, controller: Controller, broker: Broker) -> bool:
    """Return whether a controller and a broker with the same id are the roles of one combined node.

    They are not if a running broker has taken over the id of a stale controller.
    """
    return not situation.is_stale(controller) or broker.running is False


def _combine_rows(controller_row: _Row, broker_row: _Row) -> _Row:
    """Merge the rows of a combined node. The release is the controller's, unless that is unknown."""
    release_row = broker_row if controller_row.release == _UNKNOWN else controller_row
    distinct_states = dict.fromkeys((controller_row.state, broker_row.state))
    return _Row(
        role=f"{controller_row.role}, {broker_row.role}",
        state=", ".join(distinct_states),
        release=release_row.release,
        highest_level=release_row.highest_level,
    )


def _build_row(situation: Situation, role: Controller | Broker) -> _Row:
    return _Row(
        role=_classify_role(situation, role),
        state=_describe_state(situation, role),
        release=_infer_role_release(role) or _UNKNOWN,
        highest_level=_describe_highest_level(role),
    )


def _classify_role(situation: Situation, role: Controller | Broker) -> str:
    if isinstance(role, Broker):
        return "broker"
    return "voter" if role.node_id in situation.voter_ids else "non-voter"


def _classify_state(situation: Situation, role: Controller | Broker) -> str:
    """Return the short state of a role, as the JSON report has it."""
    if situation.is_gone(role):
        return "gone"
    if isinstance(role, Broker):
        if role.is_inferred:
            return _UNKNOWN
        return "fenced" if role.fenced else "unfenced"
    if role.decommissioned:
        return "decommissioned"
    if isinstance(role.running, Unknown):
        return _UNKNOWN
    if not role.running:
        return "not fetching"
    return "active" if role.node_id == situation.facts.quorum.leader_id else "running"


def _describe_state(situation: Situation, role: Controller | Broker) -> str:
    """Return the state for the table, with details where the short state alone would mislead."""
    if role.is_paused:
        return "paused"
    state = _classify_state(situation, role)
    if state == "unfenced" and role.running is False:
        return "unfenced but not serving"
    if state == "unfenced" and isinstance(role, Broker) and role.is_silent:
        return "unfenced but not fetching"
    if state == "not fetching" and role.last_fetch_age_ms is not None:
        # A node that fetched a short while ago may only be paused.
        return f"not fetching (last fetch {role.last_fetch_age_ms // 1000} s ago)"

    if isinstance(role, Broker) or role.running is not True:
        return state
    if role.new_directory_id is not None:
        return "running with a new directory"
    if role.decommissioned:
        return "decommissioned but running"
    return "lagging" if role.caught_up is False else state


def _infer_role_release(role: Controller | Broker) -> str | None:
    return None if isinstance(role.ranges, Unknown) else infer_release(role.ranges)


def _describe_highest_level(role: Controller | Broker) -> str:
    """Describe the highest metadata.version that the role supports."""
    if not isinstance(role.ranges, Unknown):
        _, highest = role.ranges.get(METADATA_VERSION, LACKS_IT)
        return format_metadata_version(highest)

    # The ranges of a decommissioned controller's binaries are unknown, but its registration admits any level.
    registered = role.registered if isinstance(role, Controller) else None
    if registered is None or isinstance(registered, Unknown):
        return _UNKNOWN
    return "any level" if is_open(registered) else _UNKNOWN
