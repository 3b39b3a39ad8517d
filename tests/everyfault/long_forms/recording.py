"""Turns the runs of an entry into the rows of its long form's results."""

from __future__ import annotations

import json
import os
import statistics
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.parts import INTERRUPTED, measure_once
from tests.everyfault.long_forms.applications import Library
from tests.everyfault.long_forms.results import Trial, replace_trials
from tests.everyfault.long_forms.risks import list_failing_risks
from tests.everyfault.long_forms.runs import Run, format_case
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

CHECKOUT = Checkout(ROOT)


class Recorder:
    """The trials of one entry so far."""

    def __init__(self, entry: str, commit: str, library: Library, directory: Path) -> None:
        self.trials: list[Trial] = []
        self._entry = entry
        self._commit = commit
        self._library = library
        self._directory = directory

    def run_trial(
        self,
        label: str,
        judge: Callable[[], Run],
        *,
        list_remarks: Callable[[Run], Iterable[str]] = lambda _run: (),
        plain_kafka: Sequence[int] = (),
    ) -> Trial:
        """Run a trial, unless it has ended before an interruption. Print its result, and return its row."""

        def measure() -> dict[str, Any]:
            run = judge()
            if run.was_interrupted:
                # Its row would count as an accusation.
                print(f"{self._entry}: {label}: a signal has ended every-fault, so the trial is not stored", flush=True)
                raise SystemExit(INTERRUPTED)
            self._keep_report(label, run)
            remarks = tuple(list_remarks(run)) if run.has_verdict else ()
            return self._build_trial(label, run)._replace(remarks=remarks, plain_kafka=plain_kafka)._asdict()

        trial = Trial(**measure_once(f"{self._entry}: {label}", measure))
        self.trials.append(trial)
        print(f"{self._entry}: {label}: {trial.summarize()}", flush=True)
        return trial

    def _keep_report(self, label: str, run: Run) -> None:
        """Write the whole report to a file, since a row lacks the timelines that explain a verdict."""
        (self._directory / f"{self._entry}.{label}.json").write_text(json.dumps(run.report, indent=2), "utf-8")
        if error := run.report.get("error"):
            print(error, flush=True)

    def _build_trial(self, label: str, run: Run) -> Trial:
        wrong: dict[str, list[str]] = {}
        for case in run.cases:
            if not case["right"]:
                wrong.setdefault(case["outcome"], []).append(format_case(case))
        case_seconds = [case["delivery"]["seconds"] for case in run.cases]
        return Trial(
            self._entry,
            label,
            self._commit,
            f"{self._library.name} {self._library.version}",
            kafka=NEWEST,
            cores=os.cpu_count(),
            seconds=round(run.seconds),
            median_case_seconds=round(statistics.median(case_seconds or [0]), 1),
            exit_code=run.exit_code,
            right=dict(Counter(case["outcome"] for case in run.cases if case["right"])),
            wrong=wrong,
            has_verdict=run.has_verdict,
            faults=run.faults,
            risks=[risk["code"] for risk in run.report.get("risks", ())],
            failing_risks=list_failing_risks(run.report),
        )


@contextmanager
def record_entry(form_name: str, entry: str, library: Library, directory: Path) -> Iterator[Recorder]:
    """Replace an entry's rows when the block ends.

    An interruption keeps the earlier rows, since an entry must not count as passed with only some of its trials.
    """
    commit = CHECKOUT.find_exact_commit()
    if commit is None:
        raise SystemExit(f"{entry}: a row must name the commit that ran; commit the changes that git status lists")
    recorder = Recorder(entry, commit, library, directory)
    yield recorder
    replace_trials(form_name, entry, recorder.trials)
