"""The committed results of the long forms, from which ``make generate`` writes the pages.

Each form has a file in ``docs/results``, with one line of JSON for each trial. An *entry* is an application in the
form's catalog, and has one or more trials.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from scripts.long_forms.table import FORMS
from tests.everyfault.long_forms.risks import describe_failing_risks
from tests.support.paths import ROOT


class Trial(NamedTuple):
    """A row of a file of results. The file omits an optional field that is empty."""

    entry: str
    label: str
    """Tells apart the trials of one entry."""
    commit: str
    library: str
    """The client or framework with the version that ran, which a later change of the catalog must not alter."""
    kafka: str
    """The release of the brokers."""
    cores: int
    seconds: float
    median_case_seconds: float
    exit_code: int
    has_verdict: bool
    right: Mapping[str, int]
    """The number of right cases with each outcome."""
    wrong: Mapping[str, Sequence[str]]
    """The names of the wrong cases with each outcome."""
    faults: str = ""
    """The value of ``--faults``, which is empty for the default cases."""
    risks: Sequence[str] = ()
    failing_risks: Sequence[str] = ()
    remarks: Sequence[str] = ()
    """What the form has noticed beside the verdict, in Markdown."""
    plain_kafka: Sequence[int] = ()
    """For a public bug, the numbers of invoices and of orders when a script triggers the bug on plain Kafka."""

    @property
    def wrong_cases(self) -> list[tuple[str, str]]:
        """The name and the outcome of each wrong case."""
        return [(name, outcome) for outcome, names in self.wrong.items() for name in names]

    @property
    def case_count(self) -> int:
        """The number of cases that ran."""
        return sum(self.right.values()) + len(self.wrong_cases)

    @property
    def passes(self) -> bool:
        """Whether the application was judged in full, and has neither a wrong case nor a failing risk."""
        return self.has_verdict and not self.wrong and not self.failing_risks

    @property
    def accepted_risks(self) -> list[str]:
        """The risks with which the application passes only if ``--accept-risk`` names them.

        No application in the catalogs prints its output, and ``latest`` makes a case with skipped inputs ``lost``.
        """
        codes = ["unreached-output", *(["latest"] if "lost" in self.right else [])]
        return [code for code in self.risks if code in codes and code not in self.failing_risks]

    def summarize(self) -> str:
        """Return the number of wrong cases, the failing risks and the time."""
        result = f"{len(self.wrong_cases)} of {self.case_count} wrong" if self.has_verdict else "no verdict"
        return ", ".join([result, *describe_failing_risks(self.failing_risks), f"in {self.seconds:.0f} s"])


Results = Mapping[str, Sequence[Trial]]
"""The trials of each entry that has run, in the order in which they ran."""


def locate_results(form_name: str) -> Path:
    """Return the path of a long form's file of results."""
    (path,) = (form.results for form in FORMS if form.name == form_name)
    return ROOT / path


def load_results(form_name: str) -> Results:
    """Return the stored trials of a long form."""
    path = locate_results(form_name)
    results: dict[str, list[Trial]] = {}
    for number, line in enumerate(path.read_text("utf-8").splitlines(), start=1):
        try:
            trial = Trial(**json.loads(line))
        except (ValueError, TypeError) as error:
            raise SystemExit(f"{path}:{number}: expected the row of a trial ({error})") from error
        results.setdefault(trial.entry, []).append(trial)
    return results


def replace_trials(form_name: str, entry: str, trials: Sequence[Trial]) -> None:
    """Replace the rows of one entry, and keep all other rows."""
    results = {**load_results(form_name), entry: trials}
    path = locate_results(form_name)
    # The file may have hours of results that are not yet committed, so an interruption must not truncate it.
    draft = path.with_suffix(".new")
    draft.write_text("".join(_format_row(trial) for name in sorted(results) for trial in results[name]), "utf-8")
    draft.replace(path)


def _format_row(trial: Trial) -> str:
    fields = {name: value for name, value in trial._asdict().items() if value or name not in Trial._field_defaults}
    return json.dumps(fields) + "\n"
