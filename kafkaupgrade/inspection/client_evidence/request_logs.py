"""Finds the rejected requests in a broker's request log.

At DEBUG, a log has gigabytes of other requests. So one regular expression searches whole blocks for the rejected API
versions, and only those records are parsed. The first and the last record of each block give the period, and show
whether records can be read at all.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from kafkaupgrade.facts.client_evidence import ApiVersion, EvidenceFile, EvidenceKind, Period
from kafkaupgrade.inspection.client_evidence.log_blocks import (
    MAX_LAYOUT_BYTES,
    find_layout_start,
    find_next_start,
    find_previous_start,
    iter_blocks,
)
from kafkaupgrade.inspection.client_evidence.log_records import RECORD_END, RECORD_START, parse_record, parse_time
from kafkaupgrade.inspection.client_evidence.sightings import Sighting, Sightings
from kafkaupgrade.inspection.client_evidence.sources import Source

_MAX_JOURNAL_ENTRY_BYTES = 16_384
"""Without ``--all``, each entry in journalctl's JSON has its message within this many bytes."""

_NO_REQUEST = (
    "it is no packet capture, and has no logged request; if the logger was at INFO, set DEBUG for a moment to show "
    "that it writes there"
)
_UNREADABLE = "some of its requests are cut off before the end of their headers, or have another format"
_SUPPRESSION = re.compile(rb"Suppressed \d+ messages from")
_SUPPRESSED = "journald has dropped messages beyond its rate limit"
_NULL_MESSAGE = re.compile(rb'MESSAGE" ?: ?null')
_OMITTED = "journalctl has left out long messages; export them again with --all"


def read_request_log(source: Source, sightings: Sightings) -> EvidenceFile:
    """Add the rejected requests of a log to the sightings, and return what the log covers."""
    rejected_header = _compile_search(sightings.rejected_versions)
    period = None
    has_requests = False
    gaps: set[str] = set()
    for block in iter_blocks(source):
        gaps.update(_find_losses_of_journal(block))
        for start in _find_records(block, rejected_header):
            sighting = None if start is None else _read_record(block, start)
            if sighting is None:
                gaps.add(_UNREADABLE)
                continue
            has_requests = True
            if period is None or sighting.time not in period:
                period = Period.around([*(period or ()), sighting.time])
            if sighting.api_version in sightings.rejected_versions:
                sightings.add(sighting)

    if not has_requests and not gaps and not source.damage:
        gaps.add(_NO_REQUEST)
    return EvidenceFile(source.name, EvidenceKind.REQUEST_LOG if has_requests else None, period, tuple(sorted(gaps)))


def _find_losses_of_journal(block: bytes) -> Iterator[str]:
    """Yield the reasons why journald's output lacks messages."""
    # This backward search takes a third of the time of the regular expression, or of a forward search.
    if block.rfind(b" messages from") >= 0 and _SUPPRESSION.search(block):
        yield _SUPPRESSED
    if b'"MESSAGE"' in block[:_MAX_JOURNAL_ENTRY_BYTES] and _NULL_MESSAGE.search(block):
        yield _OMITTED


def _compile_search(rejected_versions: frozenset[ApiVersion]) -> re.Pattern[bytes] | None:
    """Match the header of a rejected request, however its quotes are escaped."""
    if not rejected_versions:
        return None
    versions_by_key: dict[int, list[str]] = {}
    for api_key, version in sorted(rejected_versions):
        versions_by_key.setdefault(api_key, []).append(str(version))
    quote = r'[\\"]+'
    choices = [
        f"{api_key}, ?{quote}requestApiVersion{quote}: ?(?:{'|'.join(versions)})"
        for api_key, versions in versions_by_key.items()
    ]
    # This is the end of requestApiKey. The search is fastest if its first letter is rare.
    return re.compile(f"Key{quote}: ?(?:{'|'.join(choices)}),".encode())


def _find_records(block: bytes, rejected_header: re.Pattern[bytes] | None) -> Iterator[int | None]:
    """Yield the starts of the first record, of those that may be rejected, and of the last.

    ``None`` stands for a rejected header on a line that is no record.
    """
    first_start = block.find(RECORD_START)
    if first_start >= 0:
        yield first_start
    position = 0
    while rejected_header is not None and (match := rejected_header.search(block, position)):
        # A match in a client's own text only makes its record be parsed, by which it is judged.
        start = find_previous_start(block, match.start())
        is_in_record = start >= 0 and block.find(b"\n", start, match.start()) < 0
        yield start if is_in_record else None
        position = find_next_start(block, match.end())
    if first_start >= 0:
        yield find_previous_start(block, len(block))


def _read_record(block: bytes, start: int) -> Sighting | None:
    limit = find_next_start(block, start)
    end = block.rfind(RECORD_END, start, limit)
    if end < 0:
        end = limit
    time = parse_time(block[find_layout_start(block, start) : start])
    if time is None:
        trailer, _, _ = block[end : min(end + MAX_LAYOUT_BYTES, limit)].partition(b"\n")
        time = parse_time(trailer)
    return parse_record(block[start + len(RECORD_START) : end], time)
