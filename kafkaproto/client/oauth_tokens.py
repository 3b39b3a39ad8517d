"""Where bearer tokens come from, as Kafka's settings ``sasl.oauthbearer.*`` and the options of the JAAS line say.

A token is read from a file, got from a server for a client's id and secret (the grant ``client_credentials``), or made
here without a signature, which only test servers take.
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
from kafkaproto.config.values import ConfigError
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.store_files import get_setting

if TYPE_CHECKING:
    import ssl

ENDPOINT = "sasl.oauthbearer.token.endpoint.url"
_HANDLER = "sasl.login.callback.handler.class"
_RETRIEVER = "sasl.oauthbearer.jwt.retriever.class"
_PACKAGE = "org.apache.kafka.common.security.oauthbearer."

_LONGEST_ANSWER = 1_000_000
_TOKEN = re.compile(r"[-\w.]+", re.ASCII)
_EXTENSION = re.compile(r"[A-Za-z]+"), re.compile(r"[\x21-\x7E \t\r\n]+")
_TIMEOUT_S = 10.0


def build_token_credentials(settings: Mapping[str, str], options: Mapping[str, str]) -> TokenCredentials:
    """The login that the settings and the options of the JAAS line describe. Raises ``ConfigError``."""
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
            raise ConfigError(JAAS, f"{prefix}{name} is no extension that can be sent")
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
        raise ConfigError(JAAS, "must have clientId and clientSecret, which the server of tokens asks for")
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
    )


@dataclass(frozen=True, slots=True)
class _File:
    """Read for each login, since whoever writes it puts new tokens there."""

    path: Path

    def __call__(self) -> str:
        try:
            return _checked(self.path.read_text("utf-8").strip(), f"the file {self.path}")
        except OSError as error:
            raise SaslError(f"there is no token: {self.path}: {error.strerror}") from None
        except UnicodeDecodeError:
            raise SaslError(f"there is no token: {self.path} is no text") from None


@dataclass(frozen=True, slots=True)
class _Endpoint:
    """A server of tokens. As in Kafka, no redirection is followed, since it might lead the secret elsewhere."""

    url: SplitResult
    credentials: str = field(repr=False)
    scope: str
    tls: ssl.SSLContext | None

    def __call__(self) -> str:
        from http.client import HTTPConnection, HTTPException, HTTPSConnection

        host, port = self.url.hostname or "", self.url.port
        connection = (
            HTTPConnection(host, port, timeout=_TIMEOUT_S)
            if self.tls is None
            else HTTPSConnection(host, port, timeout=_TIMEOUT_S, context=self.tls)
        )
        form = {"grant_type": "client_credentials"} | ({"scope": self.scope} if self.scope else {})
        headers = {
            "Accept": "application/json",
            "Authorization": f"Basic {self.credentials}",
            "Content-Type": "application/x-www-form-urlencoded",
        }
        target = f"{self.url.path or '/'}{'?' if self.url.query else ''}{self.url.query}"
        try:
            with closing(connection):
                connection.request("POST", target, urlencode(form), headers)
                answer = connection.getresponse()
                found = json.loads(answer.read(_LONGEST_ANSWER)) if answer.status == HTTPStatus.OK else None
        except OSError as error:
            reason = f"can't reach {host}: {error.strerror or error}"
        except (HTTPException, ValueError):
            reason = f"{host} doesn't answer in JSON"
        else:
            if answer.status == HTTPStatus.OK:
                token = found.get("access_token") or found.get("id_token") if isinstance(found, dict) else None
                return _checked(token, f"the answer of {host}")
            reason = f"{host} answers {answer.status} {answer.reason}"
        raise SaslError(f"there is no token: {reason}")


def _checked(token: object, where: str) -> str:
    if not isinstance(token, str) or not _TOKEN.fullmatch(token):
        raise SaslError(f"there is no token in {where}")
    return token


def _unsecured(options: Mapping[str, str]) -> Callable[[], str]:
    """Makes tokens that nobody has signed, with the claims in the options."""
    claims: dict[str, object] = {}
    for name, value in options.items():
        kind, _, claim = name.removeprefix("unsecuredLogin").partition("_")
        if kind == "StringClaim":
            claims[claim] = value
        elif kind == "NumberClaim":
            claims[claim] = _number(name, value)
        elif kind == "ListClaim":
            # Its first character stands between the entries.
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
