"""Tests ``kafka-upgrade check`` and ``plan``, and the command's usage errors, against running mocks.

A plan's stop check is the ``ok-to-stop`` command that precedes a restart.
"""

import shlex

import pytest

from mockcontroller import running, running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.forwarding import forwarding
from tests.support.upgrade.kafka_upgrade_runs import (
    BLOCKED,
    ERROR,
    INCOMPLETE,
    NODES,
    PASSED,
    create_topic,
    get_first_stop_check,
    list_updates,
    run_json,
    running_combined_cluster,
    shorten_waits,
)


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    shorten_waits(monkeypatch)


@pytest.fixture
def cluster():
    """The combined nodes 1 to 3 of Kafka 4.2, at metadata.version 4.1. Topic "orders" needs 2 of its 3 replicas."""
    with running_combined_cluster() as cluster:
        yield cluster


@pytest.mark.extended
@pytest.mark.parametrize("bootstrap", ["-C {cluster.bootstrap}", "-b {cluster.bootstrap_server}"])
def test_healthy_cluster_passes_without_any_write_or_dry_run(cluster, bootstrap):
    record_count = len(cluster.records)
    code, report = run_json(f"plan {bootstrap.format(cluster=cluster)} --release-version 4.2")
    assert code == PASSED
    assert report["outcome"] == "passed"
    assert report["notChecked"] == []
    assert report["warnings"] == []
    assert {rule["status"] for rule in report["rules"]} == {"passed"}
    assert len(cluster.records) == record_count
    assert list_updates(cluster) == []
    (step,) = report["plan"]
    assert f"--expect-cluster-id {cluster.cluster_id}" in step["command"]
    assert run_line(step["command"]).code == 0


def test_combined_node_has_one_row(cluster):
    code, out, _ = run_line(f"kafka-upgrade check -C {cluster.bootstrap}")
    assert code == PASSED
    assert out.count("voter, broker") == 3
    assert out.count("broker") == 3


@pytest.mark.extended
def test_stop_check_of_a_planned_restart_runs_as_printed(cluster):
    create_topic(cluster, "single", replicas=1)
    _, report = run_json(f"plan -C {cluster.bootstrap} --release-version 4.4")
    stop_check = get_first_stop_check(report)
    code, out, _ = run_line(stop_check)
    assert code == PASSED
    assert "stop one node at a time" in out
    assert "topic single" in out
    # Waiting cannot help a topic with one replica, so the stricter command fails at once.
    assert run_line(stop_check.removesuffix(" --accept-unavoidable")).code == BLOCKED


@pytest.mark.extended
@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize("survivor", [1, 3])
def test_lost_majority_is_reported_with_the_voters_that_respond(quorum, survivor, monkeypatch):
    monkeypatch.setattr("kafkaupgrade.facts.gate_terms.LEADER_WAIT_S", 0)
    with running_cluster(nodes=NODES, quorum=quorum) as cluster:
        for node_id in {1, 2, 3} - {survivor}:
            cluster.kill(node_id)
        cluster.resign()
        source = f"-C {cluster.node(survivor).bootstrap}"
        code, report = run_json(f"plan {source} --release-version 4.4")
        assert code == BLOCKED
        assert [step["done"] for step in report["plan"]] == [False]
        assert f"{survivor}. Not responding" in report["blockers"][0]
        assert "majority (2 of 3) is lost" in report["blockers"][0]
        assert run_json(f"ok-to-stop {source} --node-id {survivor}").code == BLOCKED


def test_dry_run_fails_while_a_node_has_its_old_registration():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.2", metadata_version="4.2") as cluster:
        _, report = run_json(f"plan -C {cluster.bootstrap} --release-version 4.4")
        code, out, _ = run_line(report["plan"][-1]["dryRun"])
        assert code == 1
        assert "controller 3 supports only" in out
        assert [request.body.validate_only for request in list_updates(cluster)] == [True]


@pytest.mark.parametrize(
    "options",
    [
        pytest.param("-C {forward}", id="bootstrap address only"),
        pytest.param("-C {forward} --connect-to {follower}={forward}", id="mapped address"),
    ],
)
def test_port_forward_to_one_follower_does_not_prove_a_lost_majority(options, monkeypatch):
    monkeypatch.setattr("kafkaupgrade.facts.gate_terms.LEADER_WAIT_S", 0)
    with running_cluster(nodes=NODES, quorum="static") as cluster:
        follower = cluster.node(2).bootstrap
        with forwarding(follower) as forward:
            source = options.format(forward=forward.address, follower=follower)
            for node_id in (1, 3):
                cluster.fault("ApiVersions", node=node_id, drop="before", times=None)
            code, report = run_json(f"check {source}")
    assert code == INCOMPLETE
    assert "unless they are only unreachable from here" in report["warnings"][0]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        pytest.param("ok-to-stop --node-id 77", "--node-id 77", id="unknown node"),
        pytest.param("ok-to-stop --node-id 3000 --wait -1", "--wait", id="negative wait"),
        pytest.param("ok-to-stop --node-id 3000 --wait nan", "--wait", id="wait that is not a number"),
        pytest.param("ok-to-stop --node-id 3000 --from .", "--from", id="stop check of a directory"),
        pytest.param("check --downgrade", "--downgrade", id="downgrade without a release"),
        pytest.param("check --gone 3000", "--gone 3000", id="running node declared gone"),
        pytest.param("plan --release-version 9.9", "--release-version", id="unknown release"),
        pytest.param("plan --broker-command-config /nowhere", "/nowhere", id="missing file"),
    ],
)
def test_invalid_input_is_one_line_that_names_the_option(arguments, message):
    with running(node_id=3000) as mock:
        code, out, err = run_line(f"kafka-upgrade {arguments} -C {shlex.quote(mock.bootstrap)}")
    assert code == ERROR
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("kafka-upgrade: ")
    assert message in err
