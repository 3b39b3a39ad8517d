"""Selects the lines of an application's output that show how the application has reacted to a fault."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING

from everyfault.application.verdict.rulebook.callers import mask_line
from everyfault.process.client_output import is_error_line, shorten_line
from everyfault.process.fault_output import FaultOutput
from everyfault.report.events import Event, EventKind

if TYPE_CHECKING:
    from everyfault.application.model.attempts import Attempt
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_MAX_MESSAGES = 3
"""The number of messages that are shown of an error, such as a log message, its exception and the exception's cause."""
_LATER_LINE_COUNT = 2
_NEW_LINE_COUNT = 4


def select_printed_lines(events: Sequence[Event], ledger: Ledger, baseline: Baseline) -> list[str]:
    """Return the first error that the application has printed since the first fault, or else its unusual lines.

    A line that the runs without faults also print is no reaction to the fault, even if it looks like an error. Any
    other line may be an error that does not look like one. Without such lines, those at the fault are returned.
    """
    fault_index = next((index for index, event in enumerate(events) if event.is_fault), 0)
    earlier_kinds = [event.kind for event in events[:fault_index]]
    attempts = ledger.attempts[earlier_kinds.count(EventKind.END) :]
    usual_forms = _collect_usual_forms(baseline)
    for attempt in attempts:
        lines = attempt.result.fault_output.after
        for index, line in enumerate(lines):
            if is_error_line(line) and mask_line(line) not in usual_forms:
                return list(map(shorten_line, _summarize_error(lines[index:])))
    was_running = earlier_kinds.count(EventKind.START) > earlier_kinds.count(EventKind.END)
    before, after = attempts[0].result.fault_output if was_running else FaultOutput()
    new_lines = _list_new_lines(attempts, {*usual_forms, *map(mask_line, before)})[:_NEW_LINE_COUNT]
    return list(map(shorten_line, [*before, *(new_lines or after[:_LATER_LINE_COUNT])]))


def _list_new_lines(attempts: Sequence[Attempt], known_forms: Collection[str]) -> list[str]:
    """Return the first line of each unknown form. The lines since the fault come before the earlier ones."""
    later_lines = [line for attempt in attempts for line in attempt.result.fault_output.after]
    last_lines = [line.rstrip() for attempt in attempts for line in attempt.result.output.splitlines()]
    lines_by_form: dict[str, str] = {}
    for line in (*later_lines, *last_lines):
        lines_by_form.setdefault(mask_line(line), line)
    return [line for form, line in lines_by_form.items() if form not in known_forms and not line.startswith("…")]


def _summarize_error(lines: Sequence[str]) -> list[str]:
    """Return the messages of the error with which the lines begin. A single message gets its first detail too."""
    block = list(takewhile(lambda line: is_error_line(line) or line.startswith((" ", "\t", "Traceback ")), lines))
    messages = list(filter(is_error_line, block))
    return messages[:_MAX_MESSAGES] if len(messages) > 1 else block[:2]


def _collect_usual_forms(baseline: Baseline) -> set[str]:
    results = [attempt.result for ledger in baseline.ledgers for attempt in ledger.attempts]
    lines = {line for result in results for line in (*result.fault_output.after, *result.output.splitlines())}
    # `mask_line` leaves nothing of a client library's own log line, which thus counts as usual.
    return {"", *(mask_line(line.rstrip()) for line in lines)}
