"""Repeats a gate on a running cluster until it passes."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from typing import Any

import trio

from kafkaproto.client.errors import ClientError
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.inspection.partial_client import is_worth_waiting
from kafkaupgrade.inspection.wait_clock import Wait, WaitClock
from kafkaupgrade.rendering.finding_items import list_not_checked

ROUND_PAUSE_S = 1.0
_LAST_ROUND_S = 5
"""How long a round may outlast the wait. That lets a healthy cluster finish it, but not a node that hangs."""


def wait_until_passed(check: Callable[[ClusterFacts], Assessment], **options: Any) -> Assessment:
    """Run `wait_until_passed_async`. This blocks, and must not be called in a trio run."""
    return trio.run(partial(wait_until_passed_async, check, **options))


async def wait_until_passed_async(
    check: Callable[[ClusterFacts], Assessment],
    *,
    wait_s: float = 0.0,
    stable_for_s: float = 0.0,
    on_wait: Callable[[str], object] = lambda _: None,
    **options: Any,
) -> Assessment:
    """Inspect a cluster in rounds, and return the last result of ``check``, such as `check_health`.

    The rounds end once all have passed for ``stable_for_s`` seconds, or if waiting cannot help. After ``wait_s``
    seconds they end even if nodes hang, but neither the first round nor one that follows a pass is cut short.
    The first may have to read the whole log.
    ``on_wait`` receives the reason for each further round. ``options`` and the errors are those of `inspect_cluster`.
    """
    return await wait_for_gate(check, options, WaitClock(""), wait_s=wait_s, stable_for_s=stable_for_s, on_wait=on_wait)


async def wait_for_gate(
    check: Callable[[ClusterFacts], Assessment],
    options: Mapping[str, Any],
    clock: WaitClock,
    *,
    wait_s: float,
    stable_for_s: float,
    on_wait: Callable[[str], object],
) -> Assessment:
    """Do the work of `wait_until_passed_async`, and keep this clock informed."""
    async with aclosing(ClusterInspector(Inputs(**{**options, "for_gate": True}))) as inspector:
        return await repeat_for_gate(
            inspector.inspect, check, clock, wait_s=wait_s, stable_for_s=stable_for_s, on_wait=on_wait
        )


async def repeat_for_gate(
    inspect: Callable[[], Awaitable[ClusterFacts]],
    check: Callable[[ClusterFacts], Assessment],
    clock: WaitClock,
    *,
    wait_s: float,
    stable_for_s: float,
    on_wait: Callable[[str], object],
) -> Assessment:
    """Do the work of `wait_for_gate` with this source of facts."""
    with clock.wait("reading the cluster", limit_s=wait_s or math.inf) as wait:
        return await repeat_check(inspect, check, wait, wait_s=wait_s, stable_for_s=stable_for_s, on_wait=on_wait)


async def repeat_check(
    inspect: Callable[[], Awaitable[ClusterFacts]],
    check: Callable[[ClusterFacts], Assessment],
    wait: Wait,
    *,
    wait_s: float,
    stable_for_s: float,
    on_wait: Callable[[str], object],
) -> Assessment:
    """Run the rounds of `wait_until_passed_async`, and keep ``wait`` up to date."""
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

    while True:
        round_start = trio.current_time()
        facts = None
        try:
            with trio.move_on_at(math.inf if last_failure is None else deadline + _LAST_ROUND_S):
                facts = await inspect()
        except ClientError as error:
            # The bootstrap node may be the one that was restarted last.
            if not is_worth_waiting(error) or trio.current_time() >= deadline:
                raise
            passing_since = None
            last_failure = error
            report(str(error))
            await trio.sleep(ROUND_PAUSE_S)
            continue
        if facts is None:
            if isinstance(last_failure, ClientError):
                raise last_failure
            assert last_failure is not None
            return last_failure

        if passing_since is not None and previous_facts is not None:
            facts = replace(facts, restarted_ids=_find_restarted_nodes(previous_facts, facts))
        previous_facts = facts
        assessment = check(facts)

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
