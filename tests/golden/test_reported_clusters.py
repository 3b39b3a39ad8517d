"""``kafka-upgrade`` and ``explain-upgrade`` on the directories of real controllers that operators have reported."""

import json
import os
import shutil
import subprocess
import sys

import pytest

from mockcontroller import running
from tests.golden.reported_clusters import NODE, extract_clusters
from tests.unit.tools.command_lines import run_line


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    return extract_clusters(tmp_path_factory.mktemp("reports"))


def run_json(line):
    """Run a command line, and return its exit code and JSON report."""
    code, out, err = run_line(f"{line} --format json")
    assert out, err
    return code, json.loads(out)


def plan_with_file(clusters, path, text, prefix=""):
    """Return the plan for ``cluster-3.9`` with this server properties file. A prefix of ``ID=`` names its node."""
    path.write_text(text)
    source = f"--from {clusters / 'cluster-3.9'} --server-properties {prefix}{path}"
    _, report = run_json(f"explain-upgrade {source} --release-version 4.4 --plan")
    return report


def test_lower_target_is_blocked_without_the_downgrade_option(clusters):
    source = f"--from {clusters / 'cluster-3.9'} --release-version 3.8"
    code, report = run_json(f"explain-upgrade {source} --plan")
    assert code == 1
    assert {step["command"] for step in report["plan"] + report["steps"]} == {None}
    assert "a downgrade, which Kafka allows" in report["blockers"][0]


def test_downgrade_option_plans_the_lower_target(clusters):
    source = f"--from {clusters / 'cluster-3.9'} --release-version 3.8"
    _, report = run_json(f"kafka-upgrade plan {source} --downgrade")
    assert report["plan"][-1]["command"].endswith(" downgrade --feature metadata.version=20")


def test_older_binaries_need_a_snapshot_from_after_the_downgrade(clusters, tmp_path):
    code, report = run_json(f"explain-upgrade --from {clusters / 'downgraded'} --release-version 3.7")
    assert code == 0
    assert "Kafka 3.7 cannot start until each node has its own snapshot" in report["warnings"][0]
    with running(from_=clusters / "downgraded", data_dir=tmp_path, release="3.9") as mock:
        mock.snapshot()
    _, report = run_json(f"explain-upgrade --from {tmp_path} --release-version 3.7")
    assert report["warnings"] == []


@pytest.mark.parametrize("command", ["explain-upgrade --plan", "kafka-upgrade plan"])
def test_record_that_kafka_cannot_replay_blocks_and_ends_the_plan(clusters, command):
    code, report = run_json(f"{command} --from {clusters / 'wrong-epoch'} --release-version 4.4")
    assert code == 1
    assert [step["done"] for step in report["plan"]] == [False]
    assert "offset 282: it changes broker 1 with epoch 44" in report["obstacles"][0]["reason"]


def test_empty_cluster_id_is_read_and_not_pinned(clusters):
    _, report = run_json(f"kafka-upgrade plan --from {clusters / 'empty-id'} --release-version 4.4")
    assert report["clusterId"] == ""
    assert "--expect-cluster-id" not in json.dumps(report["plan"])


def test_complete_file_makes_the_report_complete(clusters, tmp_path):
    assert plan_with_file(clusters, tmp_path / "server.properties", NODE)["complete"]


def test_environment_file_is_checked_like_properties(clusters, tmp_path):
    text = "KAFKA_NODE_ID=1\nKAFKA_MIN_INSYNC_REPLICAS=2\nKAFKA_NUM_REPLICA_FETCHERS=0\n"
    report = plan_with_file(clusters, tmp_path / "node.env", text)
    assert report["obstacles"][0]["config"]["name"] == "num.replica.fetchers"
    assert report["plan"][0]["restarts"][0]["properties"] == {"num.replica.fetchers": "1"}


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
def test_input_that_was_not_understood_is_not_checked(clusters, tmp_path, text):
    assert not plan_with_file(clusters, tmp_path / "node.txt", text, prefix="1=")["complete"]


