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
from typing import TYPE_CHECKING, NamedTuple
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
_SUPPORTED_CLASSES = {
    _HANDLER: ("OAuthBearerLoginCallbackHandler", "OAuthBearerUnsecuredLoginCallbackHandler"),
    _RETRIEVER: ("DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever"),
}
"""The Java classes of Kafka whose behaviour this module implements, by the setting that names them."""

_MAX_RESPONSE_BYTES = 1_000_000
_TOKEN = re.compile(r"[-\w.]+", re.ASCII)
_EXTENSION_NAME = re.compile(r"[A-Za-z]+")
_EXTENSION_VALUE = re.compile(r"[\x21-\x7E \t\r\n]+")
"""Visible ASCII characters and whitespace (RFC 7628)."""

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


def build_token_credentials(settings: Mapping[str, str], options: Mapping[str, str]) -> TokenCredentials:
    """Build the OAUTHBEARER credentials for these settings and JAAS options. Raises ``ConfigError``."""
    _check_classes(settings)
    if get_setting(settings, ENDPOINT):
        retrieve = _build_retriever(settings, options)
        extensions = _read_extensions(options, prefix="extension_")
    else:
        retrieve = _build_unsecured_retriever(options)
        extensions = _read_extensions(options, prefix="unsecuredLoginExtension_")
    return TokenCredentials(retrieve, extensions)


def _check_classes(settings: Mapping[str, str]) -> None:
    """Raise ``ConfigError`` if a setting names a Java class that has no equivalent here."""
    for setting, supported_names in _SUPPORTED_CLASSES.items():
        class_name = get_setting(settings, setting)
        _, _, simple_name = class_name.rpartition(".")
        is_supported = class_name.startswith(_PACKAGE) and simple_name in supported_names
        if class_name and not is_supported:
            choices = ", ".join(supported_names)
            raise ConfigError(setting, f"must be one of {choices} of Kafka; other classes can't be used here")


def _read_extensions(options: Mapping[str, str], prefix: str) -> Mapping[str, str]:
    """Return the SASL extensions among the JAAS options, whose names begin with ``prefix``."""
    extensions = {name.removeprefix(prefix): value for name, value in options.items() if name.startswith(prefix)}
    for name, value in extensions.items():
        # The key "auth" carries the token itself.
        is_valid_name = _EXTENSION_NAME.fullmatch(name) and name != "auth"
        if not is_valid_name or not _EXTENSION_VALUE.fullmatch(value):
            raise ConfigError(JAAS, f"{prefix}{name} is not a valid SASL extension")
    return extensions


def _build_retriever(settings: Mapping[str, str], options: Mapping[str, str]) -> Callable[[], str]:
    """Return a function that retrieves a token from the file or HTTP endpoint in the settings."""
    try:
        url = urlsplit(get_setting(settings, ENDPOINT))
    except ValueError:
        raise ConfigError(ENDPOINT, "is not a URL") from None
    if url.scheme == "file":
        return _TokenFile(Path(unquote(url.path)))
    if url.scheme not in ("http", "https") or not url.hostname:
        raise ConfigError(ENDPOINT, "must be a URL that begins with https:, http: or file:")

    credentials = _encode_client_credentials(settings, options)
    tls = None
    if url.scheme == "https":
        from kafkaproto.security.stores import ssl_context

        # As in Kafka, the endpoint's TLS settings are JAAS options, and not the settings for Kafka's own servers.
        tls = ssl_context(options, server_side=False)

    return _TokenEndpoint(
        url=url,
        credentials=credentials,
        scope=get_setting(settings, "sasl.oauthbearer.scope") or options.get("scope", ""),
        tls=tls,
        connect_timeout_s=_read_seconds(settings, "sasl.login.connect.timeout.ms", _DEFAULT_TIMEOUT_MS),
        read_timeout_s=_read_seconds(settings, "sasl.login.read.timeout.ms", _DEFAULT_TIMEOUT_MS),
        backoff_s=_read_seconds(settings, "sasl.login.retry.backoff.ms", _DEFAULT_BACKOFF_MS),
        retry_for_s=_read_seconds(settings, "sasl.login.retry.backoff.max.ms", _DEFAULT_BACKOFF_MAX_MS),
    )


def _encode_client_credentials(settings: Mapping[str, str], options: Mapping[str, str]) -> str:
    """Return the client id and secret, encoded for HTTP Basic authentication. A setting overrides its JAAS option."""
    client_id = get_setting(settings, "sasl.oauthbearer.client.credentials.client.id") or options.get("clientId")
    secret = get_setting(settings, "sasl.oauthbearer.client.credentials.client.secret") or options.get("clientSecret")
    if not client_id or not secret:
        raise ConfigError(JAAS, "must have clientId and clientSecret for the token endpoint")

    if get_setting(settings, "sasl.oauthbearer.header.urlencode").lower() == "true":
        client_id = quote_plus(client_id)
        secret = quote_plus(secret)
    return base64.b64encode(f"{client_id}:{secret}".encode()).decode()


def _read_seconds(settings: Mapping[str, str], name: str, default_ms: int) -> float:
    """Read a setting in milliseconds, and return it in seconds."""
    text = get_setting(settings, name) or str(default_ms)
    milliseconds = whole_number(text, bits=32)
    if milliseconds is None or milliseconds < 0:
        raise ConfigError(name, "must be a non-negative 32-bit integer")
    return milliseconds / 1000


