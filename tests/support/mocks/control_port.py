"""A control port in a thread of its own, and a plain HTTP client for it."""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from kafkaproto.protocol.addresses import Address
from mockcontroller.control.service import ControlService
from mockcontroller.embedded.portal import run_in_thread

TIMEOUT_S = 60.0


class HttpResponse(NamedTuple):
    status: int
    body: Any


class ControlPortClient(NamedTuple):
    """A client of the control port at ``url``. It sends the ``token``, if it has one."""

    url: str
    token: str | None = None

    def request(self, method: str, path: str, body: object = None, **headers: str) -> HttpResponse:
        """Send a request. A body other than bytes is encoded as JSON. In header names, ``_`` stands for ``-``."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        request_headers = {"Content-Type": "application/json"} if data is not None else {}
        if self.token is not None:
            request_headers["Authorization"] = f"Bearer {self.token}"
        request_headers |= {name.replace("_", "-"): value for name, value in headers.items()}
        request = urllib.request.Request(self.url + path, data, request_headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
                return HttpResponse(response.status, _parse_body(response.read()))
        except urllib.error.HTTPError as error:
            with error:
                return HttpResponse(error.code, _parse_body(error.read()))

    def start_cluster(self, **options: object) -> dict[str, Any]:
        """Start a cluster, and return its description."""
        status, body = self.request("POST", "/clusters", options)
        assert status == 201, body
        assert isinstance(body, dict)
        return body


def _parse_body(data: bytes) -> Any:
    return json.loads(data) if data else None


@contextmanager
def control_port(token: str | None = None, **options) -> Iterator[ControlPortClient]:
    """Run a control port on a free local port, and yield its client. ``options`` go to `ControlService`."""

    async def start(bridge) -> ControlPortClient:
        control = ControlService(Address("127.0.0.1", 0), token, **options)
        await control.start_in(bridge.nursery)
        return ControlPortClient(str(control.ready_facts["control"]))

    with run_in_thread(start) as port:
        yield port


@contextmanager
def control_port_with_token(**options) -> Iterator[ControlPortClient]:
    """Run a control port that takes files too, and yield a client that sends its token."""
    token = "open sesame"
    with control_port(token, **options) as port:
        yield port._replace(token=token)
