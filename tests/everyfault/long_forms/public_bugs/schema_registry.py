"""A stand-in for a schema registry, with the one schema of ``avro_orders.jsonl``."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

_ADDRESS = ("127.0.0.1", 18081)
_FIELDS = [{"name": "id", "type": "string"}, {"name": "amount", "type": "int"}]
_SCHEMA = json.dumps({"type": "record", "name": "Order", "fields": _FIELDS})


class _SchemaHandler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path != "/schemas/ids/1":
            self.send_error(HTTPStatus.NOT_FOUND)
            return
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(json.dumps({"schema": _SCHEMA}).encode())


@contextmanager
def serve_schema() -> Iterator[None]:
    """Serve the schema until the context ends."""
    with ThreadingHTTPServer(_ADDRESS, _SchemaHandler) as server:
        Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()
