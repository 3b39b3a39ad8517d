"""The property that the planner fails safe when one fact about a cluster is unknown."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from functools import partial

from kafkaupgrade import Assessment, Goal, check_cluster, check_health, check_stop, plan_upgrade, render_text
from kafkaupgrade.checks.rules.voter_lists import successors_are_listed
from kafkaupgrade.facts.cluster import ClusterFacts
from tests.upgrade.property.hiding import HIDDEN, hide_each_fact
from tests.upgrade.property.reports import Json, build_goal, inspect, to_json
from tests.upgrade.property.specs import ClusterSpec
from tests.upgrade.property.startup import simulate

Check = Callable[[ClusterFacts], Assessment]

_ACCEPT_UNAVOIDABLE_CHANCE = 0.3
_REQUIRE_HEALTHY_CHANCE = 0.5


def _draw_checks(rng: random.Random, facts: ClusterFacts, goal: Goal, node_ids: list[int]) -> dict[str, Check]:
    """Return the planner's checks by description. The node to stop is one whose stop is blocked, if there is any."""
    blocked_ids = [node_id for node_id in node_ids if check_stop(facts, node_id).outcome == "blocked"]
    stop_options = {
        "node_id": rng.choice(blocked_ids or node_ids),
        "accept_unavoidable": rng.random() < _ACCEPT_UNAVOIDABLE_CHANCE,
        "require_healthy": rng.random() < _REQUIRE_HEALTHY_CHANCE,
    }
    return {
        "check": partial(check_cluster, goal=goal),
        "check without a target": partial(check_cluster, goal=Goal()),
        "plan": partial(plan_upgrade, goal=goal),
        "health": check_health,
        f"check_stop with {stop_options}": partial(check_stop, **stop_options),
    }


def _run_check(check: Check, facts: ClusterFacts, *, description: str) -> tuple[Json, str]:
    """Return the check's report as JSON and as text. Any error gets the description as a note."""
    try:
        assessment = check(facts)
        return to_json(assessment), render_text(assessment)
    except Exception as error:
        error.add_note(f"in {description}")
        raise


def _is_warned_of_instead(blocked: Assessment, assessment: Assessment) -> bool:
    """Return whether a stop was blocked only by the voter lists of brokers, of which a warning now names each.

    This is a limit of the property: ``ok-to-stop`` also serves an operator who reaches only the controllers.
    """
    warned_ids = {
        node_id
        for warning in assessment.warnings
        if warning.is_from(successors_are_listed) and HIDDEN.reason in warning.text
        for node_id in warning.node_ids
    }
    is_stop = bool(blocked.situation.stopped_ids)
    return is_stop and all(
        finding.is_from(successors_are_listed) and warned_ids.issuperset(finding.node_ids)
        for finding in blocked.blockers
    )


def _needs_only_unseen_observers(blocked: Assessment, assessment: Assessment) -> bool:
    """Return whether ``health`` was blocked only by controllers that are no voters, and are no longer seen running.

    This is a limit of the property: such a controller need not run, so ``health`` also passes if it is stopped.
    """
    facts = assessment.situation.facts
    observer_ids = facts.controllers.keys() - facts.brokers.keys() - assessment.situation.voter_ids
    unseen_ids = {node_id for node_id in observer_ids if facts.controllers[node_id].running == HIDDEN}
    is_health = blocked.situation.health is not None
    return is_health and all(
        finding.node_ids and unseen_ids.issuperset(finding.node_ids) for finding in blocked.blockers
    )


_LIMITS = (_is_warned_of_instead, _needs_only_unseen_observers)


def _verify_still_blocked(report: Json, *, description: str) -> None:
    """Check a report that was blocked before a fact was hidden."""
    assert report["outcome"] != "passed", f"a blocked report now passes: {description}"
    # A report that does not name the hidden fact would pass in a cluster that has no other gap.
    is_named = any(HIDDEN.reason in entry for entry in report["notChecked"])
    assert report["blocked"] or is_named, f"a blocker is silently lost: {description}"


async def verify_hidden_facts(spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Check that hiding a fact raises no error, and that a blocked report stays blocked or names the hidden fact."""
    async with simulate(spec) as cluster:
        facts = await inspect(cluster)
        goal = build_goal(cluster)
        node_ids = sorted(cluster.processes)

    checks = _draw_checks(rng, facts, goal, node_ids)
    assessments = {name: check(facts) for name, check in checks.items()}

    for path, fewer_facts in hide_each_fact(facts):
        counts["hidden facts"] += 1
        for name, check in checks.items():
            description = f"{name} without {path}"
            report, text = _run_check(check, fewer_facts, description=description)
            if assessments[name].outcome != "blocked":
                continue
            counts[f"a blocked report without a fact: {report['outcome']}"] += 1
            if report["blocked"] or not any(applies(assessments[name], check(fewer_facts)) for applies in _LIMITS):
                _verify_still_blocked(report, description=f"{description}:\n{text}")
