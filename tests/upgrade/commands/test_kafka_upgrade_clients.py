"""Tests ``kafka-upgrade clients``, and what a plan says about clients and their timestamps."""

import re
import time

import pytest

from kafkaproto.common.constants import AclResourceType
from kafkaproto.tools import status_line
from kafkaupgrade import read_client_evidence
from kafkaupgrade.commands.evidence_progress import read_evidence
from kafkaupgrade.inspection import timestamps
from mockcontroller import running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.terminals import ERASE_LINE
from tests.support.upgrade.kafka_upgrade_runs import (
    ALLOW_BY_DEFAULT,
    BLOCKED,
    ERROR,
    INCOMPLETE,
    PASSED,
    create_topic,
    restrict,
    run_json,
    shorten_waits,
)
from tests.support.upgrade.logs import RECORDED_LOG, build_error_lines, build_line

CLIENTS = "clients --release-version 4.4"


@pytest.fixture
def log(tmp_path):
    return tmp_path / "kafka-request.log"


@pytest.fixture
def cluster(monkeypatch):
    shorten_waits(monkeypatch)
    with running_cluster(nodes="1=3.9,2=3.9,3=3.9", broker_listen="127.0.0.1:0", **ALLOW_BY_DEFAULT) as cluster:
        create_topic(cluster, "orders")
        yield cluster


def plan(cluster, options="", target="4.4"):
    return run_json(f"plan --bootstrap-controller {cluster.bootstrap} --release-version {target} {options}")


@pytest.mark.parametrize(
    ("content", "code", "verdict"),
    [
        (build_line(), BLOCKED, "will reject 1 client."),
        (build_line(api=(0, 3)), PASSED, "will reject no client in these files."),
        (build_error_lines(), BLOCKED, "will reject 1 client."),
        ("", INCOMPLETE, "the check is incomplete."),
    ],
)
def test_the_exit_codes_are_those_of_check(log, content, code, verdict):
    log.write_text(content)

    result = run_json(f"{CLIENTS} {log}")

    assert (result.code, result.report["blocked"], result.report["complete"]) == (code, code == BLOCKED, bool(content))
    assert result.report["verdict"].endswith(verdict)


def test_json_has_the_rows_the_period_and_the_files(log):
    log.write_text(build_line(api=(0, 9), time="2026-03-01 00:00:00") + build_line())

    report = run_json(f"{CLIENTS} {log}").report

    period = {"from": "2026-03-01T00:00:00", "to": "2026-03-04T05:06:07"}
    assert report["period"] == period
    assert report["files"] == [{"name": str(log), "kind": "request log", "period": period, "complete": True}]
    assert report["clients"] == [
        {
            "clientId": "app",
            "clientIdKnown": True,
            "principal": "User:shop",
            "hosts": ["10.0.0.7"],
            "apiVersions": [{"api": "Produce", "apiKey": 0, "version": 2}],
            "topics": ["orders"],
            "groups": [],
            "omitsNames": False,
            "lastSeen": "2026-03-04T05:06:07",
        }
    ]


@pytest.mark.parametrize("form", ["text", "markdown", "json"])
def test_text_from_a_log_stays_text_and_its_secrets_stay_out(log, form):
    log.write_text(build_line("a|<b>\x1b[2J\n[c](d)", (38, 0), {"token": "secret"}, response={"hmac": "secret"}))

    _, out, _ = run_line(f"kafka-upgrade {CLIENTS} {log} --format {form}")

    expected = {"text": r"a|<b>\x1b[2J\n[c](d)", "markdown": r"a\|\<b\>\x1b\[2J\n\[c\](d)", "json": r"\u001b[2J\n"}
    assert expected[form] in out
    assert "secret" not in out


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (f"{CLIENTS} missing.log", "missing.log: No such file"),
        (f"clients --release-version 9.9 {RECORDED_LOG}", "--release-version"),
        (f"plan --from . --client-evidence {RECORDED_LOG}", "--client-evidence needs --release-version"),
        ("plan --from . --release-version 4.4 --client-evidence missing.log", "--client-evidence missing.log: No such"),
    ],
)
def test_invalid_input_is_named(line, message):
    code, out, err = run_line(f"kafka-upgrade {line}")

    assert (code, out) == (ERROR, "")
    assert message in err


