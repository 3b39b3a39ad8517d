"""Reads each file in its own format."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

from kafkaproto.captures.pcap_reader import is_capture
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.facts.client_evidence import ClientEvidence, list_rejected_versions
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.inspection.client_evidence.file_sets import Reading, judge_files
from kafkaupgrade.inspection.client_evidence.rejections import Rejections
from kafkaupgrade.inspection.client_evidence.request_logs import read_request_log
from kafkaupgrade.inspection.client_evidence.sightings import Sightings
from kafkaupgrade.inspection.client_evidence.sources import STDIN, Source, iter_sources, watch_source


class ReadProgress(NamedTuple):
    """How much has been read of the file with this number. The bytes are uncompressed."""

    number: int
    file_count: int
    name: str
    size: int | None
    read_bytes: int = 0


def read_client_evidence(paths: Iterable[str | Path] | str | Path, release_version: str) -> ClientEvidence:
    """Find the clients that this target will reject, in request logs and packet captures. ``-`` is stdin.

    Raises ``GoalError`` for an invalid target, and ``ToolError`` for a file that cannot be opened.
    """
    return read_with_progress(paths, release_version, None)


def read_with_progress(
    paths: Iterable[str | Path] | str | Path, release_version: str, on_progress: Callable[[ReadProgress], None] | None
) -> ClientEvidence:
    """Do the same as `read_client_evidence`, and report the progress after each read."""
    release = Goal(release_version=release_version).release
    assert release is not None
    names = [str(paths)] if isinstance(paths, str | Path) else list(dict.fromkeys(map(str, paths)))
    if not names:
        raise ToolError("expected at least one request log or packet capture")

    sightings = Sightings(list_rejected_versions(release))
    rejections = Rejections(sightings)
    readings = []
    for number, name in enumerate(names, start=1):
        for source in iter_sources(name):
            progress = ReadProgress(number, len(names), source.name, source.size)
            readings.append(_read_source(_watch(source, progress, on_progress), sightings, rejections))
    rejections.release_errors()
    regular_files = {Path(name) for name in names if name != STDIN and Path(name).is_file()}
    return ClientEvidence(release, sightings.list_clients(), judge_files(readings, regular_files))


def _watch(source: Source, start: ReadProgress, on_progress: Callable[[ReadProgress], None] | None) -> Source:
    if on_progress is None:
        return source
    return watch_source(source, lambda read_bytes: on_progress(start._replace(read_bytes=read_bytes)))


def _read_source(source: Source, sightings: Sightings, rejections: Rejections) -> Reading:
    if is_capture(source.head):
        # A log needs neither the codec nor the packet parsers.
        from kafkaupgrade.inspection.client_evidence.captures import read_capture

        reading = Reading(read_capture(source, sightings))
    else:
        reading = read_request_log(source, sightings, rejections)
    reading.file = reading.file._replace(gaps=(*source.damage, *reading.file.gaps))
    return reading
