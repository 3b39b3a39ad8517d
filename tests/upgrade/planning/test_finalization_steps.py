"""Tests the step that finalizes the feature levels: its dry run, and whether it makes a static quorum dynamic.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

An `Unknown` fact is ``inherent`` if the planner's input does not show it, as opposed to a failed read.
"""

import pytest

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade import Unknown, render_text
from tests.support.upgrade.clusters import (
    BLOCKED,
    VOTERS,
    build_cluster,
    change_controller,
    configure,
    list_failed_rules,
    plan,
)

VOTER_REPORT_S = 10
"""The time that restarted voters get to report their kraft.version ranges to the leader."""


def list_features(assessment):
    return {update.feature for step in assessment.steps for update in step.updates}


def test_static_quorum_is_not_converted_by_default():
    facts = build_cluster(dynamic=False)
    unrequested = plan(facts, version="4.2")
    assert "kraft.version" not in list_features(unrequested)
    assert "--release-version" not in unrequested.steps[-1].command
    assert "can make this static quorum dynamic" in unrequested.warnings[0].text


def test_conversion_names_kraft_version_since_the_release_form_may_leave_it_out():
    facts = build_cluster("4.2", dynamic=False, level="4.1")
    assert "--feature kraft.version=1" in plan(facts, version="4.2", dynamic_quorum=True).steps[-1].command


def test_static_quorum_is_converted_on_request_with_or_without_an_upgrade():
    facts = build_cluster(dynamic=False)
    assert "kraft.version" in list_features(plan(facts, version="4.2", dynamic_quorum=True))
    assert list_features(plan(facts, version=None, dynamic_quorum=True)) == {"kraft.version"}


def test_finalization_after_restarts_waits_for_its_dry_run():
    assessment = plan(build_cluster(), version="4.2")
    restart, finalization = (step.as_json() for step in assessment.steps)
    assert restart["dryRun"] is None
    assert finalization["dryRun"] == f"{finalization['command']} --dry-run"
    lines = [line.strip() for line in render_text(assessment).splitlines()]
    assert lines.index(finalization["dryRun"]) + 1 == lines.index(finalization["command"])
    assert "Retry a failed command" in " ".join(lines)


def test_finalization_without_restarts_has_no_dry_run():
    (finalization,) = plan(build_cluster("4.2", level="4.1"), version="4.2").steps
    assert finalization.dry_run is None


def test_restarted_voters_get_time_to_report_only_before_a_conversion():
    facts = build_cluster(dynamic=False)
    assert [step.as_json()["pauseSeconds"] for step in plan(facts, version="4.2", dynamic_quorum=True).steps] == [
        VOTER_REPORT_S,
        0,
    ]
    assert not any(step.pause_s for step in plan(facts, version="4.2").steps)


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"advertised.listeners": "CONTROLLER://localhost:9093"}, "advertises localhost:9093"),
        ({"listeners": "CONTROLLER://0.0.0.0:9093"}, "listens on 0.0.0.0:9093"),
        ({"listeners": "CONTROLLER://:9093"}, "CONTROLLER://c2:9093 in advertised.listeners"),
        ({"advertised.listeners": Unknown("a placeholder", inherent=True)}, "static despite --dynamic-quorum"),
        ({VOTERS: Unknown("a placeholder", inherent=True)}, "a placeholder"),
    ],
)
def test_unverified_endpoint_prevents_the_conversion(values, message):
    assessment = plan(
        configure(build_cluster(dynamic=False), node_id=2, values=values), version="4.2", dynamic_quorum=True
    )
    assert "kraft.version" not in list_features(assessment)
    assert assessment.exit_code == BLOCKED
    assert message in " ".join(render_text(assessment).split())


def test_corrected_file_does_not_help_until_the_voter_has_restarted():
    facts = build_cluster("4.2", level="4.1", dynamic=False)
    facts = change_controller(facts, node_id=2, endpoints=(Endpoint("CONTROLLER", "localhost", 9093),))
    assert list_failed_rules(plan(facts, version="4.2", dynamic_quorum=True)) == {"conversion_is_safe"}


def test_kafka_4_0_cannot_convert():
    assessment = plan(build_cluster("4.0", level="3.9", dynamic=False), version="4.0", dynamic_quorum=True)
    assert list_failed_rules(assessment) == {"conversion_is_safe"}
    assert "kraft.version" not in list_features(assessment)


def test_strimzi_quorum_stays_static():
    """Strimzi is recognized by the name of its controller listener."""
    facts = build_cluster("4.0", dynamic=False, listener="CONTROLPLANE-9090")
    assert "kraft.version" not in list_features(plan(facts, version="4.1", dynamic_quorum=True))