def test_a_plan_needs_a_decision_only_for_a_rejected_client_or_a_file_without_evidence(cluster, log):
    [advice] = [text for text in plan(cluster).report["warnings"] if "hold credentials" in text]
    assert re.search(r"--bootstrap-server 127\S+ .*--entity-name 1 --add-config kafka.request.logger=INFO;", advice)

    for content, readiness, sentence in [
        (build_line(), "needs a decision", "Kafka 4.4 will reject client app."),
        ("", "needs a decision", "no logged request"),
        (build_line(api=(0, 3)), "ready", "shows no client that Kafka 4.4 rejects"),
    ]:
        log.write_text(content)
        report = plan(cluster, f"--client-evidence {log}").report
        assert report["readiness"] == readiness
        assert sentence in " ".join(report["warnings"] + report["notChecked"])
        assert (advice in report["warnings"]) == (not content)
        assert ("Begin with minutes, and watch the disk." in str(report["warnings"])) == (not content)


@pytest.mark.extended
@pytest.mark.parametrize("target", ["4.0", "4.4"])
def test_a_plan_names_a_client_that_upgraded_brokers_reject(log, monkeypatch, target):
    shorten_waits(monkeypatch)
    log.write_text(build_error_lines())
    with running_cluster(nodes="1=4.0,2=4.0,3=4.0", broker_listen="127.0.0.1:0") as cluster:
        report = plan(cluster, f"--client-evidence {log}", target).report

    assert "reject client (unknown at 10.0.0.7)." in " ".join(report["warnings"])
    assert report["readiness"] == "needs a decision"


@pytest.mark.parametrize("is_terminal", [True, False])
def test_progress_is_shown_only_on_a_terminal_and_then_erased(log, monkeypatch, capfd, is_terminal):
    log.write_text(build_line(response="x" * 10**6) * 3)
    monkeypatch.setattr(status_line, "SHOWN_AFTER_S", 0)
    monkeypatch.setattr(status_line, "EVERY_S", 0)
    monkeypatch.setattr("sys.stderr.isatty", lambda: is_terminal)
    monkeypatch.setenv("TERM", "xterm")

    assert read_evidence([str(log)], "4.4") == read_client_evidence(log, "4.4")

    screen = capfd.readouterr().err
    assert ("Reading file 1 of 1, 2 of 3 MB: " in screen) == is_terminal
    assert screen.endswith(ERASE_LINE) == is_terminal


def write_ahead(cluster, hours_by_topic):
    def set_timestamps(response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.timestamp = int((time.time() + hours_by_topic.get(topic.name, 0) * 3600) * 1000)

    cluster.fault("ListOffsets", edit=set_timestamps, times=None)


def test_a_plan_warns_of_each_readable_topic_that_is_over_an_hour_ahead(cluster):
    for name in ("near", "hidden"):
        create_topic(cluster, name)
    restrict(cluster, AclResourceType.TOPIC, "hidden")
    write_ahead(cluster, {"orders": 2, "near": 0.9, "hidden": 2})

    report = plan(cluster).report

    assert report["ready"]
    assert any("There are such records in topic orders." in text for text in report["warnings"])
    assert any("timestamps of some topics: that needs DESCRIBE" in text for text in report["assumptions"])


@pytest.mark.extended
def test_timestamps_are_sampled_and_only_for_an_upgrade_that_brings_the_limit(cluster, monkeypatch):
    def list_requests():
        return [request.body for request in cluster.received if request.body.NAME == "ListOffsetsRequest"]

    plan(cluster, target="3.9")
    assert list_requests() == []

    create_topic(cluster, "second")
    monkeypatch.setattr(timestamps, "MAX_PARTITIONS_PER_BROKER", 1)
    assert any("partitions of each broker are sampled" in text for text in plan(cluster).report["assumptions"])
    assert [sum(len(topic.partitions) for topic in request.topics) for request in list_requests()] == [1, 1, 1]
