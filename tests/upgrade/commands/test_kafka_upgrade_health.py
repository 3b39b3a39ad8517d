"""Tests ``kafka-upgrade health``, and the facts that both gates need, on a mock of three combined nodes."""

import pytest
from crc32c import crc32c

from kafkaproto.messages.describe_log_dirs_response import DescribeLogDirsResult
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records import iter_batches
from tests.support.commands.command_lines import run_line
from tests.support.upgrade.kafka_upgrade_runs import (
    BLOCKED,
    ERROR,
    INCOMPLETE,
    PASSED,
    act_before_rounds,
    create_topic,
    deny_log,
    run_json,
    running_combined_cluster,
    shorten_waits,
)

CRC_FIELD = slice(17, 21)
"""The position of a batch's checksum, which covers the rest of the batch."""


@pytest.fixture
def cluster(monkeypatch):
    shorten_waits(monkeypatch)
    with running_combined_cluster() as cluster:
        yield cluster


def rewrite_log(cluster, old, new):
    """Replace bytes in each fetched batch by as many others."""

    def rewrite(response):
        partition = response.responses[0].partitions[0]
        rewritten = b""
        for batch in iter_batches(partition.records or b""):
            data = bytearray(partition.records[len(rewritten) : len(rewritten) + batch.size].replace(old, new))
            data[CRC_FIELD] = crc32c(bytes(data[CRC_FIELD.stop :])).to_bytes(4)
            rewritten += data
        partition.records = rewritten

    cluster.fault("Fetch", times=None, edit=rewrite)


def imitate_vendor(cluster):
    def rename(response):
        for feature in (*response.supported_features, *response.finalized_features):
            feature.name = feature.name.replace("metadata.version", "supplier.version")

    rewrite_log(cluster, b"metadata.version", b"supplier.version")
    cluster.fault("ApiVersions", times=None, edit=rename)


def imitate_later_release(cluster):
    # A FeatureLevelRecord has the key 12 and the version 0. It precedes the brokers' registrations.
    rewrite_log(cluster, b"\x0c\x00\x11metadata.version", b"\x0c\x09\x11metadata.version")


@pytest.mark.core
@pytest.mark.extended
@pytest.mark.parametrize("imitate", [imitate_vendor, imitate_later_release])
def test_gates_judge_a_cluster_that_cannot_be_planned_for(cluster, imitate):
    imitate(cluster)
    sources = [f"-C {cluster.node(1).bootstrap}", f"-b {cluster.node(1).bootstrap_server}"]
    gates = [f"{gate} {source}" for gate in ("health", "ok-to-stop --node-id 2") for source in sources]
    assert run_line(f"kafka-upgrade check {sources[0]}").code == ERROR
    assert {run_json(gate).code for gate in gates} == {PASSED}
    cluster.kill(3)
    assert {run_json(gate).code for gate in gates} == {BLOCKED}


@pytest.mark.extended
@pytest.mark.parametrize("has_log_access", [True, False])
def test_only_replicas_on_a_failed_directory_do_not_count(cluster, has_log_access):
    create_topic(cluster, "intact", min_isr=2)
    if not has_log_access:
        deny_log(cluster)

    def fail_directory(response):
        (online,) = response.results
        online.topics = [topic for topic in online.topics if topic.name == "intact"]
        response.results.append(DescribeLogDirsResult(log_dir="/disk2", error_code=ErrorCode.KAFKA_STORAGE_ERROR))

    cluster.node(3).fault("DescribeLogDirs", times=None, edit=fail_directory)
    source = f"-b {cluster.bootstrap_server}"
    assert "Broker 3 has a failed log directory: /disk2." in run_json(f"health {source}").report["blockers"][0]
    code, report = run_json(f"ok-to-stop {source} --node-id 2")
    assert (code, [outage["topics"] for outage in report["outages"]]) == (BLOCKED, [["orders"]])
    assert run_json(f"ok-to-stop {source} --node-id 3 --require-healthy").code == PASSED


@pytest.mark.extended
def test_release_that_cannot_be_seen_ends_the_wait(cluster, monkeypatch):
    imitate_vendor(cluster)
    rounds = act_before_rounds(monkeypatch, {})
    assert run_json(f"health -C {cluster.bootstrap} --release-version 4.2 --wait 600").code == INCOMPLETE
    assert len(rounds) == 2


