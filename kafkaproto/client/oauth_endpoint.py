"""Requests tokens from an OAuth provider's HTTP endpoint."""

from __future__ import annotations

import base64
import json
import math
import re
import time
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import SplitResult

from kafkaproto.client.credential_cache import Issued
from kafkaproto.client.errors import SaslError
from kafkaproto.client.oauth_grants import Grant
from kafkaproto.client.oauth_values import read_count, validate_token
from kafkaproto.protocol.addresses import Address
from kafkaproto.security.http_proxies import DEFAULT_PORTS, find_proxy

if TYPE_CHECKING:
    import ssl
    from http.client import HTTPConnection

_MAX_RESPONSE_BYTES = 1_000_000
_ERROR_CODE = re.compile(r"[\w.:-]{1,64}", re.ASCII)

# Kafka's timeouts default to none. A command must end, so here they default to the timeout of an admin call.
_DEFAULT_TIMEOUT_MS = 60_000
_DEFAULT_BACKOFF_MS = 100
_DEFAULT_BACKOFF_MAX_MS = 10_000

_FINAL_STATUSES = frozenset(
    {
        *range(HTTPStatus.BAD_REQUEST, HTTPStatus.UNSUPPORTED_MEDIA_TYPE + 1),
        HTTPStatus.NOT_IMPLEMENTED,
        HTTPStatus.HTTP_VERSION_NOT_SUPPORTED,
    }
) - {HTTPStatus.REQUEST_TIMEOUT}
"""The HTTP statuses that Kafka does not retry."""


class _HttpResponse(NamedTuple):
    status: int
    phrase: str
    body: bytes


@dataclass(frozen=True, slots=True)
class TokenEndpoint:
    """Fetches a token when called, with retries for up to ``retry_for_s``. Raises ``SaslError``.

    Redirects are not followed, since they might send the secret elsewhere.
    """

    url: SplitResult
    grant: Grant
    proxy: Address | None
    tls: ssl.SSLContext | None
    connect_timeout_s: float
    read_timeout_s: float
    backoff_s: float
    retry_for_s: float

    @classmethod
    def from_settings(
        cls, url: SplitResult, grant: Grant, settings: Mapping[str, str], options: Mapping[str, str]
    ) -> TokenEndpoint:
        """Read the ``sasl.login.*`` settings, the JAAS options and the proxy. Raises ``ConfigError``."""
        tls = None
        if url.scheme == "https":
            from kafkaproto.security.stores import ssl_context

            # As in Kafka, the endpoint's TLS settings are JAAS options, and not the settings for Kafka's own servers.
            tls_options = {name: options[name] for name in options if name.startswith("ssl.")}
            # Java's HTTP client checks the endpoint's host name whatever this option says.
            tls_options.pop("ssl.endpoint.identification.algorithm", None)
            tls = ssl_context(tls_options, server_side=False)

        return cls(
            url=url,
            grant=grant,
            proxy=find_proxy(url.scheme, url.hostname or ""),
            tls=tls,
            connect_timeout_s=read_count(settings, "sasl.login.connect.timeout.ms", _DEFAULT_TIMEOUT_MS) / 1000,
            read_timeout_s=read_count(settings, "sasl.login.read.timeout.ms", _DEFAULT_TIMEOUT_MS) / 1000,
            backoff_s=read_count(settings, "sasl.login.retry.backoff.ms", _DEFAULT_BACKOFF_MS) / 1000,
            retry_for_s=read_count(settings, "sasl.login.retry.backoff.max.ms", _DEFAULT_BACKOFF_MAX_MS) / 1000,
        )

    def __call__(self) -> Issued[str]:
        from http.client import HTTPException

        host = self.url.hostname
        if self.proxy is not None:
            host = f"{host} (through the proxy {self.proxy})"
        deadline = time.monotonic() + self.retry_for_s
        backoff = self.backoff_s
        while True:
            # A provider may accept an assertion only once, so each attempt has its own.
            form = self.grant.build_form()
            status = None
            try:
                status, phrase, body = self._post(form)
            except OSError as error:
                reason = f"can't reach {host}: {error.strerror or error}"
            except (HTTPException, ValueError):
                reason = f"{host} sent an invalid HTTP response"
            else:
                code = _parse_error_code(body)
                detail = f": {code}" if code and not self.grant.is_secret_in(code, form) else ""
                if status in (HTTPStatus.OK, HTTPStatus.CREATED):
                    return _parse_token(body, source=f"the response of {host}{detail}")
                reason = f"{host} returned {status} {phrase}".rstrip() + detail

            wait = min(backoff, deadline - time.monotonic())
            if status in _FINAL_STATUSES or wait <= 0:
                raise SaslError(f"there is no token: {reason}", is_outage=status not in _FINAL_STATUSES)
            time.sleep(wait)
            backoff *= 2

    def _post(self, form: Mapping[str, str]) -> _HttpResponse:
        """Request a token once."""
        headers = {"Accept": "application/json", "Content-Type": "application/x-www-form-urlencoded"}
        headers.update(self.grant.build_headers())
        target = self.url.path or "/"
        if self.url.query:
            target += f"?{self.url.query}"
        if self.proxy is not None and self.tls is None:
            _user, _, authority = self.url.netloc.rpartition("@")
            target = f"http://{authority}{target}"

        with closing(self._create_connection()) as connection:
            connection.connect()
            connection.sock.settimeout(self.read_timeout_s or None)
            connection.request("POST", target, self.grant.encode_form(form), headers)
            with connection.getresponse() as response:
                return _HttpResponse(response.status, response.reason, body=response.read(_MAX_RESPONSE_BYTES))

    def _create_connection(self) -> HTTPConnection:
        from http.client import HTTPConnection, HTTPSConnection

        provider = Address(self.url.hostname or "", self.url.port or DEFAULT_PORTS[self.url.scheme])
        peer = self.proxy or provider
        # As in Java, a timeout of 0 means none.
        timeout = self.connect_timeout_s or None
        if self.tls is None:
            return HTTPConnection(peer.host, peer.port, timeout=timeout)

        connection = HTTPSConnection(peer.host, peer.port, timeout=timeout, context=self.tls)
        if self.proxy is not None:
            connection.set_tunnel(provider.host, provider.port)
        return connection


