"""What can become of a mock broker's log directory while the broker is down."""

from __future__ import annotations

import random

from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.uuids import random_uuid
from mockcontroller.state.broker_state import VOLUME_BYTES, LogDirectory


def change_directory(directory: LogDirectory, *, is_new: bool, free_bytes: int | None) -> LogDirectory:
    """Return the directory after it was formatted again, or has got this free space. Raises ``OptionError``."""
    if not isinstance(is_new, bool):
        raise OptionError(f"new_log_directory: expected a boolean, not {is_new!r}")
    if free_bytes is not None and not (type(free_bytes) is int and 0 <= free_bytes <= VOLUME_BYTES):
        raise OptionError(f"free_bytes: expected an integer from 0 to {VOLUME_BYTES}, not {free_bytes!r}")
    if is_new:
        directory = LogDirectory(directory_id=random_uuid(random.Random()))
    return directory if free_bytes is None else directory._replace(free_bytes=free_bytes)
