"""Finds the files into which a log was rotated. They are never opened, since the operator has not passed them."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from kafkaupgrade.facts.client_evidence import Period, is_later, sort_times

REQUEST_LOG = "kafka-request.log"
SERVER_LOG = "server.log"

_SEPARATION = timedelta(days=1)
"""Files that are this far apart belong to different collections. It exceeds any difference of time zones."""

_DATE = re.compile(r"(20\d\d)-?([01]\d)-?([0-3]\d)(?:[-_T]([0-2]\d))?")
_COMPRESSION = re.compile(r"\.(?:gz|bz2|xz|zst|lz4|zip|Z)$")
_ROTATION = re.compile(
    # A bare number after a dash or another number is more often that of a broker or a host.
    rf"(?:(?:_\d{{5}})?[._-]{_DATE.pattern}(?:[._T:-]?\d)*|(?<!\d)\.\d+|(?<=\.log)[_-]\d[\d.-]*|(?<=\.pcap)\d+)"
    r"(?=(?:\.(?:log|json|txt|out|pcap|pcapng))?$)"
)


def name_logs(names: Sequence[str]) -> list[Path]:
    """Return the path that each file had before its rotation, which is the same for all its siblings."""
    paths = [path.parent.resolve() / _strip_compression(path.name) for path in map(Path, names)]
    passed = set(paths)
    return [_name_log(path, passed) for path in paths]


def _name_log(path: Path, passed: Collection[Path]) -> Path:
    """Take a number for a rotation only where it cannot be that of a broker, since siblings complete each other."""
    log = path.parent / _strip_rotation(path.name)
    rotation = _ROTATION.search(path.name)
    is_dated = rotation is not None and _DATE.search(rotation[0]) is not None
    is_counted = path.stem == log.name and (bool(log.suffix) or log in passed)
    return log if is_dated or is_counted else path


def _find_own_log(path: Path) -> Path | None:
    """Return the log with one of Kafka's own names, if this file has that name with a number in it."""
    names = (name for name in (REQUEST_LOG, SERVER_LOG) if _has_number_within(path.name, Path(name)))
    return next((path.parent / name for name in names), None)


def _has_number_within(name: str, log: Path) -> bool:
    pattern = rf"{re.escape(log.stem)}[._-]\d[\d._-]*{re.escape(log.suffix)}"
    return re.fullmatch(pattern, _strip_compression(name)) is not None


def _strip_compression(name: str) -> str:
    return _COMPRESSION.sub("", name)


def _strip_rotation(name: str) -> str:
    return _ROTATION.sub("", _strip_compression(name), count=1)


def list_siblings(path: Path, passed: Collection[Path]) -> dict[Path, str]:
    """Return the siblings that were not passed, each with the shell's pattern for it. Raises ``OSError``."""
    passed_by_name = {_strip_compression(str(other)): other for other in passed}
    # Kubernetes has links to its logs in another directory.
    places = [path, path.resolve()] if path.is_symlink() else [path]
    patterns = {}
    for place in places:
        log = _find_own_log(place)
        if log is None or not log.exists():
            log = Path(_strip_rotation(place.name))
        for sibling in sorted(place.parent.iterdir()):
            if _strip_rotation(sibling.name) != log.name and not _has_number_within(sibling.name, log):
                continue
            if sibling.is_file() and not _is_covered(sibling.resolve(), passed, passed_by_name):
                stem = log.name if all(file.name.startswith(log.name) for file in (place, sibling)) else log.stem
                patterns[sibling] = f"{shlex.quote(str(place.parent / stem))}*"
    return patterns


def _is_covered(path: Path, passed: Collection[Path], passed_by_name: Mapping[str, Path]) -> bool:
    """Return whether a file was passed, perhaps in another compression. A plain one may have grown since."""
    twin = passed_by_name.get(_strip_compression(str(path)))
    if twin is None:
        return False
    return path in passed or bool(_COMPRESSION.search(path.name)) or path.stat().st_mtime <= twin.stat().st_mtime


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
    return not is_later(period.start, end, by=_SEPARATION)


def _parse_end(name: str) -> datetime | None:
    """Return the end of the hour or the day in a file's name."""
    if (rotation := _ROTATION.search(_strip_compression(name))) and (match := _DATE.search(rotation[0])):
        year, month, day, hour = match.groups()
        with suppress(ValueError):
            return datetime(int(year), int(month), int(day), int(hour or 23), tzinfo=UTC) + timedelta(hours=1)
    return None
