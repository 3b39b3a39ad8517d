"""Finds the part of the inputs that reappears in an output, and so tells which input a record results from.

The text of that part in one input is its *mark*, such as an order id.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.parts import VALUE, PartPath, iter_parts, read_part
from mockcontroller.failure_points.delivery.model.sources import ACCEPTED_CALLS

_NUMBER = re.compile(r"-?[0-9.]+")
_SAMPLE_SIZE = 500
"""The number of output records that decide on a link."""
_ANYWHERE: PartPath = ()


class Link(NamedTuple):
    """Where an input has its mark, and where an output repeats it."""

    input_path: PartPath
    output_path: PartPath
    is_certain: bool = False
    """False if the match may be chance, as between the default numbers and a count. Such a link accuses nobody."""

    def read_marks(self, output: Entry) -> set[str]:
        """Return the texts of an output record that may be marks."""
        if self.output_path == _ANYWHERE:
            return {text for _, text in iter_parts(output) if not _NUMBER.fullmatch(text)}
        return read_part(output, self.output_path)


class InputIndex:
    """The inputs of one run by their marks. Without a link, it finds none.

    The lines of a caller have their own ``call_link``.
    """

    def __init__(self, link: Link | None, inputs: Sequence[Input], call_link: Link | None = None) -> None:
        self._links = list(filter(None, (link, call_link)))
        self.is_certain = bool(self._links) and all(each.is_certain for each in self._links)
        self.marked: set[Input] = set()
        """The inputs that have the linked part."""
        self._inputs_by_mark: dict[str, list[Input]] = defaultdict(list)
        for record in inputs:
            own_link = call_link if record.topic == ACCEPTED_CALLS else link
            for mark in () if own_link is None else read_part(record.entry, own_link.input_path):
                self._inputs_by_mark[mark].append(record)
                self.marked.add(record)

    def find_marks(self, output: Entry) -> frozenset[str]:
        """Return the marks that an output record has. A batch has several."""
        texts = (text for link in self._links for text in link.read_marks(output))
        return frozenset(text for text in texts if text in self._inputs_by_mark)

    def list_inputs(self, marks: Iterable[str]) -> tuple[Input, ...]:
        """Return the inputs with these marks. Equal inputs share one."""
        return tuple(dict.fromkeys(record for mark in sorted(marks) for record in self._inputs_by_mark[mark]))

    def find_origins(self, *outputs: Entry) -> tuple[Input, ...]:
        """Return the inputs whose marks these records have."""
        return self.list_inputs(set[str]().union(*map(self.find_marks, outputs)))


class _Match(NamedTuple):
    """An input's mark in the output record with that index."""

    output_index: int
    mark: str
    origin: Input


def find_link(inputs: Sequence[Input], outputs: Sequence[Entry]) -> Link | None:
    """Return the link that tells the most inputs apart, if any is plausible."""
    sample = outputs[:_SAMPLE_SIZE]
    candidates = {
        link._replace(is_certain=_is_certain(link, matches, sample, len(inputs))): matches
        for link, matches in _collect_matches(inputs, sample).items()
        if _is_plausible(matches, len(sample), len(inputs))
    }
    if not candidates:
        return None

    def rate(link: Link) -> tuple[object, ...]:
        origins = {match.origin for match in candidates[link]}
        is_text = not _are_numbers(candidates[link])
        return link.is_certain, len(origins), is_text, link.output_path != _ANYWHERE, _keeps_name(link)

    best_rating = max(map(rate, candidates))
    best_links = [link for link in candidates if rate(link) == best_rating]
    pairings = {frozenset((match.output_index, match.origin) for match in candidates[link]) for link in best_links}
    shortest = min(best_links, key=lambda link: (len(link.input_path) + len(link.output_path), repr(link)))
    # Equally good links contradict each other if a record also names another one, such as its predecessor.
    return shortest if len(pairings) == 1 else shortest._replace(is_certain=False)


def _collect_matches(inputs: Sequence[Input], outputs: Sequence[Entry]) -> dict[Link, set[_Match]]:
    places: dict[str, set[tuple[PartPath, int]]] = defaultdict(set)
    for index, output in enumerate(outputs):
        for path, text in iter_parts(output):
            places[text].add((path, index))
            # A number can occur anywhere by chance, so it must keep its place.
            if not _NUMBER.fullmatch(text):
                places[text].add((_ANYWHERE, index))

    origins: dict[tuple[PartPath, str], Input] = {}
    shared_parts = set()
    for record in inputs:
        for path, text in iter_parts(record.entry):
            if text in places and origins.setdefault((path, text), record).entry.value != record.entry.value:
                shared_parts.add((path, text))

    matches = defaultdict(set)
    for input_path, mark in origins.keys() - shared_parts:
        for output_path, index in places[mark]:
            matches[Link(input_path, output_path)].add(_Match(index, mark, origins[input_path, mark]))
    return matches


def _is_plausible(matches: Collection[_Match], output_count: int, input_count: int) -> bool:
    """Whether a link finds most inputs, or explains the output of a filter."""
    origin_count = len({match.origin for match in matches})
    if origin_count == output_count or _finds_most_inputs(matches, input_count):
        return True
    # A constant may equal one input, and counts repeat the same few numbers.
    may_be_chance = origin_count == 1 or _are_numbers(matches)
    return not may_be_chance and 2 * len({match.output_index for match in matches}) > output_count


def _is_certain(link: Link, matches: Collection[_Match], outputs: Sequence[Entry], input_count: int) -> bool:
    output_counts = Counter(match.origin for match in matches)
    finds_most = _finds_most_inputs(matches, input_count)
    is_even = len(set(output_counts.values())) == 1
    if not _are_numbers(matches):
        return finds_most or is_even
    if len({match.output_index for match in matches}) < len(outputs):
        return False
    finds_all = len(output_counts) == input_count
    if _keeps_name(link):
        # A new key, such as the number of a customer, matches some inputs several times and others never.
        return finds_all or (finds_most and is_even)
    return finds_all and _follows_input_order(matches, outputs)


def _finds_most_inputs(matches: Collection[_Match], input_count: int) -> bool:
    return 2 * len({match.origin for match in matches}) > min(input_count, _SAMPLE_SIZE)


def _are_numbers(matches: Collection[_Match]) -> bool:
    return all(_NUMBER.fullmatch(match.mark) for match in matches)


def _keeps_name(link: Link) -> bool:
    """Whether the mark stays the key, or stays in the same field. A number in a bare value may be computed."""
    return link.input_path == link.output_path != VALUE


def _follows_input_order(matches: Collection[_Match], outputs: Sequence[Entry]) -> bool:
    """Whether numbers come in the order of each input partition, and do not merely count up from 1."""
    offsets = defaultdict(list)
    marks = defaultdict(list)
    for index, mark, origin in sorted(matches, key=lambda match: match.output_index):
        partition = outputs[index].partition
        offsets[partition, origin.topic, origin.entry.partition].append(origin.entry.offset)
        marks[partition].append((len(mark), mark))
    has_one = any(match.mark == "1" for match in matches)
    counts_up = has_one and all(sequence == sorted(sequence) for sequence in marks.values())
    return not counts_up and all(sequence == sorted(sequence) for sequence in offsets.values())
