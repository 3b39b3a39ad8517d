"""What can become of a mock broker's log directory while the broker is down."""

from __future__ import annotations

from random import Random

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.uuids import random_uuid
from mockcontroller.state.broker_state import VOLUME_BYTES, LogDirectory


def change_directory(
    directory: LogDirectory, *, is_new: bool, is_original: bool, free_bytes: int | None, random: Random
) -> LogDirectory:
    """Return the directory after it was replaced or restored, or has got this free space. Raises ``OptionError``."""
    for name, value in (("new_log_directory", is_new), ("original_log_directory", is_original)):
        if not isinstance(value, bool):
            raise OptionError(f"{name}: expected a boolean, not {value!r}")
    if is_new and is_original:
        raise OptionError("new_log_directory cannot be used with original_log_directory")
    if free_bytes is not None and not (type(free_bytes) is int and 0 <= free_bytes <= VOLUME_BYTES):
        raise OptionError(f"free_bytes: expected an integer from 0 to {VOLUME_BYTES}, not {free_bytes!r}")
    if is_new:
        directory = LogDirectory(directory_id=random_uuid(random))
    elif is_original:
        directory = LogDirectory()
    return directory if free_bytes is None else directory._replace(free_bytes=free_bytes)
