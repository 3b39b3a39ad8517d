"""Writes the log, as text or as JSON. Each request has one line.

The log uses the standard library's ``logging``, with loggers named ``mockcontroller.*``. The command calls `configure`.
A program that embeds the mock configures these loggers as it likes.

A client can't break a line of text, since control characters are escaped. Only a traceback has lines of its own, after
that of its error. Values of configs and credentials are never logged. An unread log never blocks the server.
"""

from __future__ import annotations

import contextlib
import logging
import sys
import time
import uuid
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, TextIO

from kafkaproto.messages.base import Struct
from kafkaproto.uuids import uuid_to_text
from mockcontroller.logs.stdio import Output, open_nonblocking

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import Reply, RequestContext

request_logger = logging.getLogger("mockcontroller.request")
"""Gets one record for each request. Its attributes ``context`` and ``reply`` are the `RequestContext` and the `Reply`.

Its level is INFO, and DEBUG for the polling of nodes.
"""

_SHOWN_CHARACTERS = 120
"""The length at which client-supplied text is truncated. A client id may have 32,767 characters."""

_RESET, _DIM, _RED, _GREEN, _YELLOW = "\x1b[0m", "\x1b[2m", "\x1b[31m", "\x1b[32m", "\x1b[33m"


def request_log() -> Callable[[RequestContext, Reply], None] | None:
    """A function that logs a request and its response, or ``None`` if requests are not logged.

    The caller gets it again for each burst of requests, and calls ``flush_requests`` after the burst. Until then the
    lines may be kept in memory, but they are always written before any other line of the log.
    """
    if not request_logger.isEnabledFor(logging.INFO):
        return None
    lines = _own_handler()
    return _log_record if lines is None else lines.add


def _log_record(context: RequestContext, reply: Reply) -> None:
    if reply.forwarded is not None:
        _log_record(*reply.forwarded)
    request_logger.log(_level(context, reply), "%s", _Line(context, reply), extra={"context": context, "reply": reply})


def _level(context: RequestContext, reply: Reply) -> int:
    return logging.DEBUG if reply.is_polling(context.request.header.request_api_key) else logging.INFO


def flush_requests() -> None:
    """Write the lines of all requests so far."""
    lines = _own_handler()
    if lines is not None and lines.holds_any:
        lines.flush()


def _own_handler() -> _Lines | None:
    """This module's handler, if it is the only one. Then requests are logged without a ``LogRecord``, to be faster."""
    handlers = _root.handlers
    if len(handlers) == 1 and type(handlers[0]) is _Lines and not (_package.handlers or request_logger.handlers):
        return handlers[0]
    return None


_root = logging.getLogger()
_package = logging.getLogger("mockcontroller")


class _Line:
    """A request line, formatted lazily."""

    def __init__(self, context: RequestContext, reply: Reply) -> None:
        self._context = context
        self._reply = reply

    def __str__(self) -> str:
        return _request_text(self._context, self._reply, self._reply.outcome)


def _request_text(context: RequestContext, reply: Reply, outcome: str) -> str:
    """The peer, the client id (``-`` for null), the API, its version, the outcome, and the records written."""
    header, client = context.request.header, context.client
    name, version = context.request.body.NAME, header.request_api_version
    requested = _requested(client.peer, client.principal, header.client_id, name, version)
    if not reply.records:
        return f"{requested} {outcome}"
    return " ".join([requested, outcome, *map(format_record, reply.records)])


@lru_cache(maxsize=256)
def _requested(peer: str, principal: str, client_id: str | None, name: str, version: int) -> str:
    # This is most of the work of a line, and the same for all requests of one kind on a connection.
    from mockcontroller.exchange.requests import ANONYMOUS

    who = escape(peer) if principal == ANONYMOUS else quote(f"{principal}@{peer}")
    shown = "-" if client_id is None else quote(client_id)
    return f"{who} {shown} {name.removesuffix('Request')} v{version}"


def escape(text: str) -> str:
    """Write characters that could end a line or control a terminal as ``\\x..``, ``\\u....`` or ``\\U........``."""
    if text.isprintable():
        return text
    return "".join(sign if sign.isprintable() else sign.encode("unicode_escape").decode("ascii") for sign in text)


