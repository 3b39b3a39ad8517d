"""The security of one listener: TLS, SASL or both.

It is made from Kafka's own settings. One that can't be obeyed is an error, so that no listener is less secure than it
was meant to be.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.config.values import ConfigError
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import jaas_from_environment, parse_jaas
from mockcontroller.exchange.requests import ANONYMOUS
from mockcontroller.options.node_settings import ENABLED_MECHANISMS
from mockcontroller.security.oauth_tokens import HANDLER, TokenRules
from mockcontroller.security.principal_mapping import SETTING as RULES
from mockcontroller.security.principal_mapping import PrincipalRules, subject_of
from mockcontroller.security.sasl_mechanisms import BearerExchange, Exchange, PlainExchange, ScramExchange
from mockcontroller.security.sasl_server import Mechanism

if TYPE_CHECKING:
    from ssl import SSLContext

    from mockcontroller.options.listener_config import ListenerConfig

PLAIN, OAUTHBEARER = "PLAIN", "OAUTHBEARER"

KeysInLog = Callable[[str, int], ScramKeys | None]
"""Looks up the stored credential of a user and SCRAM mechanism."""

_MOST_BYTES = "sasl.server.max.receive.size"
_SESSION_MS = "connections.max.reauth.ms"
_DELAY_MS = "connection.failed.authentication.delay.ms"

_OBEYED = re.compile(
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
_WITHOUT_EFFECT = re.compile(
    r"""
    ssl\.(protocol|provider|(key|trust)manager\.algorithm|secure\.random\.implementation|allow\.(dn|san)\.changes
        |endpoint\.identification\.algorithm)
    | sasl\.(mechanism|login|client|kerberos)\..*
    | sasl\.oauthbearer\.(scope|scope\.claim\.name|jwks\.endpoint\.(refresh|retry\.backoff(\.max)?)\.ms
        |(token|assertion|client|jwt\.retriever|header)\..*)
    """,
    re.VERBOSE,
)
"""Settings that tune Java's own TLS, or are about connections that a node opens itself."""
_OF_A_MECHANISM = re.compile(r"(?:plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.((?:sasl|connections)\..*)")


class ListenerSecurity:
    """``tls`` is there if the listener has TLS.

    * ``most_bytes`` is the size of the largest frame before authentication.
    * ``delay`` is the time in seconds before a failed authentication is reported.
    * ``passwords`` are the configured ones, by mechanism and user. A user that is added there can authenticate.
    """

    def __init__(self, listener: ListenerConfig, users: Mapping[str, str] | None = None) -> None:
        """``users`` are passwords by name, for every mechanism that has passwords. Raises ``ConfigError``."""
        self._listener = listener.name
        self.settings = {name: value.strip() for name, value in listener.settings.items()}
        self._users = users or {}
        self.passwords: dict[str, dict[str, str]] = {}
        self._keys: dict[tuple[str, int], ScramKeys] = {}
        _check_names(self.settings)
        self.tls = _tls(self.settings) if listener.protocol.endswith("SSL") else None
        self.most_bytes = _number(self.settings, _MOST_BYTES, 524_288)
        self.delay = _number(self.settings, _DELAY_MS, 100) / 1000
        self._rules = PrincipalRules(self.settings.get(RULES, "DEFAULT"))
        self._mechanisms = self._enabled() if listener.protocol.startswith("SASL_") else {}

    @property
    def wants_login(self) -> bool:
        """Whether SASL authentication is required."""
        return bool(self._mechanisms)

    def principal_of(self, certificate: bytes | None) -> str:
        """The principal of a DER certificate, or anonymous without one. Raises ``NoRuleError``."""
        return ANONYMOUS if certificate is None else f"User:{self._rules.apply(subject_of(certificate))}"

    def mechanisms(self, in_log: KeysInLog) -> Mapping[str, Mechanism]:
        """The enabled SASL mechanisms."""
        return {name: Mechanism(partial(make, in_log), ms) for name, (make, ms) in self._mechanisms.items()}

    def _enabled(self) -> Mapping[str, tuple[Callable[[KeysInLog], Exchange], int]]:
        found = {}
        for name in [
            entry.strip() for entry in self.settings.get(ENABLED_MECHANISMS, "GSSAPI").split(",") if entry.strip()
        ]:
            prefix = f"{name.lower()}."
            own = {key.removeprefix(prefix): value for key, value in self.settings.items() if key.startswith(prefix)}
            settings = {**self.settings, **own}
            found[name] = self._start(name, settings), _number(settings, _SESSION_MS, 0)
        return found

    def _start(self, name: str, settings: Mapping[str, str]) -> Callable[[KeysInLog], Exchange]:
        """The factory of exchanges for that mechanism."""
        if name == OAUTHBEARER:
            rules = TokenRules.of(settings)
            return lambda _: BearerExchange(rules.verify)
        if name != PLAIN and name not in MECHANISMS:
            raise ConfigError(ENABLED_MECHANISMS, f"must have {PLAIN}, {', '.join(MECHANISMS)} or {OAUTHBEARER}")
        if settings.get(HANDLER):
            raise ConfigError(HANDLER, "names a Java class, which cannot be used here")
        passwords = self.passwords[name] = {**self._passwords_in_jaas(name, settings), **self._users}
        if name != PLAIN:
            return lambda in_log: ScramExchange(name, partial(self._keys_of, in_log, passwords, MECHANISMS[name]))
        if not passwords:
            raise ConfigError(self._jaas_name(name), "is missing, or defines no users as user_NAME=…")
        return lambda _: PlainExchange(passwords)

    def _passwords_in_jaas(self, name: str, settings: Mapping[str, str]) -> Mapping[str, str]:
        if JAAS in self.settings:
            raise ConfigError(JAAS, f"must name listener and mechanism, as {self._jaas_name(name)}")
        text = settings.get(JAAS)
        if not text and name == PLAIN and not self._users:
            text = jaas_from_environment([f"{self._listener.lower()}.KafkaServer", "KafkaServer"], name)
        options = parse_jaas(text).options if text else {}
        return {key.removeprefix("user_"): value for key, value in options.items() if key.startswith("user_")}

    def _jaas_name(self, mechanism: str) -> str:
        return f"{build_config_prefix(self._listener)}{mechanism.lower()}.{JAAS}"

    def _keys_of(self, in_log: KeysInLog, passwords: Mapping[str, str], mechanism: int, user: str) -> ScramKeys | None:
        """Credentials in the log take precedence, since clients can change them."""
        found = in_log(user, mechanism) or self._keys.get((user, mechanism))
        if found is None and user in passwords:
            found = self._keys[user, mechanism] = ScramKeys.of_password(passwords[user], mechanism)
        return found


def _check_names(settings: Mapping[str, str]) -> None:
    for name, value in settings.items():
        found = _OF_A_MECHANISM.fullmatch(name)
        general = found[1] if found else name
        if not _OBEYED.fullmatch(general) and not _WITHOUT_EFFECT.fullmatch(general):
            facts = config_facts("broker").get(general)
            if facts is None:
                raise ConfigError(name, "Kafka has no such setting")
            if value != (facts["default"] or ""):
                raise ConfigError(name, "is not supported here")


def _tls(settings: Mapping[str, str]) -> SSLContext:
    from kafkaproto.security.stores import ssl_context

    return ssl_context(settings, server_side=True)


def _number(settings: Mapping[str, str], name: str, default: int) -> int:
    text = settings.get(name) or str(default)
    if not text.isdecimal():
        raise ConfigError(name, "must be an integer")
    return int(text)
