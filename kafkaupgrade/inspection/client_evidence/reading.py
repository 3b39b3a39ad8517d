"""Reads each file in its own format."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from kafkaproto.captures.pcap_reader import is_capture
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.facts.client_evidence import ClientEvidence, EvidenceFile, list_rejected_versions
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.inspection.client_evidence.request_logs import read_request_log
from kafkaupgrade.inspection.client_evidence.sightings import Sightings
from kafkaupgrade.inspection.client_evidence.sources import Source, iter_sources


def read_client_evidence(paths: Iterable[str | Path] | str | Path, release_version: str) -> ClientEvidence:
    """Find the clients that this target will reject, in request logs and packet captures. ``-`` is stdin.

    Raises ``GoalError`` for an invalid target, and ``ToolError`` for a file that cannot be opened.
    """
    release = Goal(release_version=release_version).release
    assert release is not None
    names = [str(paths)] if isinstance(paths, str | Path) else list(dict.fromkeys(map(str, paths)))
    if not names:
        raise ToolError("expected at least one request log or packet capture")

    sightings = Sightings(list_rejected_versions(release))
    files = [_read_source(source, sightings) for name in names for source in iter_sources(name)]
    return ClientEvidence(release, sightings.list_clients(), tuple(files))


def _read_source(source: Source, sightings: Sightings) -> EvidenceFile:
    if is_capture(source.head):
        # A log needs neither the codec nor the packet parsers.
        from kafkaupgrade.inspection.client_evidence.captures import read_capture

        file = read_capture(source, sightings)
    else:
        file = read_request_log(source, sightings)
    return file._replace(gaps=(*source.damage, *file.gaps))