def quote(text: str) -> str:
    """The text as one field of a line, quoted if it is empty, has spaces or quotes, or looks like null."""
    shown = text if len(text) <= _SHOWN_CHARACTERS else text[:_SHOWN_CHARACTERS] + "…"
    if not shown or shown == "-" or any(sign in ' "\\' for sign in shown) or not shown.isprintable():
        return '"' + escape(shown.replace("\\", "\\\\").replace('"', '\\"')) + '"'
    return shown


def format_record(record: Struct) -> str:
    """The record on one line, with features as ``name: min-max`` and bytes as their length."""
    return f"{type(record).__name__}({_format_fields(record)})"


def _format_fields(struct: Struct) -> str:
    hidden_fields = _find_hidden_fields(struct)
    fields = []
    for name in struct.FIELDS:
        value = getattr(struct, name)
        if name in hidden_fields:
            fields.append(f"{name}={hidden_fields[name]}")
        elif type(value) is int:
            # Most fields are numbers, and this saves a call for each.
            fields.append(f"{name}={value}")
        else:
            fields.append(f"{name}={_text(value)}")
    return ", ".join(fields)


def _find_hidden_fields(struct: Struct) -> Mapping[str, str]:
    """The text that replaces each secret value of a struct."""
    if not _may_have_secrets(type(struct).__name__):
        return {}
    from kafkaproto.config.secrets import HIDDEN, is_hidden

    return {name: HIDDEN for name in struct.FIELDS if is_hidden(struct, name)}


@lru_cache(maxsize=1024)
def _may_have_secrets(struct_name: str) -> bool:
    # Imported lazily, to keep start-up fast.
    from kafkaproto.secrets import may_be_in

    return may_be_in(struct_name)


_format_uuid = lru_cache(maxsize=64)(uuid_to_text)
"""The records of one request repeat the ids of their topic and directories."""


def _text(value: object) -> str:
    # The most frequent types come first.
    match value:
        case list() | tuple():
            has_numbers = type(value) is list and (not value or type(value[0]) is int)
            return str(value) if has_numbers else "[" + ", ".join(map(_text, value)) + "]"
        case None:
            return "null"
        case uuid.UUID():
            return _format_uuid(value)
        case bool():
            return str(value).lower()
        case str():
            return escape(value) or '""'
        case bytes() | bytearray() | memoryview():
            return f"<{len(value)} bytes>"
        case Struct():
            if value.FIELDS == ("name", "min_supported_version", "max_supported_version"):
                name, low, high = (getattr(value, field) for field in value.FIELDS)
                return f"{escape(name)}: {low}-{high}"
            return "{" + _format_fields(value) + "}"
        case _:
            return str(value)


def _time(created: float) -> str:
    return _time_of(int(created * 1000))


@lru_cache(maxsize=4)
def _time_of(milliseconds: int) -> str:
    # Many lines of a burst have the same millisecond.
    seconds, rest = divmod(milliseconds, 1000)
    return f"{_format_second(seconds)}.{rest:03d}Z"


@lru_cache(maxsize=2)
def _format_second(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds))


class _Formatter(logging.Formatter):
    """Formats a request line from a ``LogRecord`` or without one, and all other lines from a ``LogRecord``."""

    def format(self, record: logging.LogRecord) -> str:
        reply: Reply | None = getattr(record, "reply", None)
        context: RequestContext | None = getattr(record, "context", None)
        if reply is None or context is None:
            return self.other_line(record)
        return self.request_line(record.created, context, reply)

    def other_line(self, record: logging.LogRecord) -> str:
        raise NotImplementedError

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        raise NotImplementedError


class TextFormatter(_Formatter):
    """A request is ``2026-01-31T12:00:00.000Z peer client-id API version outcome records``, and the peer is
    ``User:alice@127.0.0.1:40123`` if it is authenticated. Other lines have the time, a level and a message.
    """

    def __init__(self, *, colour: bool = False) -> None:
        super().__init__()
        self._colour = colour

    def other_line(self, record: logging.LogRecord) -> str:
        level = self._paint(record.levelname, _YELLOW if record.levelno < logging.ERROR else _RED)
        line = f"{self._paint(_time(record.created), _DIM)} {level} {escape(record.getMessage())}"
        return f"{line}\n{self.formatException(record.exc_info)}" if record.exc_info else line

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        if not self._colour:
            return f"{_time(created)} {_request_text(context, reply, reply.outcome)}"
        outcome = self._paint(reply.outcome, _GREEN if reply.outcome == "NONE" else _RED)
        return f"{self._paint(_time(created), _DIM)} {_request_text(context, reply, outcome)}"

    def _paint(self, text: str, colour: str) -> str:
        return f"{colour}{text}{_RESET}" if self._colour else text


