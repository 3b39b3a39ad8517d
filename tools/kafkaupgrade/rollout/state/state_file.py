"""Reads and writes the state file, and converts between its format and the records."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from kafkaproto.client.address_book import BROKER
from kafkaproto.common.text_files import decode_text, read_up_to
from kafkaproto.protocol.addresses import Address
from kafkaproto.records.files import write_atomically
from kafkaupgrade.facts.gate_terms import Tolerances
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.errors import RolloutError
from kafkaupgrade.rollout.state.file_format import (
    VERSION,
    NodeKey,
    StoredAcceptedLoss,
    StoredAccount,
    StoredApproval,
    StoredChangedNode,
    StoredContact,
    StoredLosses,
    StoredOpenLoss,
    StoredPendingRestart,
    StoredProcess,
    StoredReplica,
    StoredRestartStage,
    StoredState,
    parse_document,
    validate_evidence,
)
from kafkaupgrade.rollout.state.losses import Losses, OpenLoss, Replica
from kafkaupgrade.rollout.state.records import (
    Approval,
    ChangedNode,
    Contact,
    NodeAccount,
    PendingRestart,
    RestartStage,
    RolloutStage,
    SnapshotStage,
    State,
    StepAttempt,
    StepStage,
)

MAX_FILE_BYTES = 64 * 2**20
"""Leaves room for the permits to fix several configs of 100,000 topics."""
_TOO_LARGE = f"it is larger than {MAX_FILE_BYTES // 2**20} MiB"

_RESTART_STAGES: Mapping[StoredRestartStage, RestartStage] = {
    "queued": RestartStage.QUEUED,
    "launched": RestartStage.LAUNCHED,
    "returned": RestartStage.RETURNED,
    "failed": RestartStage.FAILED,
}
_RESTART_STAGE_NAMES = {stage: name for name, stage in _RESTART_STAGES.items()}


def read_state(path: Path, record_types: Mapping[str, type] | None = None) -> State:
    """Return the stored state, or an empty one if there is no file. Raises ``RolloutError``.

    Whoever uses the evidence passes the type of each check's record, by which that is validated.
    """
    try:
        stored = parse_document(json.loads(_read_text(path)))
        if record_types is not None:
            validate_evidence(stored, record_types)
        return _decode_state(stored)
    except FileNotFoundError:
        return State()
    except OSError as error:
        raise RolloutError(f"--state-file {path}: {error.strerror}") from None
    except (ValueError, RecursionError) as error:
        raise RolloutError(f"--state-file {path} is invalid: {error}") from None


def _read_text(path: Path) -> str:
    # Opening a named pipe would block.
    if path.exists() and not path.is_file():
        raise ValueError("it is not a regular file")
    with path.open("rb") as file:
        data = read_up_to(file, MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise ValueError(_TOO_LARGE)
    return decode_text(data)


def write_state(path: Path, state: State) -> None:
    """Store the state durably, or delete the file if there is nothing to remember. Raises ``RolloutError``."""
    try:
        if state.stage is RolloutStage.UNAPPROVED and not state.snapshot_node_ids:
            path.unlink(missing_ok=True)
            return
        data = f"{json.dumps(_encode_state(state))}\n".encode()
        if len(data) > MAX_FILE_BYTES:
            # No run could read it again.
            raise RolloutError(f"--state-file {path} cannot be written: {_TOO_LARGE}")
        write_atomically(path, data)
    except OSError as error:
        raise RolloutError(f"--state-file {path} cannot be written: {error.strerror}") from None


def _encode_state(state: State) -> StoredState:
    assert state.cluster_id is not None
    return {
        "version": VERSION,
        "cluster_id": state.cluster_id,
        "approval": None if state.approval is None else _encode_approval(state.approval),
        "progress": {
            "used_permits": sorted(state.used_permits),
            "pending": list(map(_encode_pending, state.pending.values())),
            "restarted": list(map(_encode_node, state.restarted)),
            "other_changes": list(map(_encode_node, state.other_changes)),
            "replaced_goals": sorted(state.replaced_goals),
            "accounts": {_encode_key(node_id): _encode_account(account) for node_id, account in state.accounts.items()},
            "losses": _encode_losses(state.losses),
            "command_options": None if state.command_options is None else sorted(state.command_options),
            "steps": [{"headline": step.headline, "is_taken": step.stage is StepStage.TAKEN} for step in state.steps],
            "must_hold": state.owes_hold,
            "passed_holds": sorted(state.passed_holds),
        },
        "snapshot_node_ids": sorted(state.snapshot_node_ids),
        "has_requested_snapshots": state.snapshot_stage is SnapshotStage.REQUESTED,
    }


def _decode_state(stored: StoredState) -> State:
    progress = stored["progress"]
    if stored["approval"] is None:
        stage = RolloutStage.SUSPENDED if progress["must_hold"] else RolloutStage.UNAPPROVED
    else:
        stage = RolloutStage.OWES_HOLD if progress["must_hold"] else RolloutStage.APPROVED
    if stored["has_requested_snapshots"]:
        snapshot_stage = SnapshotStage.REQUESTED
    else:
        snapshot_stage = SnapshotStage.NEEDED if stored["snapshot_node_ids"] else SnapshotStage.UNNEEDED
    return State(
        cluster_id=stored["cluster_id"],
        stage=stage,
        approval=None if stored["approval"] is None else _decode_approval(stored["approval"]),
        used_permits=frozenset(progress["used_permits"]),
        passed_holds=frozenset(progress["passed_holds"]),
        pending={pending.node_id: pending for pending in map(_decode_pending, progress["pending"])},
        restarted=tuple(map(_decode_node, progress["restarted"])),
        other_changes=tuple(map(_decode_node, progress["other_changes"])),
        replaced_goals=frozenset(progress["replaced_goals"]),
        accounts={int(key): _decode_account(account) for key, account in progress["accounts"].items()},
        losses=_decode_losses(progress["losses"]),
        command_options=None if progress["command_options"] is None else frozenset(progress["command_options"]),
        steps=tuple(
            StepAttempt(step["headline"], StepStage.TAKEN if step["is_taken"] else StepStage.BEGUN)
            for step in progress["steps"]
        ),
        snapshot_stage=snapshot_stage,
        snapshot_node_ids=frozenset(stored["snapshot_node_ids"]),
    )


def _encode_approval(approval: Approval) -> StoredApproval:
    tolerances = approval.tolerances
    return {
        "goal_options": approval.goal_options,
        "permits": sorted(approval.permits),
        "announced": {_encode_key(node_id): list(outages) for node_id, outages in approval.announced.items()},
        "expected_ids": sorted(approval.expected_ids),
        "voter_ids": sorted(approval.voter_ids),
        "tolerances": {
            "gone": sorted(tolerances.gone),
            "awaiting_repair": sorted(tolerances.awaiting_repair),
            "unseen_nodes": sorted(tolerances.unseen_nodes),
            "unseen_topics": tolerances.unseen_topics,
            "unseen_directories": tolerances.unseen_directories,
        },
        "hosts": {_encode_key(node_id): host for node_id, host in approval.hosts.items()},
        "bootstrap": approval.bootstrap,
        "spare_addresses": list(approval.spare_addresses),
        "down_ids": sorted(approval.down_ids),
        "contacts": {_encode_key(node_id): _encode_contact(contact) for node_id, contact in approval.contacts.items()},
    }


def _decode_approval(stored: StoredApproval) -> Approval:
    tolerances = stored["tolerances"]
    return Approval(
        goal_options=stored["goal_options"],
        permits=frozenset(stored["permits"]),
        announced={int(key): outages for key, outages in stored["announced"].items()},
        expected_ids=frozenset(stored["expected_ids"]),
        voter_ids=frozenset(stored["voter_ids"]),
        tolerances=Tolerances(
            gone=frozenset(tolerances["gone"]),
            awaiting_repair=frozenset(tolerances["awaiting_repair"]),
            unseen_nodes=frozenset(tolerances["unseen_nodes"]),
            unseen_topics=tolerances["unseen_topics"],
            unseen_directories=tolerances["unseen_directories"],
        ),
        hosts={int(key): host for key, host in stored["hosts"].items()},
        bootstrap=stored["bootstrap"],
        spare_addresses=stored["spare_addresses"],
        down_ids=frozenset(stored["down_ids"]),
        contacts={int(key): _decode_contact(contact) for key, contact in stored["contacts"].items()},
    )


def _encode_key(node_id: int) -> NodeKey:
    return NodeKey(str(node_id))


def _encode_contact(contact: Contact | None) -> StoredContact | None:
    if contact is None:
        return None
    host, port = contact.address
    return {"role": "broker" if contact.role == BROKER else "controller", "host": host, "port": port}


def _decode_contact(stored: StoredContact | None) -> Contact | None:
    if stored is None:
        return None
    address = Address(stored["host"], stored["port"])
    return Contact(stored["role"], Address.parse(str(address), remote=True))


def _encode_pending(pending: PendingRestart) -> StoredPendingRestart:
    planned = pending.planned
    return {
        "planned": {
            "node_id": planned.node_id,
            "release": planned.release,
            "properties": dict(planned.properties),
            "drop_voters": list(planned.drop_voters),
            "minimum_version": planned.minimum_version,
            "ok_to_stop": planned.ok_to_stop,
            "awaits_snapshot": planned.awaits_snapshot,
            "health": planned.health,
            "recommended_version": planned.recommended_version,
        },
        "roles": pending.roles,
        "permits": sorted(pending.permits),
        "pause_s": pending.pause_s,
        "previous_release": pending.previous_release,
        "evidence": dict(pending.evidence),
        "old_process": _encode_process(pending.old_process),
        "failed_process": _encode_process(pending.failed_process),
        "stage": _RESTART_STAGE_NAMES[pending.stage],
    }


def _decode_pending(stored: StoredPendingRestart) -> PendingRestart:
    planned = stored["planned"]
    return PendingRestart(
        planned=Restart(
            node_id=planned["node_id"],
            release=planned["release"],
            properties=planned["properties"],
            drop_voters=tuple(planned["drop_voters"]),
            minimum_version=planned["minimum_version"],
            ok_to_stop=planned["ok_to_stop"],
            awaits_snapshot=planned["awaits_snapshot"],
            health=planned["health"],
            recommended_version=planned["recommended_version"],
        ),
        roles=stored["roles"],
        permits=frozenset(stored["permits"]),
        pause_s=stored["pause_s"],
        previous_release=stored["previous_release"],
        evidence=stored["evidence"],
        old_process=_decode_process(stored["old_process"]),
        failed_process=_decode_process(stored["failed_process"]),
        stage=_RESTART_STAGES[stored["stage"]],
    )


def _encode_node(node: ChangedNode) -> StoredChangedNode:
    return {
        "node_id": node.node_id,
        "roles": node.roles,
        "previous_release": node.previous_release,
        "release": node.release,
        "edited_configs": sorted(node.edited_configs),
        "process": _encode_process(node.process),
    }


def _decode_node(stored: StoredChangedNode) -> ChangedNode:
    return ChangedNode(
        node_id=stored["node_id"],
        roles=stored["roles"],
        previous_release=stored["previous_release"],
        release=stored["release"],
        edited_configs=frozenset(stored["edited_configs"]),
        process=_decode_process(stored["process"]),
    )


def _encode_account(account: NodeAccount) -> StoredAccount:
    return {
        "gaps": list(account.gaps),
        "process": _encode_process(account.process),
        "release": account.release,
        "evidence": dict(account.evidence),
        "incident": account.incident,
        "lasting_gaps": list(account.lasting_gaps),
    }


def _decode_account(stored: StoredAccount) -> NodeAccount:
    return NodeAccount(
        gaps=tuple(stored["gaps"]),
        process=_decode_process(stored["process"]),
        release=stored["release"],
        evidence=stored["evidence"],
        incident=stored["incident"],
        lasting_gaps=tuple(stored["lasting_gaps"]),
    )


def _encode_losses(losses: Losses) -> StoredLosses:
    open_losses: list[StoredOpenLoss] = [
        {
            **_encode_replica(replica),
            "earlier_offset": loss.earlier_offset,
            "first_offset": loss.first_offset,
            "leader_epoch": loss.leader_epoch,
            "found_at_ms": loss.found_at_ms,
            "is_older": loss.is_older,
        }
        for replica, loss in losses.open.items()
    ]
    accepted: list[StoredAcceptedLoss] = [
        {**_encode_replica(replica), "first_offset": offset} for replica, offset in losses.accepted.items()
    ]
    return {"open": open_losses, "accepted": accepted, "settled_ids": sorted(losses.settled_ids)}


def _decode_losses(stored: StoredLosses) -> Losses:
    open_losses = {
        _decode_replica(loss): OpenLoss(
            earlier_offset=loss["earlier_offset"],
            first_offset=loss["first_offset"],
            leader_epoch=loss["leader_epoch"],
            found_at_ms=loss["found_at_ms"],
            is_older=loss["is_older"],
        )
        for loss in stored["open"]
    }
    accepted = {_decode_replica(loss): loss["first_offset"] for loss in stored["accepted"]}
    return Losses(open=open_losses, accepted=accepted, settled_ids=frozenset(stored["settled_ids"]))


def _encode_replica(replica: Replica) -> StoredReplica:
    return {
        "node_id": replica.node_id,
        "topic": replica.topic,
        "partition": replica.partition,
        "topic_id": replica.topic_id,
    }


def _decode_replica(stored: StoredReplica) -> Replica:
    return Replica(stored["node_id"], stored["topic"], stored["partition"], stored["topic_id"])


def _encode_process(process: ProcessIdentity | None) -> StoredProcess | None:
    if process is None:
        return None
    return {"broker_epoch": process.broker_epoch, "incarnation_id": process.incarnation_id, "release": process.release}


def _decode_process(stored: StoredProcess | None) -> ProcessIdentity | None:
    if stored is None:
        return None
    return ProcessIdentity(
        broker_epoch=stored["broker_epoch"], incarnation_id=stored["incarnation_id"], release=stored["release"]
    )
