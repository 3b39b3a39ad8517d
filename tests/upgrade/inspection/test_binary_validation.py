"""Tests how the results of ``--kafka-home`` become verdicts, with a stand-in for the Java validator.

The validator runs the target release's own checks, and returns a `Rejection` for each failure. The planner turns it
into an `Objection`, whose reason is `Unknown` if incomplete input may have caused the failure.
"""

import shutil
from dataclasses import replace
from unittest.mock import Mock

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.schema.secrets import HIDDEN
from kafkaproto.tools.runner import ToolError
from kafkaupgrade import Unknown, inspect_directory
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.verdicts import Objection
from kafkaupgrade.inspection import kafka_home
from kafkaupgrade.inspection.binary_validation import BinaryValidation
from kafkaupgrade.inspection.input_validator import InputValidator, Rejection
from kafkaupgrade.inspection.inputs import Inputs
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.upgrade.clusters import build_cluster, list_failed_rules, plan

TARGET = "4.1"
NODE_ID = 1
PLACEHOLDER = Unknown("it is a placeholder")
WHOLE_FILE = {
    "node.id": str(NODE_ID),
    "process.roles": "controller",
    "controller.listener.names": "CONTROLLER",
    "listeners": "CONTROLLER://c1:9093",
    "controller.quorum.voters": "1@c1:9093",
}


@pytest.fixture(autouse=True)
def validator(tmp_path, monkeypatch):
    """Make the working directory an installation of the target, whose validator accepts every input."""
    stand_in = Mock(spec=InputValidator, release=TARGET)
    stand_in.validate_node.return_value = []
    stand_in.validate_topic.return_value = []
    stand_in.replay.return_value = []
    (tmp_path / "kafka-clients-4.1.0.jar").touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kafka_home, "find_java", Mock())
    monkeypatch.setattr(kafka_home, "InputValidator", Mock(return_value=stand_in))
    return stand_in


def validate(facts, *, record_offsets=(), snapshot_count=0, **options):
    """Return the verdicts on a cluster with records at these offsets, the first ``snapshot_count`` from a snapshot."""
    with BinaryValidation(Inputs(kafka_home=".", release_version=TARGET, **options)) as validation:
        validation.inputs.record_copy.records = [(offset, b"record") for offset in record_offsets]
        validation.inputs.record_copy.snapshot_count = snapshot_count
        return validation.add_verdicts(facts).verdicts


def validate_node(properties):
    """Return the objections to a node that will start with these properties."""
    facts = replace(build_cluster(), static_configs={NODE_ID: StaticConfig(current={}, next=properties)})
    return validate(facts).nodes[NODE_ID]


def test_missing_java_is_reported_before_the_jars_are_looked_for():
    kafka_home.find_java.side_effect = KafkaUnavailable("java", reason="not found")
    with pytest.raises(ToolError, match="java: not found"):
        kafka_home.start_validator("missing-directory", TARGET)


def test_validator_of_another_release_is_rejected_and_closed(validator):
    validator.release = "4.0"
    with pytest.raises(ToolError, match=r"this is Kafka 4\.0, but the target is 4\.1"):
        validate(build_cluster())
    validator.close.assert_called_once()


def test_validator_that_fails_is_reported_and_closed(validator):
    validator.replay.side_effect = KafkaUnavailable("java", reason="exited")
    with pytest.raises(ToolError, match=r"--kafka-home \.: java: exited"):
        validate(build_cluster())
    validator.close.assert_called_once()


def test_validation_is_announced_with_the_number_of_records():
    notices = []
    validate(build_cluster(), record_offsets=range(2), on_notice=notices.append)
    assert notices == ["Kafka 4.1 validates the configs and 2 metadata records"]


def test_rejected_value_is_certain_even_in_a_partial_file(validator):
    validator.validate_node.return_value = [Rejection("num.io.threads", "Too low.")]
    assert validate_node({"num.io.threads": "0"}) == (Objection("num.io.threads", "Too low."),)


def test_rejection_of_a_partial_file_as_a_whole_is_unknown(validator):
    validator.validate_node.return_value = [Rejection(subject=None, reason="No roles.")]
    (objection,) = validate_node({"num.io.threads": "8"})
    assert objection.reason == Unknown("without the rest of the file, Kafka rejects them: No roles")


def test_missing_plugin_is_unknown(validator):
    validator.validate_node.return_value = [Rejection("principal.builder.class", "Not found.", missing_plugin=True)]
    (objection,) = validate_node(WHOLE_FILE)
    assert objection.reason == Unknown("it names a plugin that is not among the jars of --kafka-home")


