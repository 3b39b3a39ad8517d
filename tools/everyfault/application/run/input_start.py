"""Makes sure that a consumer gets the input even if it starts at the latest offset, as most clients do by default.

Normally the input is written before the application starts. If the first run skips that input, the runner commits
offset 0 for the application's groups before each later run. If that does not help, as with a random group id, the
runner writes the input only once the application has begun to fetch.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from kafkaproto.common.wording import format_names

if TYPE_CHECKING:
    from everyfault.application.model.entries import Partition
    from everyfault.application.observe.positions import Positions


def find_skipped_topics(positions: Positions, end_offsets: Mapping[Partition, int]) -> set[str]:
    """Return the topics whose existing records a consumer has skipped, by starting at the ``end_offsets``."""
    topics = set()
    for (topic, index), end_offset in end_offsets.items():
        # Each group has a connection of its own. Any further connection resumes where an earlier one has ended.
        reader_count = len(positions.groups.get(topic, ())) or 1
        start_offsets = list(positions.start_offsets.get((topic, index), {}).values())
        if end_offset > 0 and end_offset in start_offsets[:reader_count]:
            topics.add(topic)
    return topics | find_polled_topics(positions, end_offsets)


def find_polled_topics(positions: Positions, end_offsets: Mapping[Partition, int]) -> set[str]:
    """Return the non-empty topics for which a reader keeps requesting the end offsets, but has sent no Fetch."""
    polled = {partition[0] for partition, end in end_offsets.items() if end > 0 and positions.waits_at_end(partition)}
    return polled.difference(topic for topic, _ in positions.start_offsets)


class InputStart:
    """Chooses how to keep an application that starts at the latest offset from skipping its input."""

    def __init__(self) -> None:
        self.subscriptions: set[tuple[str, str]] = set()
        """The groups and topics for which offset 0 is committed before each run."""
        self.is_late = False
        """Whether the input is written only once the application fetches."""
        self.polls_ends = False
        """Whether the application sends no Fetch while it waits for new records, and polls the end offsets instead."""

    def adapt(self, subscriptions: set[tuple[str, str]], *, polls_ends: bool = False) -> None:
        """Choose the next remedy, after a run has skipped its input.

        ``subscriptions`` are the pairs of group and topic in that run. If they extend the known pairs, offset 0 is
        committed for them from now on. Otherwise the input is written only once the application fetches.
        """
        self.polls_ends = polls_ends
        if subscriptions > self.subscriptions:
            self.subscriptions = subscriptions
        else:
            self.subscriptions = set()
            self.is_late = True

    def describe_remedy(self) -> str | None:
        """Return a clause for the report that says how the runner got the input read, or ``None`` without a remedy."""
        if self.subscriptions:
            groups = format_names("group", sorted({group for group, _ in self.subscriptions}))
            return f"offset 0 was committed for {groups} before each run"
        if self.polls_ends:
            return "the input was written once it polled the end offsets"
        return "the input was written after its first Fetch" if self.is_late else None
