"""Tests the tools on a registration as the fork marks it: with test features, and with the marker in the middle."""

import json
import uuid

import pytest

from kafkaproto import messages
from kafkaproto.protocol.releases import registered_features, release_facts
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect import dump_log
from mockcontroller import running
from mockcontroller.decisions.quorum.decommission import MARKER, PERMISSIVE_HIGHEST, mark_decommissioned
from mockcontroller.metadata.registrations import ControllerRegistration, Endpoint, FeatureRange
from tests.unit.tools import in_process
from tests.unit.tools.command_lines import run_line
from tests.written_log import write_log

TEST_FEATURES = ["test.feature.version", *(f"unit.test.feature.version.{number}" for number in range(8))]


def build_registration(controller_id, release):
    features = tuple(FeatureRange(name, *levels) for name, levels in registered_features(release).items())
    endpoints = (Endpoint("CONTROLLER", "127.0.0.1", port=9093),)
    return ControllerRegistration(
        controller_id, uuid.UUID(int=controller_id), zk_migration_ready=False, endpoints=endpoints, features=features
    )


def mark_as_the_fork(registration):
    metadata_version, *other_features, _marker = mark_decommissioned(registration, "A+G", release_facts("4.2")).features
    test_features = [FeatureRange(name, lowest=0, highest=PERMISSIVE_HIGHEST) for name in TEST_FEATURES]
    features = (*test_features[:4], *other_features, MARKER, *test_features[4:], metadata_version)
    return registration._replace(features=features)


@pytest.fixture
def directory(tmp_path):
    stale = build_registration(controller_id=9990, release="3.7")
    level = messages.FeatureLevelRecord(name="metadata.version", feature_level=15)
    active = build_registration(controller_id=1, release="4.2")
    write_log(tmp_path, [level, active.record(), stale.record(), mark_as_the_fork(stale).record()])
    return tmp_path


def test_record_has_the_same_size_as_in_the_fork():
    marked = mark_as_the_fork(build_registration(controller_id=9990, release="3.7"))
    assert len(marked.features) == 17
    assert len(SchemaSet.bundled().encode(marked.record(), version=0)) == 536


def test_dump_log_shows_the_marker(directory):
    (segment,) = directory.glob("*/*.log")
    code, out, _ = in_process.run(dump_log.main, segment)
    assert code == 0
    assert out.count("}} __decommissioned_controller: 1-1") == 1


@pytest.mark.parametrize("behaviour", ["patched", "vanilla"])
def test_planner_reports_the_controller_as_decommissioned(directory, behaviour):
    line = f"explain-upgrade --from {directory} --behaviour {behaviour} --release-version 4.2 --format json"
    code, out, _ = run_line(line)
    assert code == 0
    states = {node["nodeId"]: node["state"] for node in json.loads(out)["nodes"]}
    assert states[9990] == "decommissioned"


def test_mock_upgrades_past_the_controller_and_accepts_a_repeat(directory):
    with running(from_=directory, release="4.2") as mock:
        connection = f"--bootstrap-controller {mock.bootstrap}"
        assert run_line(f"kafka-cluster decommission-controller {connection} --id 9990").code == 0
        assert run_line(f"kafka-features {connection} upgrade --feature metadata.version=29").code == 0
