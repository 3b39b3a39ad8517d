"""Chooses the copies of a backlog and their partitions, so that most of them are in one partition.

A consumer's limit often applies to one partition, or to the response of one broker. An even backlog would stay below
such a limit.

The copies of a round that share a key or a new id form a *group*, such as a payment and its refund. A group is chosen
and moved as a whole. A copy whose key decides its partition cannot be moved. So such input gets more copies than the
backlog needs, and the groups whose keys belong to the crowded partition are preferred.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import accumulate, chain, islice, pairwise
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.fragments import iter_fragments
from everyfault.application.subject.input_copies import CopyError, check_inputs, copy_inputs
from everyfault.application.subject.input_records import choose_slot

if TYPE_CHECKING:
    from everyfault.application.model.copies import Copy
    from everyfault.application.model.entries import Input
    from everyfault.application.model.fragments import FragmentPath
    from everyfault.application.model.settings import DeliverySettings

_SPREAD_SHARE = 1 / 4
"""The share of a backlog that is spread over all partitions. The rest of the default backlog exceeds 1,000 copies."""
_SMALL_SHARE = 1 / 5
"""The share of a backlog that arrives in small bursts. These copies come last, like the spread ones."""
_SMALL_BURST_COUNT = 6
_MAX_CANDIDATES = 30_000
"""The most copies that are made to choose from, since each takes time. This suffices for 20 partitions by default."""


class CopyNumber(NamedTuple):
    """The round of a copy, and the index of its original among the copied records."""

    round_index: int
    original_index: int


class BacklogLayout:
    """The copies of one backlog, each with its partition. The constructor raises `CopyError`.

    ``count`` is the size of the backlog. ``partition_counts`` has the number of partitions in each topic of ``inputs``.
    ``has_spares`` makes the further copies that `choose_bursts` needs. `choose_blocks` needs a layout without them.
    """

    def __init__(
        self,
        inputs: Sequence[Input],
        id_paths: Collection[FragmentPath],
        count: int,
        partition_counts: Mapping[str, int],
        settings: DeliverySettings,
        *,
        has_spares: bool = True,
    ) -> None:
        self._count = count
        self._partition_counts = partition_counts
        self._settings = settings
        factor = max(partition_counts.values()) if has_spares and settings.has_keyed_input else 1
        candidate_count = _count_candidates(inputs, id_paths, count, min(count * factor, _MAX_CANDIDATES))
        self._rounds = [
            [self._place(copy, copy.original.entry.partition) for copy in copies]
            for copies in copy_inputs(inputs, id_paths, candidate_count)
        ]
        self._groups = _find_groups(self._rounds[0])

    @property
    def last_round(self) -> Sequence[Copy]:
        """One copy of each record. These copies have the longest ids."""
        return self._rounds[-1]

    def choose_blocks(self) -> list[list[Copy]]:
        """Return up to ``count`` copies that are spread like the input, in the order in which they are to be written.

        The copies are divided into the smallest blocks that keep each group together.
        """
        groups = list(self._iter_groups())
        numbers = sorted(chain(*groups[: bisect_right(list(accumulate(map(len, groups))), self._count)]))
        copies = [self._rounds[round_index][index] for round_index, index in numbers]
        return [copies[start:end] for start, end in pairwise([0, *self._list_block_ends(numbers)])]

    def choose_bursts(self) -> list[list[Copy]]:
        """Return the copies of a backlog as one large burst and several small ones, in the order of their writing.

        No burst divides a group, so long groups leave fewer small bursts.
        """
        chosen = self._choose_copies()
        block_ends = self._list_block_ends(list(chosen))
        size = int(self._count * _SMALL_SHARE / _SMALL_BURST_COUNT)
        starts = [self._count - number * size for number in range(_SMALL_BURST_COUNT, 0, -1)]
        cuts = sorted({0, *(block_ends[bisect_left(block_ends, start)] for start in starts), self._count})
        copies = list(chosen.values())
        return [copies[start:end] for start, end in pairwise(cuts)]

    def _choose_copies(self) -> dict[CopyNumber, Copy]:
        copies = {
            CopyNumber(round_index, index): copy
            for round_index, round_copies in enumerate(self._rounds)
            for index, copy in enumerate(round_copies)
        }
        ((crowded, _),) = Counter(copy.record.entry.partition for copy in copies.values()).most_common(1)
        candidates = list(self._iter_groups())

        spread: list[CopyNumber] = []
        while len(spread) < self._count * _SPREAD_SHARE:
            spread += candidates.pop()

        for number in chain(*candidates):
            copies[number] = self._place(copies[number], crowded)

        def measure_share(group: Sequence[CopyNumber]) -> float:
            return sum(copies[number].record.entry.partition == crowded for number in group) / len(group)

        candidates.sort(key=measure_share, reverse=True)
        whole = list(spread)
        oversized: list[CopyNumber] = []
        for group in candidates:
            (whole if len(whole) + len(group) <= self._count else oversized).extend(group)
        return {number: copies[number] for number in sorted(islice(chain(whole, oversized), self._count))}

    def _iter_groups(self) -> Iterator[list[CopyNumber]]:
        for round_index in range(len(self._rounds)):
            for group in self._groups:
                yield [CopyNumber(round_index, index) for index in group]

    def _list_block_ends(self, numbers: Sequence[CopyNumber]) -> list[int]:
        """Return the lengths of the prefixes of these copies that divide no group."""
        leaders = {index: group[0] for group in self._groups for index in group}
        names = [(round_index, leaders[index]) for round_index, index in numbers]
        ends = {name: end for end, name in enumerate(names, start=1)}
        return [end for end, open_end in enumerate(accumulate(map(ends.__getitem__, names), max), 1) if end == open_end]

    def _place(self, copy: Copy, partition: int) -> Copy:
        """Return the copy in the partition of its key, or in ``partition`` if its key does not decide that."""
        topic, entry = copy.record
        index = choose_slot(entry.key, partition, self._settings) % self._partition_counts[topic]
        return copy._replace(record=copy.record._replace(entry=entry._replace(partition=index)))


def _count_candidates(inputs: Sequence[Input], id_paths: Collection[FragmentPath], needed: int, wanted: int) -> int:
    """Return how many copies to make: ``wanted``, or fewer if ids or memory would run out, but at least ``needed``."""
    while wanted > needed:
        try:
            check_inputs(inputs, id_paths, wanted)
        except CopyError:
            wanted = wanted * 3 // 4
        else:
            return wanted
    return needed


def _find_groups(copies: Sequence[Copy]) -> list[list[int]]:
    """Return the indexes of the copies in each group of a round. The groups are in the order of their first copies."""
    parents = list(range(len(copies)))

    def find_root(index: int) -> int:
        while parents[index] != index:
            parents[index] = parents[parents[index]]
            index = parents[index]
        return index

    first_indexes: dict[str | bytes, int] = {}
    for index, copy in enumerate(copies):
        for name in _list_names(copy):
            parents[find_root(index)] = find_root(first_indexes.setdefault(name, index))

    groups: dict[int, list[int]] = {}
    for index in range(len(copies)):
        groups.setdefault(find_root(index), []).append(index)
    return list(groups.values())


def _list_names(copy: Copy) -> list[str | bytes]:
    """Return the texts by which other copies may refer to this one: its key, and the ids that its original lacks."""
    new_texts, old_texts = ({text for _, text in iter_fragments(record.entry)} for record in copy)
    key = copy.record.entry.key
    return [*(new_texts - old_texts), *([key] if key else [])]
