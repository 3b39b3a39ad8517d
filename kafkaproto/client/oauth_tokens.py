"""Retrieves OAuth bearer tokens, as ``sasl.oauthbearer.*``, ``sasl.login.*`` and the JAAS options specify.

A token is read from a file, fetched from a provider and then reused, or created unsigned for test servers.
"""

from __future__ import annotations

import base64
import json
import re
import time
from collections.abc import Callable, Mapping
from urllib.parse import SplitResult, unquote, urlsplit

from kafkaproto.client.credential_cache import CredentialCache
from kafkaproto.client.oauth_endpoint import TokenEndpoint
from kafkaproto.client.oauth_grants import read_client_credentials_grant, read_jwt_bearer_grant
from kafkaproto.client.oauth_values import TokenFile, parse_secret_path
from kafkaproto.client.sasl_mechanisms import TokenCredentials
from kafkaproto.config.values import ConfigError
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import name_class
from kafkaproto.security.store_files import get_setting
from kafkaproto.security.system_properties import read_system_properties

ENDPOINT = "sasl.oauthbearer.token.endpoint.url"
_HANDLER = "sasl.login.callback.handler.class"
_RETRIEVER = "sasl.oauthbearer.jwt.retriever.class"
_PACKAGE = "org.apache.kafka.common.security.oauthbearer."
_SUPPORTED_CLASSES = {
    _HANDLER: ("OAuthBearerLoginCallbackHandler", "OAuthBearerUnsecuredLoginCallbackHandler"),
    _RETRIEVER: ("DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever", "JwtBearerJwtRetriever"),
}
"""The Java classes of Kafka whose behaviour this module implements, by the setting that names them."""

_ALLOWED_URLS = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
_ALLOWED_FILES = "org.apache.kafka.sasl.oauthbearer.allowed.files"
_FILE_SETTING = re.compile(r"sasl\.oauthbearer\..*\.file")
_UNUSED_PROXY_PROPERTY = re.compile(r"https?\.proxy(User|Password)|https\.nonProxyHosts|java\.net\.useSystemProxies")

_EXTENSION_NAME = re.compile(r"[A-Za-z]+")
_EXTENSION_VALUE = re.compile(r"[\x21-\x7E \t\r\n]+")
"""Visible ASCII characters and whitespace (RFC 7628)."""


def build_token_credentials(
    settings: Mapping[str, str], options: Mapping[str, str], unused: list[str] | None = None
) -> TokenCredentials:
    """Build the OAUTHBEARER credentials for these settings and JAAS options. Raises ``ConfigError``.

    A setting that is looked up, but has no effect, is appended to ``unused``.
    """
    handler = _read_class(settings, _HANDLER)
    if handler != "OAuthBearerUnsecuredLoginCallbackHandler" and get_setting(settings, ENDPOINT):
        retrieve = _build_retriever(_read_class(settings, _RETRIEVER), settings, options)
        extensions = _read_extensions(options, prefix="extension_")
    else:
        retrieve = _build_unsecured_retriever(options)
        if handler == "OAuthBearerLoginCallbackHandler" and unused is not None:
            unused.append(f"{_HANDLER} (without {ENDPOINT})")
        extensions = _read_extensions(options, prefix="unsecuredLoginExtension_")
    return TokenCredentials(retrieve, extensions)


def list_unused_properties(settings: Mapping[str, str]) -> list[str]:
    """Return the system properties in ``KAFKA_OPTS`` that are meant to change a token request, but don't."""
    properties = read_system_properties()
    names = [name for name in properties if _UNUSED_PROXY_PROPERTY.fullmatch(name)]
    # These lists protect a server from its users' settings. Here the settings are the caller's own.
    if _ALLOWED_URLS in properties and get_setting(settings, ENDPOINT) not in properties[_ALLOWED_URLS]:
        names.append(_ALLOWED_URLS)
    if _ALLOWED_FILES in properties:
        files = [settings[name] for name in settings if _FILE_SETTING.fullmatch(name)]
        if any(file.strip() not in properties[_ALLOWED_FILES] for file in files):
            names.append(_ALLOWED_FILES)
    return names


def _read_class(settings: Mapping[str, str], setting: str) -> str:
    """Return the simple name of a Java class. Raises ``ConfigError`` if it has no equivalent here."""
    class_name = get_setting(settings, setting)
    _, _, simple_name = class_name.rpartition(".")
    is_supported = class_name.startswith(_PACKAGE) and simple_name in _SUPPORTED_CLASSES[setting]
    if class_name and not is_supported:
        choices = ", ".join(_SUPPORTED_CLASSES[setting])
        raise ConfigError(setting, f"{name_class(class_name)} is not supported, only Kafka's {choices}")
    return simple_name


def _read_extensions(options: Mapping[str, str], prefix: str) -> Mapping[str, str]:
    """Return the SASL extensions among the JAAS options, whose names begin with ``prefix``."""
    extensions = {name.removeprefix(prefix): options[name] for name in options if name.startswith(prefix)}
    for name, value in extensions.items():
        # The key "auth" carries the token itself.
        is_valid_name = _EXTENSION_NAME.fullmatch(name) and name != "auth"
        if not is_valid_name or not _EXTENSION_VALUE.fullmatch(value):
            raise ConfigError(JAAS, f"{prefix}{name} is not a valid SASL extension")
    return extensions


def _build_retriever(retriever: str, settings: Mapping[str, str], options: Mapping[str, str]) -> Callable[[], str]:
    """Return a function that retrieves a token from the file or HTTP endpoint in the settings."""
    try:
        url = urlsplit(get_setting(settings, ENDPOINT))
    except ValueError:
        raise ConfigError(ENDPOINT, "is not a URL") from None
    is_jwt_bearer = retriever == "JwtBearerJwtRetriever"
    if url.scheme == "file":
        if is_jwt_bearer:
            raise ConfigError(ENDPOINT, f"must begin with https: or http: for {retriever}")
        return TokenFile(parse_secret_path(ENDPOINT, unquote(url.path)))
    if retriever == "FileJwtRetriever":
        raise ConfigError(ENDPOINT, f"must begin with file: for {retriever}")

    _check_http_url(url)
    grant = read_jwt_bearer_grant(settings) if is_jwt_bearer else read_client_credentials_grant(settings, options)
    # The cache belongs to these settings, so a token never reaches a client with another identity or scope.
    return CredentialCache(TokenEndpoint.from_settings(url, grant, settings, options))


def _check_http_url(url: SplitResult) -> None:
    """Raise ``ConfigError`` if no request can be sent to the URL. It is not quoted, since it may have a secret."""
    if url.scheme not in ("http", "https") or not url.hostname:
        raise ConfigError(ENDPOINT, "must be a URL that begins with https:, http: or file:")
    try:
        is_valid_port = url.port != 0
    except ValueError:
        is_valid_port = False
    if not is_valid_port:
        raise ConfigError(ENDPOINT, "must have a port from 1 to 65535")
    try:
        host = url.hostname.encode("idna").decode()
    except UnicodeError:
        raise ConfigError(ENDPOINT, "has an invalid host name") from None
    if not re.fullmatch("[!-~]+", host + url.path + url.query):
        raise ConfigError(ENDPOINT, "has a space or another character that must be percent-encoded")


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
    for name in options:
        kind, _, claim = name.removeprefix("unsecuredLogin").partition("_")
        if kind == "StringClaim":
            claims[claim] = options[name]
        elif kind == "NumberClaim":
            claims[claim] = _parse_number(name, options[name])
        elif kind == "ListClaim":
            # The first character is the separator, as in "|read|write".
            separator = options[name][:1]
            items = options[name][1:]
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
