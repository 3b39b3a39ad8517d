"""What can become of a mock broker's log directory while the broker is down."""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.uuids import random_uuid
from mockcontroller.state.broker_state import VOLUME_BYTES, LogDirectory


def create_directory(random: Random) -> LogDirectory:
    """Return the directory of a newly formatted disk."""
    return LogDirectory(directory_id=random_uuid(random))


class DirectoryChange(NamedTuple):
    """Whether a directory is replaced or restored, and the free space that it gets."""

    is_new: bool
    is_original: bool
    free_bytes: int | None

    def check(self) -> None:
        """Raise `OptionError` if the user's values are invalid."""
        for name, value in (("new_log_directory", self.is_new), ("original_log_directory", self.is_original)):
            if not isinstance(value, bool):
                raise OptionError(f"{name}: expected a boolean, not {value!r}")
        if self.is_new and self.is_original:
            raise OptionError("new_log_directory cannot be used with original_log_directory")
        if self.free_bytes is not None and not (type(self.free_bytes) is int and 0 <= self.free_bytes <= VOLUME_BYTES):
            raise OptionError(f"free_bytes: expected an integer from 0 to {VOLUME_BYTES}, not {self.free_bytes!r}")

    def apply(self, directory: LogDirectory, random: Random) -> LogDirectory:
        """Return the directory after the change."""
        if self.is_new:
            directory = create_directory(random)
        elif self.is_original:
            directory = LogDirectory()
        return directory if self.free_bytes is None else directory._replace(free_bytes=self.free_bytes)