class JsonFormatter(_Formatter):
    """Each line is a JSON object with ``time``, ``level``, ``event`` (``request`` or ``log``), and the event's data."""

    def other_line(self, record: logging.LogRecord) -> str:
        line = {
            "time": _time(record.created),
            "level": record.levelname.lower(),
            "event": "log",
            "logger": record.name,
            "message": record.getMessage(),
        }
        if record.exc_info:
            line["traceback"] = self.formatException(record.exc_info)
        return self._dumped(line)

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        request = context.request
        return self._dumped(
            {
                "time": _time(created),
                "level": logging.getLevelName(_level(context, reply)).lower(),
                "event": "request",
                "peer": context.client.peer,
                "principal": context.client.principal,
                "client_id": request.client_id,
                "api": context.api_name,
                "api_key": request.api_key,
                "api_version": request.api_version,
                "outcome": reply.outcome,
                "records": [format_record(record) for record in reply.records],
            }
        )

    def _dumped(self, line: Mapping[str, object]) -> str:
        import json

        return json.dumps(line)


_MOST_HELD = 512
"""The most request lines that are buffered."""


class _Lines(logging.StreamHandler["TextIO | Output"]):
    """Writes to one stream. Request lines are written together, since one write takes as long as making several lines.

    Only the thread that serves requests may call ``add``.
    """

    def __init__(self, stream: TextIO | Output, formatter: _Formatter) -> None:
        super().__init__(stream)
        self.setFormatter(formatter)
        self._request_line = formatter.request_line
        self._held: list[str] = []

    @property
    def holds_any(self) -> bool:
        return bool(self._held)

    def add(self, context: RequestContext, reply: Reply) -> None:
        """Add the line of one request."""
        if reply.forwarded is not None:
            self.add(*reply.forwarded)
        if _level(context, reply) == logging.DEBUG and not request_logger.isEnabledFor(logging.DEBUG):
            return
        self._held.append(self._request_line(time.time(), context, reply))
        if len(self._held) >= _MOST_HELD:
            self.flush()

    def flush(self) -> None:
        if self._held:
            held, self._held = self._held, []
            try:
                self.stream.write("\n".join(held) + "\n")
            except (OSError, ValueError):
                # The log's reader is gone. `configure` makes the logging library ignore that too.
                return
        with contextlib.suppress(OSError, ValueError):
            super().flush()

    def emit(self, record: logging.LogRecord) -> None:
        self.flush()
        super().emit(record)


def configure(
    form: str, *, level: int = logging.INFO, stream: TextIO | None = None, colour: bool | None = None
) -> None:
    """Write every log line of the process to ``stream``, by default stderr. ``form`` is ``text`` or ``json``.

    ``level`` is for this package's own lines. Lines of other packages are written from WARNING on. By default there is
    ``colour`` on a terminal, unless the environment has NO_COLOR or says that the terminal is dumb.
    """
    stream = sys.stderr if stream is None else stream
    if form == "json":
        formatter: _Formatter = JsonFormatter()
    else:
        formatter = TextFormatter(colour=_wants_colour(stream) if colour is None else colour)

    def left_out(count: int) -> str:
        text = "%d lines were dropped because the log was not being read"
        record = _package.makeRecord(__name__, logging.WARNING, __file__, 0, text, (count,), None)
        return formatter.format(record) + "\n"

    _root.handlers[:] = [_Lines(open_nonblocking(stream, left_out), formatter)]
    _root.setLevel(logging.WARNING)
    _package.setLevel(level)
    # Otherwise the logging library prints a traceback when the log's reader is gone.
    logging.raiseExceptions = False


def _wants_colour(stream: TextIO) -> bool:
    import os

    return stream.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"
