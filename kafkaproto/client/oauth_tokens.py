"""Retrieves OAuth bearer tokens, as ``sasl.oauthbearer.*``, ``sasl.login.*`` and the JAAS options specify.

A token is read from a file, fetched with the ``client_credentials`` grant, or created unsigned for test servers.
"""

from __future__ import annotations

import base64
import json
import re
import time
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import dataclass, field
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import SplitResult, quote_plus, unquote, urlencode, urlsplit

from kafkaproto.client.sasl_mechanisms import SaslError, TokenCredentials
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.store_files import get_setting
from kafkaproto.text_files import read_text_file

if TYPE_CHECKING:
    import ssl

ENDPOINT = "sasl.oauthbearer.token.endpoint.url"
_HANDLER = "sasl.login.callback.handler.class"
_RETRIEVER = "sasl.oauthbearer.jwt.retriever.class"
_PACKAGE = "org.apache.kafka.common.security.oauthbearer."

_MAX_RESPONSE_BYTES = 1_000_000
_TOKEN = re.compile(r"[-\w.]+", re.ASCII)
_EXTENSION = re.compile(r"[A-Za-z]+"), re.compile(r"[\x21-\x7E \t\r\n]+")
_TIMES_MS = {
    # Kafka's timeouts default to none. A command must end, so they default to that of an admin call.
    "sasl.login.connect.timeout.ms": 60_000,
    "sasl.login.read.timeout.ms": 60_000,
    "sasl.login.retry.backoff.ms": 100,
    "sasl.login.retry.backoff.max.ms": 10_000,
}
_FINAL_STATUSES = frozenset({*range(400, 408), *range(409, 416), 501, 505})
"""The HTTP statuses that Kafka does not retry."""


def build_token_credentials(settings: Mapping[str, str], options: Mapping[str, str]) -> TokenCredentials:
    """The credentials for these settings and JAAS options. Raises ``ConfigError``."""
    for name, known in (
        (_HANDLER, ("OAuthBearerLoginCallbackHandler", "OAuthBearerUnsecuredLoginCallbackHandler")),
        (_RETRIEVER, ("DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever")),
    ):
        value = get_setting(settings, name)
        if value and not (value.startswith(_PACKAGE) and value.rpartition(".")[2] in known):
            raise ConfigError(name, f"must be one of {', '.join(known)} of Kafka; other classes can't be used here")
    if not get_setting(settings, ENDPOINT):
        return TokenCredentials(_unsecured(options), _extensions(options, "unsecuredLoginExtension_"))
    return TokenCredentials(_retriever(settings, options), _extensions(options, "extension_"))


def _extensions(options: Mapping[str, str], prefix: str) -> Mapping[str, str]:
    found = {name.removeprefix(prefix): value for name, value in options.items() if name.startswith(prefix)}
    name_form, value_form = _EXTENSION
    for name, value in found.items():
        if not name_form.fullmatch(name) or name == "auth" or not value_form.fullmatch(value):
            raise ConfigError(JAAS, f"{prefix}{name} is not a valid SASL extension")
    return found


def _retriever(settings: Mapping[str, str], options: Mapping[str, str]) -> Callable[[], str]:
    try:
        url = urlsplit(get_setting(settings, ENDPOINT))
    except ValueError:
        raise ConfigError(ENDPOINT, "is not a URL") from None
    if url.scheme == "file":
        return _File(Path(unquote(url.path)))
    if url.scheme not in ("http", "https") or not url.hostname:
        raise ConfigError(ENDPOINT, "must be a URL that begins with https:, http: or file:")

    def either(name: str, option: str) -> str:
        return get_setting(settings, name) or options.get(option, "")

    client_id = either("sasl.oauthbearer.client.credentials.client.id", "clientId")
    secret = either("sasl.oauthbearer.client.credentials.client.secret", "clientSecret")
    if not client_id or not secret:
        raise ConfigError(JAAS, "must have clientId and clientSecret for the token endpoint")
    if get_setting(settings, "sasl.oauthbearer.header.urlencode").lower() == "true":
        client_id, secret = quote_plus(client_id), quote_plus(secret)
    tls = None
    if url.scheme == "https":
        from kafkaproto.security.stores import ssl_context

        # As in Kafka, these are not the settings for Kafka's own servers.
        tls = ssl_context(options, server_side=False)
    return _Endpoint(
        url,
        base64.b64encode(f"{client_id}:{secret}".encode()).decode(),
        either("sasl.oauthbearer.scope", "scope"),
        tls,
        *(_seconds(settings, name) for name in _TIMES_MS),
    )


