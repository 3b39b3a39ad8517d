"""Merges the remarks on all runs into the warnings of the report. Each case appears in at most one warning."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.explain.inputs import MAX_NAMED_CASES
from everyfault.cases.points import Case, format_case
from kafkaproto.common.wording import format_list

if TYPE_CHECKING:
    from everyfault.application.explain.remarks import Remark


class CaseWarnings:
    """Collects the remarks on all runs of one trial, by case.

    If the runs of a case have several remarks with the same text, only the first of these remarks is kept.
    """

    def __init__(self) -> None:
        self._usual: dict[str, Remark] = {}
        self._by_case: dict[str, dict[str, Remark]] = defaultdict(dict)

    def add(self, case: Case, remarks: Sequence[Remark]) -> None:
        """Add the remarks on one run. ``case`` is empty for a run without faults."""
        for remark in remarks:
            known = self._by_case[format_case(case)] if case else self._usual
            known.setdefault(remark.text, remark)

    def describe(self) -> Iterator[str]:
        """Yield the warnings. Cases with the same remarks share one warning.

        A remark that a run without faults also has is reported once for that run, and is not repeated for any case.
        """
        for remark in self._usual.values():
            yield f"a run without faults: {_format_remark(remark)}"
        names_by_texts = defaultdict(list)
        for name, remarks in self._by_case.items():
            if texts := tuple(text for text in remarks if text not in self._usual):
                names_by_texts[texts].append(name)
        for texts, names in names_by_texts.items():
            sentences = [_format_remark(self._by_case[names[0]][text]) for text in texts]
            yield f"{format_list(names, MAX_NAMED_CASES)}: {'; also, '.join(sentences)}"


def _format_remark(remark: Remark) -> str:
    return f"{remark.text}; {remark.detail}" if remark.detail else remark.text