@pytest.mark.parametrize("name", ["num.io.threads", "listener.name.other.ssl.keystore.type"])
def test_unknown_value_is_withheld_and_reported(validator, name):
    assert validate_node(WHOLE_FILE | {name: PLACEHOLDER}) == (Objection(name, PLACEHOLDER),)
    validator.validate_node.assert_called_once_with(WHOLE_FILE)


def test_unknown_value_of_a_config_that_kafka_does_not_define_is_skipped():
    assert validate_node(WHOLE_FILE | {"vendor.setting": PLACEHOLDER}) == ()


def test_unknown_password_is_validated_with_a_substitute(validator):
    assert validate_node(WHOLE_FILE | {"ssl.key.password": PLACEHOLDER}) == ()
    validator.validate_node.assert_called_once_with(WHOLE_FILE | {"ssl.key.password": HIDDEN})


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        pytest.param("listeners", "Inconsistent", id="config that a consistency rule reads"),
        pytest.param("broker.rack", "Set broker.rack", id="config that the rejection names"),
    ],
)
def test_rejection_that_a_withheld_value_may_have_caused_is_unknown(validator, name, reason):
    validator.validate_node.return_value = [Rejection(subject=None, reason=reason)]
    doubt = Unknown(f"without the unknown config {name}, Kafka rejects them: {reason}")
    assert Objection(subject=None, reason=doubt) in validate_node(WHOLE_FILE | {name: PLACEHOLDER})


def test_unrelated_unknown_value_does_not_excuse_a_rejection(validator):
    validator.validate_node.return_value = [Rejection(subject=None, reason="Inconsistent")]
    assert Objection(subject=None, reason="Inconsistent") in validate_node(WHOLE_FILE | {"broker.rack": PLACEHOLDER})


def test_topics_with_equal_configs_share_one_validation(validator):
    validator.validate_topic.return_value = [Rejection("segment.bytes", "Too low.")]
    configs = {Resource(ConfigResourceType.TOPIC, name): {"segment.bytes": "14"} for name in ("orders", "audit")}
    configs[ALL_BROKERS] = {"num.io.threads": "8"}
    verdicts = validate(replace(build_cluster(), dynamic_configs=DynamicConfigs(configs)))
    assert verdicts.topics == (Objection("segment.bytes", "Too low.", topics=("audit", "orders")),)
    validator.validate_topic.assert_called_once_with({"segment.bytes": "14"})


@pytest.mark.parametrize(
    ("record_index", "position"),
    [
        pytest.param(0, "offset 3 of the snapshot", id="record in the snapshot"),
        pytest.param(1, "offset 70", id="record in the log"),
        pytest.param(None, None, id="no particular record"),
    ],
)
def test_rejected_record_is_reported_at_its_position(validator, record_index, position):
    validator.replay.return_value = [Rejection(record_index, "No such topic.")]
    verdicts = validate(build_cluster(), record_offsets=[3, 70], snapshot_count=1)
    assert verdicts.log == (Objection(position, "No such topic."),)


def test_replay_reports_progress_every_thousand_records(validator):
    def accept_all(records):
        list(records)
        return []

    validator.replay.side_effect = accept_all
    counts = []
    validate(
        build_cluster(),
        record_offsets=range(2_500),
        on_replay_progress=lambda progress: counts.append(progress.records),
    )
    assert counts == [1_000, 2_000]


@pytest.mark.parametrize("is_archive", [False, True])
def test_rejected_bootstrap_checkpoint_blocks(validator, tmp_path, is_archive):
    source = write_cluster_directory(tmp_path / "data")
    (source / "bootstrap.checkpoint").write_text("old level")
    if is_archive:
        source = shutil.make_archive("copy", "tar", source)
    validator.read_bootstrap.side_effect = lambda root: [Rejection(None, (root / "bootstrap.checkpoint").read_text())]
    facts = inspect_directory(source, kafka_home=".", release_version=TARGET)
    assert facts.verdicts.bootstrap == (Objection(None, "old level"),)
    assert "binaries_accept_their_inputs" in list_failed_rules(
        plan(replace(build_cluster(), verdicts=facts.verdicts), TARGET)
    )


def test_bootstrap_checkpoint_of_a_running_cluster_is_unknown():
    assert validate(build_cluster()).bootstrap.inherent