@dataclass(frozen=True, slots=True)
class _TokenFile:
    """Reads a token from a file when called. It is read for each authentication, since the token may be rotated."""

    path: Path

    def __call__(self) -> str:
        try:
            token = read_text_file(self.path).strip()
            return _validate_token(token, source=f"the file {self.path}")
        except OSError as error:
            raise SaslError(f"there is no token: {self.path}: {error.strerror}") from None
        except ValueError:
            raise SaslError(f"there is no token: {self.path} is not a text file") from None


class _HttpResponse(NamedTuple):
    status: int
    phrase: str
    body: bytes


@dataclass(frozen=True, slots=True)
class _TokenEndpoint:
    """Fetches a token from an HTTP endpoint when called, with retries for up to ``retry_for_s``.

    Redirects are not followed, since they might send the secret elsewhere.
    """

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
        deadline = time.monotonic() + self.retry_for_s
        backoff = self.backoff_s
        while True:
            status = None
            try:
                status, phrase, body = self._post()
            except OSError as error:
                reason = f"can't reach {host}: {error.strerror or error}"
            except (HTTPException, ValueError):
                reason = f"{host} sent an invalid HTTP response"
            else:
                if status in (HTTPStatus.OK, HTTPStatus.CREATED):
                    return _parse_token(body, source=f"the response of {host}")
                reason = f"{host} returned {status} {phrase}"

            wait = min(backoff, deadline - time.monotonic())
            if status in _FINAL_STATUSES or wait <= 0:
                raise SaslError(f"there is no token: {reason}")
            time.sleep(wait)
            backoff *= 2

    def _post(self) -> _HttpResponse:
        """Request a token once."""
        from http.client import HTTPConnection, HTTPSConnection

        host = self.url.hostname or ""
        # As in Java, a timeout of 0 means none.
        connect_timeout = self.connect_timeout_s or None
        read_timeout = self.read_timeout_s or None
        if self.tls is None:
            connection = HTTPConnection(host, self.url.port, timeout=connect_timeout)
        else:
            connection = HTTPSConnection(host, self.url.port, timeout=connect_timeout, context=self.tls)

        form = {"grant_type": "client_credentials"}
        if self.scope:
            form["scope"] = self.scope
        headers = {
            "Accept": "application/json",
            "Authorization": f"Basic {self.credentials}",
            "Content-Type": "application/x-www-form-urlencoded",
        }
        target = self.url.path or "/"
        if self.url.query:
            target += f"?{self.url.query}"

        with closing(connection):
            connection.connect()
            connection.sock.settimeout(read_timeout)
            connection.request("POST", target, urlencode(form), headers)
            with connection.getresponse() as response:
                return _HttpResponse(response.status, response.reason, body=response.read(_MAX_RESPONSE_BYTES))


def _parse_token(body: bytes, source: str) -> str:
    """Return the token in an endpoint's JSON response. ``source`` names the response in errors."""
    try:
        document = json.loads(body)
    except (ValueError, RecursionError):
        raise SaslError(f"there is no token: {source} is not JSON") from None

    token = None
    if isinstance(document, dict):
        token = document.get("access_token") or document.get("id_token")
    return _validate_token(token, source)


def _validate_token(token: object, source: str) -> str:
    """Return the value if it has the form of a token, or else raise a ``SaslError`` that names ``source``."""
    if not isinstance(token, str) or not _TOKEN.fullmatch(token):
        raise SaslError(f"there is no token in {source}")
    return token


def _build_unsecured_retriever(options: Mapping[str, str]) -> Callable[[], str]:
    """Return a function that creates an unsigned JWT with the claims in the JAAS options."""
    claims = _read_claims(options)
    principal_claim = options.get("unsecuredLoginPrincipalClaimName", "sub")
    if not claims.get(principal_claim):
        option = f"unsecuredLoginStringClaim_{principal_claim}"
        raise ConfigError(JAAS, f"must have {option}, or else {ENDPOINT} must say where tokens come from")
    lifetime_s = _parse_number("unsecuredLoginLifetimeSeconds", options.get("unsecuredLoginLifetimeSeconds", "3600"))

    def create_token() -> str:
        now = time.time()
        header = _encode_jwt_part({"alg": "none"})
        payload = _encode_jwt_part({**claims, "iat": now, "exp": now + lifetime_s})
        # The third part, the signature, is empty.
        return f"{header}.{payload}."

    return create_token


def _read_claims(options: Mapping[str, str]) -> dict[str, object]:
    """Return the claims from options such as ``unsecuredLoginStringClaim_sub``."""
    claims: dict[str, object] = {}
    for name, value in options.items():
        kind, _, claim = name.removeprefix("unsecuredLogin").partition("_")
        if kind == "StringClaim":
            claims[claim] = value
        elif kind == "NumberClaim":
            claims[claim] = _parse_number(name, value)
        elif kind == "ListClaim":
            # The first character is the separator, as in "|read|write".
            separator = value[:1]
            items = value[1:]
            claims[claim] = items.split(separator) if items else []
    return claims


def _encode_jwt_part(part: Mapping[str, object]) -> str:
    """Encode the header or payload of a JWT: JSON in URL-safe base64 without padding."""
    encoded = base64.urlsafe_b64encode(json.dumps(part).encode())
    return encoded.decode().rstrip("=")


def _parse_number(name: str, text: str) -> float:
    try:
        return float(text)
    except ValueError:
        raise ConfigError(JAAS, f"{name} must be a number") from None
