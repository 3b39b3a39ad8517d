"""Accounts for the text of a broker's log: each request is judged, or the log gets a gap."""

from __future__ import annotations

from datetime import datetime

from kafkaupgrade.facts.client_evidence import EvidenceFile, EvidenceKind, Period, is_later
from kafkaupgrade.inspection.client_evidence.file_sets import Reading
from kafkaupgrade.inspection.client_evidence.line_breaks import compile_phrase
from kafkaupgrade.inspection.client_evidence.log_blocks import (
    find_layout_start,
    find_next_start,
    find_previous_start,
    is_utf16,
    iter_blocks,
)
from kafkaupgrade.inspection.client_evidence.log_records import (
    RECORD_START,
    find_end,
    find_time,
    parse_record,
    parse_time,
)
from kafkaupgrade.inspection.client_evidence.nul_runs import NulSearch
from kafkaupgrade.inspection.client_evidence.quick_search import REMOVAL_MARK, QuickSearch
from kafkaupgrade.inspection.client_evidence.record_fragments import (
    LAST_FIELDS,
    has_fragment,
    is_mixed,
    select_missing_fields,
)
from kafkaupgrade.inspection.client_evidence.rejections import Rejections
from kafkaupgrade.inspection.client_evidence.server_lines import BROKER_MARK, ServerLines
from kafkaupgrade.inspection.client_evidence.sightings import Sighting, Sightings
from kafkaupgrade.inspection.client_evidence.sources import Source
from kafkaupgrade.inspection.client_evidence.stray_bytes import StrayByteSearch

_UNREADABLE = "some of its requests are cut off in or before their headers, or have another format"
_NUL_RUN = "NUL bytes may have replaced a part of its text, as after a crash of its host; pass a log of another period"
_LEADING_NUL_RUN = "its beginning, which has only NUL bytes, as after copytruncate or a crash of its host"
_UNKNOWN_RELEASE = "its requests lack their connections, so it may be from Kafka 4, which logs no rejected request"
_MAX_STACK_TRACE_BYTES = 2**15
_BROKEN_START = compile_phrase(RECORD_START)
_BINARY_BYTES = (b"\x00", b"\x01", b"\x02")
"""Any compressed or encrypted file soon has one of these."""


def read_request_log(source: Source, sightings: Sightings, rejections: Rejections) -> Reading:
    """Add the rejected requests of a log to the sightings, and return what the log covers."""
    reader = _LogReader(sightings, rejections, StrayByteSearch(is_utf16=is_utf16(source)))
    for block in iter_blocks(source):
        reader.read_block(block)
    return reader.finish(source.name)


def _cut_record(text: bytes, start: int) -> tuple[bytes, bytes]:
    """Return the text from this start to the next, and what the layout has written before it."""
    return text[start : find_next_start(text, start)], text[find_layout_start(text, start) : start]


