"""Decides whether an application without input may have told its caller of a failed write.

Such a caller still has the record, and can send it again.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

_COUNT = re.compile(r"[0-9]{1,2}")
_NUMBER = re.compile(r"[a-f]{0,32}[0-9][0-9a-f]*")


def may_have_told_caller(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether anybody can have learnt of the failure. A service whose work comes from the setup has no caller."""
    if baseline.settings.service:
        return not ledger.has_setup
    # What a further run prints, such as that nothing is left, is no response to the caller.
    ledger = ledger.before_rerun or ledger
    return any(attempt.result.exit for attempt in ledger.attempts) or _has_new_line(ledger, baseline)


def _has_new_line(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether it has printed anything unusual. A word that varies without faults too, such as a time, is usual."""
    first, second = (usual.result.output for usual in baseline.ledgers)
    varying_shapes = set(map(_mask_numbers, set(first.split()) ^ set(second.split())))
    usual_lines = _read_lines(f"{first}\n{second}", varying_shapes)
    return any(_read_lines(attempt.result.output, varying_shapes) - usual_lines for attempt in ledger.attempts)


def _read_lines(output: str, varying_shapes: Collection[str]) -> set[str]:
    def mask_if_varying(word: str) -> str:
        shape = _mask_numbers(word)
        # A small number may be the count of failures.
        return shape if shape in varying_shapes and not _COUNT.fullmatch(word) else word

    return {" ".join(map(mask_if_varying, line.split())) for line in output.splitlines() if line.strip()}


def _mask_numbers(word: str) -> str:
    return _NUMBER.sub("0", word)
