"""Removes the lines of a request log that need no parsing, since parsing takes about 100 s per GB.

At DEBUG, nearly every line is a request that the target accepts. At INFO, nearly every line repeats a known client.
Only a line that is recognized as one whole record of these kinds is removed. All other text is left to the parser.

The lines are divided with the methods of ``bytes``, which are several times as fast as a regular expression.
"""

from __future__ import annotations

import io
import re
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache

from kafkaupgrade.facts.client_evidence import ApiVersion, is_later
from kafkaupgrade.inspection.client_evidence.log_records import (
    RECORD_END,
    RECORD_HEADER,
    RECORD_START,
    find_quote,
    parse_time,
)
from kafkaupgrade.inspection.client_evidence.server_lines import EXCEPTION
from kafkaupgrade.inspection.client_evidence.sightings import NAME_FIELDS

REMOVAL_MARK = b"\0\n"
"""Replaces removed lines. Without it, a cut record and the end of a much later one could pass for one record."""

MAX_HELD_BYTES = 16 * 2**20
_OBJECT_BYTES = 300
"""A generous estimate of what Python needs to hold a line or a name, beyond its text."""

_MAX_OPENINGS = 10_000
_AFTER_CONNECTION = b"totalTimeMs"
_ID_END = slice(-24, None)
_ID_END_SINCE_4_0 = re.compile(rb'-\d++-\d++[\\"]')
_LONGEST_OPENING = b"': {'requestApiKey': 100, 'requestApiVersion': 10,"


class _Syntax:
    """The parts of a record, for one way to escape its quotes."""

    def __init__(self, quote: bytes) -> None:
        def compile_pattern(pattern: bytes) -> re.Pattern[bytes]:
            return re.compile(pattern.replace(b"'", re.escape(quote)))

        self.header = compile_pattern(
            rb"(?P<opening> ?\{'isForwarded': ?\w++, ?'requestHeader': ?\{"
            rb"'requestApiKey': ?(?P<key>\d{1,5}+), ?'requestApiVersion': ?(?P<version>\d{1,5}+),)"
            rb" ?'correlationId': ?-?\d++,(?P<client>[^}]*+)\}, ?'request':"
        )
        self.name = compile_pattern(rb"""'(?:%s)': ?'[^"]*""" % "|".join(NAME_FIELDS).encode())
        self.opening_size = len(_LONGEST_OPENING.replace(b"'", quote))
        """These first bytes of a header have the API key and the version, but not the correlation id."""
        self.response_key = b"'response':".replace(b"'", quote)
        self.connection_key = b"'connection':".replace(b"'", quote)
        self.principal_key = b"'principal':".replace(b"'", quote)
        self.inner_quote = b"\\" + quote


_find_syntax = lru_cache(maxsize=16)(_Syntax)


@dataclass(slots=True)
class _Series:
    """The requests with one API version, client id, principal and host."""

    names: set[bytes]
    """The topics and groups of the lines that were left to the parser."""
    latest_time: datetime | None = None
    latest_line: bytes = b""


