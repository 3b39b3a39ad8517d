"""Access control for the control port.

Any web page in a developer's browser can send requests to local ports, and could start clusters that write to disk. So
the Host header must name this port, which defeats DNS rebinding; cross-origin requests are rejected; and the body must
be ``application/json``, which no HTML form can send. Remote clients need the token, which replaces the Host check.

Without a token, every account on the machine can use the port. It then takes no option that names a file or a class.
"""

from __future__ import annotations

import hmac
from collections.abc import Mapping
from typing import TYPE_CHECKING

from starlette.exceptions import HTTPException

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import Address

if TYPE_CHECKING:
    from starlette.requests import Request


_LOOPBACK_HOSTS = ("127.0.0.1", "localhost", "[::1]")


def is_loopback(host: str) -> bool:
    """Whether only programs of the same machine reach that host."""
    return Address(host, 0).is_loopback


def check_token(address: Address, token: str | None) -> None:
    """Raise `OptionError` unless a control port at this address can run with this token."""
    if not token and not is_loopback(address.host):
        raise OptionError(f"--control {address}: a non-loopback address requires --control-token")
    if token == "":
        # An unset shell variable gives an empty token, which no client can send.
        raise OptionError("--control-token must not be empty")


class Guard:
    """Checks each request to the control port at ``address``. ``token`` is the required bearer token, if any."""

    def __init__(self, address: Address, token: str | None) -> None:
        self._token = token
        self._allowed_hosts = {str(address), *(f"{host}:{address.port}" for host in _LOOPBACK_HOSTS)}

    def check(self, request: Request) -> None:
        """Raise ``HTTPException`` if the request may not be served."""
        host = request.headers.get("host", "")
        if self._token is None:
            if host not in self._allowed_hosts:
                raise HTTPException(403, f"invalid Host header {host!r}: expected {min(self._allowed_hosts)}")
        else:
            authorization = request.headers.get("authorization", "")
            if not hmac.compare_digest(authorization.encode(), f"Bearer {self._token}".encode()):
                raise HTTPException(401, "missing or invalid Authorization header: expected Bearer TOKEN")

        origin = request.headers.get("origin")
        if origin is not None and origin != f"http://{host}":
            raise HTTPException(403, f"requests from the origin {origin!r} are not allowed")

        has_body = request.headers.get("content-length", "0") != "0" or "transfer-encoding" in request.headers
        media_type, _, _ = request.headers.get("content-type", "").partition(";")
        media_type = media_type.strip().lower()
        must_be_json = request.method != "GET" and (has_body or bool(media_type))
        if must_be_json and media_type != "application/json":
            raise HTTPException(415, "the Content-Type header must be application/json")

    def check_body(self, body: Mapping[str, object]) -> None:
        """Raise ``HTTPException`` if the body has an option that needs a token, and the port has none."""
        if self._token is not None or not body:
            return
        # Imported late, since the config definitions would delay the start of the port.
        from mockcontroller.control.file_options import describe_file_options

        if problem := next(describe_file_options(body), None):
            raise HTTPException(403, f"{problem}, so the control port takes it only with --control-token")
