"""What request logs and packet captures show about the clients that a release will reject."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.protocol.releases import RELEASES, is_since, release_facts


class ApiVersion(NamedTuple):
    """One version of an API."""

    api_key: int
    version: int

    @property
    def name(self) -> str:
        """The name of the API, such as ``Produce``."""
        return release_facts(RELEASES[-1]).apis[self.api_key].name

    def __str__(self) -> str:
        return f"{self.name} {self.version}"


def list_rejected_versions(release: str) -> frozenset[ApiVersion]:
    """Return the versions that are too old for a release."""
    if not is_since(release, RELEASES[0]):
        return frozenset()
    apis = release_facts(release).apis.values()
    return frozenset(ApiVersion(api.key, version) for api in apis for version in api.rejected_versions)


def sort_times(times: Iterable[datetime | None]) -> list[datetime]:
    """Sort the known times. Log4j writes no time zone by default, and such a time counts as UTC here."""
    return sorted(filter(None, times), key=_assume_zone)


def is_later(time: datetime | None, other: datetime | None, by: timedelta = timedelta()) -> bool:
    """Compare two times like `sort_times`. Any known time is later than an unknown one."""
    if time is None or other is None:
        return time is not None
    if time.tzinfo is other.tzinfo:
        return time - other > by
    return _assume_zone(time) - _assume_zone(other) > by


def _assume_zone(time: datetime) -> datetime:
    return time.replace(tzinfo=time.tzinfo or UTC)


class Period(NamedTuple):
    """The times of the first and the last request. A time without a zone is that of the broker that logged it."""

    start: datetime
    end: datetime

    @classmethod
    def around(cls, times: Iterable[datetime | None]) -> Period | None:
        """Return the shortest period with all known times, if there are any."""
        known_times = sort_times(times)
        return cls(known_times[0], known_times[-1]) if known_times else None


def sort_periods(periods: Iterable[Period | None]) -> list[Period]:
    """Sort the known periods by their starts, like `sort_times`."""
    return sorted(filter(None, periods), key=lambda period: _assume_zone(period.start))


@dataclass(frozen=True, slots=True, kw_only=True)
class RejectedClient:
    """The rejected requests of one client id and principal. ``None`` is a value that the files do not show."""

    client_id: str | None
    """``None`` stands for all clients beyond the limit of a report. A client without an id has an empty one."""
    principal: str | None
    hosts: tuple[str, ...]
    api_versions: tuple[ApiVersion, ...]
    topics: tuple[str, ...]
    groups: tuple[str, ...]
    last_seen: datetime | None
    omits_names: bool = False
    """Whether it has further hosts, topics or groups, beyond the limit of a report."""
    is_id_known: bool = True
    """A broker's error has no client id. Such a row has an empty one, and stands for all clients of its host."""
    has_failed: bool = False
    """Whether a broker has already rejected it."""

    @property
    def label(self) -> str:
        """The client id for a report, or what stands in its place."""
        if self.client_id is None:
            return "(others)"
        if not self.is_id_known:
            return f"(unknown at {self.hosts[0]})" if self.hosts else "(unknown)"
        return self.client_id or "(empty)"


class EvidenceKind(StrEnum):
    """The format of a file."""

    REQUEST_LOG = "request log"
    SERVER_LOG = "server log"
    CAPTURE = "capture"


class EvidenceFile(NamedTuple):
    """One file, or one member of an archive."""

    name: str
    kind: EvidenceKind | None
    """``None`` if it shows no request at all."""
    period: Period | None
    gaps: tuple[str, ...]
    """The reasons why it may hide a rejected request."""
    omission: str | None = None
    """What its log lacks without being incomplete, such as rotated siblings that were not passed or are missing."""


@dataclass(frozen=True, slots=True)
class ClientEvidence:
    """The clients in these files that the release will reject."""

    release: str
    clients: tuple[RejectedClient, ...]
    files: tuple[EvidenceFile, ...]

    @property
    def period(self) -> Period | None:
        """The period from the first request of any file to the last."""
        return Period.around(time for file in self.files for time in file.period or ())

    @property
    def has_requests(self) -> bool:
        """Whether any file shows a request."""
        return any(file.kind is not None for file in self.files)

    @property
    def is_complete(self) -> bool:
        """Whether each file has evidence, and was read whole."""
        return not any(file.gaps for file in self.files)
