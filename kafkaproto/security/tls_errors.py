"""Tells a failure of TLS from the end of a connection, for clients and servers alike."""

from __future__ import annotations

import ssl

# Before 3.11.3, Python with OpenSSL 3 reports a connection that just ends as if the peer had sent close_notify.
_DISCONNECTIONS = (ssl.SSLEOFError, ssl.SSLZeroReturnError)


def find_tls_failure(error: BaseException) -> ssl.SSLError | None:
    """Return the TLS error that has broken a stream, or ``None`` if the connection has only ended."""
    cause = error.__cause__
    if isinstance(cause, ssl.SSLError) and not isinstance(cause, _DISCONNECTIONS):
        return cause
    return None
