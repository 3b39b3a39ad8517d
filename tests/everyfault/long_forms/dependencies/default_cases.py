"""Finds the default cases of a service without running them."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
import tempfile
import time

from tests.everyfault.long_forms.runs import Run, build_command, format_case
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import list_arguments

_START_OF_CASES = re.compile(r"running \d+ cases?")


def run_until_first_case(installation: Installation) -> Run:
    """Start the default trial, and interrupt it once it has selected its cases."""
    command = build_command(list_arguments(installation, "--format", "json"))
    start_time = time.monotonic()
    # A second pipe could fill up while standard error is read.
    with tempfile.TemporaryFile() as report_file:
        with subprocess.Popen(
            command, cwd=installation.directory, stdout=report_file, stderr=subprocess.PIPE, text=True
        ) as trial:
            for line in trial.stderr:
                sys.stderr.write(line)
                if _START_OF_CASES.search(line):
                    # A background job of a shell ignores SIGINT.
                    trial.send_signal(signal.SIGTERM)
        report_file.seek(0)
        return Run(trial.returncode, time.monotonic() - start_time, json.loads(report_file.read() or "{}"))


def list_case_names(run: Run) -> list[str]:
    """Return the names of the selected cases, whether or not they have run."""
    return [*map(format_case, run.cases), *run.report.get("not_run", [])]
