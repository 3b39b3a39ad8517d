"""Reads the evidence about clients for a command, and shows the progress on a terminal."""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.tools.runner import ToolError
from kafkaproto.tools.status_line import StatusLine
from kafkaupgrade.facts.client_evidence import ClientEvidence
from kafkaupgrade.inspection.client_evidence.reading import ReadProgress, read_with_progress


def read_evidence(names: Sequence[str], release_version: str) -> ClientEvidence:
    """Return the evidence. Raises like ``read_client_evidence``."""
    line = StatusLine()
    try:
        return read_with_progress(names, release_version, line.follow(_format_progress) if line.is_terminal else None)
    finally:
        line.erase()


def read_evidence_option(names: Sequence[str], release_version: str | None) -> ClientEvidence:
    """Read the files of ``--client-evidence``, and name that option in any error."""
    if release_version is None:
        raise ToolError("--client-evidence needs --release-version")
    try:
        return read_evidence(names, release_version)
    except ToolError as error:
        raise ToolError(f"--client-evidence {error}") from None


def _format_progress(progress: ReadProgress) -> str:
    size = "" if progress.size is None else f" of {progress.size / 10**6:,.0f}"
    amount = f"{progress.read_bytes / 10**6:,.0f}{size} MB"
    return f"Reading file {progress.number} of {progress.file_count}, {amount}: {progress.name}"
