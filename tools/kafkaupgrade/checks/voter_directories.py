"""Compares the directory ids in the nodes' files with the voter set, which needs no leader."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.messages.base import ZERO_UUID
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_SUBJECT = "the directory id"
_NOT_READ = Unknown("pass meta.properties with --server-properties", inherent=True)


def compare_directory_ids(situation: Situation) -> Iterator[Finding]:
    """Yield the findings about dynamic voters whose metadata directory is not the one in the voter set."""
    quorum = situation.facts.quorum
    if quorum.is_dynamic is not True or isinstance(quorum.voters, Unknown):
        return

    mismatches = {}
    for member in situation.voting_members:
        node_id = member.node_id
        expected_id = situation.voters[node_id].directory_id
        # voters_have_their_directories reports what the leader sees. A voter without an id matches any directory.
        is_seen_by_leader = quorum.has_leader is True and member.runs_as_controller
        if is_seen_by_leader or expected_id == ZERO_UUID:
            continue

        state = situation.facts.stored_states.get(node_id)
        if state is None or state.directory_id is None:
            if situation.is_copy:
                yield report_unknown(_SUBJECT, _NOT_READ, node_id, hazard_depends=False)
        elif state.directory_id != expected_id:
            stored = f"{state.origin} has directory.id {uuid_to_text(state.directory_id)}"
            mismatch = f"{stored}, but voter {node_id} has {uuid_to_text(expected_id)}"
            if state.is_certain:
                mismatches[node_id] = mismatch
            else:
                reason = f"{mismatch}; the node cannot vote, unless its metadata log is in another directory"
                yield report_unknown(_SUBJECT, Unknown(reason), node_id)

    if mismatches:
        yield _report_mismatches(situation, mismatches)


def _report_mismatches(situation: Situation, mismatches: Mapping[int, str]) -> Finding:
    text = " ".join(f"Node {node_id} cannot vote: {mismatch}." for node_id, mismatch in mismatches.items())
    other_ids = [member.node_id for member in situation.voting_members if member.node_id not in mismatches]
    majority = count_majority(situation.voter_ids)
    repair = f"with {format_names('node', mismatches)} running, plan on the running cluster to repair the voter set"

    severity = Severity.HAZARD
    if situation.facts.quorum.has_leader is True:
        remedy = repair
    elif len(other_ids) >= majority:
        others = format_names("voter", other_ids)
        remedy = (
            f"a leader needs {majority} of {others}: start them with their data; do not format them. Then, {repair}"
        )
    else:
        severity = Severity.BLOCKER
        remedy = "restore the original directories, since the other voters are not a majority"
    return Finding(severity, text, Advice.of(remedy), node_ids=tuple(mismatches), needs_operator=True)
