"""The default timeout, and the minimum values of the numeric settings, for both modes of every-fault."""

from collections.abc import Mapping
from typing import Any

from kafkaproto.common.command_options import OptionError

DEFAULT_TIMEOUT_S = 90.0
"""The default of ``--timeout``, which is longer than the 60 s after which Kafka's tools time out by themselves."""
_MINIMUMS = {"timeout": 0.001, "jobs": 0, "repeat": 1, "pairs": 0, "restarts": 0}


def check_minimums(settings: Mapping[str, Any]) -> None:
    """Raise `OptionError` if one of these settings is too low."""
    for name, minimum in _MINIMUMS.items():
        if settings.get(name, minimum) < minimum:
            raise OptionError(f"--{name}: must not be below {minimum:g}")
