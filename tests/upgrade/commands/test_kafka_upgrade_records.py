"""Tests which checks the options of the gates select: the first offsets, and the finalized levels."""

from functools import partial

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from tests.support.commands.command_lines import run_line
from tests.support.upgrade.kafka_upgrade_runs import (
    BLOCKED,
    ERROR,
    PASSED,
    run_json,
    running_combined_cluster,
    shorten_waits,
)


@pytest.fixture
def cluster(monkeypatch, tmp_path):
    """Three combined nodes with the binaries of 4.2, at the levels of 4.1."""
    shorten_waits(monkeypatch)
    monkeypatch.chdir(tmp_path)
    with running_combined_cluster() as cluster:
        yield cluster


def lose_oldest_records(cluster, node_id):
    """Let each log of a broker begin at offset 10, although the others have a recent record at offset 0."""

    def edit_offsets(response, *, offset):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.offset, partition.timestamp = offset, 2**60

    for other_id in (1, 2, 3):
        edit = partial(edit_offsets, offset=10 if other_id == node_id else 0)
        cluster.fault(ApiKey.LIST_OFFSETS, node=other_id, edit=edit, times=None, optional=True)


@pytest.mark.extended
@pytest.mark.parametrize("gate", ["health", "ok-to-stop --node-id 1", "ok-to-stop --node-id 1 --require-healthy"])
def test_gate_keeps_records_unless_it_is_told_not_to(cluster, gate):
    line = f"{gate} --bootstrap-controller {cluster.bootstrap}"
    assert run_json(line).code == PASSED

    lose_oldest_records(cluster, 2)
    code, report = run_json(line)

    assert (code, report["blockers"][0].startswith("Broker 2 lacks the oldest records")) == (BLOCKED, True)
    assert run_json(f"{line} --keep-records").code == BLOCKED
    assert run_json(f"{line} --state-file missing.json --no-keep-records").code == PASSED


def test_check_of_a_listener_compares_no_offsets(cluster, tmp_path):
    lose_oldest_records(cluster, 2)
    (tmp_path / "client").touch()

    line = f"health --bootstrap-controller {cluster.bootstrap} --node-id 2 --only-listener PLAINTEXT=client"

    assert run_json(line).code == PASSED


@pytest.mark.parametrize(
    ("options", "expected_code", "message"),
    [
        ("4.1", PASSED, "Kafka 4.1 supports the finalized levels."),
        ("4.0 --wait 600", BLOCKED, "Kafka 4.0 exits on the finalized metadata.version=27 (4.1-IV1)."),
        ("3.3", BLOCKED, "Kafka 3.3 can no longer run in this cluster."),
        ("nonsense", ERROR, "--only-levels: "),
        ("4.1 --node-id 1", ERROR, "would not check --node-id"),
    ],
)
def test_check_of_the_levels_judges_nothing_else(cluster, options, expected_code, message):
    cluster.kill(3)

    code, out, err = run_line(
        f"kafka-upgrade health --bootstrap-controller {cluster.bootstrap} --only-levels {options}"
    )

    assert code == expected_code
    assert message in " ".join((out + err).split())


@pytest.mark.extended
@pytest.mark.parametrize("gate", ["health", "ok-to-stop --node-id 1"])
def test_option_that_a_finding_prints_exempts_its_topics(cluster, gate):
    line = f"{gate} --bootstrap-controller {cluster.bootstrap}"
    lose_oldest_records(cluster, 2)
    (blocker,) = run_json(line).report["blockers"]
    option = blocker.split()[-1]

    code, report = run_json(f"{line} {option}")

    assert (option, code) == ("--exempt-topics=orders", PASSED)
    assert any("the first offsets of topic orders: they were not compared" in text for text in report["assumptions"])
    assert run_json(f"{line} --exempt-topics other").code == BLOCKED