def _parse_token(body: bytes, source: str) -> Issued[str]:
    """Return the token in an endpoint's JSON response. ``source`` names the response in errors."""
    document = _parse_object(body)
    if document is None:
        raise SaslError(f"there is no token: {source} is not JSON")
    token = validate_token(document.get("access_token") or document.get("id_token"), source)

    # Servers go by the claim, but an opaque token has none. Without either, a token is used until it is rejected.
    claimed_expiry = _parse_seconds(_parse_claims(token).get("exp"))
    # Some providers send 0 for a lifetime that they do not know.
    announced_expiry = time.time() + (_parse_seconds(document.get("expires_in")) or math.inf)
    return Issued(token, expires_at=min(claimed_expiry, announced_expiry))


def _parse_claims(token: str) -> dict[str, object]:
    """Return the unverified claims of a JWT, or nothing for another token."""
    try:
        _header, payload, _signature = token.split(".")
        return _parse_object(base64.urlsafe_b64decode(payload + "==")) or {}
    except ValueError:
        return {}


def _parse_seconds(value: object) -> float:
    """Return a JSON number, which some providers send as a string, or else infinity."""
    with suppress(ValueError):
        seconds = float(str(value))
        if math.isfinite(seconds):
            return seconds
    return math.inf


def _parse_error_code(body: bytes) -> str:
    """Return the provider's code, such as ``invalid_client``. Its description is omitted, as it may quote a secret."""
    document = _parse_object(body) or {}
    code = document.get("error") or document.get("errorCode")
    return code if isinstance(code, str) and _ERROR_CODE.fullmatch(code) else ""


def _parse_object(data: bytes) -> dict[str, object] | None:
    """Return the members of a JSON object, none for another JSON value, and ``None`` for invalid JSON."""
    try:
        document = json.loads(data)
    except (ValueError, RecursionError):
        return None
    return document if isinstance(document, dict) else {}
