"""Renders the nodes of a cluster: one JSON object per role, and one table row per node."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kafkaproto.protocol.releases import METADATA_VERSION, infer_release
from mockcontroller.decisions.features.validation import LACKS_IT
from mockcontroller.upgrade.facts import Broker, Controller
from mockcontroller.upgrade.image_facts import is_open
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_metadata_version

_HEADER = ("ID", "ROLE", "STATE", "RELEASE", "SUPPORTS UP TO")
_MAX_SEPARATE_ROWS = 12
_UNKNOWN = "unknown"


class _Row(NamedTuple):
    role: str
    state: str
    release: str
    highest_level: str


def list_nodes_json(situation: Situation) -> list[dict[str, object]]:
    roles: list[Controller | Broker] = [*situation.facts.controllers.values(), *situation.facts.brokers.values()]
    return [
        {
            "nodeId": role.node_id,
            "kind": _name_kind(situation, role),
            "state": _name_state(situation, role),
            "release": _name_release(role),
            "lastFetchAgeMs": role.last_fetch_age_ms,
        }
        for role in roles
    ]


def build_node_rows(situation: Situation) -> list[Sequence[str]]:
    """A header and the rows. In a large cluster, nodes that are alike share a row."""
    facts = situation.facts
    rows: list[tuple[int, _Row]] = []
    combined_ids = set()
    for node_id, controller in facts.controllers.items():
        row = _build_row(situation, controller)
        if node_id in facts.brokers and _is_one_process(situation, controller, facts.brokers[node_id]):
            row = _combine(row, _build_row(situation, facts.brokers[node_id]))
            combined_ids.add(node_id)
        rows.append((node_id, row))
    for node_id, broker in facts.brokers.items():
        if node_id not in combined_ids:
            rows.append((node_id, _build_row(situation, broker)))
    if not rows:
        return []
    if len(rows) <= _MAX_SEPARATE_ROWS:
        return [_HEADER, *((str(node_id), *row) for node_id, row in rows)]
    ids_by_row: dict[_Row, list[int]] = {}
    for node_id, row in rows:
        ids_by_row.setdefault(row, []).append(node_id)
    return [_HEADER, *((_format_ranges(node_ids), *row) for row, node_ids in ids_by_row.items())]


def _format_ranges(node_ids: Sequence[int]) -> str:
    """Such as ``1-3,7``."""
    runs: list[list[int]] = []
    for node_id in node_ids:
        if runs and runs[-1][-1] == node_id - 1:
            runs[-1].append(node_id)
        else:
            runs.append([node_id])
    return ",".join(str(run[0]) if len(run) == 1 else f"{run[0]}-{run[-1]}" for run in runs)


def _is_one_process(situation: Situation, controller: Controller, broker: Broker) -> bool:
    """A running broker may have taken over the id of a stale controller."""
    return not situation.is_stale(controller) or broker.running is False


def _combine(controller: _Row, broker: _Row) -> _Row:
    known = broker if controller.release == _UNKNOWN else controller
    state = ", ".join(dict.fromkeys((controller.state, broker.state)))
    return known._replace(role=f"{controller.role}, {broker.role}", state=state)


def _build_row(situation: Situation, role: Controller | Broker) -> _Row:
    return _Row(
        role=_name_kind(situation, role),
        state=_describe_state(situation, role),
        release=_name_release(role) or _UNKNOWN,
        highest_level=_describe_highest_level(role),
    )


def _name_kind(situation: Situation, role: Controller | Broker) -> str:
    if isinstance(role, Broker):
        return "broker"
    return "voter" if role.node_id in situation.voter_ids else "non-voter"


def _name_state(situation: Situation, role: Controller | Broker) -> str:
    if situation.is_gone(role):
        return "gone"
    if isinstance(role, Broker):
        return "fenced" if role.fenced else "unfenced"
    if role.decommissioned:
        return "decommissioned"
    if isinstance(role.running, Unknown):
        return _UNKNOWN
    if not role.running:
        return "not fetching"
    return "active" if role.node_id == situation.facts.quorum.leader_id else "running"


def _describe_state(situation: Situation, role: Controller | Broker) -> str:
    """The state, with what makes it misleading alone."""
    state = _name_state(situation, role)
    if state == "unfenced" and role.running is False:
        return "unfenced but not serving"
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


def _name_release(role: Controller | Broker) -> str | None:
    return None if isinstance(role.ranges, Unknown) else infer_release(role.ranges)


def _describe_highest_level(role: Controller | Broker) -> str:
    if not isinstance(role.ranges, Unknown):
        _, highest = role.ranges.get(METADATA_VERSION, LACKS_IT)
        return format_metadata_version(highest)
    registered = role.registered if isinstance(role, Controller) else None
    if registered is None or isinstance(registered, Unknown) or not is_open(registered):
        return _UNKNOWN
    return "any level"
