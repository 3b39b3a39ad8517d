"""Writes JSON responses in pieces, so that a large one neither stalls other clients nor exists in memory whole."""

from __future__ import annotations

import json
from collections.abc import Iterator
from itertools import islice

import trio
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

_ITEMS_PER_PIECE = 200
"""How many array items are encoded at once, into one piece of JSON text."""
_CHUNK_BYTES = 256 * 1024
"""The size at which the collected pieces are sent as one chunk. Only the last chunk of a response is smaller."""

_encode = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


class JsonStreamResponse(Response):
    """A JSON response that is encoded while it is sent.

    An iterator in ``content`` becomes an array. A response of one chunk has a Content-Length.
    """

    media_type = "application/json"

    def __init__(self, content: object, status_code: int) -> None:
        self._pieces = _iter_pieces(content)
        super().__init__(self._encode_next_chunk(), status_code)
        if len(self.body) >= _CHUNK_BYTES:
            # More chunks follow, so the length of the first one is not that of the response.
            del self.headers["content-length"]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": self.status_code, "headers": self.raw_headers})
        chunk = self.body
        while len(chunk) >= _CHUNK_BYTES:
            await send({"type": "http.response.body", "body": chunk, "more_body": True})
            await trio.lowlevel.checkpoint()
            chunk = self._encode_next_chunk()
        await send({"type": "http.response.body", "body": chunk})

    def _encode_next_chunk(self) -> bytes:
        """Encode pieces until the chunk is full or the content ends."""
        chunk = bytearray()
        for piece in self._pieces:
            chunk += piece.encode()
            if len(chunk) >= _CHUNK_BYTES:
                break
        return bytes(chunk)


def _iter_pieces(value: object) -> Iterator[str]:
    """Yield the JSON text of the value in pieces. Array items are encoded whole, so they must not hold iterators."""
    if isinstance(value, dict):
        yield "{"
        for index, (key, member) in enumerate(value.items()):
            separator = "," if index else ""
            yield f"{separator}{_encode(str(key))}:"
            yield from _iter_pieces(member)
        yield "}"
    elif isinstance(value, list | Iterator):
        yield "["
        items = iter(value)
        separator = ""
        while batch := list(islice(items, _ITEMS_PER_PIECE)):
            without_brackets = _encode(batch)[1:-1]
            yield separator + without_brackets
            separator = ","
        yield "]"
    else:
        yield _encode(value)
