"""Finds the ACLs that a filter matches."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acls import WILDCARD, AclEntry, Acls

_WILDCARD_VALUES = (None, AclResourceType.ANY)
"""The values of a filter that match everything. ANY has the same code in every field."""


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


def find_acls(acls: Acls, wanted: AclFilter) -> list[AclEntry]:
    """Return the matching ACLs with their ids, in no particular order.

    The time is proportional to their number, except for the first filter that sets a certain combination of fields.
    """
    entries: list[AclEntry] = []
    for exact_filter in wanted.expand_match(acls.prefix_lengths):
        positions = tuple(position for position, value in enumerate(exact_filter) if value not in _WILDCARD_VALUES)
        entries += acls.find(positions, tuple(exact_filter[position] for position in positions))
    return entries
