"""Formats each captured exchange, which is a request with its response, as a line of text or as a JSON object."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import lru_cache

from kafkaproto.captures.capture import Capture, CapturedConnection
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.explanation.table import Line, Segment
from kafkaproto.jsonform import JsonValue
from kafkaproto.removed_versions import LABEL, find_rejecting_release, is_removed

API_WIDTH = 24
"""The width of the API column, which fits nearly every API name with its version."""

_PREFIX_FORMAT = "%5d %8.3f %3d  "
"""The request number, time and connection number. Percent formatting takes half the time of an f-string."""

_NARROW_WIDTH = 100
"""A terminal with fewer columns than this omits the time and the connection."""

_MIN_SUMMARIES_WIDTH = 25
"""The width that the two summaries get together, however narrow the terminal is."""


def capture_lines(
    capture: Capture, formatter: ExchangeFormatter, width: int | None = None, begin: float | None = None
) -> Iterator[Line]:
    """Yield a line for each connection, and then a line for each request.

    Times count from ``begin``, which defaults to the time of the first request.
    """
    for connection in capture.dialogues:
        if connection.client is not None:
            yield [
                Segment("place", f"connection {connection.number}: "),
                Segment("title", _describe_connection(connection)),
            ]
    for connection, exchange in capture.exchanges:
        if begin is None:
            begin, _ = exchange.begin
        yield exchange_line(exchange.number, begin, connection, exchange, formatter, width)


def _describe_connection(connection: CapturedConnection) -> str:
    description = str(connection.client)
    if connection.proxy is not None:
        description += f" via {connection.proxy}"
    description += f" to {connection.server}"
    if connection.tunnel:
        description += f" in {connection.tunnel}"
    return description


def exchange_line(
    number: int,
    begin: float,
    connection: CapturedConnection,
    exchange: Exchange,
    formatter: ExchangeFormatter,
    width: int | None = None,
) -> Line:
    """Return the line for one request and its response.

    The line has the request's number, the seconds since ``begin``, the connection's number, the API and version, and
    summaries of the request and the response. To fit ``width``, the request's summary is shortened first.
    """
    api_label = _label_api(formatter.api(exchange), exchange.api_key, exchange.version)
    if width is not None and width < _NARROW_WIDTH:
        prefix = f"{number:5} "
    else:
        time, _ = exchange.begin
        prefix = _PREFIX_FORMAT % (number, time - begin, connection.number)
        api_label = api_label.ljust(API_WIDTH)

    request_text = formatter.summarize_request(exchange)
    response_text = f" → {formatter.summarize_response(exchange)}"
    if width is not None:
        available = max(width - len(prefix) - len(api_label) - 1, _MIN_SUMMARIES_WIDTH)
        # The request keeps a third of the available width, however long the response is.
        request_text = _truncate(request_text, max(available - len(response_text), available // 3))
        response_text = _truncate(response_text, available - len(request_text))
    if request_text:
        request_text = f" {request_text}"

    # This runs once per request, and ``new_tuple`` takes half the time of the constructor.
    return [
        new_tuple(Segment, ("place", prefix)),
        new_tuple(Segment, ("name", api_label)),
        new_tuple(Segment, ("value", request_text)),
        new_tuple(Segment, ("note", response_text)),
    ]


@lru_cache(maxsize=1024)
def _label_api(name: str, api_key: int | None, version: int | None) -> str:
    if version is None:
        return name
    if is_removed(api_key, version):
        return f"{name} {version} ({LABEL})"
    return f"{name} {version}"


def _truncate(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1]}…"


def exchange_object(
    number: int, connection: CapturedConnection, exchange: Exchange, formatter: ExchangeFormatter
) -> dict[str, JsonValue]:
    """Return the JSON object for one request and its response, with the complete messages."""
    time, _ = exchange.begin
    client = None if connection.client is None else str(connection.client)
    server = None if connection.server is None else str(connection.server)
    members: dict[str, JsonValue] = {
        "number": number,
        "time": time,
        "connection": connection.number,
        "client": client,
        "server": server,
    }
    if connection.proxy is not None:
        members["proxy"] = str(connection.proxy)
    if connection.tunnel:
        members["tunnel"] = connection.tunnel
    members |= formatter.to_json(exchange)
    return members


class OutdatedClients:
    """Counts, per client, the requests with API versions that Kafka has removed."""

    # Clients choose their own ids, so these limits bound the memory.
    _MAX_CLIENTS = 10_000
    _MAX_CLIENT_ID_LENGTH = 200

    def __init__(self, formatter: ExchangeFormatter) -> None:
        self._formatter = formatter
        self._counts: dict[str, Counter[str]] = {}
        self._releases: set[str] = set()

    def add(self, connection: CapturedConnection, exchange: Exchange) -> None:
        """Count the request if a release rejects a client for its API version."""
        release = find_rejecting_release(exchange.api_key, exchange.version)
        if release is None:
            return
        self._releases.add(release)

        client_id = _truncate(exchange.client_id or "", self._MAX_CLIENT_ID_LENGTH)
        client = f"client id {client_id!r}"
        if connection.client is not None:
            client += f" at {connection.client.host}"
        if client not in self._counts and len(self._counts) >= self._MAX_CLIENTS:
            client = "other clients"

        api_version = f"{self._formatter.api(exchange)} {exchange.version}"
        counts = self._counts.setdefault(client, Counter())
        counts[api_version] += 1

    def summary(self) -> Iterator[str]:
        """Yield a heading and a line per outdated client, or nothing if there is no such client."""
        if self._counts:
            releases = " or ".join(sorted(self._releases))
            yield f"These clients use API versions removed in Kafka {releases}, and will fail after an upgrade:"
        for client, counts in self._counts.items():
            usage = ", ".join(f"{api_version} ({count}×)" for api_version, count in counts.items())
            yield f"  {client}: {usage}"
