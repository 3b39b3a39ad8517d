"""Tests how the upgrade planner checks ``--server-properties`` against the directories of healthy real clusters.

``NODE`` has the valid properties of ``cluster-3.9``: node 1 is its broker and only voter, with the controller listener
on port 22120 and then the broker listener on 22121. A line that is appended to it overrides an earlier one.

In a report, ``complete`` means that nothing was left unchecked, and a step's ``done`` that it would succeed.
"""

import json
import os
import shutil
import subprocess
import sys

import pytest

from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, PASSED
from tests.upgrade.golden.reported_clusters import NODE, extract_clusters, run_json

CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"
"""The id of ``cluster-3.9``."""
OTHER_CLUSTER_ID = "MvDxzVmcRsaTz33bUuRU6A"


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    return extract_clusters(tmp_path_factory.mktemp("reports"))


@pytest.fixture
def plan_upgrade(clusters, tmp_path):
    """A function that writes a server properties file, and returns the report on upgrading ``cluster-3.9`` with it."""

    def write_and_plan(text, *, file_name="server.properties", node_id=None):
        path = tmp_path / file_name
        path.write_text(text)
        file_argument = path if node_id is None else f"{node_id}={path}"
        source = f"--from {clusters / 'cluster-3.9'} --server-properties {file_argument}"
        _, report = run_json(f"kafka-upgrade plan {source} --release-version 4.4")
        return report

    return write_and_plan


def list_rejected_configs(report):
    return [obstacle["config"]["name"] for obstacle in report["obstacles"] if obstacle["config"]]


def test_complete_file_makes_the_report_complete(plan_upgrade):
    assert plan_upgrade(NODE)["complete"]


def test_environment_file_is_checked_like_properties(plan_upgrade):
    """Kafka 4.4 requires at least one replica fetcher."""
    text = "KAFKA_NODE_ID=1\nKAFKA_MIN_INSYNC_REPLICAS=2\nKAFKA_NUM_REPLICA_FETCHERS=0\n"
    report = plan_upgrade(text, file_name="node.env")
    assert list_rejected_configs(report) == ["num.replica.fetchers"]
    assert report["plan"][0]["restarts"][0]["properties"] == {"num.replica.fetchers": "1"}


@pytest.mark.extended
@pytest.mark.parametrize(
    "text",
    [
        pytest.param("", id="empty file"),
        pytest.param('{"num.replica.fetchers": 0}', id="JSON"),
        pytest.param('num.replica.fetchers: "0"', id="YAML"),
        pytest.param(NODE + "num.replica.fetchers=${env:F}", id="placeholder"),
        pytest.param(NODE + "num.replica.fetchers={{ fetchers }}", id="template"),
        pytest.param(NODE + "num.replica.fetchers=0 # none", id="trailing comment"),
        pytest.param(NODE + "controller.quorum.voters=${env:V}", id="placeholder for the voters"),
        pytest.param(NODE + "min.insync.replicas=${env:M}\nlisteners=${env:L}", id="two placeholders"),
    ],
)
def test_input_that_was_not_understood_is_not_checked(plan_upgrade, text):
    assert not plan_upgrade(text, file_name="node.txt", node_id=1)["complete"]


def test_file_used_for_another_node_blocks(plan_upgrade):
    other_node = NODE.replace("node.id=1", "node.id=7")
    report = plan_upgrade(other_node, file_name="node.txt", node_id=1)
    assert "has node id 7, but is used for node 1" in "\n".join(report["blockers"])


def test_file_of_an_unknown_node_is_not_checked(plan_upgrade):
    other_node = NODE.replace("node.id=1", "node.id=7")
    report = plan_upgrade(other_node, file_name="node.txt")
    assert "the cluster shows no node 7" in report["notChecked"][0]


def test_log_directory_of_another_cluster_blocks(plan_upgrade, clusters, tmp_path):
    directory = shutil.copytree(clusters / "cluster-3.9", tmp_path / "data")
    (directory / "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={OTHER_CLUSTER_ID}\n")
    report = plan_upgrade(f"{NODE}log.dirs={directory}")
    assert f"has cluster id {OTHER_CLUSTER_ID} for node 1, not {CLUSTER_ID}" in "\n".join(report["blockers"])


def test_unregistered_id_in_a_files_voter_list_blocks(plan_upgrade):
    text = NODE + "controller.quorum.voters=1@127.0.0.1:22120,9@127.0.0.1:22129"
    report = plan_upgrade(text)
    assert ("not-registered", 9) in [(obstacle["cause"], obstacle["nodeId"]) for obstacle in report["obstacles"]]


def test_trailing_comma_is_removed_before_the_restart(plan_upgrade):
    report = plan_upgrade(NODE.replace("22121", "22121,"))
    assert list_rejected_configs(report) == ["listeners"]
    assert report["plan"][0]["restarts"][0]["properties"]["listeners"].endswith(":22121")


@pytest.mark.parametrize("line", ["num.io.threads=many", "auto.create.topics.enable=yes", "log.retention.ms="])
def test_value_of_another_type_blocks(plan_upgrade, line):
    report = plan_upgrade(NODE + line)
    assert list_rejected_configs(report) == [line.partition("=")[0]]


@pytest.fixture
def wildcard_voter_source(clusters, tmp_path):
    """The options for a 3.7 cluster whose voter has the address 0.0.0.0."""
    file = tmp_path / "server.properties"
    file.write_text(
        "process.roles=controller\nnode.id=4\nlisteners=CONTROLLER://127.0.0.1:22160\n"
        "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=4@0.0.0.0:22160\n"
    )
    return f"--from {clusters / 'cluster-3.7'} --server-properties {file}"


def test_wildcard_voter_is_accepted_on_its_current_release(wildcard_voter_source):
    code, _ = run_json(f"kafka-upgrade check {wildcard_voter_source} --release-version 3.7")
    assert code == PASSED


def test_wildcard_voter_must_be_corrected_before_any_restart(wildcard_voter_source):
    code, report = run_json(f"kafka-upgrade plan {wildcard_voter_source} --release-version 4.4")
    assert code == BLOCKED
    assert list_rejected_configs(report) == ["controller.quorum.voters"]
    assert [step["done"] for step in report["plan"]] == [False]


@pytest.mark.parametrize(
    "lines",
    [
        "listeners=CONTROLLER://:22120,\\\nssl.key.password=canary",
        "ssl.client.auth=required ssl.keystore.password=canary",
        "num.io.threads=8 acme.token=canary",
    ],
)
def test_secret_that_is_joined_to_another_setting_is_not_shown(plan_upgrade, lines):
    report = plan_upgrade(NODE + lines)
    assert report["complete"] is False
    assert "canary" not in json.dumps(report)


@pytest.mark.extended
def test_value_that_the_terminal_cannot_show_is_escaped(clusters, tmp_path):
    file = tmp_path / "server.properties"
    file.write_text(f"{NODE}compression.type=\\u00e9\n")
    program = "import sys; from kafkaupgrade.commands.kafka_upgrade import main; sys.exit(main())"
    command = [sys.executable, "-c", program, "check", "--from", clusters / "cluster-3.9", "--server-properties", file]
    process = subprocess.run(command, env=os.environ | {"PYTHONIOENCODING": "ascii"}, capture_output=True, check=False)
    assert process.returncode == BLOCKED
    assert process.stderr == b""
    assert rb"compression.type=\xe9" in process.stdout
