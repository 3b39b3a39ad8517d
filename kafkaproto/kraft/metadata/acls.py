"""The ACLs of the metadata image.

AccessControlEntryRecord (18) adds an ACL, and RemoveAccessControlEntryRecord (19) removes it. ACLs with unknown codes
are kept, so that a snapshot equals the log, but they match nothing.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Self, TypeVar

from kafkaproto import messages
from kafkaproto.common.constants import AclResourceType, PatternType
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.kraft.metadata.shared_dict import SharedDict

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.index import Index
    from kafkaproto.messages import AccessControlEntryRecord, RemoveAccessControlEntryRecord

T = TypeVar("T")

WILDCARD = "*"
CLUSTER_NAME = "kafka-cluster"
"""The only valid name of a resource of type CLUSTER."""


class AclPattern(NamedTuple):
    """The resources that an ACL applies to.

    A LITERAL pattern covers the resource of that name, and a PREFIXED pattern covers all resources whose names begin
    with it. The literal name ``*`` covers all resources of the type.
    """

    resource_type: int
    name: str
    type: int = PatternType.LITERAL


CLUSTER = AclPattern(AclResourceType.CLUSTER, CLUSTER_NAME)
"""The pattern of the cluster resource."""


Caller = tuple[str, str]
"""A principal and a host, as ACLs name them."""


def is_range(host: str) -> bool:
    """Return whether an ACL's host has the form of a CIDR range, valid or not."""
    return "/" in host


class Acl(NamedTuple):
    """A rule that allows or denies a principal an operation on the resources of a pattern.

    ``principal`` is a string such as ``User:alice``. ``host`` is an address, ``*``, or (from 4.4 on) a range like
    ``10.0.0.0/8``.
    """

    pattern: AclPattern
    principal: str
    host: str
    operation: int
    permission: int

    @property
    def caller(self) -> Caller:
        """The principal and host that the ACL applies to."""
        return self.principal, self.host

    @classmethod
    def of(cls, record: AccessControlEntryRecord) -> Acl:
        """Create an ACL from its record."""
        pattern = AclPattern(record.resource_type, record.resource_name, record.pattern_type)
        return cls(pattern, record.principal, record.host, record.operation, record.permission_type)

    def record(self, acl_id: uuid.UUID) -> AccessControlEntryRecord:
        """Build the record that adds this ACL under ``acl_id``."""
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


AclEntry = tuple[uuid.UUID, Acl]
"""An ACL with its id."""

AclsByCaller = dict[Caller, dict[uuid.UUID, Acl]]
"""The ACLs of one pattern, by caller and id."""


def _copy_acls_by_caller(acls_by_caller: AclsByCaller) -> AclsByCaller:
    return {caller: acls.copy() for caller, acls in acls_by_caller.items()}


def _select_fields(positions: tuple[int, ...], entry: AclEntry) -> list[tuple[object, ...]]:
    """Return the entry's only label in the index by the fields at these positions: see `Acls.find`."""
    _, acl = entry
    fields = (*acl.pattern, acl.principal, acl.host, acl.operation, acl.permission)
    return [tuple(map(fields.__getitem__, positions))]


