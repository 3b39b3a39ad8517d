"""Counts the requests of one process, so that the runner can tell when the process was last active."""

from __future__ import annotations

from collections import Counter

from everyfault.application.observe.unacknowledged import UnacknowledgedWrites
from everyfault.cases.broker_apis import READ_APIS

_WRITE_APIS = frozenset(
    {"Produce", "InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "OffsetCommit"}
)


class Activity:
    """Counts the reads and writes of one process. Heartbeats, empty fetches and repeated commits count as neither."""

    def __init__(self) -> None:
        self.request_count = 0
        self.poll_count = 0
        self.reads: Counter[str] = Counter()
        """For each topic, the number of fetches that returned records, plus the number of commits of new offsets."""
        self.writes: Counter[str] = Counter()
        """For each topic, the number of batches that were sent, plus the number of batches that were acknowledged."""
        self.pending_count = 0
        """The number of requests that store records, offsets or a transaction's state, and have no response yet."""
        self.unacknowledged = UnacknowledgedWrites()

    def begin_request(self, api: str) -> None:
        """Count a request that has arrived."""
        self.request_count += 1
        self.poll_count += api in READ_APIS
        self.pending_count += api in _WRITE_APIS

    def end_request(self, api: str) -> None:
        """Count a request that has ended, with or without a response."""
        self.pending_count -= api in _WRITE_APIS
