"""Finds the fragment of the inputs that reappears in an output, which shows the input that each record results from.

The text of that fragment in one input is the input's *id*, such as an order number. The *link* of an output says where
the id is in an input record, and where it is in an output record.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from typing import NamedTuple

from everyfault.application.model.binary_texts import resembles_code
from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fragments import (
    VALUE,
    FragmentPath,
    collect_plain_words,
    decode_text,
    is_sized,
    iter_candidates,
    iter_fragments,
    list_fragments,
)

ANYWHERE: FragmentPath = ()
"""The path of an id that has no fixed place in an output record, as in a batch that is plain text."""

_NUMBER = re.compile(r"-?[0-9.]+")
_SMALL_NUMBER = re.compile(r"-?[0-9]{0,3}(\.[0-9.]*)?")
_SAMPLE_SIZE = 500
"""The number of output records that are examined to choose a link."""
_MAX_INPUT_WORDS = 64
"""How many words of each text in an input may be the id. The limit bounds the work, and an id rarely comes later."""


class Link(NamedTuple):
    """Where an input has its id, and where an output repeats that id."""

    input_path: FragmentPath
    output_path: FragmentPath
    is_certain: bool = False
    """False if inputs and outputs may match only by chance. No verdict depends on such an uncertain link.

    For example, the default input is the numbers 1 to 20, and an output that counts records has those numbers too.
    """
    words: frozenset[str] = frozenset()
    """The plain words in the values of inputs and outputs. A record with another word may be an error message."""
    names_others: bool = False
    """Whether a record can also name an input from which it does not result, as a refund names its payment."""
    max_fragment_count: int = 0
    """The most fragments that an output record has. A record with more may be a merger of several usual ones."""


class _Match(NamedTuple):
    """An input's id in an output record. ``position`` orders the ids within that record."""

    output_index: int
    position: int
    id: str
    origin: Input


def may_occur_by_chance(text: str) -> bool:
    """Return whether a text is a small number, which can just as well be a count, an offset or an amount."""
    return _SMALL_NUMBER.fullmatch(text) is not None


def find_link(inputs: Sequence[Input], outputs: Sequence[Entry]) -> Link | None:
    """Return the plausible link that distinguishes the most inputs, or ``None`` if no link is plausible.

    A certain link is preferred to any uncertain one.
    """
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
        is_text = not all(_NUMBER.fullmatch(match.id) for match in candidates[link])
        # A fragment outside the compared text, such as a header, may rightly be absent from a retry.
        is_compared = all(match.id in sample[match.output_index].text for match in candidates[link])
        # In a binary record, only a sized text is known to include no byte of another field. Such a text has no name,
        # so its form must show whether it is the record's own id.
        is_whole = is_compared and is_sized(link.input_path)
        is_code = is_whole and all(resembles_code(match.id) for match in candidates[link])
        is_distinctive = is_text or (is_whole and not _are_small_numbers(candidates[link]))
        # An id of another length is more likely a text that one record has at the same place by chance.
        has_one_length = is_whole and len({len(match.id) for match in candidates[link]}) == 1
        id_rating = is_distinctive, is_compared, is_whole, is_code, has_one_length
        place_rating = link.output_path != ANYWHERE, is_sized(link.output_path), _keeps_name(link)
        return link.is_certain, len(origins), id_rating, place_rating

    best_rating = max(map(rate, candidates))
    best_links = [link for link in candidates if rate(link) == best_rating]
    pairings = {frozenset((match.output_index, match.origin) for match in candidates[link]) for link in best_links}
    paths = list(dict.fromkeys(link.input_path for link in candidates))

    def rank(link: Link) -> tuple[object, ...]:
        # A record's own id usually comes before other unique fields, such as a name or a time.
        position = paths.index(link.input_path)
        # A sized text has several places. The first is the one by its form, which also suits a longer id.
        output_position = min(match.position for match in candidates[link]) if is_sized(link.output_path) else 0
        return len(link.input_path) + len(link.output_path), position, output_position, repr(link)

    shortest = min(best_links, key=rank)
    entries = [*outputs, *(record.entry for record in inputs)]
    words = frozenset(word for entry in entries for word in collect_plain_words(decode_text(entry.value or b"")))
    names_others = _names_other_inputs(shortest, candidates[shortest], sample)
    size = max(len(list(iter_fragments(output))) for output in sample)
    # Equally good links contradict each other if a record also names another input, such as its predecessor.
    is_certain = shortest.is_certain and len(pairings) == 1
    return shortest._replace(is_certain=is_certain, words=words, names_others=names_others, max_fragment_count=size)


