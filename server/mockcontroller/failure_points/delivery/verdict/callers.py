"""Decides whether an application without input may have told its caller of a failed write.

Such a caller still has the record, and can send it again.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.output import NUMBER, mask_numbers

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

_CLIENT_LOG_LINE = re.compile(r"%[0-7]\|[0-9.]+\|[A-Z]+\|.*")
"""librdkafka prints these by itself, also in an application that never learns of the error."""
_TIME = re.compile(r"[0-9]{1,2}:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)?\b")


def is_default_rejection(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether a default case has rejected a write of an application without input.

    The caller of such an application may handle whatever follows. Naming the case in ``--faults`` makes it wrong.
    """
    rejects_write = any(injection.is_fatal_error and injection.point.api == "Produce" for injection in case)
    is_default = baseline.settings.named_faults is None
    return is_default and rejects_write and ledger.has_failed_write and not baseline.has_input


def may_have_told_caller(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether any caller can have learnt of the failed write.

    A service with ``--setup`` is taken to get its work from that command, as an outbox does, and so has no caller.
    """
    if baseline.settings.service:
        return not ledger.has_setup
    # What a further run prints, such as that nothing is left, is no response to the caller.
    ledger = ledger.before_rerun or ledger
    return any(attempt.result.exit for attempt in ledger.attempts) or _has_new_line(ledger, baseline)


def list_new_lines(output: str, baseline: Baseline) -> list[str]:
    """Return the lines of a kind that no run without faults has printed."""
    usual_forms = {form for usual in baseline.ledgers for form, _ in _read_numbers(usual)}
    lines = _CLIENT_LOG_LINE.sub("", output).splitlines()
    return [line for line in lines if mask_numbers(_TIME.sub("", line)) not in usual_forms]


def _has_new_line(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether the application has printed anything unusual.

    A time is not unusual, and neither is a number that differs between the two runs without faults.
    """
    first, second = map(_read_numbers, baseline.ledgers)
    return any(
        first.get(place) == second.get(place) and not numbers <= first.get(place, set())
        for place, numbers in _read_numbers(ledger).items()
    )


def _read_numbers(ledger: Ledger) -> dict[tuple[str, int], set[str]]:
    """Return the printed numbers by the form of their line and their position. Position 0 is the line itself."""
    numbers = defaultdict(set)
    output = "\n".join(attempt.result.output for attempt in ledger.attempts)
    output = _TIME.sub("", _CLIENT_LOG_LINE.sub("", output))
    for line in filter(str.strip, output.splitlines()):
        form = mask_numbers(line)
        for place, number in enumerate(["", *NUMBER.findall(line)]):
            numbers[form, place].add(number)
    return numbers
