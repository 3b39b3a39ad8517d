"""Finds the files into which a log was rotated. They are never opened, since the operator has not passed them."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from kafkaupgrade.facts.client_evidence import Period, is_later, sort_times

SEPARATION = timedelta(days=1)
"""Files that are this far apart belong to different collections. It exceeds any difference of time zones."""

_DATE = re.compile(r"(20\d\d)-?([01]\d)-?([0-3]\d)(?:[-_T]([0-2]\d))?")
_COMPRESSION = re.compile(r"\.(?:gz|bz2|xz|zst|lz4|zip|Z)$")
_ROTATION = re.compile(
    # A bare number after a dash or another number is more often that of a broker or a host.
    rf"(?:(?:_\d{{5}})?[._-]{_DATE.pattern}(?:[._T:-]?\d)*|(?<!\d)\.\d+|(?<=\.log)[_-]\d[\d.-]*|(?<=\.pcap)\d+)"
    r"(?=(?:\.(?:log|json|txt|out|pcap|pcapng))?$)"
)


def name_log(name: str | Path) -> Path:
    """Return the path that a file had before its rotation, which is the same for all its siblings."""
    path = Path(name)
    return path.parent.resolve() / _strip_rotation(path.name)


def _strip_rotation(name: str) -> str:
    return _ROTATION.sub("", _COMPRESSION.sub("", name), count=1)


def list_siblings(path: Path, passed: Collection[Path]) -> list[Path]:
    """Return the siblings that were not passed, in any compression. Raises ``OSError``."""
    passed_names = {_COMPRESSION.sub("", str(other)) for other in passed}
    # Kubernetes has links to its logs in another directory.
    places = [path, path.resolve()] if path.is_symlink() else [path]
    siblings = {
        sibling.resolve(): sibling
        for place in reversed(places)
        for sibling in place.parent.iterdir()
        if _strip_rotation(sibling.name) == _strip_rotation(place.name) and sibling.is_file()
    }
    return sorted(sibling for real, sibling in siblings.items() if _COMPRESSION.sub("", str(real)) not in passed_names)


def may_belong(sibling: Path, period: Period | None) -> bool:
    """Return whether a sibling may have requests of the collection with this period. Raises ``OSError``."""
    status = sibling.stat()
    if not status.st_size:
        return False
    if period is None:
        return True
    modified = datetime.fromtimestamp(status.st_mtime, UTC)
    named_end = _parse_end(sibling.name)
    # A later time is that of a copy.
    is_copy = named_end is not None and is_later(modified, period.end)
    *_, end = sort_times([named_end, None if is_copy else modified])
    return not is_later(period.start, end, by=SEPARATION)


def _parse_end(name: str) -> datetime | None:
    """Return the end of the hour or the day in a file's name."""
    if (rotation := _ROTATION.search(_COMPRESSION.sub("", name))) and (match := _DATE.search(rotation[0])):
        year, month, day, hour = match.groups()
        with suppress(ValueError):
            return datetime(int(year), int(month), int(day), int(hour or 23), tzinfo=UTC) + timedelta(hours=1)
    return None


def format_pattern(siblings: Sequence[Path]) -> str:
    """Return the shell's patterns for these siblings and their log."""
    patterns = []
    for sibling in siblings:
        stem, *_ = _ROTATION.split(_COMPRESSION.sub("", sibling.name))
        patterns.append(f"{shlex.quote(str(sibling.parent / stem))}*")
    return " ".join(dict.fromkeys(patterns))
