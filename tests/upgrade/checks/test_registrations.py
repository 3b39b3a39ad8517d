"""Tests which controller registrations are stale, and how a plan removes them.

Decommissioning marks a registration, and a "patched" leader skips marked registrations. Deleting one is possible only
from metadata.version 4.4-IV2 on. `add_stale_controller` registers a stopped non-voter, by default of Kafka 4.1.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* An `UNREADABLE` fact is one that the planner failed to read.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
"""

import pytest

from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import startup
from tests.support.upgrade.clusters import build_cluster, change_controller, plan, stop, summarize
from tests.upgrade.situations import (
    STALE_ID,
    UNOBSERVABLE,
    UNREADABLE,
    add_stale_controller,
    apply_rule,
    build_situation,
    hide_configs,
    list_severities,
)

CLUSTER = build_cluster()


def test_stale_registration_gets_a_warning():
    [finding] = apply_rule(startup.registrations_are_current, add_stale_controller(CLUSTER))
    assert finding.severity is Severity.WARNING
    assert finding.node_ids == (STALE_ID,)


@pytest.mark.parametrize("state", [{"decommissioned": True}, {"running": UNOBSERVABLE}, {"registered": UNREADABLE}])
def test_decommissioned_or_uncertain_registration_gets_no_warning(state):
    assert not apply_rule(startup.registrations_are_current, add_stale_controller(CLUSTER, **state))


def test_voter_that_is_down_is_not_stale():
    assert not apply_rule(startup.registrations_are_current, stop(CLUSTER, 3))


def test_decommissioned_controller_of_unknown_state_is_assumed_to_be_down():
    facts = add_stale_controller(CLUSTER, decommissioned=True, running=UNOBSERVABLE)
    assert list_severities(apply_rule(startup.registrations_are_current, facts)) == [Severity.ASSUMPTION]


@pytest.mark.parametrize(("release", "is_stale"), [("4.1", False), ("4.0", True)])
def test_controller_with_a_stopped_brokers_id_is_stale_if_their_releases_differ(release, is_stale):
    facts = hide_configs(add_stale_controller(build_cluster(brokers=(STALE_ID,)), release), STALE_ID)
    assert build_situation(facts).is_stale(facts.controllers[STALE_ID]) == is_stale


def test_blocking_registration_is_decommissioned_before_the_upgrade_and_deleted_afterwards():
    facts = add_stale_controller(build_cluster("4.4", level="4.1"))
    assert summarize(plan(facts, version="4.4")) == ["decommission-controller", "upgrade", "unregister-controller"]


@pytest.mark.parametrize(
    "state",
    [
        pytest.param({}, id="supports the target"),
        pytest.param({"registered": UNREADABLE}, id="unknown ranges"),
    ],
)
def test_registration_is_kept_unless_it_is_known_to_block(state):
    assert summarize(plan(add_stale_controller(CLUSTER, **state), version="4.1")) == []


def test_gone_controller_needs_only_one_command_at_4_4():
    facts = add_stale_controller(build_cluster("4.4"), "4.4")
    assert summarize(plan(facts, version="4.4", gone={STALE_ID})) == ["decommission-controller"]


@pytest.mark.parametrize(("patched", "command"), [(True, "unregister-controller"), (False, "decommission-controller")])
def test_marked_registration_is_decommissioned_again_unless_all_voters_are_patched(patched, command):
    facts = change_controller(build_cluster("4.4", voters=(1,)), node_id=1, patched=patched)
    facts = add_stale_controller(facts, decommissioned=True)
    assert summarize(plan(facts, version="4.4")) == [command]


def test_listed_voter_restarts_to_lose_its_decommission_mark():
    facts = change_controller(build_cluster(dynamic=False), node_id=2, decommissioned=True)
    assert summarize(plan(facts, version="4.1")) == ["restart 2"]
