"""Recognizes the records that went to another topic after a failed write.

A dead letter must contain the record that was to be written, or its input. A mere error message restores nothing.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.verdict.value_search import ValueSearch

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry
    from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class DeadLetter(NamedTuple):
    """A record that has a value. It is not certain if that may be chance, or if the application has consumed it."""

    topic: str
    entry: Entry
    is_certain: bool


class DeadLetters:
    """What some ``topics`` of a run have gained over those of a run without faults."""

    def __init__(self, account: Account, baseline: Baseline, topics: Collection[str]) -> None:
        build_search = partial(ValueSearch, has_default_input=baseline.settings.input is None)
        self._gains: dict[str, ValueSearch] = {}
        self._usual: dict[str, ValueSearch] = {}
        self._committed = account.ledger.committed
        self._found: dict[bytes, list[DeadLetter]] = {}
        has_failure = account.ledger.has_failed_write or account.ledger.situation.arrival.has_bad_records
        for topic in topics if has_failure else ():
            entries = account.list_entries(topic)
            usual_entries = baseline.first.list_entries(topic)
            usual_contents = {entry.content for entry in usual_entries}
            gained = [entry for entry in entries if entry.content not in usual_contents]
            if gained and len(entries) > len(usual_entries):
                self._gains[topic] = build_search(gained)
                self._usual[topic] = build_search(usual_entries)
        self.topics = tuple(self._gains)
        """The topics that have new records, after a failed write or a bad record."""

    def find(self, value: bytes | None) -> list[DeadLetter]:
        """Return the dead letters that have a value, the certain ones first."""
        if not value:
            return []
        if value not in self._found:
            self._found[value] = sorted(self._search(value), key=lambda letter: not letter.is_certain)
        return self._found[value]

    def _search(self, value: bytes) -> Iterator[DeadLetter]:
        for topic, gains in self._gains.items():
            # An audit topic has the value in any case, and nobody looks there for failures.
            if not self._usual[topic].contains(value):
                for entry, is_certain in gains.find(value):
                    # It may have dropped a retry, or only have logged a final dead letter.
                    is_consumed = entry.position in self._committed.get(topic, ())
                    yield DeadLetter(topic, entry, is_certain and not is_consumed)
