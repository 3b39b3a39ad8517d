"""Runs all default cases of ``every-fault --real-brokers`` on a correct relay, and fails unless the relay passes.

The plain and the transactional relay run three times each, the last time on a busy machine.
Then each defect of a situation gets all default cases, of which only the expected ones may find it.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from typing import NamedTuple

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.relay_defects import (
    INSTANCE_DEFECTS,
    PLAIN,
    SITUATION_DEFECTS,
    TRANSACTIONAL,
    Mode,
    SituationDefect,
)
from tests.everyfault.long_forms.runs import BROKER_COUNT
from tests.everyfault.long_forms.selection import parse_selection

BUSY_PROCESSES_PER_CORE = 2
_BUSY_LOOP = "import os, sys\nwhile os.getppid() == int(sys.argv[1]): pass"
"""It ends by itself if its parent is killed."""


class Run(NamedTuple):
    """One pass through all default cases."""

    name: str
    mode: Mode
    is_busy: bool = False
    defect: SituationDefect | None = None


RUNS = [
    Run(f"{mode.name}-{label}", mode, is_busy=label == "busy")
    for mode in (PLAIN, TRANSACTIONAL)
    for label in ("1", "2", "busy")
]
RUNS += [
    Run(f"defect-{defect.switch}", defect.mode, defect=defect) for defect in (*SITUATION_DEFECTS, *INSTANCE_DEFECTS)
]


@contextmanager
def occupy_cores() -> Iterator[None]:
    """Keep every core busy during the block."""
    with ExitStack() as stack:
        for _ in range(BUSY_PROCESSES_PER_CORE * (os.cpu_count() or 1)):
            process = stack.enter_context(subprocess.Popen([sys.executable, "-c", _BUSY_LOOP, str(os.getpid())]))
            stack.callback(process.kill)
        yield


def check_run(run: Run) -> Iterator[str]:
    """Run all default cases, print the result, and yield what was not expected."""
    command = run.mode.build_command(switch=run.defect.switch if run.defect else None)
    try:
        with occupy_cores() if run.is_busy else nullcontext():
            report = every_fault(command, real_brokers=BROKER_COUNT, **run.mode.options)
    except BaselineFailedError as error:
        print(f"{run.name}: no verdict: {error}", flush=True)
        yield f"{run.name}: the relay got no verdict"
        return
    untriggered_count = sum(not result.is_counted for result in report.results)
    totals = f"{len(report.wrong)} of {len(report.results)} wrong, {untriggered_count} not met"
    print(f"{run.name}: {totals}, in {report.seconds:.0f} s", flush=True)
    finding_cases = {result.name for result in report.wrong}
    if run.defect is None:
        is_expected = not finding_cases and not report.failing_risks
    else:
        finding_cases.update(case for risk in report.risks if risk.code == run.defect.risk for case in risk.cases)
        print(f"{run.name}: found by {', '.join(sorted(finding_cases)) or 'no case'}", flush=True)
        others = run.defect.other_situations
        is_expected = {case for case in finding_cases if case.partition("@")[0] not in others} == {run.defect.case}
    if not is_expected:
        print(report, flush=True)
        yield f"{run.name}: the relay did not get the expected verdict"


def main() -> None:
    """Carry out the selected runs, also after one has failed."""
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.correct_relay", description=__doc__)
    _, runs = parse_selection(parser, RUNS)
    surprises = [line for run in runs for line in run_part(run.name, check_run, run)]
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
