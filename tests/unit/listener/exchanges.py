"""Sample requests with their expected responses."""

from __future__ import annotations

from typing import NamedTuple

from tests.unit.listener.inputs import build_frame
from tests.unit.listener.stand_ins import (
    API_VERSIONS_99,
    build_requests,
    build_responses,
)

UNSUPPORTED_VERSION_RESPONSE = bytes.fromhex("0000001000000009002300000001001200000005")
UNKNOWN_API_REQUEST = build_frame("00c8 0000 00000007 0003 726177 00")
HTTP_REQUEST = b"GET / HTTP/1.1\r\n\r\n"
ZERO_LENGTH = bytes(4)


class Exchange(NamedTuple):
    """The bytes of one connection. The server closes it, unless the client closes its side first."""

    sent: bytes
    received: bytes
    client_closes: bool


EXCHANGES = [
    Exchange(build_requests(1, 2, 3), build_responses(1, 2, 3), client_closes=True),
    Exchange(
        API_VERSIONS_99 + build_requests(1), UNSUPPORTED_VERSION_RESPONSE + build_responses(1), client_closes=True
    ),
    Exchange(build_requests(1) + UNKNOWN_API_REQUEST, build_responses(1), client_closes=False),
    Exchange(build_requests(1, 2) + ZERO_LENGTH + build_requests(3), build_responses(1, 2), client_closes=False),
    Exchange(build_requests(1) + HTTP_REQUEST, build_responses(1), client_closes=False),
    Exchange(build_requests(5)[:-1], b"", client_closes=True),
    Exchange(HTTP_REQUEST, b"", client_closes=False),
    Exchange(bytes.fromhex("7fffffff"), b"", client_closes=False),
    Exchange(ZERO_LENGTH, b"", client_closes=False),
]
