"""How a client's connections are secured, from Kafka's settings ``security.protocol``, ``ssl.*`` and ``sasl.*``."""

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

_FOR_JAVA = ("sasl.client.callback.handler.class", "sasl.login.class")


class Security(NamedTuple):
    """``tls`` is set with SSL and SASL_SSL, and ``login`` with SASL_PLAINTEXT and SASL_SSL."""

    tls: ssl.SSLContext | None = None
    login: SaslCredentials | None = None


def read_security(settings: Mapping[str, str]) -> Security:
    """Read the settings. As in Kafka, those that the protocol doesn't need are ignored. Raises ``ConfigError``."""
    text = get_setting(settings, SETTING).upper() or SecurityProtocol.PLAINTEXT.name
    if text not in SecurityProtocol.__members__:
        raise ConfigError(SETTING, f"must be one of {', '.join(SecurityProtocol.__members__)}")
    protocol = SecurityProtocol[text]
    login = _login(settings) if protocol in (SecurityProtocol.SASL_PLAINTEXT, SecurityProtocol.SASL_SSL) else None
    if protocol not in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL):
        return Security(login=login)
    from kafkaproto.security.stores import ssl_context

    return Security(ssl_context(settings, server_side=False), login)


def _login(settings: Mapping[str, str]) -> SaslCredentials:
    from kafkaproto.security.jaas import SETTING as JAAS
    from kafkaproto.security.jaas import jaas_from_environment, parse_jaas

    mechanism = get_setting(settings, "sasl.mechanism")
    known = (*PASSWORD_MECHANISMS, TOKEN_MECHANISM)
    if mechanism not in known:
        text = f"must be one of {', '.join(known)}"
        raise ConfigError("sasl.mechanism", text if mechanism else f"{text}; the default, GSSAPI, can't be used here")
    for name in _FOR_JAVA:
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