class _LogReader:
    """The state of one file, between its blocks."""

    def __init__(self, sightings: Sightings, rejections: Rejections, stray_search: StrayByteSearch) -> None:
        self._sightings = sightings
        self._rejections = rejections
        self._search = QuickSearch(sightings.rejected_versions)
        self._server_lines = ServerLines(self._add_error)
        self._nul_search = NulSearch()
        self._stray_search = stray_search
        self._kind: EvidenceKind | None = None
        self._period: Period | None = None
        self._period_of_lines: Period | None = None
        self._is_readable = True
        self._is_text = True
        self._has_nul_in_block = False
        self._is_record_open = False
        self._awaited_fields = frozenset[bytes]()
        """The last fields that the open record lacks. It stays open if a line break splits the name of its last one."""
        self._has_server_lines = False
        self._omits_rejections = False
        self._shows_release = False

    def read_block(self, block: bytes) -> None:
        """Judge the records of a block, and read the text between them."""
        self._has_nul_in_block = b"\0" in block
        self._nul_search.read(block)
        self._stray_search.read(block)
        self._parse(_BROKEN_START.sub(RECORD_START, self._search.reduce(block)))
        last_start = find_previous_start(block, len(block))
        if last_start >= 0:
            # The quick search may remove the records that give the period.
            for start in (block.find(RECORD_START), last_start):
                self._extend_period(find_time(*_cut_record(block, start)))
        else:
            self._is_text &= not any(byte in block for byte in _BINARY_BYTES)
            last_times = map(parse_time, reversed(block[-_MAX_STACK_TRACE_BYTES:].splitlines()))
            times = (parse_time(block[:_MAX_STACK_TRACE_BYTES]), next(filter(None, last_times), None))
            self._period_of_lines = Period.around([*(self._period_of_lines or ()), *times])
        if self._search.is_full:
            self._judge_held_lines()

    def finish(self, name: str) -> Reading:
        """Read what was held back, and return the result."""
        self._judge_held_lines()
        self._server_lines.read(b"", is_last=True)
        gaps = self._server_lines.gaps | (set() if self._is_readable else {_UNREADABLE})
        if self._nul_search.has_run_after_text:
            gaps.add(_NUL_RUN)
        if self._stray_search.gap is not None:
            gaps.add(self._stray_search.gap)
        may_omit_rejections = self._kind is EvidenceKind.REQUEST_LOG and not self._shows_release
        if may_omit_rejections and self._sightings.rejected_versions and not self._has_server_lines:
            gaps.add(_UNKNOWN_RELEASE)
        period = self._period
        if self._kind is not EvidenceKind.REQUEST_LOG:
            period = Period.around([*(period or ()), *(self._period_of_lines or ())])
        omission = _LEADING_NUL_RUN if self._nul_search.has_leading_run else None
        return Reading(
            EvidenceFile(name, self._kind, period, tuple(sorted(gaps)), omission),
            is_text=self._is_text,
            has_server_lines=self._has_server_lines,
            omits_rejections=self._omits_rejections,
        )

    def _judge_held_lines(self) -> None:
        for line in self._search.release_lines():
            self._judge_record(line, line.find(RECORD_START))

    def _parse(self, text: bytes) -> None:
        if not text:
            return
        start = find_next_start(text, -1)
        # A record that is longer than a block goes on here.
        continuation, rest = self._split_at_removal(text[:start])
        self._is_readable &= not has_fragment(continuation, self._awaited_fields)
        other_parts = [self._take_other_text(continuation), self._take_text_after_removal(rest)]
        while start < len(text):
            limit = self._judge_record(text, start)
            record, rest = self._split_at_removal(text[start:limit])
            self._is_readable &= not is_mixed(record)
            self._is_record_open = True
            self._awaited_fields = LAST_FIELDS
            other_parts += [self._take_other_text(record), self._take_text_after_removal(rest)]
            start = limit
        self._server_lines.read(b"".join(other_parts))

    def _split_at_removal(self, text: bytes) -> tuple[bytes, bytes]:
        """Return the text before the first record that the quick search has removed, and the rest."""
        if self._has_nul_in_block:
            # The quick search leaves such a block alone, so what looks like its mark is from the file.
            return text, b""
        before, mark, after = text.partition(REMOVAL_MARK)
        return before, mark + after

    def _take_text_after_removal(self, text: bytes) -> bytes:
        """Return it without the marks. It follows a whole record, so it cannot continue an earlier one."""
        if not text:
            return text
        self._close_record()
        text = text.replace(REMOVAL_MARK, b"")
        self._is_readable &= not has_fragment(text, self._awaited_fields)
        return self._take_other_text(text)

    def _close_record(self) -> None:
        self._is_record_open = False
        self._awaited_fields = frozenset()

    def _take_other_text(self, text: bytes) -> bytes:
        """Return the part that may be outside a record, and note whether it is from the server log."""
        other_text = text
        if self._is_record_open and (end := find_end(text)) is not None:
            self._close_record()
            # Other lines may lie between the parts of a split record.
            first_break = text.find(b"\n", 0, end)
            other_text = text[end if first_break < 0 else first_break :]
            text = text[end:]
        elif self._awaited_fields:
            self._awaited_fields = select_missing_fields(text, self._awaited_fields)
        # A response may have the names of all loggers.
        if not self._is_record_open and not self._has_server_lines:
            self._has_server_lines = BROKER_MARK.search(text) is not None
        return other_text

    def _judge_record(self, text: bytes, start: int) -> int:
        """Judge the record that starts here, and return the start of the next."""
        record, prefix = _cut_record(text, start)
        limit = start + len(record)
        sighting = parse_record(record, prefix)
        if sighting is None:
            self._is_readable = False
            return limit
        self._kind = EvidenceKind.REQUEST_LOG
        self._extend_period(sighting.time)
        is_rejected = sighting.api_version in self._sightings.rejected_versions
        self._shows_release |= is_rejected or sighting.host is not None or sighting.principal is not None
        if is_rejected:
            self._sightings.add(sighting)
        elif sighting.connection_id is not None and self._sightings.rejected_versions:
            self._omits_rejections = True
            self._rejections.add_served(sighting)
        return limit

    def _add_error(self, error: Sighting) -> None:
        self._kind = self._kind or EvidenceKind.SERVER_LOG
        self._has_server_lines = True
        self._extend_period(error.time)
        if error.api_version in self._sightings.rejected_versions:
            self._rejections.add_error(error)

    def _extend_period(self, time: datetime | None) -> None:
        if time is None:
            return
        start, end = self._period or (time, time)
        self._period = Period(time if is_later(start, time) else start, time if is_later(time, end) else end)
