"""Finds the ACLs that a filter matches."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acls import WILDCARD, Acl, AclPattern, Acls

_WILDCARD_VALUES = (None, AclResourceType.ANY)
"""The values of a filter that match everything. ANY has the same code in every field."""

_Entry = tuple[uuid.UUID, Acl]
"""An ACL with its id."""

_Values = tuple[object, ...]
"""The values of some fields of an ACL or a filter, in the filter's order."""


class AclFilter(NamedTuple):
    """The filter of DescribeAcls and DeleteAcls. ``None`` and ANY match everything, and UNKNOWN matches nothing.

    The pattern type MATCH finds the patterns that apply to the named resource: its name, prefixes of it, and ``*``.
    """

    resource_type: int = AclResourceType.ANY
    name: str | None = None
    pattern_type: int = PatternType.ANY
    principal: str | None = None
    host: str | None = None
    operation: int = AclOperation.ANY
    permission: int = AclPermission.ANY

    def expand_match(self, prefix_lengths: Iterable[int]) -> Iterator[AclFilter]:
        """Yield filters without MATCH that together find the same ACLs, each ACL once.

        ``prefix_lengths`` are the lengths of the prefixed patterns that exist.
        """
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


class _Condition(NamedTuple):
    """A filter without MATCH, reduced to the positions of the fields that it sets and their values."""

    positions: tuple[int, ...]
    values: _Values

    @classmethod
    def from_filter(cls, exact_filter: AclFilter) -> _Condition:
        positions = tuple(index for index, value in enumerate(exact_filter) if value not in _WILDCARD_VALUES)
        return cls(positions, tuple(exact_filter[index] for index in positions))

    def select_values(self, acl: Acl) -> _Values:
        """Return the ACL's values for the fields that this condition sets."""
        fields = (*acl.pattern, acl.principal, acl.host, acl.operation, acl.permission)
        return tuple(fields[index] for index in self.positions)

    def matches(self, acl: Acl) -> bool:
        return self.select_values(acl) == self.values


class AclSearch:
    """Finds the ACLs that filters match, in time proportional to filters plus ACLs.

    A filter that names a resource searches only that resource's ACLs. The first filter that sets certain fields builds
    an index by those fields, which later filters reuse.
    """

    def __init__(self, acls: Acls) -> None:
        self._acls = acls
        self._indexes: dict[tuple[tuple[int, ...], tuple[AclPattern, ...]], dict[_Values, list[_Entry]]] = {}

    def matching(self, wanted: AclFilter) -> list[_Entry]:
        """Return the matching ACLs with their ids, in id order."""
        entries: list[_Entry] = []
        for exact_filter in wanted.expand_match(self._acls.prefix_lengths):
            entries += self._look_up(exact_filter)
        return sorted(entries, key=_get_id_number)

    def scan(self, wanted: AclFilter) -> Iterator[list[Acl]]:
        """Return a lazy iterator with the sorted matches of each pattern, which may be none.

        It sees the ACLs as of this call, so the caller may serve other requests between patterns.
        """
        acls = self._acls.clone()
        conditions = [_Condition.from_filter(exact_filter) for exact_filter in wanted.expand_match(acls.prefix_lengths)]

        def is_match(acl: Acl) -> bool:
            return any(condition.matches(acl) for condition in conditions)

        def list_matches(pattern: AclPattern) -> list[Acl]:
            return sorted(acl for _, acl in acls.with_pattern(pattern) if is_match(acl))

        return map(list_matches, sorted(acls.patterns))

    def _look_up(self, exact_filter: AclFilter) -> Sequence[_Entry]:
        condition = _Condition.from_filter(exact_filter)
        patterns = _list_patterns_of_resource(exact_filter)
        index_key = (condition.positions, patterns)
        if index_key not in self._indexes:
            self._indexes[index_key] = self._build_index(condition, patterns)
        return self._indexes[index_key].get(condition.values, ())

    def _build_index(self, condition: _Condition, patterns: Sequence[AclPattern]) -> dict[_Values, list[_Entry]]:
        """Group the ACLs of these patterns, or all ACLs if there are none, by the fields that the condition sets."""
        entries: Iterable[_Entry]
        if patterns:
            entries = chain.from_iterable(map(self._acls.with_pattern, patterns))
        else:
            entries = self._acls.items()
        index: dict[_Values, list[_Entry]] = {}
        for acl_id, acl in entries:
            index.setdefault(condition.select_values(acl), []).append((acl_id, acl))
        return index


def _list_patterns_of_resource(exact_filter: AclFilter) -> tuple[AclPattern, ...]:
    """Return every possible pattern with the filter's resource type and name, or none if it leaves either open."""
    if exact_filter.name is None or exact_filter.resource_type == AclResourceType.ANY:
        return ()
    return tuple(
        AclPattern(exact_filter.resource_type, exact_filter.name, pattern_type) for pattern_type in PatternType
    )


def _get_id_number(entry: _Entry) -> int:
    acl_id, _ = entry
    return acl_id.int
