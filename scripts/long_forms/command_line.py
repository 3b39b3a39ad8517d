"""The command line of ``make long``, whose arguments are the variables that make was given."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Sequence
from pathlib import Path

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.errors import UsageError
from scripts.long_forms.form import INTERRUPTED, Form, list_generated_files
from scripts.long_forms.report import format_summary, format_table
from scripts.long_forms.runner import Runner
from scripts.long_forms.selection import Job, reject_selection_in_environment, select_jobs
from scripts.long_forms.state import Result, State

_USAGE_ERROR = 2


def main(arguments: Sequence[str], table: Sequence[Form], root: Path) -> int:
    """List the table, or run what the arguments select, and return the exit code."""
    checkout = Checkout(root, generated_files=list_generated_files(table))
    state = State(root / "build/long")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if not arguments:
            reject_selection_in_environment(table, os.environ)
            print(format_table(table, state, checkout.hash_code()))
            return 0
        has_passed = _run_batch(select_jobs(table, arguments, os.environ), checkout, state)
    except UsageError as error:
        print(f"make long: {error}", file=sys.stderr)
        return _USAGE_ERROR
    except KeyboardInterrupt:
        print("make long: interrupted; repeat the command to resume", file=sys.stderr)
        return INTERRUPTED
    return 0 if has_passed else 1


def _run_batch(jobs: Sequence[Job], checkout: Checkout, state: State) -> bool:
    """Run the jobs, print the summary even after an interruption, and return whether all have passed."""
    with state.open_batch(jobs) as batch_id:
        runner = Runner(checkout, state, batch_id)
        try:
            runner.run_jobs(jobs)
        finally:
            runs = {job.form.name: runner.find_run(job) for job in jobs}
            print(format_summary(runs, state, checkout.hash_code()), flush=True)
    return all(run is not None and run.result == Result.PASSED for run in runs.values())
