"""Reads the text of a log outside its records: the broker's errors, and reports of lost messages.

From 4.0 on, a broker logs no record for a version that it rejects. It logs an error with the connection's id, and an
exception with the API key and the version.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from kafkaupgrade.facts.client_evidence import ApiVersion
from kafkaupgrade.inspection.client_evidence.line_breaks import compile_phrase, join_lines
from kafkaupgrade.inspection.client_evidence.log_records import CONNECTION_ID, parse_time
from kafkaupgrade.inspection.client_evidence.sightings import Sighting
from kafkaupgrade.inspection.client_evidence.sources import COMPRESSION_MAGICS

EXCEPTION = b".UnsupportedVersionException"

_CONTEXT_BYTES = 8_192
"""How far the parts of an error may be apart. A JSON layout has the stack trace on the same line."""
_EXCEPTION_BYTES = 600
"""Enough for the exception's message, even if it is split into lines with prefixes."""
_ERROR_LINES = 4
"""The exception's line and those above it, which have the error even if a terminal has wrapped it."""

_CLOSURE = compile_phrase(b"Closing socket for")
_CAUSE = re.compile(rb"\.[A-Z]\w*(?:Exception|Error)")
_REJECTION = compile_phrase(b"Received request for api")
_VERSION = re.compile(
    rb" ?with ?key ?(?P<key>\d{1,5}) ?\(\w+\) ?and ?unsupported ?version ?(?P<version>-?\d{1,3})(?![\d:]| \w{3} \d{4})"
)
"""After a lost line break, the digits of the next time would pass for part of the version."""
_BREAK_IN_VERSION = re.compile(rb"(?<=\d)\n(?=\d{1,2}\n)")
_BEFORE_REJECTION = re.compile(rb"VersionException: (?=Received r)")
_REJECTION_END = re.compile(rb"\)\W{1,2}and\W{1,2}unsupported\W{1,2}version")
_CONNECTION = re.compile(rf"(?:socket ?for|request ?from) ?{CONNECTION_ID}")
_UNREADABLE = "some of its errors about connections are cut off or lack their exceptions"

_NO_BREAK_SPACE = "\xa0".encode()
"""A copy from a web page may have it for each space."""
_RATE_LIMIT = "has dropped messages beyond its rate limit"
_JOINED = "a part of it is compressed; pass each file by itself"
_LOG4J_LOSSES = {
    "its buffer was full": (
        rb"Discarded \d[\d,.]* messages due to",
        rb"Async queue is full, discarding event",
        rb"unable to write primary appenders",
        rb"discarded [1-9]\d* events\.",
        rb"free slot in the AsyncAppender",
    ),
    "it was stopped": (
        rb"Attempted to append to (?:closed|non-started) appender",
        rb"Not allowed to write to a closed appender",
        rb"Ignoring log event after [Ll]og4j",
        rb"Disruptor: shutdown timed out",
        rb"AsyncAppender stopped\. Queue has [1-9]",
    ),
    "an appender has failed": (
        rb"log4j:ERROR (?:Failed to write|Failed to flush|Write failure)",
        rb"Unable to write [^\n]{0,500}for appender",
        rb"Unable to write to failover appenders",
        rb"An exception occurred processing Appender",
        rb"has failed to call (?:the error )?appender",
        rb"Recursive call to appender",
        rb"AsyncLogger error handling event",
    ),
}
"""How Log4j reports a lost event, by its cause, as in reload4j 1.2.25 and Log4j 2.25.

Each pattern is searched by itself, since only one that begins with a literal is fast.
"""
_LOSSES = {
    re.compile(rb"Suppressed \d+ messages from"): f"journald {_RATE_LIMIT}",
    re.compile(rb"messages[^\n]{0,80} due to rate-limiting"): f"rsyslog {_RATE_LIMIT}",
    re.compile(rb"Forwarding to syslog missed \d"): "journald has not forwarded all messages to syslog",
    **{
        re.compile(pattern): f"Log4j has dropped messages, since {cause}"
        for cause, patterns in _LOG4J_LOSSES.items()
        for pattern in patterns
    },
    re.compile(rb'MESSAGE" ?: ?null'): "journalctl has left out long messages; export them again with --all",
    **{re.compile(magic): _JOINED for magic in COMPRESSION_MAGICS},
}

