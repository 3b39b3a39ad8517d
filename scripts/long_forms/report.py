"""The texts of ``make long``: the list of forms, and the summary of a batch."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from scripts.long_forms.form import Form
from scripts.long_forms.state import Result, Run, State

_USAGE = 'Run some with: make long NAME="name ..." or make long AREA="area ...", and any parameters, as ROUNDS=2'
_NOT_STARTED = "not started"


def format_table(table: Sequence[Form], state: State, code_hash: str | None) -> str:
    lines = []
    for area in dict.fromkeys(form.area for form in table):
        lines.append(f"AREA={area}")
        for form in table:
            if form.area == area:
                lines.append(f"  {form.name}: {form.summary}")
                lines += [f"      {label:<9} {text}" for label, text in _list_facts(form, state, code_hash) if text]
        lines.append("")
    return "\n".join([*lines, _USAGE])


def format_summary(runs: Mapping[str, Run | None], state: State, code_hash: str | None) -> str:
    """Describe each form of a batch by its name. None stands for a form that an interruption kept from starting."""
    width = max(map(len, runs))
    lines = []
    for name, run in runs.items():
        text = _NOT_STARTED if run is None else _describe_run(run, state, code_hash)
        lines.append(f"{name:<{width}}  {text}")
    counts = Counter[str](dict.fromkeys([Result.PASSED, Result.FAILED, Result.COULD_NOT_RUN], 0))
    counts.update(_NOT_STARTED if run is None else run.result for run in runs.values())
    totals = ", ".join(f"{count} {result}" for result, count in counts.items())
    return "\n".join(["", *lines, totals])


def _list_facts(form: Form, state: State, code_hash: str | None) -> Iterator[tuple[str, str]]:
    yield "command", form.command
    yield "defaults", _format_variables(form.defaults)
    needs = [need.name for need in form.needs]
    if form.is_timed:
        needs.append("an idle machine")
    yield "needs", ", ".join(needs)
    yield "rewrites", form.rewritten_file or ""
    yield "duration", form.duration
    runs = state.list_runs(form.name)
    # A short run to repeat a failure must not hide the last one at the default size.
    default_runs = [run for run in runs if not run.variables]
    if default_runs and default_runs[-1] != runs[-1]:
        yield "full run", _describe_run(default_runs[-1], state, code_hash)
    if runs:
        yield "last run", _describe_run(runs[-1], state, code_hash)


def _describe_run(run: Run, state: State, code_hash: str | None) -> str:
    if run.result == Result.COULD_NOT_RUN:
        return f"{run.result} at {run.commit}: {run.note}"
    heading = f"{run.result} at {run.commit}"
    if not run.is_for_code(code_hash):
        heading += " (not known for the present code)"
    parts = [heading]
    if run.duration_s is not None:
        minutes, seconds = divmod(round(run.duration_s), 60)
        scope = " after resuming" if run.has_earlier_parts else ""
        parts.append(f"{minutes} min {seconds} s{scope}")
    if run.seed is not None:
        parts.append(f"seed {run.seed}")
    parts += [_format_variables(run.variables), run.note]
    if run.result != Result.PASSED:
        parts.append(f"see {state.locate_log(run)}")
    return ", ".join(filter(None, parts))


def _format_variables(variables: Mapping[str, str]) -> str:
    return " ".join(f"{name}={shlex.quote(text)}" for name, text in variables.items())
