"""Builds facts from a replayed metadata log, whether it came from a directory or over the wire."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from kafkaproto.kraft.log_reading.replay import Conflict, LoadResult
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, Gap, LogFacts, UnreplayableRecord
from kafkaupgrade.facts.image_facts import build_facts
from kafkaupgrade.facts.partitions import OnlineReplicas
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs


def describe_log(
    load_result: LoadResult,
    unknown_records: UnknownRecords,
    voter_ids: Iterable[int],
    leader_id: int,
    inputs: Inputs,
    online_replicas: OnlineReplicas | None = None,
) -> ClusterFacts:
    """Build the facts of a replayed log.

    ``voter_ids`` are the voters of a static quorum, unless the operator has declared others. ``leader_id`` is -1 if
    the leader is unknown.
    """
    image = load_result.image
    if image.in_transaction:
        # A new leader aborts a transaction that the last one left open. The original may yet replay its end.
        image = image.clone()
        image.abort_transaction()
    inputs.on_image(image)

    declared_ids = None
    if inputs.static_voters is not None:
        declared_ids = frozenset(inputs.static_voters)
        voter_ids = declared_ids
    known_leader_id = leader_id if leader_id >= 0 else None
    facts = build_facts(image, voter_ids, known_leader_id, online_replicas)

    assert isinstance(facts.log, LogFacts)
    log = replace(
        facts.log,
        highest_level=load_result.highest_level,
        # The snapshot that formatting writes ends at offset 0, and hides no history.
        begins_with_snapshot=load_result.snapshot is not None and load_result.snapshot.end_offset > 0,
        unreplayable=tuple(map(_describe_conflict, load_result.conflicts)),
    )
    gaps = tuple(Gap("unknown records", Unknown(line)) for line in unknown_records.lines())
    quorum = replace(facts.quorum, declared_voter_ids=declared_ids)
    return replace(facts, log=log, gaps=gaps, quorum=quorum)


def _describe_conflict(conflict: Conflict) -> UnreplayableRecord:
    return UnreplayableRecord(describe_position(conflict.offset, in_snapshot=conflict.in_snapshot), conflict.reason)


def describe_position(offset: int, *, in_snapshot: bool) -> str:
    """Describe a record's position for a report."""
    return f"offset {offset} of the snapshot" if in_snapshot else f"offset {offset}"


def supply_levels(facts: ClusterFacts, levels: Mapping[str, int], source: str) -> ClusterFacts:
    """Fill in the finalized levels of a log that has none, and add a gap that names their ``source``."""
    reason = f"the log has no metadata.version, which brokers need to start, so the level comes from {source}"
    return replace(
        facts,
        levels={name: level for name, level in levels.items() if name != KRAFT_VERSION},
        gaps=(Gap("the finalized levels", Unknown(reason)), *facts.gaps),
    )
