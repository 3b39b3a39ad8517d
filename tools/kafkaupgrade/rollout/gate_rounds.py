"""Runs ``ok-to-stop`` and ``health`` on a running cluster: their rules, and then the comparison of first offsets."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import trio

from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.gate_terms import DEFAULT_STATE_FILE, STATE_FILE
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.wait_clock import WaitClock
from kafkaupgrade.inspection.waiting import repeat_check
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.replica_logs import LEADER_HAS_MOVED
from kafkaupgrade.rollout.errors import RolloutError
from kafkaupgrade.rollout.state.journal import Journal
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.record_comparison import RecordComparison, build_result

_MAX_COMPARISONS = 3
"""How often one round compares the replicas, if a partition's leader moves during each comparison."""


def wait_until_passed(check: Callable[[ClusterFacts], Assessment], **options: Any) -> Assessment:
    """Run `wait_until_passed_async`. This blocks, and must not be called in a trio run."""
    return trio.run(partial(wait_until_passed_async, check, **options))


async def wait_until_passed_async(
    check: Callable[[ClusterFacts], Assessment],
    *,
    wait_s: float = 0.0,
    stable_for_s: float = 0.0,
    keep_records: bool = True,
    exempt_topics: Collection[str] = (),
    state_file: str | Path | None = None,
    on_wait: Callable[[str], object] = lambda _: None,
    **options: Any,
) -> Assessment:
    """Inspect a cluster in rounds, and return the last result of ``check``, such as `check_health`.

    The rounds end once all have passed for ``stable_for_s`` seconds, or if waiting cannot help. After ``wait_s``
    seconds they end even if nodes hang, but neither the first round nor one that follows a pass is cut short.
    The first may have to read the whole log. ``on_wait`` receives the reason for each further round.

    With ``keep_records``, a round also fails if it would let a replica that lacks its oldest records lead.
    The replicas of ``exempt_topics`` are not compared, which the result lists as an assumption.
    ``state_file`` is that of ``apply``, and defaults to ``kafka-upgrade-state.json`` if that is this cluster's.

    ``options`` and the errors are those of `inspect_cluster`. An unusable ``state_file`` raises ``RolloutError``.
    """
    return await wait_for_gate(
        check,
        options,
        WaitClock(""),
        wait_s=wait_s,
        stable_for_s=stable_for_s,
        keep_records=keep_records,
        exempt_topics=exempt_topics,
        state_file=state_file,
        on_wait=on_wait,
    )


async def wait_for_gate(
    check: Callable[[ClusterFacts], Assessment],
    options: Mapping[str, Any],
    clock: WaitClock,
    *,
    wait_s: float,
    stable_for_s: float,
    keep_records: bool,
    exempt_topics: Collection[str],
    state_file: str | Path | None,
    on_wait: Callable[[str], object],
) -> Assessment:
    """Do the work of `wait_until_passed_async`, and keep this clock informed."""
    stored = _StoredState(state_file) if keep_records else None
    async with aclosing(ClusterAccess(Inputs(**options), cluster_id=None, approval=None)) as access:
        extend = None
        if stored is not None:
            topics = frozenset([exempt_topics] if isinstance(exempt_topics, str) else exempt_topics)
            extend = partial(_compare_records, access, stored, topics, is_waiting=bool(wait_s))
        with clock.wait("reading the cluster", limit_s=wait_s or math.inf) as wait:
            return await repeat_check(
                access.inspect_for_gate,
                check,
                wait,
                wait_s=wait_s,
                stable_for_s=stable_for_s,
                on_wait=on_wait,
                extend=extend,
            )


async def _compare_records(
    access: ClusterAccess,
    stored: _StoredState,
    exempt_topics: frozenset[str],
    assessment: Assessment,
    *,
    is_waiting: bool,
) -> Assessment:
    """Return the assessment of a round together with the comparison of first offsets."""
    situation = assessment.situation
    state = stored.select(situation.facts)
    # The comparison is costly, so a gate that waits leaves it to the round that passes otherwise.
    compared_outcomes = (Outcome.PASSED,) if is_waiting else (Outcome.PASSED, Outcome.INCOMPLETE)
    if not situation.is_gate or assessment.outcome not in compared_outcomes:
        return assessment

    findings = await RecordComparison(access, situation, state, exempt_topics).list_findings()
    for _ in range(_MAX_COMPARISONS - 1):
        if all(finding.unknown != LEADER_HAS_MOVED for finding in findings):
            break
        # Leaders move in a healthy cluster too.
        renewed = replace(situation, facts=await access.inspect_for_gate())
        findings = await RecordComparison(access, renewed, state, exempt_topics).list_findings()
    return replace(assessment, results=(*assessment.results, build_result(situation, [*findings, *stored.gaps])))


class _StoredState:
    """What the runs of a rollout have stored, in the given state file or else in the default one.

    A given file must be usable, and raises ``RolloutError`` otherwise. The default file may belong to any cluster, so
    it must not fail the gate.
    """

    def __init__(self, given_path: str | Path | None) -> None:
        self._is_given = given_path is not None
        self._state = State()
        self.gaps: list[Finding] = []
        """The assumption that an unreadable default file has no losses."""
        path = Path(DEFAULT_STATE_FILE if given_path is None else given_path)
        try:
            self._state = _read_state(path, is_required=self._is_given)
        except RolloutError as error:
            if self._is_given:
                raise
            subject = "the losses that apply has stored"
            self.gaps.append(Finding(Severity.ASSUMPTION, subject, unknown=Unknown(str(error))))

    def select(self, facts: ClusterFacts) -> State:
        """Return the state if it applies to this cluster, and otherwise an empty one."""
        cluster_id = self._state.cluster_id
        if cluster_id in (None, facts.cluster_id):
            return self._state
        if not self._is_given:
            return State()
        if isinstance(facts.cluster_id, Unknown):
            return self._state
        raise RolloutError(f"{STATE_FILE} is for cluster {cluster_id}, not {facts.cluster_id}")


def _read_state(path: Path, *, is_required: bool) -> State:
    try:
        path.stat()
    except OSError as error:
        # To a run, a missing file is a new rollout. A missing file that a gate was given would hide each known loss.
        if isinstance(error, FileNotFoundError) and not is_required:
            return State()
        raise RolloutError(f"{STATE_FILE} {path}: {error.strerror}") from None

    # The table imports every check of a run, which a gate without a state file does not need.
    from kafkaupgrade.rollout.verification.check_table import RECORD_TYPES

    return Journal.open(path, RECORD_TYPES, is_dry_run=True).state
