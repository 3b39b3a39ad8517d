"""The limits that the server imposes on its clients."""

from __future__ import annotations

import contextlib
import sys

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.table import default_of

if sys.platform != "win32":
    import resource

_INT32_MAX = 2**31 - 1

_OTHER_DESCRIPTORS = 64
"""The file descriptors needed besides connections: for listeners, standard streams and the event loop."""

_RESERVED_DESCRIPTORS = 8
"""File descriptors reserved for lazy imports, snapshots, and accepting a connection in order to reject it."""


class Limits:
    """The limits of one server. Raises ValueError for a value that is out of range.

    * ``max_frame_bytes`` is the size of the largest request, without its four length bytes. If a client announces a
      larger request, its connection is closed.
    * ``max_response_bytes`` is the size of the largest response, also without its length bytes. The connection is
      closed in place of a larger response.
    * ``max_connections`` may be open at the same time, over all listeners. At the limit, a new connection evicts the
      oldest connection that has sent no request, or else one whose client has gone while a request is pending or the
      connection is muted. If there is neither, it is closed as soon as it is accepted.
    * ``idle_timeout`` is in seconds. It closes a connection whose peer neither sends nor awaits a response, or does not
      read its responses.
    """

    admission_timeout = 10.0
    """The limit on the TLS handshake and authentication, in seconds."""
    stop_grace = 5.0
    """How many seconds a graceful stop waits for requests that are being handled."""

    def __init__(
        self,
        *,
        max_frame_bytes: int = default_of("max_frame_bytes"),
        max_response_bytes: int = default_of("max_response_bytes"),
        max_connections: int = default_of("max_connections"),
        idle_timeout: float = default_of("idle_timeout_ms") / 1000,
    ) -> None:
        if not 1 <= max_frame_bytes <= _INT32_MAX:
            raise OptionError(f"the largest frame must have 1 to {_INT32_MAX} bytes, not {max_frame_bytes}")
        if not 1 <= max_response_bytes <= _INT32_MAX:
            raise OptionError(f"the largest response must have 1 to {_INT32_MAX} bytes, not {max_response_bytes}")
        if max_connections < 1:
            raise OptionError(f"at least 1 connection must be allowed, not {max_connections}")
        # The comparison is negated so that it also rejects NaN.
        if not idle_timeout > 0:
            raise OptionError(f"the idle timeout must be over 0 s, not {idle_timeout}")

        self.max_frame_bytes = max_frame_bytes
        self.max_response_bytes = max_response_bytes
        self.max_connections = max_connections
        self.idle_timeout = idle_timeout

    def raise_descriptor_limit(self) -> None:
        """Raise the limit of open files to fit ``max_connections``, as far as the system allows."""
        raise_descriptor_limit(self.max_connections + _OTHER_DESCRIPTORS)


def raise_descriptor_limit(wanted: int) -> None:
    """Raise the process's file descriptor limit to ``wanted``, or as far as the system allows."""
    if sys.platform != "win32":
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        if hard != resource.RLIM_INFINITY:
            wanted = min(wanted, hard)
        if soft != resource.RLIM_INFINITY and soft < wanted:
            # This is best effort. If the limit stays low, `is_reserved` keeps the connections within it.
            with contextlib.suppress(OSError, ValueError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def is_reserved(descriptor: int) -> bool:
    """Return whether this descriptor is reserved for the rest of the process, so that a connection may not keep it.

    The system always assigns the lowest free number, so the number shows how many descriptors are open.
    """
    if sys.platform == "win32":
        return False
    else:
        limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
        return limit != resource.RLIM_INFINITY and descriptor >= limit - _RESERVED_DESCRIPTORS
