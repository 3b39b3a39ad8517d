"""Judges what each file proves, given the other files that were passed and those that were not."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

from kafkaproto.common.wording import format_list, format_names
from kafkaupgrade.facts.client_evidence import EvidenceFile, EvidenceKind, Period, is_later, sort_periods
from kafkaupgrade.inspection.client_evidence import rotation
from kafkaupgrade.text.phrases import format_period

_MAX_NAMED = 3
_MAX_SILENCE = timedelta(hours=1)
"""By default, even an idle broker logs a snapshot of its metadata this often."""
_MAX_TIME_BETWEEN_FILES = 3 * _MAX_SILENCE
"""Log4j writes no file for an hour without a line. Daylight saving time may add an hour, and the third is a margin."""
_ONLY_SERVER_LINES = (
    "it has no logged request; set DEBUG for a moment to show where the logger writes, and pass a separate server log "
    "only with the request log of Kafka 4"
)
_NO_REQUEST = (
    "it is no packet capture, and has no logged request; if the logger was at INFO, set DEBUG for a moment to show "
    "that it writes there"
)
_NO_SERVER_LOG = (
    "it is from Kafka 4, which logs a rejected request only in its server log; pass that broker's server.log* "
    "of that whole period from the same directory, or its whole output, with the line about the changed log level"
)


@dataclass(slots=True)
class Reading:
    """What one file shows by itself."""

    file: EvidenceFile
    is_text: bool = False
    has_server_lines: bool = False
    omits_rejections: bool = False
    """Whether it has requests of a broker that already rejects old versions."""

    def add_gaps(self, *gaps: str) -> None:
        """Add reasons why the file may hide a rejected request."""
        self.file = self.file._replace(gaps=(*self.file.gaps, *gaps))

    def add_omission(self, omission: str) -> None:
        """Add what the file's log lacks without being incomplete."""
        omissions = filter(None, (self.file.omission, omission))
        self.file = self.file._replace(omission=", and ".join(omissions))


@dataclass(slots=True)
class _Log:
    """The passed files into which one log was rotated."""

    path: Path
    readings: list[Reading] = field(default_factory=list)

    @property
    def period(self) -> Period | None:
        return Period.around(time for reading in self.readings for time in reading.file.period or ())

    @property
    def has_server_lines(self) -> bool:
        return any(reading.has_server_lines for reading in self.readings)

    @property
    def kinds(self) -> set[EvidenceKind]:
        return {reading.file.kind for reading in self.readings if reading.file.kind is not None}

    def list_holes(self) -> list[Period]:
        """Return the times between its files that are too long for an idle broker. No file is missing within a file."""
        holes = []
        covered_until = None
        for period in sort_periods(reading.file.period for reading in self.readings):
            if covered_until is not None and is_later(period.start, covered_until, by=_MAX_TIME_BETWEEN_FILES):
                holes.append(Period(covered_until, period.start))
            if is_later(period.end, covered_until):
                covered_until = period.end
        return holes

    def matches(self, other: _Log) -> bool:
        """Return whether a server log may be of the same broker and time as this request log."""
        if self.path.parent != other.path.parent:
            return False
        # With Kafka's own names, no other file can stand in for the server log.
        is_substitute = self.path.name == rotation.REQUEST_LOG and other.path.name != rotation.SERVER_LOG
        if is_substitute and any(self.path.parent.glob(f"{rotation.SERVER_LOG}*")):
            return False
        requests, lines = self.period, other.period
        if requests is None or lines is None:
            return True
        starts_late = is_later(lines.start, requests.start, by=_MAX_SILENCE)
        ends_early = is_later(requests.end, lines.end, by=_MAX_SILENCE)
        return not starts_late and not ends_early


def judge_files(readings: Sequence[Reading], paths: Collection[Path]) -> tuple[EvidenceFile, ...]:
    """Return the files with all their gaps. ``paths`` are the regular files that were passed."""
    logs: dict[Path, _Log] = {}
    for reading, name in zip(readings, rotation.name_logs([reading.file.name for reading in readings]), strict=True):
        logs.setdefault(name, _Log(name)).readings.append(reading)
    _pair_with_server_logs(list(logs.values()))
    real_paths = {path.resolve() for path in paths}
    for log in logs.values():
        _note_missing_requests(log)
        if Path(log.readings[0].file.name) in paths:
            _note_siblings(log, real_paths)
    return tuple(reading.file for reading in readings)


def _pair_with_server_logs(logs: Sequence[_Log]) -> None:
    """Give each request log of Kafka 4 its own server log. The first shows the release, and the second the errors."""
    server_logs = [log for log in logs if log.has_server_lines and EvidenceKind.REQUEST_LOG not in log.kinds]
    for log in logs:
        omitting = next((reading for reading in log.readings if reading.omits_rejections), None)
        if omitting is None or log.has_server_lines:
            continue
        partner = next(filter(log.matches, server_logs), None)
        if partner is None:
            omitting.add_gaps(_NO_SERVER_LOG)
            continue
        server_logs.remove(partner)
        _note_holes(partner, log.period)
        for reading in partner.readings:
            if reading.has_server_lines or (reading.is_text and reading.file.period is not None):
                reading.file = reading.file._replace(kind=EvidenceKind.SERVER_LOG)


def _note_holes(server_log: _Log, requests: Period | None) -> None:
    """Name the holes of a server log. They make it incomplete if the period of the requests reaches into one."""
    holes = server_log.list_holes()
    if not holes:
        return
    first = server_log.readings[0]
    if uncovered := [hole for hole in holes if requests is None or _reaches_into(requests, hole)]:
        first.add_gaps(
            f"its log has no file {_format_holes(uncovered)}, so a rejected request of that time is unknown; "
            "pass those files, or only requests from before or after that"
        )
    else:
        first.add_omission(f"the files of its log {_format_holes(holes)}, outside the period of the requests")


def _reaches_into(requests: Period, hole: Period) -> bool:
    """Allow the same silence as at the ends of a server log, so that passing a further file never fails it."""
    return is_later(requests.end, hole.start, by=_MAX_SILENCE) and is_later(hole.end, requests.start, by=_MAX_SILENCE)


def _format_holes(holes: Sequence[Period]) -> str:
    return format_list([format_period(*hole) for hole in holes], _MAX_NAMED)


def _note_missing_requests(log: _Log) -> None:
    """Doubt a file without requests, unless a sibling shows that the logger writes there."""
    has_requests = bool(log.kinds)
    for reading in log.readings:
        if reading.file.kind is not None:
            continue
        reading.file = reading.file._replace(period=None)
        if reading.file.gaps or (has_requests and reading.is_text):
            continue
        reading.add_gaps(_ONLY_SERVER_LINES if reading.has_server_lines else _NO_REQUEST)


def _note_siblings(log: _Log, passed: Collection[Path]) -> None:
    first = log.readings[0]
    period = log.period
    try:
        siblings = rotation.list_siblings(Path(first.file.name), passed)
        is_incomplete = any(rotation.may_belong(sibling, period) for sibling in siblings)
    except OSError as error:
        first.add_gaps(f"its directory cannot be searched for rotated files: {error.strerror}")
        return
    if not siblings:
        return
    names = format_names("rotated file", [sibling.name for sibling in siblings], _MAX_NAMED)
    advice = f"pass {' '.join(dict.fromkeys(siblings.values()))} to read all"
    if is_incomplete:
        first.add_gaps(f"you have left out its {names}; {advice}")
    else:
        first.add_omission(f"its {names}, empty or over a day older; {advice}")
