"""Released clients that stop before a record are ``hung``, and those that pass a record are ``lost``."""

import subprocess
import sys

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, list_verdicts, write_orders
from tests.support.clients.installation import DRIVERS_DIRECTORY, install_python_packages
from tests.support.programs import require_program

pytestmark = pytest.mark.usefixtures("newest_kafka")

LOST_RESPONSE = "drop=after@Produce#1"
STALL_TIMEOUT_S = 8


def judge(command, fault, directory):
    return every_fault(
        [*command, "{bootstrap_server}"],
        faults=fault,
        input=write_orders(directory),
        timeout=STALL_TIMEOUT_S,
        **SERVICE_OPTIONS,
    )


def judge_sarama(module_file, directory):
    require_program("go")
    program = str(directory / "relay")
    build = ["go", "build", "-modfile", module_file, "-o", program, "."]
    subprocess.run(build, cwd=DRIVERS_DIRECTORY / "go/blocked-producer", check=True)
    return judge([program], LOST_RESPONSE, directory)


def judge_kafka_python(version, directory):
    packages = directory / "packages"
    install_python_packages(packages, [f"kafka-python=={version}"])
    command = ["env", f"PYTHONPATH={packages}", sys.executable, str(DRIVERS_DIRECTORY / "kafka_python_pause.py")]
    return judge(command, "backlog", directory)


def list_outcomes(report):
    return [(result.outcome.value, result.right) for result in report.results]


def test_sarama_with_a_deadlocked_producer_hangs(tmp_path):
    report = judge_sarama("sarama-1.31.1.mod", tmp_path)

    assert list_outcomes(report) == [("hung", False)], report
    assert "no further write" in report.results[0].delivery.cause, report


def test_repaired_sarama_repeats_the_write(tmp_path):
    report = judge_sarama("go.mod", tmp_path)

    assert list_outcomes(report) == [("duplicated", True)], report


def test_kafka_python_that_discards_fetched_records_in_a_pause_loses_them(tmp_path):
    report = judge_kafka_python("2.1.1", tmp_path)

    assert list_outcomes(report) == [("lost", False)], report


def test_repaired_kafka_python_delivers_the_backlog(tmp_path):
    report = judge_kafka_python("2.1.2", tmp_path)

    assert list_verdicts(report) == {"backlog@Input#21": "ok"}, report