BROKER_MARK = re.compile(
    rb"(?:BrokerServer|BrokerLifecycleManager|ReplicaManager|ReplicaFetcher|GroupCoordinator|TransactionCoordinator"
    rb"|ConfigAdminManager)(?![\w.$])"
)
"""What a broker logs to the same place as those errors, and no controller.

Even a quiet broker has ``ConfigAdminManager``, which logs the start of the request log.
A frame of a stack trace does not count, since any log has those.
"""


class ServerLines:
    """Passes each rejection to ``on_rejection``, also one of a version that is too new."""

    def __init__(self, on_rejection: Callable[[Sighting], None]) -> None:
        self.gaps: set[str] = set()
        self._on_rejection = on_rejection
        self._text = b""
        self._position = 0

    def read(self, text: bytes, *, is_last: bool = False) -> None:
        """Read the next part of the text. Its end waits for the next part, in which an error may go on."""
        self._text += text
        end = len(self._text) if is_last else len(self._text) - _CONTEXT_BYTES
        if end <= self._position:
            return
        plain_text = self._text.replace(_NO_BREAK_SPACE, b" ")
        self.gaps.update(reason for pattern, reason in _LOSSES.items() if pattern.search(plain_text))
        for match in self._find(_REJECTION, end):
            self._read_rejection(match)
        if self._has_unread_error(end):
            self.gaps.add(_UNREADABLE)
        self._position = min(end, _CONTEXT_BYTES)
        self._text = self._text[end - self._position :]

    def _has_unread_error(self, end: int) -> bool:
        """Look for several parts of an error, since an unknown prefix of a line may split any one."""
        return (
            any(map(self._lacks_cause, self._find(_CLOSURE, end)))
            or any(not _REJECTION.match(self._text, match.end()) for match in self._find(_BEFORE_REJECTION, end))
            or any(map(self._lacks_beginning, self._find(_REJECTION_END, end)))
        )

    def _find(self, pattern: re.Pattern[bytes], end: int) -> Iterator[re.Match[bytes]]:
        return (match for match in pattern.finditer(self._text, self._position) if match.start() < end)

    def _list_lines(self, position: int) -> list[bytes]:
        """Return the lines of the error, up to the one with this position."""
        before = self._text[max(position - _CONTEXT_BYTES, 0) : position]
        after, _, _ = self._text[position : position + _CONTEXT_BYTES].partition(b"\n")
        return (before + after).rsplit(b"\n", _ERROR_LINES)[-_ERROR_LINES:]

    def _lacks_cause(self, closure: re.Match[bytes]) -> bool:
        """Return whether a connection was closed for an unknown reason, as in a log that grep has filtered."""
        _, *below = self._text[closure.start() : closure.start() + _CONTEXT_BYTES].split(b"\n", _ERROR_LINES)
        lines = [self._list_lines(closure.start())[-1], *below[: _ERROR_LINES - 1]]
        cause = _CAUSE.search(join_lines(b"\n".join(lines)))
        if cause is None:
            return True
        if cause[0] != EXCEPTION:
            return False
        return not _REJECTION.search(
            self._text, max(closure.start() - len(lines[0]), 0), closure.end() + _CONTEXT_BYTES
        )

    def _lacks_beginning(self, end: re.Match[bytes]) -> bool:
        *_, own_text = _REJECTION_END.split(self._text[max(end.start() - _EXCEPTION_BYTES, 0) : end.start()])
        return not _REJECTION.search(own_text)

    def _read_rejection(self, rejection: re.Match[bytes]) -> None:
        api_version = _parse_version(self._text[rejection.end() : rejection.end() + _EXCEPTION_BYTES])
        if api_version is None:
            self.gaps.add(_UNREADABLE)
            return
        lines = self._list_lines(rejection.start())
        connections = list(_CONNECTION.finditer(join_lines(b"\n".join(lines)).decode("latin-1")))
        connection = connections[-1] if connections else None
        sighting = Sighting(
            api_version=api_version,
            client_id=None,
            principal=None,
            host=None if connection is None else connection["host"],
            time=next(filter(None, map(parse_time, reversed(lines))), None),
            body=None,
            connection_id=None if connection is None else connection["id"],
        )
        self._on_rejection(sighting)


def _parse_version(text: bytes) -> ApiVersion | None:
    """Join only as many lines as needed, since the digits of the next line's date would lengthen the version."""
    lines = _BREAK_IN_VERSION.sub(b"", text).split(b"\n")
    for count in range(1, len(lines) + 1):
        if match := _VERSION.match(join_lines(b"\n".join(lines[:count]))):
            return ApiVersion(int(match["key"]), int(match["version"]))
    return None