def test_kept_connection_does_not_vouch_for_a_node_that_has_stopped_responding(cluster, monkeypatch):
    act_before_rounds(monkeypatch, {2: lambda: cluster.node(3).fault("ApiVersions", times=None, drop="before")})
    assert run_json(f"health -C {cluster.node(1).bootstrap} --stable-for 20").code == INCOMPLETE


def test_restart_between_two_rounds_is_not_stable(cluster, monkeypatch):
    def restart():
        cluster.kill(3)
        cluster.start(3)

    act_before_rounds(monkeypatch, {2: restart})
    report = run_json(f"health -C {cluster.node(1).bootstrap} --stable-for 20").report
    assert "Restarted during the check: node 3." in report["blockers"]


@pytest.mark.extended
def test_repeated_or_listed_nodes_are_judged_together(cluster):
    for nodes in ("2,3", "2 --node-id 3"):
        code, report = run_json(f"ok-to-stop -C {cluster.bootstrap} --node-id {nodes} --wait 600")
        assert (code, report["verdict"]) == (BLOCKED, "Do not stop nodes 2, 3 together now.")


def test_invalid_option_is_named(cluster):
    for arguments in (
        "health --node-id 1,,2",
        "health --node-id 9",
        "health --release-version banana",
        "health --stable-for nan",
        "health --accept-unseen all",
        "ok-to-stop --announced offline --node-id 1",
        "ok-to-stop --expect-nodes 2 --node-id 1",
    ):
        code, _, err = run_line(f"kafka-upgrade {arguments} -C {cluster.bootstrap}")
        assert code == ERROR
        assert arguments.split()[1] in err


@pytest.mark.extended
def test_a_full_volume_fails_only_the_health_of_its_own_node_and_is_a_warning_of_the_plan(cluster):
    cluster.kill(2)
    cluster.start(2, free_bytes=2**20)
    source = f"-C {cluster.bootstrap}"

    assert run_json(f"health {source} --wait 30").code == PASSED
    assert run_json(f"health {source} --node-id 3").code == PASSED
    assert run_json(f"ok-to-stop {source} --node-id 3 --require-healthy").code == PASSED
    assert run_json(f"health {source} --node-id 2 --accept-impaired").code == PASSED
    code, report = run_json(f"health {source} --node-id 2")
    assert code == BLOCKED
    assert "Broker 2 is full: /tmp/kafka-logs has 1 MiB of 1,024 GiB free." in report["blockers"][0]
    report = run_json(f"plan {source} --restart-all").report
    assert report["readiness"] == "ready"
    assert any("Broker 2 is full" in warning for warning in report["warnings"])


@pytest.mark.extended
@pytest.mark.parametrize(
    ("api", "error", "code"),
    [
        ("DescribeGroups", "NOT_COORDINATOR", BLOCKED),
        ("DescribeGroups", "GROUP_AUTHORIZATION_FAILED", PASSED),
        ("ListGroups", "COORDINATOR_LOAD_IN_PROGRESS", BLOCKED),
        ("ListTransactions", "COORDINATOR_LOAD_IN_PROGRESS", BLOCKED),
    ],
)
def test_a_coordinator_fails_only_the_health_of_its_own_node(cluster, api, error, code):
    create_topic(cluster, "__consumer_offsets")
    cluster.fault(api, node=2, error=error, times=None)
    source = f"-C {cluster.bootstrap}"

    assert run_json(f"health {source} --node-id 2").code == code
    assert run_json(f"health {source} --node-id 3").code == PASSED
    assert run_json(f"health {source}").code == PASSED
    assert run_json(f"ok-to-stop {source} --node-id 3 --require-healthy").code == PASSED


def test_a_nearly_full_volume_is_only_a_warning_of_the_plan(cluster):
    cluster.kill(2)
    cluster.start(2, free_bytes=2**31)

    assert run_json(f"health -C {cluster.bootstrap} --node-id 2 --wait 30").code == PASSED
    warnings = run_json(f"plan -C {cluster.bootstrap} --restart-all").report["warnings"]
    assert any("Broker 2 is nearly full" in warning for warning in warnings)


@pytest.mark.core
@pytest.mark.extended
@pytest.mark.parametrize("gate", ["health", "ok-to-stop --node-id 3"])
def test_gate_blocks_until_a_new_leader_has_committed_a_record(cluster, gate):
    line = f"{gate} -C {cluster.bootstrap}"
    cluster.hold_commits()
    cluster.elect(2)
    assert run_json(line).code == BLOCKED

    cluster.release_commits()
    assert run_json(line).code == PASSED
