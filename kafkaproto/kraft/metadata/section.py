"""The interface of an image section."""

from __future__ import annotations

import copy
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from typing import Any, ClassVar, Self

from kafkaproto.messages.base import Message


class ImageSection(ABC):
    """A part of the metadata image that covers one subject, such as topics or ACLs.

    Sections are equal if their content is equal, regardless of offsets.
    """

    __slots__ = ()

    REPLAYS: ClassVar[Mapping[str, Callable[[Any, Any], str | None]]] = {}
    """The replay methods by record name, except for records that also affect other sections.

    If Kafka's replay would fail on the record, the method returns the conflict, as a clause that begins with "it". The
    section still applies as much of the record as it can, so that a damaged log can be examined.
    """

    @abstractmethod
    def clone(self) -> ImageSection:
        """Return an equal section. Later changes to either section don't affect the other."""

    @abstractmethod
    def records(self, metadata_version: int) -> Iterator[Message]:
        """Iterate over the records that represent this section in a snapshot at that metadata.version."""

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[Message]:
        """Iterate over `records`, but skip records that ``other`` is known to have too.

        Shared records may still appear. A call with the two sections swapped skips the same records.
        """
        if self == other:
            return iter(())
        return self.records(metadata_version)


class PlainSection(ImageSection):
    """A section that is compared and cloned by its attributes, whose values must be immutable."""

    def __eq__(self, other: object) -> bool:
        if type(other) is not type(self):
            return NotImplemented
        return vars(self) == vars(other)

    __hash__ = None  # type: ignore[assignment]

    def clone(self) -> Self:
        return copy.copy(self)
