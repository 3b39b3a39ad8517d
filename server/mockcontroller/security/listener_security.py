"""The security of one listener: TLS, SASL or both.

It is built from Kafka's own settings. A setting that the mock cannot honour is an error, so that no listener is less
secure than it was meant to be.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.config.values import ConfigError
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import jaas_from_environment, parse_jaas
from mockcontroller.options.node_settings import CLIENT_AUTH, ENABLED_MECHANISMS
from mockcontroller.security.oauth_tokens import HANDLER, UNSECURED, TokenRules
from mockcontroller.security.principal_mapping import SETTING as RULES
from mockcontroller.security.principal_mapping import PrincipalRules, subject_of
from mockcontroller.security.sasl_mechanisms import BearerExchange, Exchange, PlainExchange, ScramExchange
from mockcontroller.security.sasl_server import Mechanism

if TYPE_CHECKING:
    from ssl import SSLContext

    from mockcontroller.options.listener_config import ListenerConfig

PLAIN = "PLAIN"
OAUTHBEARER = "OAUTHBEARER"

KeysInLog = Callable[[str, int], ScramKeys | None]
"""Looks up the stored credential of a user and SCRAM mechanism."""

_ExchangeFactory = Callable[[KeysInLog], Exchange]

_MAX_RECEIVE_SIZE_SETTING = "sasl.server.max.receive.size"
_MAX_REAUTH_MS_SETTING = "connections.max.reauth.ms"
_FAILURE_DELAY_MS_SETTING = "connection.failed.authentication.delay.ms"

# Kafka's defaults.
_DEFAULT_MAX_RECEIVE_SIZE = 524_288
_DEFAULT_FAILURE_DELAY_MS = 100
_DEFAULT_ENABLED_MECHANISMS = "GSSAPI"

_MECHANISMS_RULE = f"must have {PLAIN}, {', '.join(MECHANISMS)} or {OAUTHBEARER}"

_SUPPORTED_SETTINGS = re.compile(
    r"""
    ssl\.(client\.auth|cipher\.suites|enabled\.protocols|key\.password|principal\.mapping\.rules
        |(key|trust)store\.(location|password|type|key|certificate\.chain|certificates))
    | sasl\.(enabled\.mechanisms|jaas\.config|server\.(callback\.handler\.class|max\.receive\.size))
    | sasl\.oauthbearer\.(jwks\.endpoint\.url|(expected|allow\.unverified)\.(audience|issuer)|sub\.claim\.name
        |clock\.skew\.seconds)
    | connections\.max\.reauth\.ms | connection\.failed\.authentication\.delay\.ms
    """,
    re.VERBOSE,
)
"""Settings that the mock honours."""

_IGNORED_SETTINGS = re.compile(
    r"""
    ssl\.(protocol|provider|(key|trust)manager\.algorithm|secure\.random\.implementation|allow\.(dn|san)\.changes
        |endpoint\.identification\.algorithm)
    | sasl\.(mechanism|login|client|kerberos)\..*
    | sasl\.oauthbearer\.(scope|scope\.claim\.name|jwks\.endpoint\.(refresh|retry\.backoff(\.max)?)\.ms
        |(token|assertion|client|jwt\.retriever|header)\..*)
    """,
    re.VERBOSE,
)
"""Settings that tune Java's own TLS, or concern connections that a node opens itself."""

_MECHANISM_SETTING = re.compile(r"(?:plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.((?:sasl|connections)\..*)")
"""A setting for one SASL mechanism. The group is its name without the mechanism's prefix."""


class _EnabledMechanism(NamedTuple):
    """A SASL mechanism of the listener. ``session_ms`` is its maximum session lifetime, or 0 for no limit."""

    create_exchange: _ExchangeFactory
    session_ms: int


