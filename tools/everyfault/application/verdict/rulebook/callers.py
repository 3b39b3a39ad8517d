"""Decides whether an application that reads no input may have reported a failed write to its caller.

The *caller* is whoever gave the application the record, such as a script or an HTTP client. A caller that learns of the
failure still has the record, and can send it again.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from everyfault.application.model.output import NUMBER, mask_numbers

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import Case

_CLIENT_LOG_LINE = re.compile(r"%[0-7]\|[0-9.]+\|[A-Z]+\|.*")
"""Matches a log line of librdkafka, which the library prints even if the application never learns of the error."""
_TIME = re.compile(r"[0-9]{1,2}:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)?\b")


def is_default_rejection(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether a default case has rejected a write of an application that reads no input.

    Such a case is not wrong, since the application's caller may handle the failure. The result is False if the user has
    named the faults in ``--faults``, so the case can then be wrong.
    """
    rejects_write = any(injection.is_fatal_error and injection.point.api == "Produce" for injection in case)
    is_default = baseline.settings.named_faults is None
    return is_default and rejects_write and ledger.has_failed_write and not baseline.has_input


def may_have_told_caller(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether the application may have reported the failed write to a caller.

    A command may have done so if it has exited with an error, or printed something that it does not print in the
    baseline. A service is assumed to have a caller unless it has a ``--setup``. Such a service is assumed to get its
    work from that command, as an outbox relay does.
    """
    if baseline.settings.service:
        return not ledger.has_setup
    # Ignore the rerun. What the application prints then, such as that nothing is left, is no response to the caller.
    ledger = ledger.before_rerun or ledger
    return has_exited_with_error(ledger) or _has_new_line(ledger, baseline)


def has_exited_with_error(ledger: Ledger) -> bool:
    """Return whether any process before the rerun has exited with an error."""
    return any(attempt.result.exit for attempt in (ledger.before_rerun or ledger).attempts)


def list_new_lines(output: str, baseline: Baseline) -> list[str]:
    """Return the lines of ``output`` that no run without faults has printed, ignoring numbers, ids and times.

    The log lines of librdkafka are ignored too.
    """
    usual_forms = {form for usual in baseline.ledgers for form, _ in _read_numbers(usual)}
    lines = _CLIENT_LOG_LINE.sub("", output).splitlines()
    return [line for line in lines if mask_line(line) not in usual_forms]


def mask_line(line: str) -> str:
    """Return the form of a printed line: the line without its numbers, ids and times, or librdkafka's log message."""
    return mask_numbers(_TIME.sub("", _CLIENT_LOG_LINE.sub("", line)))


def _has_new_line(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether the application has printed anything that it does not print in the baseline.

    A different time does not count, and neither does a number that differs between the two runs without faults.
    """
    first, second = map(_read_numbers, baseline.ledgers)
    return any(
        first.get(place) == second.get(place) and not numbers <= first.get(place, set())
        for place, numbers in _read_numbers(ledger).items()
    )


def _read_numbers(ledger: Ledger) -> dict[tuple[str, int], set[str]]:
    """Return the numbers that the application has printed, by the form of their line and their position in that line.

    The *form* is the line with its numbers masked. Positions count from 1. Each form also has an entry at position 0,
    so that a line without numbers is recorded too.
    """
    numbers = defaultdict(set)
    output = "\n".join(attempt.result.output for attempt in ledger.attempts)
    output = _TIME.sub("", _CLIENT_LOG_LINE.sub("", output))
    for line in filter(str.strip, output.splitlines()):
        form = mask_numbers(line)
        for place, number in enumerate(["", *NUMBER.findall(line)]):
            numbers[form, place].add(number)
    return numbers
