"""``every-fault`` tells a client that reads its write once from one that waits for it."""

import sys
from pathlib import Path

import pytest

from everyfault.admin.stale_cases import build_advisory_cases, warn_of_late_reads
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import BaselineRequest, Point
from everyfault.report.junit import write_junit
from everyfault.report.results import Result
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.command_options import OptionError
from mockcontroller import every_fault
from tests.everyfault.admin.quota_client import BROKERS, set_quota
from tests.support.paths import ROOT

pytest_plugins = ["pytester"]

CASE = "stale-read@AlterClientQuotas#1"


@pytest.mark.extended
@pytest.mark.parametrize(("is_patient", "seconds", "shown"), [(False, 60, "false-failure 20/20"), (True, 0.05, "ok")])
def test_only_a_client_that_reads_once_is_wrong(is_patient, seconds, shown):
    report = every_fault(
        lambda mock: set_quota(mock, is_patient=is_patient), faults=f"stale-read={seconds}", repeat=20, **BROKERS
    )

    assert [result.shown for result in report.results] == [shown]
    assert not report.advisories


@pytest.mark.extended
def test_default_case_only_warns(tmp_path):
    report = every_fault(set_quota, **BROKERS)
    write_junit(report, tmp_path / "junit.xml", "quota")

    form = report.as_json()
    assert (form["wrong"], len(form["cases"])) == (0, 14)
    assert [case["outcome"] for case in form["advisories"]] == ["false-failure"]
    assert form["warnings"][0].startswith(f"{CASE}: it failed although")
    assert "warning" in next(line for line in str(report).splitlines() if line.startswith("AlterClientQuotas#1"))
    assert (tmp_path / "junit.xml").read_text().count("<testcase") == 14


@pytest.mark.extended
def test_warning_does_not_fail_a_suite_that_turns_warnings_into_errors(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(f"""
        from {set_quota.__module__} import BROKERS, set_quota

        def test_quota(every_fault):
            every_fault(set_quota, **BROKERS)
    """)

    result = pytester.runpytest_subprocess("-W", "error::UserWarning")

    assert result.ret == pytest.ExitCode.OK
    assert CASE in result.stdout.str()


def test_read_after_the_lag_is_reported_as_not_checked():
    report = every_fault(set_quota, faults="stale-read=0.000001", **BROKERS)

    (warning,) = report.warnings
    assert "DescribeClientQuotas missed the lag, and so was not checked" in warning


@pytest.mark.parametrize(
    ("last_time", "stale_count", "request_count", "warning_count"),
    [
        pytest.param(0.2, 2, 3, 0, id="both stale"),
        pytest.param(0.2, 1, 4, 0, id="polled"),
        pytest.param(0.2, 1, 3, 1, id="slow in this run"),
        pytest.param(1.2, 1, 4, 1, id="slow in the baseline"),
    ],
)
def test_early_read_does_not_stand_for_a_late_one(last_time, stale_count, request_count, warning_count):
    times = {Point("CreateTopics", 1): 0, Point("Metadata", 1): 0.1, Point("Metadata", 2): last_time}
    requests = [BaselineRequest(point, None, at_broker=True, time=time) for point, time in times.items()]
    (case,) = build_advisory_cases(requests)
    result = Result(
        case,
        Outcome.SAME,
        wrong=0,
        tries=1,
        exit=0,
        output="",
        requests=[{}] * request_count,
        difference=[],
        stale_count=stale_count,
    )

    assert len(list(warn_of_late_reads([result], requests))) == warning_count


@pytest.mark.extended
@pytest.mark.parametrize("faults", ["stale-read=60+drop=before@AlterClientQuotas#1", "stale-read=60 node=3000"])
def test_lag_follows_a_retry_and_may_name_its_broker(faults):
    assert every_fault(set_quota, faults=faults, **BROKERS).wrong


def test_lag_of_a_broker_that_gets_no_read_is_reported_as_not_checked():
    (warning,) = every_fault(set_quota, faults="stale-read node=3001", **BROKERS).warnings

    assert "no read reached that broker" in warning


def test_lag_that_outlasts_the_timeout_is_rejected():
    with pytest.raises(OptionError, match="shorter than --timeout"):
        every_fault(set_quota, faults="stale-read=90", **BROKERS)


@pytest.mark.extended
def test_pairs_have_the_lag_only_at_writes():
    report = every_fault(set_quota, faults="stale-read,drop=after@ApiVersions", pairs=100, **BROKERS)

    apis = {injection.point.api for result in report.results for injection in result.case if injection.is_stale_read}
    assert apis == {"AlterClientQuotas"}


def test_client_of_controllers_cannot_pass_without_being_tested():
    def create_quota(mock):
        with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})

    with pytest.raises(OptionError, match="sent no request to a broker"):
        every_fault(create_quota, faults="stale-read")


@pytest.mark.extended
@pytest.mark.parametrize(
    "command",
    [
        "kafka-configs BROKERS --alter --topic orders --add-config retention.ms=1000",
        "kafka-configs BROKERS --alter --user alice --add-config producer_byte_rate=1",
        "kafka-features BROKERS disable --feature group.version",
        "kafka-cluster unregister-controller BROKERS --id 9990",
    ],
)
def test_own_tools_pass(command):
    tool, *arguments = command.replace("BROKERS", "--bootstrap-server {bootstrap_server}").split()

    report = every_fault(
        [str(Path(sys.executable).with_name(tool)), *arguments],
        faults="stale-read",
        topic=["orders"],
        register=["9990=4.4"],
    )

    assert {result.shown for result in report.results} == {"ok"}
