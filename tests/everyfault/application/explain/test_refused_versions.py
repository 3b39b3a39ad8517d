"""A request version that the brokers refuse is named in the error or in a warning."""

from dataclasses import replace

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.failed_runs import check_run
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.calls import CallLog
from everyfault.application.model.settings import DeliverySettings
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import ClientResult
from tests.everyfault.application.runs import build_attempt, build_baseline, build_request, build_run

TELEGRAF = (
    "ApiVersions:3 Metadata:2 FindCoordinator:0 JoinGroup:1 SyncGroup:0 OffsetFetch:2 Heartbeat:0 ListOffsets:1 "
    "Fetch:3 LeaveGroup:0"
)
"""The versions that the input kafka_consumer of Telegraf 1.37.2 has sent to Kafka 4.4.0, with its default settings."""
SARAMA = (
    "Metadata:5 FindCoordinator:0 JoinGroup:1 SyncGroup:0 Heartbeat:0 OffsetFetch:1 ListOffsets:1 Fetch:4 Produce:3 "
    "OffsetCommit:1 LeaveGroup:0"
)
"""The versions that a consumer group and a producer of sarama 1.31.1 have sent there, with the default version."""
HINTS = [
    "raise the protocol version in the client's configuration, or upgrade the client",
    "to test on brokers that accept these requests, use --release 3.9",
]
SETTINGS = DeliverySettings(service=True, output_http="127.0.0.1:8086")
UNUSED_API = CallLog(SETTINGS.list_dependencies()[0], [], 0)


def build_client(versions, **fields):
    pairs = [word.split(":") for word in versions.split()]
    return build_attempt(*(replace(build_request(api), api_version=int(number)) for api, number in pairs), **fields)


def explain(attempt, **fields):
    with pytest.raises(BaselineFailedError) as raised:
        check_run(build_run("", attempt, inputs="ab", fetched={}, **fields), SETTINGS, "127.0.0.1:9092")
    return str(raised.value).splitlines()


def list_hints(lines):
    return [line.removeprefix("hint: ") for line in lines if line.startswith("hint: ")]


def list_warnings(versions, **fields):
    run = build_run("ab", build_client(versions), inputs="ab", **{"broker_release": "4.4", **fields})
    check_run(run, DeliverySettings(), "127.0.0.1:9092")
    return list(list_baseline_warnings(build_baseline(run)))


def test_stalled_telegraf_gets_its_fetch_version_and_no_other_hint():
    stop = ServiceStop(StopReason.STALLED, "it has not read topic orders to the end", "check --input-topic and --input")
    attempt = build_client(TELEGRAF, exit_code=None, output="EOF")._replace(stop=stop)

    lines = explain(attempt, call_logs=[UNUSED_API], broker_release="4.4")

    assert lines[0].endswith("brokers of Kafka 4.4 refuse: Fetch v3 (accepted: v4 to v18)")
    assert "  EOF" in lines
    assert list_hints(lines) == HINTS


@pytest.mark.parametrize(
    ("exit_code", "fields"),
    [(1, {}), (0, {"call_logs": [UNUSED_API]}), (0, {"caller": ClientResult(1)})],
    ids=["exit code", "unused API", "failed caller"],
)
def test_each_failure_of_a_run_names_all_refused_versions(exit_code, fields):
    lines = explain(build_client("Fetch:3 Produce:2", exit_code=exit_code), **fields)

    assert ("Fetch v3" in lines[0], "Produce v2" in lines[0], list_hints(lines)) == (True, True, HINTS)


def test_run_without_output_names_the_refused_version():
    run = build_run("", build_client(TELEGRAF), inputs="ab", fetched={})

    with pytest.raises(BaselineFailedError, match="Fetch v3") as raised:
        check_baseline(build_baseline(run))

    assert list_hints(str(raised.value).splitlines()) == HINTS
    assert "auto.offset.reset" not in str(raised.value)


def test_refused_commit_of_sarama_is_a_warning_and_not_a_late_commit():
    (warning,) = list_warnings(SARAMA)

    problem, *hints = warning.split("; ")
    assert problem.endswith("brokers of Kafka 4.4 refuse: OffsetCommit v1 (accepted: v2 to v10)")
    assert hints == HINTS


def test_late_commit_keeps_its_warning_if_another_request_is_refused():
    refusal, late_commit = list_warnings("DescribeConfigs:0 Fetch:4 OffsetCommit:2")

    assert "DescribeConfigs v0" in refusal
    assert "committed only once" in late_commit


@pytest.mark.parametrize("versions", [TELEGRAF, SARAMA], ids=["Telegraf", "sarama"])
def test_brokers_of_kafka_3_refuse_neither_client(versions):
    assert not any("refuse" in warning for warning in list_warnings(versions, broker_release="3.9"))


@pytest.mark.parametrize("versions", ["ApiVersions:99 Fetch:4", "Fetch:3 Metadata:1 Fetch:4"])
def test_search_for_an_accepted_version_gets_no_warning(versions):
    assert list_warnings(versions) == []


def test_version_that_is_refused_after_an_accepted_one_is_named():
    (warning,) = list_warnings("Fetch:4 Fetch:3")

    assert "Fetch v3" in warning


def test_version_that_is_too_new_must_be_lowered():
    (warning,) = list_warnings("Produce:13", broker_release="3.9")

    assert "Produce v13 (accepted: v0 to v11); lower the protocol version" in warning
