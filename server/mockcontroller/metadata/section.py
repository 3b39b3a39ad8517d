"""The interface of an image section."""

from __future__ import annotations

import copy
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from typing import Any, ClassVar, Self

from kafkaproto.messages.base import Message


class ImageSection(ABC):
    """One subject of the metadata. Sections are equal if their content is, regardless of offsets."""

    __slots__ = ()

    REPLAYS: ClassVar[Mapping[str, Callable[[Any, Any], str | None]]] = {}
    """The replay methods by record name, except for records that also affect other sections.

    If Kafka's replay would fail on the record, the method returns the conflict, as a clause that begins with "it". The
    section still applies as much of the record as it can, so that a damaged log can be examined.
    """

    @abstractmethod
    def clone(self) -> ImageSection:
        """An equal part. Later changes of one don't affect the other."""

    @abstractmethod
    def records(self, metadata_version: int) -> Iterator[Message]:
        """The records that a snapshot has for this part at that metadata.version."""

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[Message]:
        """`records`, without some or all of those that ``other`` has too. Both sides leave out the same ones."""
        return iter(()) if self == other else self.records(metadata_version)


class PlainSection(ImageSection):
    """A part whose attributes are all it has. Their values never change; they are only replaced."""

    def __eq__(self, other: object) -> bool:
        return vars(self) == vars(other) if type(other) is type(self) else NotImplemented

    __hash__ = None  # type: ignore[assignment]

    def clone(self) -> Self:
        return copy.copy(self)