class QuickSearch:
    """Reduces the blocks of one file. It holds back the latest line of each series, which has the client's time."""

    def __init__(self, rejected_versions: frozenset[ApiVersion]) -> None:
        self._rejected_versions = rejected_versions
        self._series: dict[tuple[bytes, ...], _Series] = {}
        self._held_bytes = 0
        self._accepted_openings: set[bytes] = set()

    @property
    def is_full(self) -> bool:
        """Whether it is time for `release_lines`."""
        return self._held_bytes > MAX_HELD_BYTES

    def release_lines(self) -> list[bytes]:
        """Return the lines that were held back, and forget all series."""
        lines = [series.latest_line for series in self._series.values() if series.latest_line]
        self._series = {}
        self._held_bytes = 0
        return lines

    def reduce(self, block: bytes) -> bytes:
        """Return what remains to be parsed."""
        first_start = block.find(RECORD_START)
        # Binary data has few line breaks, and would pass for the prefix of a record.
        if first_start < 0 or b"\0" in block:
            return block
        syntax = _find_syntax(find_quote(block, first_start))
        lines = self._drop_accepted(syntax, block)
        rest = self._drop_repeated(syntax, lines)
        has_dropped_error = block.rfind(EXCEPTION) >= 0 and block.count(EXCEPTION) != rest.count(EXCEPTION)
        return block if has_dropped_error else rest

    def _drop_accepted(self, syntax: _Syntax, block: bytes) -> list[bytes]:
        """Return the lines without the accepted requests, if those have as many starts and ends as headers."""
        lines = io.BytesIO(block).readlines()
        openings = self._accepted_openings
        if not openings:
            return lines
        opening = slice(syntax.opening_size)
        kept_lines: list[bytes] = []
        heads, id_ends, tails = [], [], []
        for line in lines:
            # Each search comes from the far end, so no further record can lie between the head and the tail.
            head, _, record = line.rpartition(RECORD_HEADER)
            messages, _, tail = record.partition(_AFTER_CONNECTION)
            if tail and messages[opening] in openings:
                heads.append(head)
                id_ends.append(messages[_ID_END])
                tails.append(tail)
                if not kept_lines or kept_lines[-1] is not REMOVAL_MARK:
                    kept_lines.append(REMOVAL_MARK)
            else:
                kept_lines.append(line)

        head_text = b"".join(heads)
        do_counts_agree = head_text.count(RECORD_START) == b"".join(tails).count(RECORD_END) == len(heads)
        has_earlier_record = RECORD_HEADER in head_text or RECORD_END in head_text
        # From 4.0 on, an accepted request names the client of an error.
        is_before_4_0 = _ID_END_SINCE_4_0.search(b"".join(id_ends)) is None
        return kept_lines if do_counts_agree and is_before_4_0 and not has_earlier_record else lines

    def _drop_repeated(self, syntax: _Syntax, lines: list[bytes]) -> bytes:
        """Drop the lines that repeat a series, unless one has parts of two records."""
        kept_lines = [REMOVAL_MARK if self._hold_back(syntax, line) else line for line in lines]
        text, rest = b"".join(lines), b"".join(kept_lines)
        counts = {text.count(mark) - rest.count(mark) for mark in (RECORD_HEADER, RECORD_END)}
        if counts == {kept_lines.count(REMOVAL_MARK) - lines.count(REMOVAL_MARK)}:
            return rest
        for series in self._series.values():
            series.names.clear()
        return text

    def _hold_back(self, syntax: _Syntax, line: bytes) -> bool:
        """Return whether the line is a whole record that shows nothing new but its time."""
        prefix, _, record = line.partition(RECORD_START)
        header = syntax.header.match(record)
        if header is None:
            return False
        fields, _, trailer = record.rpartition(RECORD_END)
        messages, _, figures = fields.rpartition(_AFTER_CONNECTION)
        bodies, _, connection = messages.rpartition(syntax.connection_key)
        request, _, _ = bodies[header.end() :].partition(syntax.response_key)
        _, has_principal, principal = figures.rpartition(syntax.principal_key)
        if not request or not has_principal or request.find(syntax.inner_quote) >= 0:
            return False

        hosts, _, port_and_index = connection.rpartition(b":")
        is_before_4_0 = port_and_index.count(b"-") == 1
        key = (header["opening"], header["client"], principal, hosts if is_before_4_0 else connection)
        series = self._series.get(key)
        if series is None:
            series = self._series[key] = _Series(set())
            self._learn_opening(header, syntax)
        # A request without these fields may have its names in others.
        names = syntax.name.findall(request) or [request]
        if not series.names.issuperset(names):
            series.names.update(names)
            self._held_bytes += len(line) + _OBJECT_BYTES * len(names)
            return False

        time = parse_time(prefix) or parse_time(trailer)
        if is_later(time, series.latest_time):
            self._held_bytes += len(line) - len(series.latest_line)
            series.latest_time = time
            series.latest_line = line
        return True

    def _learn_opening(self, header: re.Match[bytes], syntax: _Syntax) -> None:
        is_accepted = (int(header["key"]), int(header["version"])) not in self._rejected_versions
        start = header.string.index(RECORD_HEADER) + len(RECORD_HEADER)
        end = start + syntax.opening_size
        if is_accepted and header.end("opening") <= end and len(self._accepted_openings) < _MAX_OPENINGS:
            self._accepted_openings.add(header.string[start:end])
