"""Requests with their responses, each as a line or a JSON object."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import lru_cache

from kafkaproto.captures.capture import Capture, CapturedConnection
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.explanation.text import Line, Segment
from kafkaproto.jsonform import JsonValue
from kafkaproto.removed_versions import LABEL, is_removed

API_WIDTH = 24
"""Fits nearly every API name with its version."""

_PLACE = "%5d %8.3f %3d  "
"""Number, time and connection. This form takes half the time of an f-string."""

_NARROW = 100
"""On a terminal with fewer columns, time and connection have no place."""


def capture_lines(
    capture: Capture, teller: ExchangeFormatter, width: int | None = None, begin: float | None = None
) -> Iterator[Line]:
    """The connections, then the requests. Times count from ``begin``, by default from the first request."""
    for dialogue in capture.dialogues:
        if dialogue.client is not None:
            yield [
                Segment("place", f"connection {dialogue.number}: "),
                Segment("title", _describe_connection(dialogue)),
            ]
    for dialogue, exchange in capture.exchanges:
        begin = exchange.begin[0] if begin is None else begin
        yield exchange_line(exchange.number, begin, dialogue, exchange, teller, width)


def _describe_connection(connection: CapturedConnection) -> str:
    proxy = "" if connection.proxy is None else f" via {connection.proxy}"
    tunnel = f" in {connection.tunnel}" if connection.tunnel else ""
    return f"{connection.client}{proxy} to {connection.server}{tunnel}"


def exchange_line(
    number: int,
    begin: float,
    dialogue: CapturedConnection,
    exchange: Exchange,
    teller: ExchangeFormatter,
    width: int | None = None,
) -> Line:
    """Number, seconds since ``begin``, connection, API and version, and summaries of request and response.

    To fit ``width``, the request's summary is shortened first.
    """
    is_narrow = width is not None and width < _NARROW
    api = _label_api(teller.api(exchange), exchange.api_key, exchange.version)
    if is_narrow:
        place = f"{number:5} "
    else:
        place = _PLACE % (number, exchange.begin[0] - begin, dialogue.number)
        api = api.ljust(API_WIDTH)
    asked, came = teller.asked(exchange), f" → {teller.came(exchange)}"
    if width is not None:
        room = max(width - len(place) - len(api) - 1, _NARROW // 4)
        asked = _cut(asked, max(room - len(came), room // 3))
        came = _cut(came, room - len(asked))
    return [
        new_tuple(Segment, ("place", place)),
        new_tuple(Segment, ("name", api)),
        new_tuple(Segment, ("value", f" {asked}" if asked else "")),
        new_tuple(Segment, ("note", came)),
    ]


@lru_cache(maxsize=1024)
def _label_api(name: str, api_key: int | None, version: int | None) -> str:
    if version is None:
        return name
    return f"{name} {version} ({LABEL})" if is_removed(api_key, version) else f"{name} {version}"


def _cut(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1]}…"


def exchange_object(
    number: int, dialogue: CapturedConnection, exchange: Exchange, teller: ExchangeFormatter
) -> dict[str, JsonValue]:
    """The same for programs, with all that the messages have."""
    return {
        "number": number,
        "time": exchange.begin[0],
        "connection": dialogue.number,
        "client": None if dialogue.client is None else str(dialogue.client),
        "server": None if dialogue.server is None else str(dialogue.server),
        **({} if dialogue.proxy is None else {"proxy": str(dialogue.proxy)}),
        **({"tunnel": dialogue.tunnel} if dialogue.tunnel else {}),
        **teller.to_json(exchange),
    }


class OutdatedClients:
    """Counts, per client, the requests with API versions that Kafka 4.0 removed."""

    _MAX_CLIENTS = 10_000

    def __init__(self, formatter: ExchangeFormatter) -> None:
        self._formatter = formatter
        self._counts: dict[str, Counter[str]] = {}

    def add(self, connection: CapturedConnection, exchange: Exchange) -> None:
        if is_removed(exchange.api_key, exchange.version):
            host = "" if connection.client is None else f" at {connection.client.host}"
            client = f"client id {_cut(exchange.client_id or '', 200)!r}{host}"
            if client not in self._counts and len(self._counts) >= self._MAX_CLIENTS:
                client = "other clients"
            self._counts.setdefault(client, Counter())[f"{self._formatter.api(exchange)} {exchange.version}"] += 1

    def summary(self) -> Iterator[str]:
        """A heading and a line per client; nothing if there is none."""
        if self._counts:
            yield f"These clients use API versions {LABEL}, and will fail after an upgrade:"
        for client, counts in self._counts.items():
            yield f"  {client}: {', '.join(f'{api} ({count}×)' for api, count in counts.items())}"
