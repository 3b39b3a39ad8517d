"""Builds a client's TLS context and SASL credentials from ``security.protocol``, ``ssl.*`` and ``sasl.*``.

No SASL setting is ignored silently. The builders look up only the settings and JAAS options that they apply, so any
other one is reported as unused, without a list that a new Kafka release could outdate.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from kafkaproto.client.sasl_mechanisms import (
    KERBEROS_MECHANISM,
    PASSWORD_MECHANISMS,
    TOKEN_MECHANISM,
    PasswordCredentials,
    SaslCredentials,
)
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config.values import ConfigError
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import LoginModule, jaas_from_environment, name_class, parse_jaas
from kafkaproto.security.store_files import get_setting
from kafkaproto.security.system_properties import read_system_properties

if TYPE_CHECKING:
    import ssl

SETTING: Final = "security.protocol"

_MECHANISM = "sasl.mechanism"
_MECHANISMS = (*PASSWORD_MECHANISMS, TOKEN_MECHANISM, KERBEROS_MECHANISM)
_MECHANISM_NAME = re.compile(r"[A-Z0-9_-]{1,20}")
"""The syntax of RFC 4422. Any other value may be a misplaced secret, and is not quoted."""

_DEFAULT_CLASSES = {
    "sasl.client.callback.handler.class": (
        "authenticator.SaslClientCallbackHandler",
        "kerberos.KerberosClientCallbackHandler",
        "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
    ),
    "sasl.login.class": (
        "authenticator.DefaultLogin",
        "kerberos.KerberosLogin",
        "oauthbearer.internals.OAuthBearerRefreshingLogin",
    ),
}
"""The classes that Kafka uses without these settings, so naming one changes nothing."""
_NATIVE_GSS = "sun.security.jgss.native"
_UNQUOTED_SECRET = re.compile(r"""(password|secret)\s*=\s*[^\s"']""", re.IGNORECASE)
_OPTION_NAME = re.compile(r"[\w.]+")
_KERBEROS_MODULE = "com.sun.security.auth.module.Krb5LoginModule"
_KAFKA_PACKAGE = "org.apache.kafka.common.security."

_SATISFIED_OPTIONS = ("doNotPrompt", "refreshKrb5Config", "storeKey")
"""JAAS options that need no action: the client never prompts, and reads krb5.conf and the keytab when it needs them."""


class Security(NamedTuple):
    """The TLS context and the SASL credentials of a client.

    ``tls`` is set for SSL and SASL_SSL, and ``login`` for SASL_PLAINTEXT and SASL_SSL.
    """

    tls: ssl.SSLContext | None = None
    login: SaslCredentials | None = None