def test_file_used_for_another_node_blocks(clusters, tmp_path):
    other_node = NODE.replace("node.id=1", "node.id=7")
    report = plan_with_file(clusters, tmp_path / "node.txt", other_node, prefix="1=")
    assert "has node id 7, but is used for node 1" in report["blockers"][0]


def test_file_of_an_unknown_node_is_not_checked(clusters, tmp_path):
    other_node = NODE.replace("node.id=1", "node.id=7")
    report = plan_with_file(clusters, tmp_path / "node.txt", other_node)
    assert "the cluster shows no node 7" in report["notChecked"][0]


def test_directory_of_another_cluster_is_named(clusters, tmp_path):
    directory = shutil.copytree(clusters / "cluster-3.9", tmp_path / "data")
    (directory / "meta.properties").write_text("version=1\nnode.id=1\ncluster.id=MvDxzVmcRsaTz33bUuRU6A\n")
    report = plan_with_file(clusters, tmp_path / "server.properties", f"{NODE}log.dirs={directory}")
    assert "has cluster id MvDxzVmcRsaTz33bUuRU6A for node 1, not q1Sh" in report["blockers"][0]


def test_unregistered_id_in_a_files_voter_list_blocks(clusters, tmp_path):
    text = NODE + "controller.quorum.voters=1@127.0.0.1:22120,9@127.0.0.1:22129"
    report = plan_with_file(clusters, tmp_path / "server.properties", text)
    assert ("not-registered", 9) in [(obstacle["cause"], obstacle["nodeId"]) for obstacle in report["obstacles"]]


def test_trailing_comma_is_removed_before_the_restart(clusters, tmp_path):
    report = plan_with_file(clusters, tmp_path / "server.properties", NODE.replace("22121", "22121,"))
    assert report["obstacles"][0]["config"]["name"] == "listeners"
    assert report["plan"][0]["restarts"][0]["properties"]["listeners"].endswith(":22121")


@pytest.mark.parametrize("line", ["num.io.threads=many", "auto.create.topics.enable=yes", "log.retention.ms="])
def test_value_of_another_type_blocks(clusters, tmp_path, line):
    report = plan_with_file(clusters, tmp_path / "server.properties", NODE + line)
    assert report["obstacles"][0]["config"]["name"] == line.partition("=")[0]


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
    code, _ = run_json(f"explain-upgrade {wildcard_voter_source} --release-version 3.7")
    assert code == 0


def test_wildcard_voter_must_be_corrected_before_any_restart(wildcard_voter_source):
    code, report = run_json(f"explain-upgrade {wildcard_voter_source} --release-version 4.4 --plan")
    assert code == 1
    assert report["obstacles"][0]["config"]["name"] == "controller.quorum.voters"
    assert [step["done"] for step in report["plan"]] == [False]


@pytest.mark.parametrize(
    "lines",
    [
        "listeners=CONTROLLER://:22120,\\\nssl.key.password=canary",
        "ssl.client.auth=required ssl.keystore.password=canary",
        "num.io.threads=8 acme.token=canary",
    ],
)
def test_setting_that_is_joined_to_another_line_is_not_shown(clusters, tmp_path, lines):
    report = plan_with_file(clusters, tmp_path / "server.properties", NODE + lines)
    assert report["complete"] is False
    assert "canary" not in json.dumps(report)


def test_value_that_the_terminal_cannot_show_is_escaped(clusters, tmp_path):
    file = tmp_path / "server.properties"
    file.write_text(f"{NODE}compression.type=\\u00e9\n")
    program = "import sys; from mockcontroller.command.kafka_upgrade import main; sys.exit(main())"
    command = [sys.executable, "-c", program, "check", "--from", clusters / "cluster-3.9", "--server-properties", file]
    process = subprocess.run(command, env=os.environ | {"PYTHONIOENCODING": "ascii"}, capture_output=True, check=False)
    assert process.returncode == 1
    assert process.stderr == b""
    assert rb"compression.type=\xe9" in process.stdout
