"""The ACLs that the log has.

AccessControlEntryRecord (18) adds one, and RemoveAccessControlEntryRecord (19) removes it. Unknown codes are kept, so
that a snapshot equals the log, but match nothing.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Self, TypeVar

from kafkaproto import messages
from kafkaproto.constants import AclResourceType, PatternType
from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.section import ImageSection
from mockcontroller.metadata.shared_dict import SharedDict

if TYPE_CHECKING:
    from kafkaproto.messages import AccessControlEntryRecord, RemoveAccessControlEntryRecord

T = TypeVar("T")

WILDCARD = "*"
CLUSTER_NAME = "kafka-cluster"
"""The one name that a resource of type CLUSTER has."""


class AclPattern(NamedTuple):
    """Which resources an ACL is about: the one of that name, or all whose names begin with it.

    The literal name ``*`` means all resources of the type.
    """

    resource_type: int
    name: str
    type: int = PatternType.LITERAL


CLUSTER = AclPattern(AclResourceType.CLUSTER, CLUSTER_NAME)
"""The one resource of its type."""


Caller = tuple[str, str]
"""A principal and a host, as ACLs name them."""


def is_range(host: str) -> bool:
    """Whether an ACL's host has the form of a range, valid or not."""
    return "/" in host


class Acl(NamedTuple):
    """``principal`` is a string such as ``User:alice``.

    ``host`` is an address, ``*``, or (from 4.4 on) a range like ``10.0.0.0/8``.
    """

    pattern: AclPattern
    principal: str
    host: str
    operation: int
    permission: int

    @property
    def caller(self) -> Caller:
        """Whom it is about."""
        return self.principal, self.host

    @classmethod
    def of(cls, record: AccessControlEntryRecord) -> Acl:
        """Convert from the record."""
        return cls(
            AclPattern(record.resource_type, record.resource_name, record.pattern_type),
            record.principal,
            record.host,
            record.operation,
            record.permission_type,
        )

    def record(self, acl_id: uuid.UUID) -> AccessControlEntryRecord:
        """Convert to a record."""
        return messages.AccessControlEntryRecord(
            id=acl_id,
            resource_type=self.pattern.resource_type,
            resource_name=self.pattern.name,
            pattern_type=self.pattern.type,
            principal=self.principal,
            host=self.host,
            operation=self.operation,
            permission_type=self.permission,
        )


AclsByCaller = dict[Caller, dict[uuid.UUID, Acl]]
"""The ACLs of one pattern, by caller and id."""


