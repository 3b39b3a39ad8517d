"""Finds the records that an application has skipped after the runner left it without a valid committed offset."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from everyfault.application.model.entries import Input
from everyfault.application.model.ledger import Ledger

if TYPE_CHECKING:
    from everyfault.application.model.arrival import Arrival
    from everyfault.application.model.entries import Place


def find_skipped_records(ledger: Ledger, arrival: Arrival, work_topics: Collection[str]) -> set[Place]:
    """Return the topic, partition and offset of each record that the application skipped for lack of a valid offset.

    The records may be in the input, or in any topic between two stages of the application.
    """
    if not arrival.resets_position:
        return set()
    inputs = [record for record in ledger.input_records if record.topic in work_topics]
    skipped = [record for record in inputs if not ledger.is_fetched(record)]
    if arrival.lacks_start_offsets:
        # A process that has skipped the new records has also skipped those that its killed predecessor had fetched.
        skipped = inputs if skipped else []
        # The later stages have no offsets either.
        topics = ledger.logs.keys() - {record.topic for record in ledger.input_records}
        records = [Input(topic, entry) for topic in topics for entry in ledger.logs[topic].entries]
        skipped += [record for record in records if not ledger.is_fetched(record)]
    return {record.place for record in skipped}
