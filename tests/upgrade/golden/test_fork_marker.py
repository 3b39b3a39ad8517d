"""Tests the tools on a controller that the fork aiven/kafka has decommissioned (see docs/reference/proposals.md).

The fork rewrites the registration with permissive feature ranges, and with a pseudo-feature as a marker. Unlike the
mock, it also adds Kafka's test features, and does not put the marker last.
"""

import json
import uuid

import pytest

from kafkaproto import messages
from kafkaproto.kraft.controller_rules.decommission import MARKER, PERMISSIVE_HIGHEST, mark_decommissioned
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, Endpoint, FeatureRange
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import registered_features, release_facts
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect import dump_log
from mockcontroller import running
from tests.support.commands import in_process
from tests.support.commands.command_lines import run_line
from tests.support.written_log import write_log

STALE_ID = 9990
LEVEL_4_2 = 29
PERMISSIVE_ENCODING = "A+G"
"""The mock's name for marking a registration and also widening its feature ranges."""
TEST_FEATURES = ["test.feature.version", *(f"unit.test.feature.version.{number}" for number in range(8))]


def build_registration(controller_id, release):
    features = tuple(FeatureRange(name, *levels) for name, levels in registered_features(release).items())
    endpoints = (Endpoint("CONTROLLER", "127.0.0.1", port=9093),)
    return ControllerRegistration(
        controller_id, uuid.UUID(int=controller_id), zk_migration_ready=False, endpoints=endpoints, features=features
    )


def mark_as_the_fork(registration):
    """Return the registration with the fork's features, in an arbitrary order that has the marker in the middle."""
    marked = mark_decommissioned(registration, PERMISSIVE_ENCODING, release_facts("4.2"))
    metadata_version, *other_features, _marker = marked.features
    test_features = [FeatureRange(name, lowest=0, highest=PERMISSIVE_HIGHEST) for name in TEST_FEATURES]
    features = (*test_features[:4], *other_features, MARKER, *test_features[4:], metadata_version)
    return registration._replace(features=features)


@pytest.fixture
def directory(tmp_path):
    """The metadata directory of a 4.2 controller, with a 3.7 controller that registered and was then marked."""
    stale = build_registration(STALE_ID, release="3.7")
    level = messages.FeatureLevelRecord(name="metadata.version", feature_level=CONTROLLER_REGISTRATION_LEVEL)
    active = build_registration(controller_id=1, release="4.2")
    write_log(tmp_path, [level, active.record(), stale.record(), mark_as_the_fork(stale).record()])
    return tmp_path


def test_record_has_the_same_size_as_in_the_fork():
    """The expected sizes were measured on the fork."""
    marked = mark_as_the_fork(build_registration(STALE_ID, release="3.7"))
    assert len(marked.features) == 17
    assert len(SchemaSet.bundled().encode(marked.record(), version=0)) == 536


def test_dump_log_shows_the_marker(directory):
    (segment,) = directory.glob("*/*.log")
    code, out, _ = in_process.run(dump_log.main, segment)
    assert code == 0
    assert out.count("}} __decommissioned_controller: 1-1") == 1


@pytest.mark.parametrize("behaviour", ["patched", "vanilla"])
def test_planner_reports_the_controller_as_decommissioned(directory, behaviour):
    line = f"kafka-upgrade check --from {directory} --behaviour {behaviour} --release-version 4.2 --format json"
    code, out, _ = run_line(line)
    assert code == 0
    states = {node["nodeId"]: node["state"] for node in json.loads(out)["nodes"]}
    assert states[STALE_ID] == "decommissioned"


def test_upgrade_succeeds_after_decommissioning_the_marked_controller_again(directory):
    with running(from_=directory, release="4.2") as mock:
        connection = f"--bootstrap-controller {mock.bootstrap}"
        assert run_line(f"kafka-cluster decommission-controller {connection} --id {STALE_ID}").code == 0
        assert run_line(f"kafka-features {connection} upgrade --feature metadata.version={LEVEL_4_2}").code == 0
