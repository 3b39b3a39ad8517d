"""Requests with what came of them, each as a line or as a JSON object."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.captures.capture import Capture, CapturedConnection
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.explanation.text import Line, Segment
from kafkaproto.jsonform import JsonValue

API_WIDTH = 24
"""So many characters have the names of nearly all apis with their versions."""

_NARROW = 100
"""On a terminal with fewer columns, time and connection have no place."""


def capture_lines(capture: Capture, teller: ExchangeFormatter, width: int | None = None) -> Iterator[Line]:
    """The connections, and then the requests in the order of their time."""
    for dialogue in capture.dialogues:
        if dialogue.client is not None:
            yield [
                Segment("place", f"connection {dialogue.number}: "),
                Segment("title", f"{dialogue.client} to {dialogue.server}"),
            ]
    begin, _ = capture.exchanges[0][1].begin
    for number, (dialogue, exchange) in enumerate(capture.exchanges, 1):
        yield exchange_line(number, begin, dialogue, exchange, teller, width)


def exchange_line(
    number: int,
    begin: float,
    dialogue: CapturedConnection,
    exchange: Exchange,
    teller: ExchangeFormatter,
    width: int | None = None,
) -> Line:
    """Number, seconds since ``begin``, connection, api and version, what was asked, and what came of it.

    If the line would be longer than ``width``, what was asked is cut first.
    """
    is_narrow = width is not None and width < _NARROW
    place = f"{number:5} {exchange.begin[0] - begin:8.3f} {dialogue.number:3}  "
    place = f"{number:5} " if is_narrow else place
    version = "" if exchange.version is None else f" {exchange.version}"
    api = f"{teller.api(exchange)}{version}".ljust(0 if is_narrow else API_WIDTH)
    asked, came = teller.asked(exchange), f" → {teller.came(exchange)}"
    if width is not None:
        room = max(width - len(place) - len(api) - 1, _NARROW // 4)
        asked = _cut(asked, max(room - len(came), room // 3))
        came = _cut(came, room - len(asked))
    return [
        Segment("place", place),
        Segment("name", api),
        Segment("value", f" {asked}" if asked else ""),
        Segment("note", came),
    ]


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
        **teller.to_json(exchange),
    }
