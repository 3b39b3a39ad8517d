"""Records the offset commits that took effect, so that the report can name the commit that passed a lost record."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.application.model.transfers import Commit


class CommitExtent(NamedTuple):
    """The numbers of records that an application has fetched and committed, at one moment."""

    fetched_count: int
    committed_count: int

    def exceeds(self, stored_count: int) -> bool:
        """Return whether the commits cover more than ``stored_count`` records, or cover all fetched records."""
        return self.committed_count > stored_count or 0 < self.fetched_count <= self.committed_count


class CommitLog:
    """The commits that the brokers have accepted, whether or not the application has got the response."""

    def __init__(self) -> None:
        self.effective: list[Commit] = []
        self._pending: dict[tuple[int, int], list[Commit]] = defaultdict(list)

    def add(self, commit: Commit, producer: tuple[int, int] | None = None) -> None:
        """Add an offset commit that a broker has accepted.

        For a commit in a transaction, ``producer`` is the producer's id and epoch. That commit takes effect only when
        `end_transaction` commits the transaction.
        """
        commits = self.effective if producer is None else self._pending[producer]
        commits.append(commit)

    def end_transaction(self, producer: tuple[int, int], *, is_committed: bool) -> None:
        """Apply the offset commits of a producer's transaction if it was committed, and otherwise discard them."""
        commits = self._pending.pop(producer, [])
        if is_committed:
            self.effective += commits

    @property
    def has_unrepeated_work(self) -> bool:
        """Whether an unfinished transaction has offsets beyond the commits that have taken effect.

        If so, no later process has yet repeated and committed the work of that transaction.
        """
        pending = [commit for commits in self._pending.values() for commit in commits if commit.offsets]
        return not all(map(self._is_covered, pending))

    def _is_covered(self, pending: Commit) -> bool:
        return any(
            (commit.topic, commit.partition) == (pending.topic, pending.partition)
            and pending.offsets[-1] in commit.offsets
            for commit in reversed(self.effective)
        )
