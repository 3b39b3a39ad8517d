"""Tests the upgrade planner on metadata directories of real nodes, which reproduce problems that operators reported.

* ``cluster-3.9``: a healthy Kafka 3.9 cluster.
* ``downgraded``: metadata.version went from 3.7 to 3.8 and back, with no snapshot since.
* ``empty-id``: ``cluster.id`` is empty in ``meta.properties``.
* ``wrong-epoch``: the record at offset 282 changes broker 1 with epoch 44 instead of 37.

In a report, a step's ``done`` means that it would succeed.
"""

import json

import pytest

from mockcontroller import running
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, PASSED
from tests.upgrade.golden.reported_clusters import extract_clusters, run_json

LEVEL_3_8 = 20


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    return extract_clusters(tmp_path_factory.mktemp("reports"))


def test_lower_target_is_blocked_without_the_downgrade_option(clusters):
    source = f"--from {clusters / 'cluster-3.9'} --release-version 3.8"
    code, report = run_json(f"kafka-upgrade plan {source}")
    assert code == BLOCKED
    assert {step["command"] for step in report["plan"]} == {None}
    assert any("a downgrade, which Kafka allows" in blocker for blocker in report["blockers"])


def test_downgrade_option_plans_the_lower_target(clusters):
    source = f"--from {clusters / 'cluster-3.9'} --release-version 3.8"
    _, report = run_json(f"kafka-upgrade plan {source} --downgrade")
    assert report["plan"][-1]["command"].endswith(f" downgrade --feature metadata.version={LEVEL_3_8}")


def test_older_binaries_need_a_snapshot_from_after_the_downgrade(clusters):
    code, report = run_json(f"kafka-upgrade check --from {clusters / 'downgraded'} --release-version 3.7")
    assert code == PASSED
    assert "Kafka 3.7 cannot start until each node has its own snapshot" in report["warnings"][0]


def test_snapshot_after_the_downgrade_clears_the_warning(clusters, tmp_path):
    with running(from_=clusters / "downgraded", data_dir=tmp_path, release="3.9") as mock:
        mock.snapshot()
    _, report = run_json(f"kafka-upgrade check --from {tmp_path} --release-version 3.7")
    assert report["warnings"] == []


def test_record_that_kafka_cannot_replay_blocks_and_ends_the_plan(clusters):
    code, report = run_json(f"kafka-upgrade plan --from {clusters / 'wrong-epoch'} --release-version 4.4")
    assert code == BLOCKED
    assert [step["done"] for step in report["plan"]] == [False]
    assert "offset 282: it changes broker 1 with epoch 44" in report["obstacles"][0]["reason"]


def test_plan_does_not_expect_a_cluster_id_if_it_is_empty(clusters):
    _, report = run_json(f"kafka-upgrade plan --from {clusters / 'empty-id'} --release-version 4.4")
    assert report["clusterId"] == ""
    assert "--expect-cluster-id" not in json.dumps(report["plan"])
