"""Writes to the request log, and captures its output."""

from __future__ import annotations

import io

from mockcontroller.exchange.requests import Reply, RequestContext
from mockcontroller.logs import formatters


def log_request(context: RequestContext, reply: Reply) -> None:
    """Log a request as a client session does. The caller must flush the log."""
    log = formatters.request_log()
    assert log is not None
    log(context, reply)


def capture_log() -> io.StringIO:
    """Configure the command's text log as the only handler, and return the stream that it writes to."""
    stream = io.StringIO()
    formatters.configure("text", stream=stream)
    return stream