def is_contradicted(link: Link, inputs: Sequence[Input], outputs: Sequence[Entry]) -> bool:
    """Return whether an output disproves a link: some input ids are absent, and other numbers are at the link's path.

    The numbers in the output are then probably computed, and equal some ids only by chance.
    """
    ids = {text for record in inputs for text in list_fragments(record.entry, link.input_path)}
    texts = {text for entry in outputs for text in list_fragments(entry, link.output_path)}
    return not ids <= texts and any(map(_NUMBER.fullmatch, texts - ids))


def _collect_matches(inputs: Sequence[Input], outputs: Sequence[Entry]) -> dict[Link, set[_Match]]:
    """Return the matches of each possible link, in the order in which the inputs have the matched fragments."""
    places: dict[str, dict[tuple[FragmentPath, int], int]] = defaultdict(dict)
    for index, fragments in enumerate(iter_candidates(outputs)):
        for position, (path, text) in enumerate(fragments):
            places[text].setdefault((path, index), position)
            if not may_occur_by_chance(text):
                places[text].setdefault((ANYWHERE, index), position)

    origins: dict[tuple[FragmentPath, str], Input] = {}
    shared_fragments = set()
    entries = [record.entry for record in inputs]
    for record, fragments in zip(inputs, iter_candidates(entries, _MAX_INPUT_WORDS), strict=True):
        for path, text in fragments:
            if text in places and origins.setdefault((path, text), record).entry.value != record.entry.value:
                shared_fragments.add((path, text))

    matches = defaultdict(set)
    for input_path, text in [fragment for fragment in origins if fragment not in shared_fragments]:
        for (output_path, index), position in places[text].items():
            matches[Link(input_path, output_path)].add(_Match(index, position, text, origins[input_path, text]))
    return matches


def _names_other_inputs(link: Link, matches: Collection[_Match], outputs: Sequence[Entry]) -> bool:
    """Return whether any output record contains an input's id that is not among the ids at the link's path."""
    ids = {match.id for match in matches if not may_occur_by_chance(match.id)}
    return link.output_path != ANYWHERE and any(
        ids.intersection(text for _, text in iter_fragments(output)).difference(
            list_fragments(output, link.output_path)
        )
        for output in outputs
    )


def _is_plausible(matches: Collection[_Match], output_count: int, input_count: int) -> bool:
    """Return whether a candidate link finds most inputs, or explains the output of an application that drops inputs."""
    origin_count = len({match.origin for match in matches})
    if origin_count == output_count or _finds_most_inputs(matches, input_count):
        return True
    # A match may be chance: a constant in the output may equal one input, and counts repeat the same few numbers.
    may_be_chance = origin_count == 1 or _are_small_numbers(matches)
    # Half of the records suffice, since each item of a bulk request follows an action line.
    return not may_be_chance and 2 * len({match.output_index for match in matches}) >= output_count


def _is_certain(link: Link, matches: Collection[_Match], outputs: Sequence[Entry], input_count: int) -> bool:
    output_counts = Counter(match.origin for match in matches)
    finds_most = _finds_most_inputs(matches, input_count)
    is_even = len(set(output_counts.values())) == 1
    if not _are_small_numbers(matches):
        return finds_most or is_even
    if len({match.output_index for match in matches}) < len(outputs):
        return False
    finds_all = len(output_counts) == input_count
    if _keeps_name(link):
        # If the application gives records a new key, such as a customer number, that key matches some inputs several
        # times and others never.
        return finds_all or (finds_most and is_even)
    return finds_all and _follows_input_order(matches, outputs)


def _finds_most_inputs(matches: Collection[_Match], input_count: int) -> bool:
    return 2 * len({match.origin for match in matches}) > min(input_count, _SAMPLE_SIZE)


def _are_small_numbers(matches: Collection[_Match]) -> bool:
    """Return whether all matched ids are numbers and at least one is small, so that they could be counts."""
    ids = {match.id for match in matches}
    return all(map(_NUMBER.fullmatch, ids)) and any(map(may_occur_by_chance, ids))


def _keeps_name(link: Link) -> bool:
    """Return whether the id has the same path in the input and in the output, such as the key or one JSON field.

    The whole value does not count as such a path, since a number that is the whole value may be computed.
    """
    return link.input_path == link.output_path != VALUE


def _follows_input_order(matches: Collection[_Match], outputs: Sequence[Entry]) -> bool:
    """Return whether the matched numbers appear in the output in the order of each input partition.

    Numbers that merely ascend from 1 give False, since a counter would produce them too.
    """
    offsets = defaultdict(list)
    numbers = defaultdict(list)
    for index, _, text, origin in sorted(matches, key=lambda match: (match.output_index, match.position)):
        partition = outputs[index].partition
        offsets[partition, origin.topic, origin.entry.partition].append(origin.entry.offset)
        numbers[partition].append((len(text), text))
    has_one = any(match.id == "1" for match in matches)
    counts_up = has_one and all(sequence == sorted(sequence) for sequence in numbers.values())
    return not counts_up and all(sequence == sorted(sequence) for sequence in offsets.values())
