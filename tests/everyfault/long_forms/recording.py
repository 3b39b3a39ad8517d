"""Turns the runs of an entry into the rows of its long form's results."""

from __future__ import annotations

import json
import os
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.form import list_generated_files
from scripts.long_forms.table import FORMS
from tests.everyfault.long_forms.applications import Library
from tests.everyfault.long_forms.results import Trial, replace_trials
from tests.everyfault.long_forms.risks import list_failing_risks
from tests.everyfault.long_forms.runs import Run, format_case
from tests.support.paths import ROOT
from tests.support.releases import NEWEST


class Recorder:
    """The trials of one entry so far."""

    def __init__(self, entry: str, library: Library, directory: Path) -> None:
        self.trials: list[Trial] = []
        self._entry = entry
        self._library = library
        self._directory = directory
        self._commit = Checkout(ROOT, list_generated_files(FORMS)).describe_commit()

    def add(self, label: str, run: Run, **details: Any) -> Trial:
        """Print the result of a run, and return its row. `details` are further fields of the row.

        The whole report goes to a file in the directory, since a row lacks the timelines that explain a verdict.
        """
        wrong: dict[str, list[str]] = {}
        for case in run.cases:
            if not case["right"]:
                wrong.setdefault(case["outcome"], []).append(format_case(case))
        trial = Trial(
            self._entry,
            label,
            self._commit,
            f"{self._library.name} {self._library.version}",
            kafka=NEWEST,
            cores=os.cpu_count(),
            seconds=round(run.seconds),
            exit_code=run.exit_code,
            right=dict(Counter(case["outcome"] for case in run.cases if case["right"])),
            wrong=wrong,
            has_verdict=run.has_verdict,
            faults=run.faults,
            risks=tuple(risk["code"] for risk in run.report.get("risks", ())),
            failing_risks=tuple(list_failing_risks(run.report)),
            **details,
        )
        self.trials.append(trial)
        (self._directory / f"{self._entry}.{label}.json").write_text(json.dumps(run.report, indent=2), "utf-8")
        print(f"{self._entry}: {label}: {trial.summarize()}", flush=True)
        if error := run.report.get("error"):
            print(error, flush=True)
        return trial


@contextmanager
def record_entry(form_name: str, entry: str, library: Library, directory: Path) -> Iterator[Recorder]:
    """Replace an entry's rows when the block ends.

    An interruption keeps the earlier rows, since an entry must not count as passed with only some of its trials.
    """
    recorder = Recorder(entry, library, directory)
    yield recorder
    replace_trials(form_name, entry, recorder.trials)
