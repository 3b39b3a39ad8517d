"""The JSON of the state file, and the migration of its earlier versions.

These types describe only the file, so that no change of the planner or of ``records`` can make a stored file invalid.
To change them, raise `VERSION` and add a migration. Every key is required, since a default in place of a lost one
could forget a node that is down.

The evidence is an exception. Each check defines its own record, and a missing one is reported as not verified. So a new
check needs no new version.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import EnumType
from functools import cache
from itertools import chain
from types import NoneType, UnionType
from typing import (
    Any,
    Literal,
    NewType,
    NotRequired,
    TypedDict,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)

VERSION = 5

_GAP_OF_VERSION_1 = (
    "its data, listeners, leadership, coordinators and harmful configs: an earlier release of this tool has finished "
    "it without those checks"
)

_EVIDENCE_OF_VERSION_3 = {
    "configs": ("announced_configs",),
    "data": ("directory_ids", "full_paths", "end_offsets", "offsets_gap"),
    "listeners": ("listeners",),
    "leadership": ("led_partitions",),
    "coordinators": ("served_offsets_partitions", "failed_offsets_partitions"),
}
"""Its keys, by the check that has them in its record."""

_FIRST_OFFSETS_OF_VERSION_4 = "first offsets"

NodeKey = NewType("NodeKey", str)
"""A node id as the key of an object."""


class StoredTolerances(TypedDict):
    gone: list[int]
    awaiting_repair: list[int]
    unseen_nodes: list[int]
    unseen_topics: bool
    unseen_directories: bool


class StoredContact(TypedDict):
    role: Literal["broker", "controller"]
    host: str
    port: int


class StoredApproval(TypedDict):
    goal_options: str
    permits: list[str]
    announced: dict[NodeKey, list[str]]
    expected_ids: list[int]
    voter_ids: list[int]
    tolerances: StoredTolerances
    hosts: dict[NodeKey, str]
    bootstrap: str
    spare_addresses: list[str]
    down_ids: list[int]
    contacts: dict[NodeKey, StoredContact | None]


class StoredPlannedRestart(TypedDict):
    node_id: int
    release: str | None
    properties: dict[str, str | None]
    drop_voters: list[int]
    minimum_version: str | None
    ok_to_stop: str | None
    awaits_snapshot: bool
    health: str | None
    recommended_version: str | None


class StoredProcess(TypedDict):
    broker_epoch: int | None
    incarnation_id: str | None
    release: str | None


StoredRestartStage = Literal["queued", "launched", "returned", "failed"]


class StoredPendingRestart(TypedDict):
    planned: StoredPlannedRestart
    roles: str
    permits: list[str]
    pause_s: int
    previous_release: str | None
    evidence: dict[str, Any]
    old_process: StoredProcess | None
    failed_process: StoredProcess | None
    stage: StoredRestartStage


class StoredChangedNode(TypedDict):
    node_id: int
    roles: str | None
    previous_release: str | None
    release: str | None
    edited_configs: list[str]
    process: StoredProcess | None


class StoredAccount(TypedDict):
    gaps: list[str]
    process: StoredProcess | None
    release: str | None
    evidence: dict[str, Any]
    incident: str | None
    lasting_gaps: list[str]


class StoredStep(TypedDict):
    headline: str
    is_taken: bool


class StoredReplica(TypedDict):
    node_id: int
    topic: str
    partition: int
    topic_id: str


class StoredOpenLoss(StoredReplica):
    earlier_offset: int
    first_offset: int
    leader_epoch: int
    found_at_ms: int
    is_older: bool


class StoredAcceptedLoss(StoredReplica):
    first_offset: int


class StoredLosses(TypedDict):
    open: list[StoredOpenLoss]
    accepted: list[StoredAcceptedLoss]
    settled_ids: list[int]


class StoredProgress(TypedDict):
    used_permits: list[str]
    pending: list[StoredPendingRestart]
    restarted: list[StoredChangedNode]
    other_changes: list[StoredChangedNode]
    replaced_goals: list[str]
    accounts: dict[NodeKey, StoredAccount]
    losses: StoredLosses
    command_options: list[str] | None
    steps: list[StoredStep]
    must_hold: bool
    passed_holds: list[str]


class StoredState(TypedDict):
    version: int
    cluster_id: str
    approval: StoredApproval | None
    progress: StoredProgress
    snapshot_node_ids: list[int]
    has_requested_snapshots: bool


def parse_document(document: object) -> StoredState:
    """Migrate and validate the JSON of any version. Raises ``ValueError``, with the path of the first invalid field."""
    if not isinstance(document, dict) or "version" not in document:
        raise ValueError("it is not a state file of kafka-upgrade")
    version = document["version"]
    if type(version) is not int or not 1 <= version <= VERSION:
        raise ValueError(f"it has version {version!r:.20}, and this release reads versions 1 to {VERSION}")
    for migrate in (_migrate_version_1, _migrate_version_2, _migrate_version_3, _migrate_version_4)[version - 1 :]:
        migrate(document)
    _validate(document, StoredState, "")
    stored = cast("StoredState", document)
    _validate_pending(stored)
    return stored


def validate_evidence(stored: StoredState, record_types: Mapping[str, type]) -> None:
    """Raise ``ValueError`` at an invalid record, or at that of an unknown check, which no run could compare."""
    progress = stored["progress"]
    evidence_by_owner = {f"pending[{index}]": pending["evidence"] for index, pending in enumerate(progress["pending"])}
    evidence_by_owner |= {f"accounts.{key}": account["evidence"] for key, account in progress["accounts"].items()}
    for owner, evidence in evidence_by_owner.items():
        for name, record in evidence.items():
            path = f".progress.{owner}.evidence.{name:.100}"
            if name not in record_types:
                raise ValueError(f"{path} is unknown, as if a later release had written it")
            _validate(record, record_types[name], path)


def _migrate_version_1(document: dict[str, Any]) -> None:
    """Bring a document to version 2. Any other invalid part is left for the validation to name.

    Version 1 stored a node as launched from the moment that it was queued, so it must count as launched.
    """
    if isinstance(document.get("approval"), dict):
        document["approval"]["contacts"] = {}
    progress = document.get("progress")
    if not isinstance(progress, dict):
        return
    for name, item_type in (("restarted", dict), ("unverified", dict), ("taken_steps", str)):
        items = progress.get(name)
        if not isinstance(items, list) or not all(isinstance(item, item_type) for item in items):
            raise ValueError(f".progress.{name} {'has an invalid value' if name in progress else 'is missing'}")
    progress["restarted"] = [{**node, "roles": None} for node in progress["restarted"]]
    progress["other_changes"] = [{**node, "roles": None, "process": None} for node in progress.pop("unverified")]
    progress["steps"] = [{"headline": headline, "is_taken": True} for headline in progress.pop("taken_steps")]
    progress["replaced_goals"] = []


def _migrate_version_2(document: dict[str, Any]) -> None:
    """Bring a document to version 3, which has the evidence of each pending restart and the gaps of each done one."""
    progress = document.get("progress")
    if not isinstance(progress, dict):
        return
    progress["gaps"] = {}
    if isinstance(progress.get("pending"), list):
        for pending in progress["pending"]:
            if isinstance(pending, dict):
                pending["evidence"] = None


def _migrate_version_3(document: dict[str, Any]) -> None:
    """Bring a document to version 4, which has an account of each verified node and a record of each check.

    A done node without an entry in the gaps was finished under version 1.
    """
    progress = document.get("progress")
    if not isinstance(progress, dict):
        return
    nodes_type = list[StoredChangedNode]
    types = {
        "restarted": nodes_type,
        "other_changes": nodes_type,
        "gaps": dict[NodeKey, list[str]],
        "pending": list[dict[str, Any]],
    }
    for name, expected in types.items():
        if name not in progress:
            raise ValueError(f".progress.{name} is missing")
        _validate(progress[name], expected, f".progress.{name}")

    gaps = progress.pop("gaps")
    last_changes = {str(node["node_id"]): node for node in [*progress["other_changes"], *progress["restarted"]]}
    progress["accounts"] = {
        key: StoredAccount(
            gaps=gaps.get(key, [_GAP_OF_VERSION_1]),
            process=node["process"],
            release=node["process"]["release"] or node["release"] or node["previous_release"],
            evidence={},
            incident=None,
            lasting_gaps=[],
        )
        for key, node in last_changes.items()
        if node["process"] is not None
    }
    progress["command_options"] = None
    for index, pending in enumerate(progress["pending"]):
        _split_evidence(pending, f".progress.pending[{index}]")


def _split_evidence(pending: dict[str, Any], path: str) -> None:
    """Move the settings and the evidence of a restart of version 3 into the records of their checks."""
    for name in sorted({"settings", "evidence"} - pending.keys()):
        raise ValueError(f"{path}.{name} is missing")
    evidence = pending["evidence"]
    records: dict[str, dict[str, Any]] = {"configs": {"announced_configs": {}}}
    if evidence is not None:
        _validate(evidence, dict[str, Any], f"{path}.evidence")
        _validate_keys(evidence, set(chain(*_EVIDENCE_OF_VERSION_3.values())), f"{path}.evidence")
        records = {name: {key: evidence[key] for key in keys} for name, keys in _EVIDENCE_OF_VERSION_3.items()}
    records["configs"]["settings"] = pending.pop("settings")
    pending["evidence"] = records


def _migrate_version_4(document: dict[str, Any]) -> None:
    """Bring a document to version 5, which has the losses apart from the evidence.

    Version 4 marked a loss with ``lost_until`` among a broker's first offsets, and an account had no other offsets.
    It stored neither the age of a loss nor the partitions of an accepted one.
    """
    progress = document.get("progress")
    if not isinstance(progress, dict):
        return
    types = {"pending": list[StoredPendingRestart], "accounts": dict[NodeKey, StoredAccount]}
    for name, expected in types.items():
        if name not in progress:
            raise ValueError(f".progress.{name} is missing")
        _validate(progress[name], expected, f".progress.{name}")

    name = _FIRST_OFFSETS_OF_VERSION_4
    records = [(int(key), account["evidence"].pop(name, None)) for key, account in progress["accounts"].items()]
    records += [(pending["planned"]["node_id"], pending["evidence"].get(name)) for pending in progress["pending"]]
    open_losses = []
    for node_id, record in records:
        try:
            open_losses += [] if record is None else _list_losses_of_version_4(node_id, record)
        except (KeyError, TypeError):
            raise ValueError(f"the {name} of node {node_id} have an invalid value") from None
    progress["losses"] = StoredLosses(open=open_losses, accepted=[], settled_ids=[])


def _list_losses_of_version_4(node_id: int, record: Mapping[str, Any]) -> list[StoredOpenLoss]:
    return [
        StoredOpenLoss(
            node_id=node_id,
            topic=topic["name"],
            partition=start["partition"],
            topic_id=topic["topic_id"],
            earlier_offset=start["offset"],
            first_offset=start["lost_until"],
            leader_epoch=start["leader_epoch"],
            found_at_ms=start["sample"]["timestamp"],
            is_older=False,
        )
        for topic in record["topics"]
        for start in topic["partitions"]
        if "lost_until" in start
    ]


def _validate_pending(stored: StoredState) -> None:
    node_ids = [pending["planned"]["node_id"] for pending in stored["progress"]["pending"]]
    if node_ids and stored["approval"] is None:
        raise ValueError(".approval is null")
    if node_ids and not stored["progress"]["must_hold"]:
        raise ValueError(".progress.must_hold is false, although a restart is pending")
    if len(set(node_ids)) < len(node_ids):
        raise ValueError(".progress.pending has a node twice")


def _validate(value: object, expected: Any, path: str) -> None:
    if expected is Any:
        return
    container = get_origin(expected)
    parameters = get_args(expected)
    if container is NotRequired:
        _validate(value, parameters[0], path)
    elif container in (UnionType, Union):
        assert parameters[1] is NoneType
        if value is not None:
            _validate(value, parameters[0], path)
    elif is_typeddict(expected) and isinstance(value, dict):
        types = _get_field_types(expected)
        names = {name for name in types if name in value or get_origin(types[name]) is not NotRequired}
        _validate_keys(value, names, path)
        for name, item in value.items():
            _validate(item, types[name], f"{path}.{name}")
    elif container is dict and isinstance(value, dict):
        for key, item in value.items():
            if parameters[0] is NodeKey and not key.isdecimal():
                raise ValueError(f"{path} has a key that is not a node id")
            _validate(item, parameters[1], f"{path}.{key:.100}")
    elif container is list and isinstance(value, list):
        for index, item in enumerate(value):
            _validate(item, parameters[0], f"{path}[{index}]")
    elif not _is_valid_scalar(value, expected):
        raise ValueError(f"{path} has an invalid value")


def _is_valid_scalar(value: object, expected: Any) -> bool:
    if get_origin(expected) is Literal:
        return value in get_args(expected)
    if isinstance(expected, EnumType):
        return value in list(expected)
    # To Python's types, an int is a float too.
    return type(value) is expected or (expected is float and type(value) is int)


def _validate_keys(value: dict[str, Any], names: set[str], path: str) -> None:
    for name in sorted(names ^ value.keys()):
        raise ValueError(f"{path}.{name:.100} is {'unknown' if name in value else 'missing'}")


@cache
def _get_field_types(record_type: type) -> dict[str, Any]:
    return get_type_hints(record_type, include_extras=True)
