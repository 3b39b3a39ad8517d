"""Repeats a gate on a running cluster until it passes."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from dataclasses import replace

import trio

from kafkaproto.client.errors import ClientError
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.inspection.transient_errors import is_worth_waiting
from kafkaupgrade.inspection.wait_clock import Wait
from kafkaupgrade.rendering.finding_items import list_not_checked

ROUND_PAUSE_S = 1.0
_LAST_ROUND_S = 5
"""How long a round may outlast the wait. That lets a healthy cluster finish it, but not a node that hangs."""


async def repeat_check(
    inspect: Callable[[], Awaitable[ClusterFacts]],
    check: Callable[[ClusterFacts], Assessment],
    wait: Wait,
    *,
    wait_s: float,
    stable_for_s: float,
    on_wait: Callable[[str], object],
    extend: Callable[[Assessment], Awaitable[Assessment]] | None = None,
) -> Assessment:
    """Run the rounds that ``wait_until_passed_async`` describes, and keep ``wait`` up to date.

    ``extend`` adds the results that need further requests to the assessment of a round.
    """
    deadline = trio.current_time() + wait_s
    passing_since: float | None = None
    previous_facts: ClusterFacts | None = None
    # The result of the previous round, unless that has passed.
    last_failure: Assessment | ClientError | None = None
    was_lasting = False

    def report(reason: str) -> None:
        wait.reason = reason
        wait.deadline = deadline if passing_since is None else passing_since + stable_for_s
        on_wait(reason)

    async def run_round() -> Assessment:
        nonlocal previous_facts
        facts = await inspect()
        if passing_since is not None and previous_facts is not None:
            facts = replace(facts, restarted_ids=_find_restarted_nodes(previous_facts, facts))
        previous_facts = facts
        return check(facts) if extend is None else await extend(check(facts))

    while True:
        round_start = trio.current_time()
        assessment = None
        try:
            with trio.move_on_at(math.inf if last_failure is None else deadline + _LAST_ROUND_S):
                assessment = await run_round()
        except ClientError as error:
            # The bootstrap node may be the one that was restarted last.
            if not is_worth_waiting(error) or trio.current_time() >= deadline:
                raise
            passing_since = None
            last_failure = error
            report(str(error))
            await trio.sleep(ROUND_PAUSE_S)
            continue
        if assessment is None:
            if isinstance(last_failure, ClientError):
                raise last_failure
            assert last_failure is not None
            return last_failure

        is_lasting = any(finding.is_lasting for finding in assessment.findings)
        if assessment.outcome is Outcome.PASSED:
            last_failure = None
            # The first round vouches only for its end, and the last only for its start.
            if passing_since is None:
                passing_since = trio.current_time()
            if not stable_for_s or round_start - passing_since >= stable_for_s:
                return assessment
            report(describe_stable_time(stable_for_s))
        else:
            passing_since = None
            last_failure = assessment
            if trio.current_time() >= deadline or (is_lasting and was_lasting):
                return assessment
            if not is_lasting:
                report(list_failures(assessment)[0])

        # One lost connection can look like a lack of access, so a lasting failure is confirmed, without a pause.
        was_lasting = is_lasting
        if not is_lasting:
            await trio.sleep(ROUND_PAUSE_S)


def _find_restarted_nodes(before: ClusterFacts, after: ClusterFacts) -> frozenset[int]:
    """Return the nodes with a new registration, which reveals a crash that fell between two rounds."""
    node_ids = set()
    for node_id in before.brokers.keys() & after.brokers.keys():
        if _is_known_to_differ(before.brokers[node_id].epoch, after.brokers[node_id].epoch):
            node_ids.add(node_id)
    for node_id in before.controllers.keys() & after.controllers.keys():
        if _is_known_to_differ(before.controllers[node_id].incarnation_id, after.controllers[node_id].incarnation_id):
            node_ids.add(node_id)
    return frozenset(node_ids)


def _is_known_to_differ(first: object, second: object) -> bool:
    return first is not None and second is not None and first != second


def describe_stable_time(stable_for_s: float) -> str:
    """Return the reason to wait although a gate passes."""
    return f"the check passes, and must keep passing for {stable_for_s:g} s"


def list_failures(assessment: Assessment) -> list[str]:
    """Return the reasons why a gate has not passed, beginning with its blockers."""
    unchecked = [f"not checked: {line}" for line in list_not_checked(assessment)]
    return [*(finding.text for finding in assessment.blockers), *unchecked]
