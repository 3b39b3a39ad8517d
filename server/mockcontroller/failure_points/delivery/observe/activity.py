"""Counts what one process does, so that a watch can tell when it has last done anything."""

from __future__ import annotations

from collections import Counter

from mockcontroller.failure_points.cases.broker_apis import READ_APIS

_WRITE_APIS = frozenset(
    {"Produce", "InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "OffsetCommit"}
)


class Activity:
    """The counters of one process. Heartbeats, empty fetches and repeated commits are no reads or writes."""

    def __init__(self) -> None:
        self.request_count = 0
        self.poll_count = 0
        self.reads: Counter[str] = Counter()
        """By topic, the fetches with records and the commits of new offsets."""
        self.writes: Counter[str] = Counter()
        """By topic, the batches that were sent, and their acknowledgements."""
        self.pending_count = 0
        """The requests that store records, offsets or a transaction's state, and have no response yet."""
        self.unacknowledged_count = 0
        """The batches that are pending or have failed."""

    def begin_request(self, api: str) -> None:
        """Count a request that has arrived."""
        self.request_count += 1
        self.poll_count += api in READ_APIS
        self.pending_count += api in _WRITE_APIS

    def end_request(self, api: str) -> None:
        """Count a request that has ended, with or without a response."""
        self.pending_count -= api in _WRITE_APIS