class Acls(ImageSection, Mapping[uuid.UUID, Acl]):
    """ACLs by id, in ascending order of the ids."""

    def __init__(self, by_id: Mapping[uuid.UUID, Acl] | None = None) -> None:
        self._by_id: dict[uuid.UUID, Acl] = {}
        self._by_pattern = SharedDict[AclPattern, AclsByCaller](_copy_acls_by_caller)
        self._prefix_lengths: Counter[int] = Counter()
        self._range_counts: Counter[str] = Counter()
        self._cached_ranges: frozenset[str] | None = None
        # ACLs that were removed under one id while another id still had them. Kafka's controller counts them as gone.
        self._removed_duplicates: set[Acl] = set()
        self._indexes: dict[tuple[int, ...], Index[AclEntry]] = {}
        """An index for each combination of fields that `find` was called with."""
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
        """The distinct name lengths of the prefixed patterns."""
        return self._prefix_lengths.keys()

    @property
    def ranges(self) -> frozenset[str]:
        """The host ranges that ACLs name. The set is cached until an ACL with a range is added or removed."""
        if self._cached_ranges is None:
            self._cached_ranges = frozenset(self._range_counts)
        return self._cached_ranges

    def has(self, acl: Acl) -> bool:
        """Return whether an equal ACL exists under any id."""
        acls_by_caller = self._by_pattern.get(acl.pattern, {})
        return acl in acls_by_caller.get(acl.caller, {}).values()

    def find(self, positions: tuple[int, ...], values: tuple[object, ...]) -> Collection[AclEntry]:
        """Return the ACLs whose fields at these positions have these values. The result is valid until a change.

        The fields are the three of the pattern, followed by the others of `Acl`.
        """
        if not positions:
            return self._by_id.items()
        if positions not in self._indexes:
            # Imported only here, because most mocks never search.
            from kafkaproto.kraft.metadata.index import Index

            self._indexes[positions] = Index(self._by_id.items(), partial(_select_fields, positions))
        return self._indexes[positions].find(values)

    def list_for_resource(self, resource_type: int, name: str) -> list[AclsByCaller]:
        """Return the ACLs of each pattern that covers the resource.

        A literal ``*`` does not cover a longer name that begins with a star, which groups and transactional ids can
        have. Kafka 4.0 to 4.4 treats the ``*`` as a prefix of that name, and skips it.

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
        """Add the record's ACL, replacing any ACL with the same id."""
        self._discard(record.id)
        acl = Acl.of(record)
        self._put(record.id, acl)
        if self._removed_duplicates:
            self._removed_duplicates.discard(acl)

    def remove(self, record: RemoveAccessControlEntryRecord) -> str | None:
        """Remove the record's ACL. Returns a conflict if the ACL, or an equal ACL, was already removed."""
        acl = self._by_id.get(record.id)
        if acl is None:
            return f"it removes the ACL with id {uuid_to_text(record.id)}, which does not exist"

        self._discard(record.id)
        if acl in self._removed_duplicates:
            return f"it removes the ACL with id {uuid_to_text(record.id)}, but an equal one was removed before"
        if self.has(acl):
            self._removed_duplicates.add(acl)
        return None

    def _put(self, acl_id: uuid.UUID, acl: Acl) -> None:
        self._by_id[acl_id] = acl
        acls_by_caller = self._by_pattern.writable(acl.pattern, default={})
        acls_by_caller.setdefault(acl.caller, {})[acl_id] = acl
        for index in self._indexes.values():
            index.add((acl_id, acl))

        if acl.pattern.type == PatternType.PREFIXED:
            self._prefix_lengths[len(acl.pattern.name)] += 1
        if is_range(acl.host):
            self._range_counts[acl.host] += 1
            self._cached_ranges = None

    def _discard(self, acl_id: uuid.UUID) -> None:
        acl = self._by_id.pop(acl_id, None)
        if acl is None:
            return

        for index in self._indexes.values():
            index.discard((acl_id, acl))
        if acl.pattern.type == PatternType.PREFIXED:
            _decrement(self._prefix_lengths, len(acl.pattern.name))
        if is_range(acl.host):
            _decrement(self._range_counts, acl.host)
            self._cached_ranges = None

        acls_by_caller = self._by_pattern.writable(acl.pattern)
        del acls_by_caller[acl.caller][acl_id]
        if not acls_by_caller[acl.caller]:
            del acls_by_caller[acl.caller]
        if not acls_by_caller:
            self._by_pattern.discard(acl.pattern)

    def clone(self) -> Acls:
        copy = Acls()
        copy._by_id = self._by_id.copy()
        copy._by_pattern = self._by_pattern.clone()
        copy._prefix_lengths = self._prefix_lengths.copy()
        copy._range_counts = self._range_counts.copy()
        copy._removed_duplicates = self._removed_duplicates.copy()
        return copy

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[AccessControlEntryRecord]:
        if self._by_id == other._by_id:
            return
        for acl_id, acl in self._by_id.items():
            if other._by_id.get(acl_id) != acl:
                yield acl.record(acl_id)

    def records(self, metadata_version: int) -> Iterator[AccessControlEntryRecord]:
        return (self._by_id[acl_id].record(acl_id) for acl_id in self)

    REPLAYS: ClassVar = {"AccessControlEntryRecord": add, "RemoveAccessControlEntryRecord": remove}


def _decrement(counter: dict[T, int], item: T) -> None:
    """Decrement the item's count, and remove the item at zero so that the keys are the items in use."""
    counter[item] -= 1
    if not counter[item]:
        del counter[item]
