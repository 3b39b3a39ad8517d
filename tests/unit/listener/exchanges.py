"""Sample requests with their expected responses."""

from __future__ import annotations

from tests.unit.listener.inputs import frame
from tests.unit.listener.stand_ins import (
    API_VERSIONS_99,
    answers,
    unregisters,
)

ANSWER_99 = bytes.fromhex("0000001000000009002300000001001200000005")

EXCHANGES = [
    (unregisters(1, 2, 3), answers(1, 2, 3), True),
    (API_VERSIONS_99 + unregisters(1), ANSWER_99 + answers(1), True),
    (unregisters(1) + frame("00c8 0000 00000007 0003 726177 00"), answers(1), False),
    (unregisters(1, 2) + bytes(4) + unregisters(3), answers(1, 2), False),
    (unregisters(1) + b"GET / HTTP/1.1\r\n\r\n", answers(1), False),
    (unregisters(5)[:-1], b"", True),
    (b"GET / HTTP/1.1\r\n\r\n", b"", False),
    (bytes.fromhex("7fffffff"), b"", False),
    (bytes(4), b"", False),
]
"""What a client sends, what it gets, and whether it then ends its side; else the server ends it."""
