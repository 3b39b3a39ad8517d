"""Sample requests with their expected responses."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.mock.listener.frames import build_frame, build_requests, build_responses

# Each frame starts with its API key, version, correlation id, the client id "raw", and empty tags.
# Version 2, for the controllers' endpoints.
DESCRIBE_CLUSTER = build_frame("003c 0002 00000008 0003 726177 00  00 02 00 00")
# The unsupported version 99, from the software "x" in version "1".
API_VERSIONS_99 = build_frame("0012 0063 00000009 0003 726177 00 02 78 02 31 00")

# Correlation id 9, UNSUPPORTED_VERSION, and one range: ApiVersions 0 to 5.
UNSUPPORTED_VERSION_RESPONSE = build_frame("00000009 0023 00000001 0012 0000 0005")
# API key 200, version 0, correlation id 7, the client id "raw", and no tags.
UNKNOWN_API_REQUEST = build_frame("00c8 0000 00000007 0003 726177 00")
HTTP_REQUEST = b"GET / HTTP/1.1\r\n\r\n"
ZERO_LENGTH = bytes(LENGTH_BYTES)
OVERSIZED_LENGTH = bytes.fromhex("7fffffff")


class Exchange(NamedTuple):
    """The bytes of one connection. The server closes it, unless the client closes its side first."""

    sent: bytes
    received: bytes
    client_closes: bool


EXCHANGES = [
    # Pipelined requests get their responses in order. The numbers are correlation ids.
    Exchange(build_requests(1, 2, 3), build_responses(1, 2, 3), client_closes=True),
    # An unsupported version of ApiVersions leaves the connection open.
    Exchange(
        API_VERSIONS_99 + build_requests(1), UNSUPPORTED_VERSION_RESPONSE + build_responses(1), client_closes=True
    ),
    # Only the requests before an invalid frame get responses.
    Exchange(build_requests(1) + UNKNOWN_API_REQUEST, build_responses(1), client_closes=False),
    Exchange(build_requests(1, 2) + ZERO_LENGTH + build_requests(3), build_responses(1, 2), client_closes=False),
    Exchange(build_requests(1) + HTTP_REQUEST, build_responses(1), client_closes=False),
    # A truncated request gets no response.
    Exchange(build_requests(5)[:-1], received=b"", client_closes=True),
    # An invalid first frame closes the connection.
    Exchange(HTTP_REQUEST, received=b"", client_closes=False),
    Exchange(OVERSIZED_LENGTH, received=b"", client_closes=False),
    Exchange(ZERO_LENGTH, received=b"", client_closes=False),
]
