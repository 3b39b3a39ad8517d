"""``every-fault --service`` on a command without any placeholder."""

import os
import socket

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_FLAGS,
    SERVICE_OPTIONS,
    build_command,
    list_verdicts,
    write_orders,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")


@pytest.fixture
def address():
    return f"127.0.0.1:{reserve_port()}"


@pytest.fixture
def ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")


def test_correct_service_passes_its_default_cases(every_fault, address, recwarn, tmp_path):
    command = build_command("billing_service.py", servers=address)

    report = every_fault(command, broker_listen=address, input=write_orders(tmp_path), **SERVICE_OPTIONS)

    assert 10 <= len(report.results) <= 20
    assert all(result.right and result.is_counted for result in report.results), report
    assert list_verdicts(report)["sigterm@Produce#1"] == "ok"
    assert (report.coverage.judged_topics, report.record_count) == (["invoices"], 20)
    assert any("--faults all" in gap for gap in report.coverage.not_tried)
    assert [str(warning.message) for warning in recwarn] == list(report.warnings)


def test_service_that_commits_first_loses_a_record(address):
    command = build_command("billing_service.py", "--commit=first", servers=address)

    report = every_fault(command, broker_listen=address, faults="crash=before@Produce#1", **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.lost) for result in report.results] == [("lost 3/3", 1)], report


@pytest.mark.usefixtures("ipv6")
def test_port_that_another_server_has_on_the_ipv6_loopback_address_is_rejected():
    port = reserve_port()
    with socket.create_server(("::1", port), family=socket.AF_INET6):
        process = run_every_fault(*SERVICE_FLAGS, "--broker-listen", f"127.0.0.1:{port}", "--", "true")

    assert f"can't listen on [::1]:{port}" in process.stderr
    assert process.returncode == 2


def test_missing_program_is_named(address):
    process = run_every_fault(*SERVICE_FLAGS, "--broker-listen", address, "--", "./missing")

    assert "./missing: No such file" in process.stderr
    assert process.returncode == 2


@pytest.mark.usefixtures("ipv6")
def test_client_of_the_ipv6_loopback_address_reaches_the_brokers(address):
    command = build_command("billing_service.py", servers=address.replace("127.0.0.1", "[::1]"))

    report = every_fault(command, broker_listen=address, faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report


def test_service_that_never_connects_is_ended_and_not_started_again(address, tmp_path):
    process_ids = tmp_path / "process-ids"
    command = ["sh", "-c", 'echo $$ >> "$0"; exec tail -f /dev/null', str(process_ids)]

    process = run_every_fault(*SERVICE_FLAGS, "--broker-listen", address, "--", *command)

    assert "may have used another cluster" in process.stderr
    assert process.returncode == 2
    (process_id,) = process_ids.read_text().split()
    with pytest.raises(ProcessLookupError):
        os.getpgid(int(process_id))