class Acls(ImageSection, Mapping[uuid.UUID, Acl]):
    """ACLs by id, in ascending order of the ids."""

    def __init__(self, by_id: Mapping[uuid.UUID, Acl] | None = None) -> None:
        self._by_id: dict[uuid.UUID, Acl] = {}
        self._by_pattern = SharedDict[AclPattern, AclsByCaller](
            lambda callers: {caller: acls.copy() for caller, acls in callers.items()}
        )
        self._prefix_lengths: Counter[int] = Counter()
        self._ranges: Counter[str] = Counter()
        self._ranges_now: frozenset[str] | None = None
        # ACLs that were removed under one id while another id still had them. Kafka's controller counts them as gone.
        self._removed_duplicates: set[Acl] = set()
        for acl_id, acl in (by_id or {}).items():
            self._put(acl_id, acl)

    def __getitem__(self, acl_id: uuid.UUID) -> Acl:
        return self._by_id[acl_id]

    def __iter__(self) -> Iterator[uuid.UUID]:
        return iter(sorted(self._by_id, key=attrgetter("int")))

    def __len__(self) -> int:
        return len(self._by_id)

    @property
    def prefix_lengths(self) -> Collection[int]:
        """How long the names of prefixed patterns are, each length once."""
        return self._prefix_lengths.keys()

    @property
    def ranges(self) -> frozenset[str]:
        """The ranges of hosts that ACLs name; the same object until they change."""
        if self._ranges_now is None:
            self._ranges_now = frozenset(self._ranges)
        return self._ranges_now

    @property
    def patterns(self) -> Iterable[AclPattern]:
        """The patterns that have ACLs."""
        return self._by_pattern.keys()

    def has(self, acl: Acl) -> bool:
        """Whether there is an equal one, under whatever id."""
        return acl in self._by_pattern.get(acl.pattern, {}).get(acl.caller, {}).values()

    def with_pattern(self, pattern: AclPattern) -> Iterator[tuple[uuid.UUID, Acl]]:
        """The ACLs that have exactly this pattern, with their ids."""
        return (entry for acls in self._by_pattern.get(pattern, {}).values() for entry in acls.items())

    def about(self, resource_type: int, name: str) -> list[AclsByCaller]:
        """The ACLs whose pattern covers that resource, for each such pattern.

        A literal ``*`` does not cover a longer name that begins with a star, which groups and transactional ids can
        have. Kafka 4.0 to 4.4 takes it for a prefix of that name, and skips it.

        The time depends on how many different lengths the prefixes have, not on how many ACLs there are.
        """
        patterns = {AclPattern(resource_type, name)}
        if not name.startswith(WILDCARD):
            patterns.add(AclPattern(resource_type, WILDCARD))
        patterns.update(
            AclPattern(resource_type, name[:length], PatternType.PREFIXED)
            for length in self._prefix_lengths
            if length <= len(name)
        )
        return [self._by_pattern[pattern] for pattern in patterns if pattern in self._by_pattern]

    def add(self, record: AccessControlEntryRecord) -> None:
        """Replay the record."""
        self._take(record.id)
        acl = Acl.of(record)
        self._put(record.id, acl)
        if self._removed_duplicates:
            self._removed_duplicates.discard(acl)

    def remove(self, record: RemoveAccessControlEntryRecord) -> str | None:
        """Replay the record. Its ACL may be gone already."""
        acl = self._by_id.get(record.id)
        if acl is None:
            return f"it removes the ACL with id {uuid_to_text(record.id)}, which does not exist"
        self._take(record.id)
        if acl in self._removed_duplicates:
            return f"it removes the ACL with id {uuid_to_text(record.id)}, but an equal one was removed before"
        if self.has(acl):
            self._removed_duplicates.add(acl)
        return None

    def _put(self, acl_id: uuid.UUID, acl: Acl) -> None:
        self._by_id[acl_id] = acl
        self._by_pattern.writable(acl.pattern, {}).setdefault(acl.caller, {})[acl_id] = acl
        if acl.pattern.type == PatternType.PREFIXED:
            self._prefix_lengths[len(acl.pattern.name)] += 1
        if is_range(acl.host):
            self._ranges[acl.host] += 1
            self._ranges_now = None

    def _take(self, acl_id: uuid.UUID) -> None:
        acl = self._by_id.pop(acl_id, None)
        if acl is None:
            return
        if acl.pattern.type == PatternType.PREFIXED:
            _count_down(self._prefix_lengths, len(acl.pattern.name))
        if is_range(acl.host):
            _count_down(self._ranges, acl.host)
            self._ranges_now = None
        callers = self._by_pattern.writable(acl.pattern)
        del callers[acl.caller][acl_id]
        if not callers[acl.caller]:
            del callers[acl.caller]
        if not callers:
            self._by_pattern.discard(acl.pattern)

    def clone(self) -> Acls:
        copy = Acls()
        copy._by_id, copy._by_pattern = self._by_id.copy(), self._by_pattern.clone()
        copy._prefix_lengths, copy._ranges = self._prefix_lengths.copy(), self._ranges.copy()
        copy._removed_duplicates = self._removed_duplicates.copy()
        return copy

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[AccessControlEntryRecord]:
        if self._by_id != other._by_id:
            yield from (acl.record(key) for key, acl in self._by_id.items() if other._by_id.get(key) != acl)

    def records(self, metadata_version: int) -> Iterator[AccessControlEntryRecord]:
        return (self._by_id[acl_id].record(acl_id) for acl_id in self)

    REPLAYS: ClassVar = {"AccessControlEntryRecord": add, "RemoveAccessControlEntryRecord": remove}


def _count_down(counter: dict[T, int], item: T) -> None:
    counter[item] -= 1
    if not counter[item]:
        del counter[item]
