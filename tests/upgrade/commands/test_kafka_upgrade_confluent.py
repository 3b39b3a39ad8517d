"""Tests ``kafka-upgrade`` on a mock that has Confluent Server's feature in the place of metadata.version."""

import pytest

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.records import encode_batch, iter_batches
from tests.support.commands.command_lines import run_line
from tests.support.upgrade.kafka_upgrade_runs import (
    BLOCKED,
    ERROR,
    INCOMPLETE,
    PASSED,
    deny_log,
    run_json,
    running_combined_cluster,
    shorten_waits,
)
from tests.upgrade.commands.upgrade_logs import write_log

FEATURE = "confluent.metadata.version"
EXPLANATION = "plan, check and apply cannot work; the gates ok-to-stop and health do"


def encode_compact_string(text):
    return bytes([len(text) + 1]) + text.encode()


def rename_in_log(response):
    if not response.responses:
        return
    partition = response.responses[0].partitions[0]
    old_name, new_name = map(encode_compact_string, ("metadata.version", FEATURE))
    batches = []
    for batch in iter_batches(partition.records or b""):
        records = list(batch)
        for record in records:
            record.value = record.value.replace(old_name, new_name)
        batches.append(encode_batch(records, leader_epoch=batch.leader_epoch, control=batch.is_control))
    partition.records = b"".join(batches)


def rename_in_features(response):
    for feature in (*response.supported_features, *response.finalized_features):
        if feature.name == "metadata.version":
            feature.name = FEATURE


@pytest.fixture
def cluster(monkeypatch):
    shorten_waits(monkeypatch)
    with running_combined_cluster() as cluster:
        cluster.fault("Fetch", times=None, edit=rename_in_log)
        cluster.fault("ApiVersions", times=None, edit=rename_in_features)
        yield cluster


@pytest.mark.extended
def test_only_the_gates_work_and_the_other_commands_say_so(cluster, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    source = f"-C {cluster.node(1).bootstrap}"
    for line in (f"check {source}", f"plan {source} --restart-all", f"apply {source} --restart-all --yes -- false"):
        code, out, err = run_line(f"kafka-upgrade {line}")
        assert code == ERROR
        assert EXPLANATION in " ".join((out + err).split())

    gates = [f"health {source}", f"ok-to-stop --node-id 2 -b {cluster.node(1).bootstrap_server}"]
    assert {run_json(gate).code for gate in gates} == {PASSED}
    cluster.kill(3)
    assert {run_json(gate).code for gate in gates} == {BLOCKED}


@pytest.mark.extended
def test_plan_without_the_log_names_confluent_server(cluster):
    deny_log(cluster)
    source = f"-b {cluster.bootstrap_server}"
    code, report = run_json(f"plan {source} --release-version 4.2")
    assert code == INCOMPLETE
    assert any(EXPLANATION in line for line in report["notChecked"])
    assert run_json(f"ok-to-stop {source} --node-id 2").code == PASSED


def test_copy_of_the_log_is_recognized(tmp_path):
    write_log(tmp_path, FeatureLevelRecord(name=FEATURE, feature_level=141), metadata_version=0)
    code, _, err = run_line(f"kafka-upgrade plan --from {tmp_path} --release-version 4.2")
    assert code == ERROR
    assert EXPLANATION in err