class _TrackedMapping(Mapping[str, str]):
    """Settings or JAAS options that record which of them have not been looked up."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self.untracked = values
        self.unused = dict.fromkeys(values)

    def __getitem__(self, name: str) -> str:
        self.unused.pop(name, None)
        return self.untracked[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self.untracked)

    def __len__(self) -> int:
        return len(self.untracked)


def read_security(settings: Mapping[str, str], unused: list[str] | None = None) -> Security:
    """Read the security settings. Raises ``ConfigError``.

    As in Kafka, settings that the protocol or the mechanism doesn't use are valid. They are appended to ``unused``.
    """
    if unused is None:
        unused = []
    protocol_name = get_setting(settings, SETTING).upper() or SecurityProtocol.PLAINTEXT.name
    if protocol_name not in SecurityProtocol.__members__:
        raise ConfigError(SETTING, f"must be one of {', '.join(SecurityProtocol.__members__)}")
    protocol = SecurityProtocol[protocol_name]

    credentials = None
    tracked_settings = _TrackedMapping(settings)
    if protocol in (SecurityProtocol.SASL_PLAINTEXT, SecurityProtocol.SASL_SSL):
        credentials = _read_credentials(tracked_settings, unused)
    unused.extend(name for name in tracked_settings.unused if name.startswith("sasl."))

    tls = None
    if protocol in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL):
        from kafkaproto.security.stores import ssl_context

        tls = ssl_context(settings, server_side=False)
    else:
        unused.extend(name for name in settings if name.startswith("ssl."))
    return Security(tls=tls, login=credentials)


def _read_credentials(settings: _TrackedMapping, unused: list[str]) -> SaslCredentials:
    mechanism = get_setting(settings, _MECHANISM) or KERBEROS_MECHANISM
    if mechanism not in _MECHANISMS:
        rejection = f"{mechanism} is not supported; it " if _MECHANISM_NAME.fullmatch(mechanism) else ""
        raise ConfigError(_MECHANISM, f"{rejection}must be one of {', '.join(_MECHANISMS)}")
    for name, default_classes in _DEFAULT_CLASSES.items():
        class_name = get_setting(settings, name)
        if class_name and class_name.removeprefix(_KAFKA_PACKAGE) not in default_classes:
            raise ConfigError(name, f"{name_class(class_name)} is a Java class, and can't be used here")

    login_module = _read_login_module(settings, mechanism)
    options = _TrackedMapping(login_module.options)
    credentials: SaslCredentials
    if mechanism == KERBEROS_MECHANISM:
        from kafkaproto.client.kerberos_settings import build_kerberos_credentials

        credentials = build_kerberos_credentials(settings, options)
        if read_system_properties().get(_NATIVE_GSS, "").lower() == "true":
            unused.append(f"{_NATIVE_GSS} in KAFKA_OPTS")
    elif mechanism == TOKEN_MECHANISM:
        from kafkaproto.client.oauth_tokens import build_token_credentials, list_unused_properties

        credentials = build_token_credentials(settings, options, unused)
        unused.extend(f"{name} in KAFKA_OPTS" for name in list_unused_properties(settings.untracked))
    else:
        credentials = _build_password_credentials(mechanism, login_module.module, options)

    # A shaded copy of Kafka has a prefix before the package.
    if mechanism != KERBEROS_MECHANISM and _KAFKA_PACKAGE not in login_module.module:
        unused.append(f"the JAAS login module ({name_class(login_module.module)})")
    jaas_setting = get_setting(settings, JAAS)
    unused.extend(_describe_option(name, jaas_setting) for name in options.unused if name not in _SATISFIED_OPTIONS)
    return credentials


def _describe_option(name: str, jaas_setting: str) -> str:
    """Name an unused option, unless it may be the end of a secret that has a space but no quotation marks."""
    origin = "" if jaas_setting else " in the JAAS file of KAFKA_OPTS"
    if _UNQUOTED_SECRET.search(jaas_setting) or not _OPTION_NAME.fullmatch(name):
        return f"a JAAS option that may be part of an unquoted value{origin}"
    return f"JAAS option {name}{origin}"


def _read_login_module(settings: Mapping[str, str], mechanism: str) -> LoginModule:
    """Parse ``sasl.jaas.config``, or else the JAAS file that ``KAFKA_OPTS`` names."""
    jaas = get_setting(settings, JAAS) or jaas_from_environment(["KafkaClient"], mechanism)
    if not jaas:
        reason = "is missing; set it, or name a JAAS file in KAFKA_OPTS"
        if not get_setting(settings, _MECHANISM):
            reason += f" ({_MECHANISM} is {mechanism} by default)"
        raise ConfigError(JAAS, reason)
    login_module = parse_jaas(jaas)
    if mechanism == KERBEROS_MECHANISM and login_module.module != _KERBEROS_MODULE:
        reason = f"GSSAPI, the default, requires {_KERBEROS_MODULE} instead of {name_class(login_module.module)}"
        raise ConfigError(_MECHANISM, reason)
    return login_module


def _build_password_credentials(mechanism: str, module: str, options: Mapping[str, str]) -> PasswordCredentials:
    if options.get("tokenauth", "").lower() == "true":
        raise ConfigError(JAAS, "has tokenauth, but delegation tokens are not supported")
    for name in ("username", "password"):
        if not options.get(name):
            reason = f"must have {name}= for {mechanism}"
            if _KAFKA_PACKAGE not in module:
                reason += f"; {name_class(module)} can't supply it here"
            raise ConfigError(JAAS, reason)
    return PasswordCredentials(options["username"], options["password"], mechanism)
