"""Finds the files into which a log was rotated. They are never opened, since the operator has not passed them.

The files of one log are *siblings*. Only their names show that, and a number in a name may be that of a rotation or of
a broker. Two questions depend on it, and each resolves the doubt so that evidence never looks more complete than it is:

- Which passed files complete each other? `name_logs` joins only *certain* siblings.
- Which files has the operator left out? `list_siblings` returns every *possible* sibling.

``server.log.2026-03-04`` and ``server.log.1`` are certain siblings of ``server.log``, since a broker's number is no
date, and does not follow the extension. ``server.1.log`` and ``server-1.log`` are only possible ones.
``broker-1.log`` and ``broker-2.log`` are no siblings at all, since a number after a dash is usually a broker's.

`may_belong` then decides whether a sibling that was left out is recent enough to matter.
"""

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
    rf"""
    (?:
        (?:_\d{{5}})? [._-] {_DATE.pattern} (?:[._T:-]?\d)*  # a.log.2026-03-04-02, a_00001_20260304020304.pcap
      | (?<!\d) \.\d+                                       # a.log.1, a.1.log, but not 10.0.0.1.log
      | (?<=\.log) [_-]\d[\d.-]*                            # a.log-1, but not broker-1.log
      | (?<=\.pcap) \d+                                     # a.pcap1
    )
    (?= (?:\.(?:log|json|txt|out|pcap|pcapng))? $ )
    """,
    re.VERBOSE,
)
"""The part that a rotation may have added to a name. It is at the end of the name, or before the extension."""


def name_logs(names: Sequence[str]) -> list[Path]:
    """Return a path for the log of each passed file. Files get the same path only if they are certain siblings."""
    paths = [path.parent.resolve() / _strip_compression(path.name) for path in map(Path, names)]
    passed = set(paths)
    logs = []
    for path in paths:
        log = path.parent / _strip_rotation(path.name)
        is_dated = _find_date(path.name) is not None
        # Without an extension, as in kafka.1, only the log itself shows that its name ends before the number.
        is_whole_name = bool(log.suffix) or log in passed
        is_numbered_after_name = path.stem == log.name and is_whole_name
        logs.append(log if is_dated or is_numbered_after_name else path)
    return logs


def list_siblings(path: Path, passed: Collection[Path]) -> dict[Path, str]:
    """Return the possible siblings that were not passed, each with the shell's pattern for it. Raises ``OSError``."""
    passed_by_name = {_strip_compression(str(other)): other for other in passed}
    # Kubernetes has links to its logs in another directory.
    places = [path, path.resolve()] if path.is_symlink() else [path]
    patterns = {}
    for place in places:
        log = _name_possible_log(place)
        for sibling in sorted(place.parent.iterdir()):
            may_be_sibling = _strip_rotation(sibling.name) == log.name or _has_number_within(sibling.name, log)
            if may_be_sibling and sibling.is_file() and not _is_covered(sibling.resolve(), passed, passed_by_name):
                # The pattern must match both files, also if one has its number before the extension.
                prefix = log.name if place.name.startswith(log.name) and sibling.name.startswith(log.name) else log.stem
                patterns[sibling] = f"{shlex.quote(str(place.parent / prefix))}*"
    return patterns


def _name_possible_log(path: Path) -> Path:
    """Return the name of the log from which a file may have been rotated."""
    # A name such as kafka-request-1.log is usually a log of its own, but not beside Kafka's kafka-request.log.
    for log in (Path(REQUEST_LOG), Path(SERVER_LOG)):
        if _has_number_within(path.name, log) and (path.parent / log).exists():
            return log
    return Path(_strip_rotation(path.name))


def _has_number_within(name: str, log: Path) -> bool:
    """Return whether a name is that of the log with any digits before its extension, as Log4j's patterns give it."""
    pattern = rf"{re.escape(log.stem)}[._-]\d[\d._-]*{re.escape(log.suffix)}"
    return re.fullmatch(pattern, _strip_compression(name)) is not None


def _strip_compression(name: str) -> str:
    return _COMPRESSION.sub("", name)


def _strip_rotation(name: str) -> str:
    """Return a name without its compression and its rotation."""
    return _ROTATION.sub("", _strip_compression(name), count=1)


def _find_date(uncompressed_name: str) -> re.Match[str] | None:
    """Return the date that a rotation has added to a name. A date elsewhere is part of the log's own name."""
    rotation = _ROTATION.search(uncompressed_name)
    return None if rotation is None else _DATE.search(rotation[0])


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
    # The file ends at the later of the two times. But a dated file that was modified after the period is a copy.
    is_copy = named_end is not None and is_later(modified, period.end)
    *_, end = sort_times([named_end, None if is_copy else modified])
    return not is_later(period.start, end, by=_SEPARATION)


def _parse_end(name: str) -> datetime | None:
    """Return the end of the hour or the day in a file's name."""
    if date := _find_date(_strip_compression(name)):
        year, month, day, hour = date.groups()
        with suppress(ValueError):
            return datetime(int(year), int(month), int(day), int(hour or 23), tzinfo=UTC) + timedelta(hours=1)
    return None
