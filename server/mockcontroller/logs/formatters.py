"""Formats the log as text or JSON, with one line for each request.

The log uses the standard library's ``logging``, with loggers named ``mockcontroller.*``. The command calls `configure`.
A program that embeds the mock configures these loggers itself.

Control characters are escaped, so a client cannot break a line of text. Only a traceback takes several lines, after the
line of its error. Values of configs and credentials are never logged. After `configure`, an unread log does not block
the server, except on Windows.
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

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages.base import Struct
from mockcontroller.logs.stdio import Output, open_nonblocking

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import Reply, RequestContext

request_logger = logging.getLogger("mockcontroller.request")
"""Gets one record for each request, whose attributes ``context`` and ``reply`` are the `RequestContext` and `Reply`.

A record has the level INFO, or DEBUG for the polling of nodes.
"""

_root_logger = logging.getLogger()
_package_logger = logging.getLogger("mockcontroller")

_MAX_FIELD_LENGTH = 120
"""The length at which client-supplied text is truncated. A client id may have 32,767 characters."""

_MAX_BUFFERED_LINES = 512
"""The number of buffered request lines at which the buffer is flushed."""

_FEATURE_FIELDS = ("name", "min_supported_version", "max_supported_version")
"""The fields of a struct that describes a supported feature."""

_RESET = "\x1b[0m"
_DIM = "\x1b[2m"
_RED = "\x1b[31m"
_GREEN = "\x1b[32m"
_YELLOW = "\x1b[33m"


def request_log() -> Callable[[RequestContext, Reply], None] | None:
    """Return a function that logs a request and its response, or ``None`` if requests are not logged.

    The caller gets the function again for each burst of requests, and calls `flush_requests` after the burst. Until
    then the lines may be kept in memory, but they are always written before any other line of the log.
    """
    if not request_logger.isEnabledFor(logging.INFO):
        return None
    handler = _find_sole_handler()
    return _log_record if handler is None else handler.add


def _log_record(context: RequestContext, reply: Reply) -> None:
    if reply.forwarded is not None:
        _log_record(*reply.forwarded)
    line = _LazyRequestLine(context, reply)
    request_logger.log(_choose_level(context, reply), "%s", line, extra={"context": context, "reply": reply})


def _choose_level(context: RequestContext, reply: Reply) -> int:
    api_key = context.request.header.request_api_key
    return logging.DEBUG if reply.is_polling(api_key) else logging.INFO


def flush_requests() -> None:
    """Write the request lines that are still buffered."""
    handler = _find_sole_handler()
    if handler is not None and handler.has_buffered_lines:
        handler.flush()


def _find_sole_handler() -> _BufferingHandler | None:
    """Return this module's handler, if no other handler would receive request records.

    In that case requests are logged without a ``LogRecord``, which is faster.
    """
    if _package_logger.handlers or request_logger.handlers:
        return None
    handlers = _root_logger.handlers
    if len(handlers) == 1 and type(handlers[0]) is _BufferingHandler:
        return handlers[0]
    return None


class _LazyRequestLine:
    """A request line that is formatted only if a handler needs its text."""

    def __init__(self, context: RequestContext, reply: Reply) -> None:
        self._context = context
        self._reply = reply

    def __str__(self) -> str:
        return _format_request(self._context, self._reply, self._reply.outcome)


def _format_request(context: RequestContext, reply: Reply, outcome: str) -> str:
    """Format the peer, the client id (``-`` for null), the API, its version, the outcome and the written records."""
    header = context.request.header
    client = context.client
    prefix = _format_request_prefix(
        client.peer, client.principal, header.client_id, context.request.body.NAME, header.request_api_version
    )
    if not reply.records:
        return f"{prefix} {outcome}"
    return " ".join([prefix, outcome, *map(format_record, reply.records)])


@lru_cache(maxsize=256)
def _format_request_prefix(
    peer: str, principal: str, client_id: str | None, request_name: str, api_version: int
) -> str:
    # This is most of the work of a line, and the same for all requests of one kind on a connection.
    from kafkaproto.common.constants import ANONYMOUS

    sender = escape(peer) if principal == ANONYMOUS else quote(f"{principal}@{peer}")
    client_id_field = "-" if client_id is None else quote(client_id)
    api_name = request_name.removesuffix("Request")
    return f"{sender} {client_id_field} {api_name} v{api_version}"


def escape(text: str) -> str:
    """Escape characters that could end a line or control a terminal, as ``\\x..``, ``\\u....`` or ``\\U........``."""
    if text.isprintable():
        return text

    pieces = []
    for character in text:
        if character.isprintable():
            pieces.append(character)
        else:
            pieces.append(character.encode("unicode_escape").decode("ascii"))
    return "".join(pieces)


def quote(text: str) -> str:
    """Format text as one field of a line.

    Long text is truncated. The field is quoted if it is empty, looks like null (``-``), or contains spaces, quotes,
    backslashes or unprintable characters.
    """
    if len(text) > _MAX_FIELD_LENGTH:
        text = text[:_MAX_FIELD_LENGTH] + "…"

    looks_missing = text in ("", "-")
    has_delimiters = any(character in ' "\\' for character in text)
    if looks_missing or has_delimiters or not text.isprintable():
        escaped = escape(text.replace("\\", "\\\\").replace('"', '\\"'))
        return f'"{escaped}"'
    return text


def format_record(record: Struct) -> str:
    """Format a record on one line, with features as ``name: min-max`` and bytes as their length."""
    return f"{type(record).__name__}({_format_fields(record)})"


def _format_fields(struct: Struct) -> str:
    find_placeholders = _build_secret_finder(type(struct))  # type: ignore[arg-type]  # a class is hashable
    placeholders = find_placeholders(struct) if find_placeholders else {}
    fields = []
    for name in struct.FIELDS:
        value = getattr(struct, name)
        if name in placeholders:
            value = placeholders[name]
        elif value is None:
            value = "null"
        # Most fields are numbers or plain text, and this saves a call for each.
        elif type(value) is not int and not (type(value) is str and value and value.isprintable()):
            value = _format_value(value)
        fields.append(f"{name}={value}")
    return ", ".join(fields)


@lru_cache(maxsize=1024)
def _build_secret_finder(struct_class: type[Struct]) -> Callable[[Struct], Mapping[str, str]] | None:
    """Return a function that gives the placeholder of each secret field by name, or ``None`` if there can be none."""
    # Imported lazily, to keep start-up fast.
    from kafkaproto.schema.secrets import HIDDEN, may_hide_alone

    names = [name for name in struct_class.FIELDS if may_hide_alone(struct_class.__name__, name)]
    if not names:
        return None
    from kafkaproto.config.secrets import is_hidden

    return lambda struct: {name: HIDDEN for name in names if is_hidden(struct, name)}


_format_uuid = lru_cache(maxsize=64)(uuid_to_text)
"""Formats a UUID. It is cached because the records of one request repeat the ids of their topic and directories."""


def _format_value(value: object) -> str:
    # The most frequent types come first.
    match value:
        case list() | tuple():
            is_list_of_numbers = type(value) is list and (not value or type(value[0]) is int)
            if is_list_of_numbers:
                return str(value)
            return "[" + ", ".join(map(_format_value, value)) + "]"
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
            if value.FIELDS == _FEATURE_FIELDS:
                name, min_version, max_version = (getattr(value, field) for field in value.FIELDS)
                return f"{escape(name)}: {min_version}-{max_version}"
            return "{" + _format_fields(value) + "}"
        case _:
            return str(value)


def _format_time(created: float) -> str:
    return _format_milliseconds(int(created * 1000))


@lru_cache(maxsize=4)
def _format_milliseconds(epoch_ms: int) -> str:
    # Many lines of a burst have the same millisecond.
    seconds, milliseconds = divmod(epoch_ms, 1000)
    return f"{_format_second(seconds)}.{milliseconds:03d}Z"


@lru_cache(maxsize=2)
def _format_second(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds))


class _Formatter(logging.Formatter):
    """The base of both log formats. It can also format a request that has no ``LogRecord``."""

    def format(self, record: logging.LogRecord) -> str:
        reply: Reply | None = getattr(record, "reply", None)
        context: RequestContext | None = getattr(record, "context", None)
        if reply is None or context is None:
            return self.other_line(record)
        return self.request_line(record.created, context, reply)

    def other_line(self, record: logging.LogRecord) -> str:
        """Format a record that does not describe a request."""
        raise NotImplementedError

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        """Format a request and its response. ``created`` is the time in seconds since the epoch."""
        raise NotImplementedError


class TextFormatter(_Formatter):
    """Formats the log as plain text.

    A request line is ``2026-01-31T12:00:00.000Z peer client-id API version outcome records``. An authenticated peer is
    written as ``User:alice@127.0.0.1:40123``. Other lines have the time, a level and a message.
    """

    def __init__(self, *, colour: bool = False) -> None:
        super().__init__()
        self._colour = colour

    def other_line(self, record: logging.LogRecord) -> str:
        level_colour = _YELLOW if record.levelno < logging.ERROR else _RED
        level = self._paint(record.levelname, level_colour)
        timestamp = self._paint(_format_time(record.created), _DIM)
        line = f"{timestamp} {level} {escape(record.getMessage())}"
        if record.exc_info:
            return f"{line}\n{self.formatException(record.exc_info)}"
        return line

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        timestamp = _format_time(created)
        outcome = reply.outcome
        if self._colour:
            outcome_colour = _GREEN if outcome == "NONE" else _RED
            outcome = self._paint(outcome, outcome_colour)
            timestamp = self._paint(timestamp, _DIM)
        return f"{timestamp} {_format_request(context, reply, outcome)}"

    def _paint(self, text: str, colour: str) -> str:
        return f"{colour}{text}{_RESET}" if self._colour else text


class JsonFormatter(_Formatter):
    """Formats each line of the log as a JSON object.

    The object has ``time``, ``level``, ``event`` (``request`` or ``log``), and the data of the event.
    """

    def other_line(self, record: logging.LogRecord) -> str:
        line = {
            "time": _format_time(record.created),
            "level": record.levelname.lower(),
            "event": "log",
            "logger": record.name,
            "message": record.getMessage(),
        }
        if record.exc_info:
            line["traceback"] = self.formatException(record.exc_info)
        return self._encode(line)

    def request_line(self, created: float, context: RequestContext, reply: Reply) -> str:
        request = context.request
        return self._encode(
            {
                "time": _format_time(created),
                "level": logging.getLevelName(_choose_level(context, reply)).lower(),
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

    def _encode(self, line: Mapping[str, object]) -> str:
        # Imported lazily, to keep start-up fast.
        import json

        return json.dumps(line)


class _BufferingHandler(logging.StreamHandler["TextIO | Output"]):
    """Writes the log to one stream, and buffers the request lines.

    Request lines are written together, since one write takes as long as formatting several lines. Only the thread that
    serves requests may call `add`.
    """

    def __init__(self, stream: TextIO | Output, formatter: _Formatter) -> None:
        super().__init__(stream)
        self.setFormatter(formatter)
        self._request_line = formatter.request_line
        self._buffered_lines: list[str] = []

    @property
    def has_buffered_lines(self) -> bool:
        return bool(self._buffered_lines)

    def add(self, context: RequestContext, reply: Reply) -> None:
        """Buffer the line of one request, after the line of the request that it forwarded, if any."""
        if reply.forwarded is not None:
            self.add(*reply.forwarded)
        if _choose_level(context, reply) == logging.DEBUG and not request_logger.isEnabledFor(logging.DEBUG):
            return
        self._buffered_lines.append(self._request_line(time.time(), context, reply))
        if len(self._buffered_lines) >= _MAX_BUFFERED_LINES:
            self.flush()

    def flush(self) -> None:
        if self._buffered_lines:
            lines = self._buffered_lines
            self._buffered_lines = []
            try:
                self.stream.write("\n".join(lines) + "\n")
            except Exception:
                # Usually the log's reader is gone. `configure` makes the logging library ignore any failed write too.
                return
        with contextlib.suppress(Exception):
            super().flush()

    def emit(self, record: logging.LogRecord) -> None:
        # The buffered requests happened before this record.
        self.flush()
        super().emit(record)


def configure(
    form: str, *, level: int = logging.INFO, stream: TextIO | None = None, colour: bool | None = None
) -> None:
    """Write every log line of the process to ``stream``, by default stderr. ``form`` is ``text`` or ``json``.

    ``level`` applies to this package's own lines. Lines of other packages are written from WARNING on. By default
    ``colour`` is used on a terminal, unless NO_COLOR is set or TERM is ``dumb``.
    """
    if stream is None:
        stream = sys.stderr

    formatter: _Formatter
    if form == "json":
        formatter = JsonFormatter()
    else:
        if colour is None:
            colour = _supports_colour(stream)
        formatter = TextFormatter(colour=colour)

    def format_dropped_notice(count: int) -> str:
        record = _package_logger.makeRecord(
            name=__name__,
            level=logging.WARNING,
            fn=__file__,
            lno=0,
            msg="%d lines were dropped because the log was not being read",
            args=(count,),
            exc_info=None,
        )
        return formatter.format(record) + "\n"

    output = open_nonblocking(stream, format_dropped_notice)
    _root_logger.handlers[:] = [_BufferingHandler(output, formatter)]
    _root_logger.setLevel(logging.WARNING)
    _package_logger.setLevel(level)
    # Otherwise the logging library prints a traceback when the log's reader is gone.
    logging.raiseExceptions = False


def _supports_colour(stream: TextIO) -> bool:
    import os

    return stream.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"
