"""Selects the lines of an application's output that show how the application has reacted to a fault."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile
from typing import TYPE_CHECKING

from everyfault.application.verdict.rulebook.callers import mask_line
from everyfault.process.client_output import is_error_line, shorten_line
from everyfault.report.events import Event, EventKind

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_MAX_MESSAGES = 3
"""The number of messages that are shown of an error, such as a log message, its exception and the exception's cause."""
_LATER_LINE_COUNT = 2


def select_printed_lines(events: Sequence[Event], ledger: Ledger, baseline: Baseline) -> list[str]:
    """Return the first error that the application has printed since the first fault, or else the lines at that fault.

    A line that the runs without faults also print is no reaction to the fault, even if it looks like an error.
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
    if not was_running:
        return []
    before, after = attempts[0].result.fault_output
    new_lines = [line for line in after if mask_line(line) not in usual_forms]
    return list(map(shorten_line, [*before, *(new_lines or after)[:_LATER_LINE_COUNT]]))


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
