"""Builds a client's TLS context and SASL credentials from ``security.protocol``, ``ssl.*`` and ``sasl.*``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from kafkaproto.client.sasl_mechanisms import PASSWORD_MECHANISMS, TOKEN_MECHANISM, PasswordCredentials, SaslCredentials
from kafkaproto.config.values import ConfigError
from kafkaproto.constants import SecurityProtocol
from kafkaproto.security.store_files import get_setting

if TYPE_CHECKING:
    import ssl

SETTING: Final = "security.protocol"

_JAVA_CLASS_SETTINGS = ("sasl.client.callback.handler.class", "sasl.login.class")


class Security(NamedTuple):
    """The TLS context and the SASL credentials of a client.

    ``tls`` is set for SSL and SASL_SSL, and ``login`` for SASL_PLAINTEXT and SASL_SSL.
    """

    tls: ssl.SSLContext | None = None
    login: SaslCredentials | None = None


def read_security(settings: Mapping[str, str]) -> Security:
    """Read the security settings. Raises ``ConfigError``.

    As in Kafka, the settings that the security protocol doesn't use are ignored.
    """
    protocol_name = get_setting(settings, SETTING).upper() or SecurityProtocol.PLAINTEXT.name
    if protocol_name not in SecurityProtocol.__members__:
        raise ConfigError(SETTING, f"must be one of {', '.join(SecurityProtocol.__members__)}")
    protocol = SecurityProtocol[protocol_name]

    credentials = None
    if protocol in (SecurityProtocol.SASL_PLAINTEXT, SecurityProtocol.SASL_SSL):
        credentials = _read_credentials(settings)

    tls = None
    if protocol in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL):
        from kafkaproto.security.stores import ssl_context

        tls = ssl_context(settings, server_side=False)
    return Security(tls=tls, login=credentials)


def _read_mechanism(settings: Mapping[str, str]) -> str:
    mechanism = get_setting(settings, "sasl.mechanism")
    supported_mechanisms = (*PASSWORD_MECHANISMS, TOKEN_MECHANISM)
    if mechanism not in supported_mechanisms:
        reason = f"must be one of {', '.join(supported_mechanisms)}"
        if not mechanism:
            reason += "; the default, GSSAPI, can't be used here"
        raise ConfigError("sasl.mechanism", reason)
    return mechanism


def _read_credentials(settings: Mapping[str, str]) -> SaslCredentials:
    """Build the SASL credentials from ``sasl.jaas.config``, or from the JAAS file that ``KAFKA_OPTS`` names."""
    from kafkaproto.security.jaas import SETTING as JAAS
    from kafkaproto.security.jaas import jaas_from_environment, parse_jaas

    mechanism = _read_mechanism(settings)
    for name in _JAVA_CLASS_SETTINGS:
        if get_setting(settings, name):
            raise ConfigError(name, "is a Java class, and can't be used here")

    jaas = get_setting(settings, JAAS) or jaas_from_environment(["KafkaClient"], mechanism)
    if not jaas:
        raise ConfigError(JAAS, "is missing; set it, or name a JAAS file in KAFKA_OPTS")
    options = parse_jaas(jaas).options

    if mechanism == TOKEN_MECHANISM:
        from kafkaproto.client.oauth_tokens import build_token_credentials

        return build_token_credentials(settings, options)
    if options.get("tokenauth", "").lower() == "true":
        raise ConfigError(JAAS, "has tokenauth, but delegation tokens are not supported")
    for name in ("username", "password"):
        if not options.get(name):
            raise ConfigError(JAAS, f"must have {name}=")
    return PasswordCredentials(options["username"], options["password"], mechanism)
