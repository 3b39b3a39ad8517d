"""The facts about whether a broker can do its work, which it need not do to follow its leaders."""

from __future__ import annotations

from typing import NamedTuple

from kafkaupgrade.facts.unknown import Unknown

_MIB = 2**20
_FULL_SHARE = 0.01
_FULL_MIN_BYTES = 10 * _MIB
"""The default size of one index, of which a broker needs two to begin a segment."""
_FULL_MAX_BYTES = 1024 * _MIB
"""The default size of one segment. On a large volume, a share alone would stop a broker that can run for days."""
_NEARLY_FULL_SHARE = 0.1


class Volume(NamedTuple):
    """The file system of the log directory at ``path``."""

    path: str
    total_bytes: int
    free_bytes: int

    @property
    def is_full(self) -> bool:
        """Whether it has next to no free space: under 1%, with that threshold kept between 10 MiB and 1 GiB."""
        return self.free_bytes < min(max(self.total_bytes * _FULL_SHARE, _FULL_MIN_BYTES), _FULL_MAX_BYTES)

    @property
    def is_nearly_full(self) -> bool:
        """Whether it is full, or has under 10% free."""
        return self.is_full or self.free_bytes < self.total_bytes * _NEARLY_FULL_SHARE

    def describe(self) -> str:
        """Return its free space, as in ``/data has 3 MiB of 40 MiB free``."""
        return f"{self.path} has {_format_size(self.free_bytes)} of {_format_size(self.total_bytes)} free"


def _format_size(size: int) -> str:
    mebibytes = size // _MIB
    return f"{mebibytes:,} MiB" if mebibytes < 10 * 1024 else f"{mebibytes // 1024:,} GiB"


class ListenerAttempt(NamedTuple):
    """The result of the operator's client at one listener of a broker."""

    name: str
    failure: str | None = None
    has_confirmed_id: bool = False
    """Whether the broker that responded has shown its id, which needs a permission that few clients have."""


class Coordinators(NamedTuple):
    """The state of one broker's group and transaction coordinators."""

    loading: tuple[str, ...] = ()
    """The coordinators that are loading a partition: ``group`` or ``transaction``."""
    served_partitions: frozenset[int] = frozenset()
    """The partitions of the offsets topic that it leads, and whose groups it serves."""
    failed_partitions: frozenset[int] = frozenset()
    """The partitions that it leads and is not loading, but for whose groups it returns an error."""
    unseen: Unknown | None = None
    """Why some or all of its groups could not be asked for."""
