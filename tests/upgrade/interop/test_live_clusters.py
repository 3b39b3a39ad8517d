"""Tests ``kafka-upgrade`` and ``--from-controller``, which read a running real cluster over the network.

Covers N6 of docs/dev/requirements.md. `make soak` runs these tests with older releases too.
"""

from __future__ import annotations

import json
import shlex
import shutil
from contextlib import contextmanager

import pytest

from kafkaproto.client.remote_log import read_cluster
from kafkaproto.protocol.releases import registered_features, release_of
from kafkaproto.tools.kafka import kafka_features
from kafkaupgrade.commands.kafka_upgrade import main
from mockcontroller import running
from tests.support.commands.in_process import run
from tests.support.plan_texts import unwrap
from tests.support.real_kafka.feature_requests import STALE, register
from tests.support.real_kafka.nodes import RealController, wait_until
from tests.support.releases import NEWEST, NEWEST_RELEASE, list_tested_versions
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, INCOMPLETE, PASSED

pytestmark = pytest.mark.soak

RELEASES = list_tested_versions(default=NEWEST)
FREQUENT_SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": "100"}


def plan_upgrade(*options, target):
    """Return the exit code and the JSON report for an upgrade to the target release."""
    result = run(main, "plan", *options, "--release-version", target, "--format", "json")
    return result.code, json.loads(result.out)


def plan_live_upgrade(controller):
    """Plan the upgrade of a running controller's features to the levels of its own release."""
    return plan_upgrade("--bootstrap-controller", controller.bootstrap, target=release_of(controller.version))


def strip_roles(report):
    """Drop the roles and the remedies that depend on them, since only a live cluster shows which nodes run."""
    obstacles = []
    for obstacle in report["obstacles"]:
        names = obstacle.keys() - {"role", "remedy"}
        obstacles.append({name: obstacle[name] for name in names})
    return {"blocked": report["blocked"], "obstacles": obstacles}


def check_only_the_stale_registration_blocks(report):
    assert {obstacle["nodeId"] for obstacle in report["obstacles"]} == {STALE}
    assert {obstacle["role"] for obstacle in report["obstacles"]} == {"stale registration"}


def check_directory_copy_agrees(controller, live_report, *, copy):
    def copy_and_compare():
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(controller.data_folder, copy)
        _, report = plan_upgrade("--from", copy, target=release_of(controller.version))
        return strip_roles(report) == strip_roles(live_report)

    wait_until(copy_and_compare, "the registration is on the disk")


def check_kafkas_tool_is_blocked(controller):
    upgrade = ("upgrade", "--release-version", release_of(controller.version))
    result = controller.tools.features("--bootstrap-controller", controller.bootstrap, *upgrade)
    assert result.returncode == 1
    assert str(STALE) in result.stdout


def check_planned_command_succeeds(controller):
    code, report = plan_live_upgrade(controller)
    assert code == PASSED
    (step,) = report["plan"]
    _tool, *arguments = shlex.split(step["command"])
    assert run(kafka_features.main, *arguments).code == 0


@contextmanager
def leaving_no_trace(controller):
    """Check that the block makes the controller neither list an observer nor log a warning."""
    earlier_warnings = controller.complaints()
    yield
    quorum = read_cluster(controller.bootstrap).quorum
    assert quorum is not None
    assert quorum.observers == ()
    assert controller.complaints() == earlier_warnings


@pytest.fixture(scope="module", params=RELEASES)
def controller(request, kafka_tools, tmp_path_factory):
    """A shared controller that starts at metadata.version 3.9, with the stale registration of a 3.9 controller.

    Only one test depends on the feature levels, and that test raises them.
    """
    version = kafka_tools(request.param).version
    directory = tmp_path_factory.mktemp("controller")
    with RealController(version, metadata_version="3.9", properties=FREQUENT_SNAPSHOTS, folder=directory) as node:
        register(node, STALE, registered_features("3.9"))
        yield node


def test_mock_started_from_a_running_controller_has_its_registrations(controller):
    with leaving_no_trace(controller), running(from_controller=controller.bootstrap) as mock:
        assert mock.cluster_id == controller.cluster_id
        assert mock.registrations.keys() == {controller.node_id, STALE}


def test_reading_a_snapshot_leaves_no_trace(controller):
    with leaving_no_trace(controller):
        wait_until(lambda: read_cluster(controller.bootstrap).loaded.snapshot is not None, "a snapshot is read")


def test_upgrade_is_reported_as_blocked_until_the_stale_registration_supports_it(controller, tmp_path):
    with leaving_no_trace(controller):
        code, report = plan_live_upgrade(controller)
    assert code == BLOCKED
    check_only_the_stale_registration_blocks(report)
    check_directory_copy_agrees(controller, report, copy=tmp_path / "copy")
    check_kafkas_tool_is_blocked(controller)

    register(controller, STALE, registered_features(release_of(controller.version)))
    check_planned_command_succeeds(controller)


def test_running_old_observer_is_reported_as_an_obstacle(make_real_controller):
    leader = make_real_controller(NEWEST, metadata_version="3.9")
    observer = make_real_controller("4.2.1", node_id=leader.node_id + 1, join=leader)
    _, report = plan_live_upgrade(leader)
    obstacles = {(obstacle["nodeId"], obstacle["role"]) for obstacle in report["obstacles"]}
    assert obstacles == {(observer.node_id, "observer")}


def test_report_through_a_broker_matches_report_through_a_controller(real_cluster):
    _, by_broker = plan_upgrade("--bootstrap-server", real_cluster.broker.bootstrap, target=NEWEST_RELEASE)
    _, by_controller = plan_upgrade("--bootstrap-controller", real_cluster.controller.bootstrap, target=NEWEST_RELEASE)
    assert strip_roles(by_broker) == strip_roles(by_controller)
    assert by_broker["nodes"] == by_controller["nodes"]


def test_missing_permission_gives_an_incomplete_report(make_real_controller):
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    real = make_real_controller(properties={"authorizer.class.name": authorizer})
    result = run(main, "check", "--bootstrap-controller", real.bootstrap, "--release-version", NEWEST_RELEASE)
    assert result.code == INCOMPLETE
    assert "needs the permission CLUSTER_ACTION on the cluster" in unwrap(result.out)