def _seconds(settings: Mapping[str, str], name: str) -> float:
    milliseconds = whole_number(get_setting(settings, name) or str(_TIMES_MS[name]), 32)
    if milliseconds is None or milliseconds < 0:
        raise ConfigError(name, "must be a non-negative 32-bit integer")
    return milliseconds / 1000


@dataclass(frozen=True, slots=True)
class _File:
    """A token file. It is read for each authentication, since the token may be rotated."""

    path: Path

    def __call__(self) -> str:
        try:
            return _checked(read_text_file(self.path).strip(), f"the file {self.path}")
        except OSError as error:
            raise SaslError(f"there is no token: {self.path}: {error.strerror}") from None
        except ValueError:
            raise SaslError(f"there is no token: {self.path} is not a text file") from None


@dataclass(frozen=True, slots=True)
class _Endpoint:
    """A token endpoint. Redirects are not followed, since they might send the secret elsewhere."""

    url: SplitResult
    credentials: str = field(repr=False)
    scope: str
    tls: ssl.SSLContext | None
    connect_timeout_s: float
    read_timeout_s: float
    backoff_s: float
    retry_for_s: float

    def __call__(self) -> str:
        from http.client import HTTPException

        host = self.url.hostname
        deadline, backoff = time.monotonic() + self.retry_for_s, self.backoff_s
        while True:
            status = 0
            try:
                status, phrase, body = self._post()
            except OSError as error:
                reason = f"can't reach {host}: {error.strerror or error}"
            except (HTTPException, ValueError):
                reason = f"{host} sent an invalid HTTP response"
            else:
                if status in (HTTPStatus.OK, HTTPStatus.CREATED):
                    return _parse_token(body, f"the response of {host}")
                reason = f"{host} returned {status} {phrase}"
            wait = min(backoff, deadline - time.monotonic())
            if status in _FINAL_STATUSES or wait <= 0:
                raise SaslError(f"there is no token: {reason}")
            time.sleep(wait)
            backoff *= 2

    def _post(self) -> tuple[int, str, bytes]:
        from http.client import HTTPConnection, HTTPSConnection

        # As in Java, a timeout of 0 means none.
        host, port, timeout = self.url.hostname or "", self.url.port, self.connect_timeout_s or None
        connection = (
            HTTPConnection(host, port, timeout=timeout)
            if self.tls is None
            else HTTPSConnection(host, port, timeout=timeout, context=self.tls)
        )
        form = {"grant_type": "client_credentials"} | ({"scope": self.scope} if self.scope else {})
        headers = {
            "Accept": "application/json",
            "Authorization": f"Basic {self.credentials}",
            "Content-Type": "application/x-www-form-urlencoded",
        }
        target = f"{self.url.path or '/'}{'?' if self.url.query else ''}{self.url.query}"
        with closing(connection):
            connection.connect()
            connection.sock.settimeout(self.read_timeout_s or None)
            connection.request("POST", target, urlencode(form), headers)
            with connection.getresponse() as response:
                return response.status, response.reason, response.read(_MAX_RESPONSE_BYTES)


def _parse_token(body: bytes, where: str) -> str:
    try:
        fields = json.loads(body)
    except (ValueError, RecursionError):
        raise SaslError(f"there is no token: {where} is not JSON") from None
    return _checked(fields.get("access_token") or fields.get("id_token") if isinstance(fields, dict) else None, where)


def _checked(token: object, where: str) -> str:
    if not isinstance(token, str) or not _TOKEN.fullmatch(token):
        raise SaslError(f"there is no token in {where}")
    return token


def _unsecured(options: Mapping[str, str]) -> Callable[[], str]:
    """Creates unsigned tokens with the claims in the options."""
    claims: dict[str, object] = {}
    for name, value in options.items():
        kind, _, claim = name.removeprefix("unsecuredLogin").partition("_")
        if kind == "StringClaim":
            claims[claim] = value
        elif kind == "NumberClaim":
            claims[claim] = _number(name, value)
        elif kind == "ListClaim":
            # Its first character is the separator.
            claims[claim] = value[1:].split(value[0]) if value[1:] else []
    principal = options.get("unsecuredLoginPrincipalClaimName", "sub")
    if not claims.get(principal):
        text = f"must have unsecuredLoginStringClaim_{principal}, or else {ENDPOINT} must say where tokens come from"
        raise ConfigError(JAAS, text)
    lifetime = _number("unsecuredLoginLifetimeSeconds", options.get("unsecuredLoginLifetimeSeconds", "3600"))

    def make() -> str:
        now = time.time()
        parts = ({"alg": "none"}, {**claims, "iat": now, "exp": now + lifetime})
        return "".join(f"{base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip('=')}." for part in parts)

    return make


def _number(name: str, text: str) -> float:
    try:
        return float(text)
    except ValueError:
        raise ConfigError(JAAS, f"{name} must be a number") from None
