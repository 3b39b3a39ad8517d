"""An HTTP API for invoices that never completes its first call."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Lock, Thread

API_ADDRESS = ("127.0.0.1", 18080)


@contextmanager
def serve_invoices() -> Iterator[list[str]]:
    """Serve the API until the context ends, and yield the list of the bodies that the API has stored."""
    bodies: list[str] = []
    first_call = Lock()
    ending = Event()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if first_call.acquire(blocking=False):
                ending.wait()
                return
            bodies.append(body.decode())
            self.send_response_only(HTTPStatus.NO_CONTENT)
            self.end_headers()

    with ThreadingHTTPServer(API_ADDRESS, Handler) as server:
        Thread(target=server.serve_forever).start()
        try:
            yield bodies
        finally:
            ending.set()
            server.shutdown()
