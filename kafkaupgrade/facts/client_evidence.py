"""What request logs and packet captures show about the clients that a release will reject."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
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
    """Return the versions that are too old for a release. Kafka's deprecation flag is also on many that it kept.

    The APIs that were removed altogether are left out, since only nodes in ZooKeeper mode sent them.
    """
    if not is_since(release, RELEASES[0]):
        return frozenset()
    apis = release_facts(release).apis.values()
    return frozenset(ApiVersion(api.key, version) for api in apis for version in range(api.min))


def sort_times(times: Iterable[datetime | None]) -> list[datetime]:
    """Sort the known times. Log4j writes no time zone by default, and such a time counts as UTC here."""
    return sorted(filter(None, times), key=lambda time: time.replace(tzinfo=time.tzinfo or UTC))


class Period(NamedTuple):
    """The times of the first and the last request. A time without a zone is that of the broker that logged it."""

    start: datetime
    end: datetime

    @classmethod
    def around(cls, times: Iterable[datetime | None]) -> Period | None:
        """Return the shortest period with all known times, if there are any."""
        known_times = sort_times(times)
        return cls(known_times[0], known_times[-1]) if known_times else None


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


class EvidenceKind(StrEnum):
    """The format of a file."""

    REQUEST_LOG = "request log"
    CAPTURE = "capture"


class EvidenceFile(NamedTuple):
    """One file, or one member of an archive."""

    name: str
    kind: EvidenceKind | None
    """``None`` if it shows no request at all."""
    period: Period | None
    gaps: tuple[str, ...]
    """The reasons why it may hide a rejected request."""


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