class ListenerSecurity:
    """The TLS context and SASL mechanisms of one listener.

    ``users`` maps user names to passwords, for every mechanism that has passwords. The constructor raises
    ``ConfigError`` for an invalid or unsupported setting. These are the attributes:

    * ``tls`` is the SSL context, or ``None`` if the listener has no TLS.
    * ``most_bytes`` is the size of the largest frame before authentication.
    * ``delay`` is the time in seconds before a failed authentication is reported.
    * ``passwords`` are the configured passwords, by mechanism and user. A user that is added there can authenticate.
    * ``rejects_long_sessions`` is whether a client is disconnected if its session would last over 292 years.
    """

    def __init__(self, listener: ListenerConfig, users: Mapping[str, str] | None = None) -> None:
        self._listener_name = listener.name
        self.settings = {name: value.strip() for name, value in listener.settings.items()}
        self.rejects_long_sessions = False
        self._users = users or {}
        self.passwords: dict[str, dict[str, str]] = {}
        self._derived_keys: dict[tuple[str, int], ScramKeys] = {}
        """The SCRAM keys that were derived from ``passwords`` so far, by user and mechanism."""

        _reject_unsupported_settings(self.settings)
        self.tls = _create_tls_context(self.settings) if listener.protocol.endswith("SSL") else None
        self.most_bytes = _parse_int_setting(self.settings, _MAX_RECEIVE_SIZE_SETTING, _DEFAULT_MAX_RECEIVE_SIZE)
        self.delay = _parse_int_setting(self.settings, _FAILURE_DELAY_MS_SETTING, _DEFAULT_FAILURE_DELAY_MS) / 1000
        self._principal_rules = PrincipalRules(self.settings.get(RULES, "DEFAULT"))
        self._mechanisms = self._configure_mechanisms() if listener.protocol.startswith("SASL_") else {}

    @property
    def requires_sasl(self) -> bool:
        """Whether SASL authentication is required."""
        return bool(self._mechanisms)

    @property
    def authenticates(self) -> bool:
        """Whether each client must authenticate. Anyone can make an unsecured OAUTHBEARER token."""
        if self.tls is not None and self.settings.get(CLIENT_AUTH, "").lower() == "required":
            return True
        is_unsecured = self._merge_mechanism_settings(OAUTHBEARER).get(HANDLER) == UNSECURED
        return self.requires_sasl and not is_unsecured

    def principal_of(self, certificate: bytes | None) -> str:
        """Return the principal of a DER certificate, or the anonymous principal. Raises ``NoRuleError``."""
        if certificate is None:
            return ANONYMOUS
        user = self._principal_rules.apply(subject_of(certificate))
        return f"User:{user}"

    def copy_for_node(self, *, rejects_long_sessions: bool) -> ListenerSecurity:
        """Return a copy with the behaviour of one node's release. It shares the TLS context and the passwords."""
        security = copy(self)
        security.rejects_long_sessions = rejects_long_sessions
        return security

    def mechanisms(self, in_log: KeysInLog) -> Mapping[str, Mechanism]:
        """Return the enabled SASL mechanisms by name. ``in_log`` looks up SCRAM credentials in the metadata log."""
        return {
            name: Mechanism(partial(enabled.create_exchange, in_log), enabled.session_ms)
            for name, enabled in self._mechanisms.items()
        }

    def _configure_mechanisms(self) -> Mapping[str, _EnabledMechanism]:
        mechanisms = {}
        for entry in self.settings.get(ENABLED_MECHANISMS, _DEFAULT_ENABLED_MECHANISMS).split(","):
            name = entry.strip()
            if not name:
                continue
            settings = self._merge_mechanism_settings(name)
            mechanisms[name] = _EnabledMechanism(
                create_exchange=self._build_exchange_factory(name, settings),
                session_ms=_parse_int_setting(settings, _MAX_REAUTH_MS_SETTING, default=0),
            )
        if not mechanisms:
            # Otherwise the listener would serve every client without authentication.
            raise ConfigError(ENABLED_MECHANISMS, _MECHANISMS_RULE)
        return mechanisms

    def _merge_mechanism_settings(self, mechanism: str) -> Mapping[str, str]:
        """Return the listener's settings, overridden by the settings that have the mechanism's prefix."""
        prefix = f"{mechanism.lower()}."
        overrides = {key.removeprefix(prefix): value for key, value in self.settings.items() if key.startswith(prefix)}
        return {**self.settings, **overrides}

    def _build_exchange_factory(self, mechanism: str, settings: Mapping[str, str]) -> _ExchangeFactory:
        """Validate the mechanism's settings, fill in its ``passwords``, and return the factory of its exchanges."""
        if mechanism == OAUTHBEARER:
            token_rules = TokenRules.of(settings)
            return lambda _: BearerExchange(token_rules.verify)
        if mechanism != PLAIN and mechanism not in MECHANISMS:
            raise ConfigError(ENABLED_MECHANISMS, _MECHANISMS_RULE)
        if settings.get(HANDLER):
            raise ConfigError(HANDLER, "names a Java class, which cannot be used here")

        passwords = {**self._read_jaas_passwords(mechanism, settings), **self._users}
        self.passwords[mechanism] = passwords
        if mechanism == PLAIN:
            if not passwords:
                raise ConfigError(
                    self._build_jaas_setting_name(PLAIN), "is missing, or defines no users as user_NAME=…"
                )
            return lambda _: PlainExchange(passwords)

        # SCRAM needs no configured passwords, since its credentials may be in the log.
        def create_scram_exchange(in_log: KeysInLog) -> Exchange:
            find_keys = partial(self._find_scram_keys, in_log, passwords, MECHANISMS[mechanism])
            return ScramExchange(mechanism, find_keys)

        return create_scram_exchange

    def _read_jaas_passwords(self, mechanism: str, settings: Mapping[str, str]) -> Mapping[str, str]:
        """Return the passwords of the ``user_NAME`` options in the mechanism's JAAS config, by user.

        ``settings`` include the mechanism's own settings without their prefix, unlike ``self.settings``.
        """
        if JAAS in self.settings:
            raise ConfigError(JAAS, f"must name listener and mechanism, as {self._build_jaas_setting_name(mechanism)}")

        jaas_text = settings.get(JAAS)
        needs_jaas_users = mechanism == PLAIN and not self._users
        if needs_jaas_users and not jaas_text:
            # As in Kafka, the fallback is the JAAS file that KAFKA_OPTS names.
            section_names = [f"{self._listener_name.lower()}.KafkaServer", "KafkaServer"]
            jaas_text = jaas_from_environment(section_names, mechanism)
        if not jaas_text:
            return {}

        options = parse_jaas(jaas_text).options
        return {key.removeprefix("user_"): value for key, value in options.items() if key.startswith("user_")}

    def _build_jaas_setting_name(self, mechanism: str) -> str:
        return f"{build_config_prefix(self._listener_name)}{mechanism.lower()}.{JAAS}"

    def _find_scram_keys(
        self, in_log: KeysInLog, passwords: Mapping[str, str], mechanism_code: int, user: str
    ) -> ScramKeys | None:
        """Return the user's SCRAM keys from the log or from a configured password, or ``None``.

        Credentials in the log take precedence, since clients can change them.
        """
        keys = in_log(user, mechanism_code) or self._derived_keys.get((user, mechanism_code))
        if keys is None and user in passwords:
            keys = ScramKeys.of_password(passwords[user], mechanism_code)
            self._derived_keys[user, mechanism_code] = keys
        return keys


def _reject_unsupported_settings(settings: Mapping[str, str]) -> None:
    """Raise ``ConfigError`` for an unknown setting, and for an unsupported setting that differs from its default."""
    for name, value in settings.items():
        match = _MECHANISM_SETTING.fullmatch(name)
        unprefixed_name = match[1] if match else name
        if _SUPPORTED_SETTINGS.fullmatch(unprefixed_name) or _IGNORED_SETTINGS.fullmatch(unprefixed_name):
            continue

        facts = config_facts("broker").get(unprefixed_name)
        if facts is None:
            raise ConfigError(name, "Kafka has no such setting")
        if value != (facts["default"] or ""):
            raise ConfigError(name, "is not supported here")


def _create_tls_context(settings: Mapping[str, str]) -> SSLContext:
    from kafkaproto.security.stores import ssl_context

    return ssl_context(settings, server_side=True)


def _parse_int_setting(settings: Mapping[str, str], name: str, default: int) -> int:
    text = settings.get(name)
    if not text:
        return default
    if not text.isdecimal():
        raise ConfigError(name, "must be an integer")
    return int(text)
