"""The commands that the tests of ``every-fault --real-brokers`` judge, and views of their reports."""

import sys
from pathlib import Path

from tests.support.clients.installation import DRIVERS_DIRECTORY

CLIENT_PROGRAMS = DRIVERS_DIRECTORY / "delivery"
RELAY_ARGUMENTS = ("{input_topic}", "{output_topic}", "{group}")
_PROGRAMS = Path(__file__).with_name("delivery_programs")


def build_command(program, *arguments, directory=_PROGRAMS, servers="{bootstrap_server}"):
    return [sys.executable, str(directory / program), servers, *arguments]


RELAY = build_command("relay.py", *RELAY_ARGUMENTS)
TRANSACTIONAL_RELAY = build_command("confluent_transactional_relay.py", *RELAY_ARGUMENTS, directory=CLIENT_PROGRAMS)
SERVICE_OPTIONS = {"real_brokers": 1, "service": True, "input_topic": ["orders"]}
"""The options that all the programs named ``*_service.py`` need."""
SERVICE_FLAGS = ("--real-brokers", "1", "--service", "--input-topic", "orders")
RETRIED_WRITE = "drop=before@Produce#1"
"""A quick case that the client overcomes by itself."""


def list_verdicts(report):
    return {result.name: result.shown for result in report.results}


def find_warning(report, text):
    """Return the one warning that contains the text."""
    warnings = [warning for warning in report.warnings if text in warning]
    assert len(warnings) == 1, report
    return warnings[0]


def list_risks(report):
    return {risk.code: risk for risk in report.risks}


def write_orders(directory):
    """Return a file for ``--input`` with 20 orders in compact JSON."""
    path = directory / "orders.txt"
    path.write_text(
        "".join(f'{{"order":"A{7000 + number}","amount":{37 * number % 100}}}\n' for number in range(1, 21))
    )
    return path
