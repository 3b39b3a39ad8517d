"""Finds the ACLs that a filter matches."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from mockcontroller.metadata.acls import WILDCARD, Acl, AclPattern, Acls


class AclFilter(NamedTuple):
    """The filter of DescribeAcls and DeleteAcls. ``None`` and ANY match everything, and UNKNOWN matches nothing.

    MATCH finds the patterns that are about the resource of that name: its own, prefixes of it, and ``*``.
    """

    resource_type: int = AclResourceType.ANY
    name: str | None = None
    pattern_type: int = PatternType.ANY
    principal: str | None = None
    host: str | None = None
    operation: int = AclOperation.ANY
    permission: int = AclPermission.ANY

    def exactly(self, prefix_lengths: Iterable[int]) -> Iterator[AclFilter]:
        """Filters without MATCH that together find the same, each ACL once; prefixes have one of these lengths."""
        if self.pattern_type != PatternType.MATCH:
            yield self
            return
        yield self._replace(pattern_type=PatternType.ANY)
        if self.name is None:
            return
        if self.name != WILDCARD:
            yield self._replace(pattern_type=PatternType.LITERAL, name=WILDCARD)
        for length in prefix_lengths:
            if length < len(self.name):
                yield self._replace(pattern_type=PatternType.PREFIXED, name=self.name[:length])


class AclSearch:
    """Finds the ACLs that filters match, in time proportional to filters plus ACLs.

    A filter that names a resource searches only that resource's ACLs. The first filter that sets certain fields builds
    a table by those fields, which later filters reuse.
    """

    def __init__(self, acls: Acls) -> None:
        self._acls = acls
        self._tables: dict[object, dict[tuple[object, ...], list[tuple[uuid.UUID, Acl]]]] = {}

    def matching(self, wanted: AclFilter) -> list[tuple[uuid.UUID, Acl]]:
        """The ACLs with their ids, in id order."""
        entries = (entry for exact in wanted.exactly(self._acls.prefix_lengths) for entry in self._find(exact))
        return sorted(entries, key=lambda entry: entry[0].int)

    def scan(self, wanted: AclFilter) -> Iterator[list[Acl]]:
        """The sorted matches of each pattern, possibly none, lazily and as of this call."""
        acls = self._acls.clone()
        conditions = [
            [(field, value) for field, value in enumerate(exact) if value not in _ANYTHING]
            for exact in wanted.exactly(acls.prefix_lengths)
        ]

        def matches(acl: Acl) -> bool:
            fields = (*acl.pattern, *acl[1:])
            return any(all(fields[field] == value for field, value in condition) for condition in conditions)

        return (
            sorted(acl for _, acl in acls.with_pattern(pattern) if matches(acl)) for pattern in sorted(acls.patterns)
        )

    def _find(self, exact: AclFilter) -> Sequence[tuple[uuid.UUID, Acl]]:
        named = tuple(field for field, value in enumerate(exact) if value not in _ANYTHING)
        patterns: tuple[AclPattern, ...] = ()
        if exact.name is not None and exact.resource_type != AclResourceType.ANY:
            patterns = tuple(AclPattern(exact.resource_type, exact.name, kind) for kind in PatternType)
        if (named, patterns) not in self._tables:
            table = self._tables[named, patterns] = {}
            for acl_id, acl in chain(*map(self._acls.with_pattern, patterns)) if patterns else self._acls.items():
                fields = (*acl.pattern, *acl[1:])
                table.setdefault(tuple(fields[field] for field in named), []).append((acl_id, acl))
        return self._tables[named, patterns].get(tuple(exact[field] for field in named), ())


_ANYTHING = (None, AclResourceType.ANY)
"""The wildcard values of a filter. ANY has the same code in every field."""
