"""Reads the evidence about clients for a command, and shows the progress on a terminal."""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence

from kafkaproto.tools.runner import ToolError
from kafkaupgrade.facts.client_evidence import ClientEvidence
from kafkaupgrade.inspection.client_evidence.reading import ReadProgress, read_client_evidence, read_with_progress


def read_evidence(names: Sequence[str], release_version: str) -> ClientEvidence:
    """Return the evidence. Raises like ``read_client_evidence``."""
    if sys.stderr is None or not sys.stderr.isatty():
        return read_client_evidence(names, release_version)
    # These imports take as long as reading 100 MB.
    from kafkaproto.kraft.log_reading.progress import EVERY_S, SHOWN_AFTER_S
    from kafkaupgrade.commands.status_line import StatusLine

    line = StatusLine()
    next_update = time.monotonic() + SHOWN_AFTER_S

    def show(progress: ReadProgress) -> None:
        nonlocal next_update
        if time.monotonic() >= next_update:
            next_update = time.monotonic() + EVERY_S
            line.show_text(_format_progress(progress))

    try:
        return read_with_progress(names, release_version, show)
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
