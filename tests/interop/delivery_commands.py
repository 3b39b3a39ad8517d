"""The commands that the tests of ``every-fault --real-brokers`` judge, and views of their reports."""

import sys
from pathlib import Path

from tests.clients.installation import DRIVERS_DIRECTORY

CLIENT_PROGRAMS = DRIVERS_DIRECTORY / "delivery"
RELAY_ARGUMENTS = ("{input_topic}", "{output_topic}", "{group}")
_PROGRAMS = Path(__file__).with_name("delivery_programs")


def build_command(program, *arguments, directory=_PROGRAMS):
    return [sys.executable, str(directory / program), "{bootstrap_server}", *arguments]


RELAY = build_command("relay.py", *RELAY_ARGUMENTS)
TRANSACTIONAL_RELAY = build_command("confluent_transactional_relay.py", *RELAY_ARGUMENTS, directory=CLIENT_PROGRAMS)


def list_verdicts(report):
    return {result.name: result.shown for result in report.results}


def find_warning(report, text):
    """Return the one warning that contains the text."""
    warnings = [warning for warning in report.warnings if text in warning]
    assert len(warnings) == 1, report
    return warnings[0]
