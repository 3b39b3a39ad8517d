"""Settings of the admin client, from a mapping or a properties file. Names and defaults are Kafka's."""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any, Final

from kafkaproto.client.arguments import diagnose_failure, require_type
from kafkaproto.client.errors import ConfigError
from kafkaproto.client.sasl_mechanisms import SaslCredentials
from kafkaproto.client.type_mismatches import find_field_mismatches
from kafkaproto.constants import SecurityProtocol
from kafkaproto.protocol.addresses import AddressMap, AddressMappings

_INT32_MAX: Final = 2**31 - 1

LATER_SETTINGS: Mapping[str, Any] = {
    "connect_to": AddressMappings,
    "expect_cluster_id": str | None,
    "resolve_canonical_names": bool,
}
"""The types of the settings that no release has. Only these may be checked before they are used."""

_NUMBERS: Mapping[str, str] = {
    "request.timeout.ms": "request_timeout_ms",
    "default.api.timeout.ms": "default_api_timeout_ms",
    "retry.backoff.ms": "retry_backoff_ms",
    "retry.backoff.max.ms": "retry_backoff_max_ms",
    "socket.connection.setup.timeout.ms": "connection_setup_timeout_ms",
    "retries": "retries",
}

# Kafka's admin client has these settings too. They tune what this client does not have, so they are accepted and
# ignored.
_WITHOUT_EFFECT = frozenset(
    {
        "auto.include.jmx.reporter", "bootstrap.controllers", "bootstrap.servers",
        "connections.max.idle.ms", "enable.metrics.push", "metadata.max.age.ms",
        "metadata.recovery.rebootstrap.trigger.ms", "metadata.recovery.strategy", "metric.reporters",
        "metrics.num.samples", "metrics.recording.level", "metrics.sample.window.ms", "receive.buffer.bytes",
        "reconnect.backoff.max.ms", "reconnect.backoff.ms", "security.providers", "send.buffer.bytes",
        "socket.connection.setup.timeout.max.ms",
    }
)  # fmt: skip
_DNS_LOOKUP = "client.dns.lookup"
_ONLY_CLIENTS = ("client.id", _DNS_LOOKUP, "sasl.mechanism", "sasl.oauthbearer.header.urlencode", "security.protocol")


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientConfig:
    """The settings. Times are in milliseconds. Raises ``ConfigError`` for values that Kafka rejects too."""

    client_id: str = "kafkaproto-admin"
    request_timeout_ms: int = 30_000
    """For one request, from sending it to its response."""
    default_api_timeout_ms: int = 60_000
    """For a whole call, with all its connections, requests and retries."""
    retry_backoff_ms: int = 100
    """The wait before the first retry. It doubles before each further one."""
    retry_backoff_max_ms: int = 1_000
    connection_setup_timeout_ms: int = 10_000
    """For one attempt to connect."""
    retries: int = _INT32_MAX
    """The maximum number of retries within ``default_api_timeout_ms``."""
    max_frame_bytes: int = 104_857_600
    """The maximum response size, without the length prefix."""
    connect_to: AddressMappings = ()
    """Where to dial advertised addresses: ``{"kafka-0:9090": "127.0.0.1:19090"}``, or ``ADVERTISED=LOCAL`` entries.

    TLS still verifies the advertised name. The value is stored as a tuple of entries.
    """
    expect_cluster_id: str | None = None
    """The id that every node must have. By default, it is that of the first bootstrap node that responds."""
    resolve_canonical_names: bool = False
    """Whether a bootstrap node's certificate may have the host's canonical name instead (``client.dns.lookup``)."""
    tls: ssl.SSLContext | None = None
    """Connections use TLS with this context. Without one they are plaintext."""
    login: SaslCredentials | None = None
    """Each connection authenticates with these credentials, such as a ``PasswordLogin``."""
    unknown_settings: tuple[str, ...] = ()
    """Names in the properties that Kafka's admin client does not have. They have no effect."""

    def __post_init__(self) -> None:
        for name, expected in LATER_SETTINGS.items():
            require_type(name, getattr(self, name), expected)
        try:
            # A tuple keeps the config immutable and hashable.
            object.__setattr__(self, "connect_to", AddressMap.parse(self.connect_to).format_entries())
        except ValueError as error:
            raise ConfigError("connect_to", str(error)) from None
        with diagnose_failure(lambda _: find_field_mismatches(ClientConfig, self)):
            self._check_ranges()

    def _check_ranges(self) -> None:
        for field in fields(self):
            value = getattr(self, field.name)
            if isinstance(value, int) and value < 0:
                raise ConfigError(_kafka_name(field.name), f"{value} is below 0")
        if self.default_api_timeout_ms < self.request_timeout_ms:
            raise ConfigError(
                "default.api.timeout.ms",
                f"{self.default_api_timeout_ms} is below request.timeout.ms, which is {self.request_timeout_ms}",
            )

    @property
    def security_protocol(self) -> SecurityProtocol:
        """The protocol that ``tls`` and ``login`` amount to."""
        if self.login is None:
            return SecurityProtocol.PLAINTEXT if self.tls is None else SecurityProtocol.SSL
        return SecurityProtocol.SASL_PLAINTEXT if self.tls is None else SecurityProtocol.SASL_SSL

    @property
    def warnings(self) -> tuple[str, ...]:
        """Where Kafka's Java client may behave differently with these settings. Each begins with a setting's name."""
        # A context that the caller built has no warnings.
        return getattr(self.tls, "warnings", ())

    @classmethod
    def from_properties(cls, properties: Mapping[str, str], file: str = "") -> ClientConfig:
        """The settings in a mapping with Kafka's names. Resolves config providers, and reads key and trust stores.

        Raises ``ConfigError``, which names ``file``, for a value that can't be used.
        """
        from kafkaproto.config.providers import ResolvedProperties
        from kafkaproto.config.values import ConfigError as InvalidValue

        values = ResolvedProperties(properties)
        try:
            numbers: dict[str, Any] = {
                field: _number(name, values[name]) for name, field in _NUMBERS.items() if name in values
            }
            if "default_api_timeout_ms" not in numbers and "request_timeout_ms" in numbers:
                # As in Kafka, a longer request timeout extends the default API timeout.
                numbers["default_api_timeout_ms"] = max(cls().default_api_timeout_ms, numbers["request_timeout_ms"])
            client_id = values.get("client.id", "").strip() or cls().client_id
            tls, login = _security(values)
            unknown = tuple(name for name in values if not _is_known(name))
            canonical = values.get(_DNS_LOOKUP, "").strip() == "resolve_canonical_bootstrap_servers_only"
            return cls(
                client_id=client_id,
                resolve_canonical_names=canonical,
                tls=tls,
                login=login,
                unknown_settings=unknown,
                **numbers,
            )
        except InvalidValue as error:
            name, reason = error.config, error.rule
        except ConfigError as error:
            name, reason = error.option, error.reason
        raise ConfigError(name, values.redact(reason, about=name), file)

    @classmethod
    def from_mapping(cls, settings: Mapping[str, str | int | float | bool]) -> ClientConfig:
        """Like `from_properties`, but a value may be a number or a flag, and an unknown name is a ``ConfigError``."""
        require_type("config", settings, Mapping[str, str | int | float | bool])
        for name in settings:
            if not _is_known(name):
                raise ConfigError(name, "unknown setting; a mapping has Kafka's names, such as request.timeout.ms")
        return cls.from_properties({name: format_value(value) for name, value in settings.items()})

    @classmethod
    def from_file(cls, path: str | Path) -> ClientConfig:
        """Like `from_properties`, from a Java properties file.

        Raises ``ConfigError`` also if the file can't be read.
        """
        from kafkaproto.config.static import read_properties
        from kafkaproto.config.values import ConfigError as InvalidValue

        try:
            properties = read_properties(Path(path))
        except OSError as error:
            raise ConfigError("", error.strerror or str(error), str(path)) from None
        except InvalidValue as error:
            raise ConfigError("", f"not a properties file: {error.rule}", str(path)) from None
        return cls.from_properties(properties, str(path))


def format_value(value: str | float | bool) -> str:
    """The text of a setting or config, as Kafka reads it."""
    if isinstance(value, bool):
        return str(value).lower()
    # Kafka rejects "60000.0" for an integer, but accepts "60000" for a double.
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return str(value)


def _is_known(name: str) -> bool:
    if name in _NUMBERS or name in _WITHOUT_EFFECT or name in _ONLY_CLIENTS or name.startswith("config.providers"):
        return True
    if not name.startswith(("sasl.", "ssl.")):
        return False
    from kafkaproto.schema.config_facts import config_facts

    # Brokers have nearly all of these too.
    return name in config_facts("broker")


def _kafka_name(attribute: str) -> str:
    return next((name for name, own in _NUMBERS.items() if own == attribute), attribute)


def _number(name: str, text: str) -> int:
    try:
        value = int(text.strip())
    except ValueError:
        raise ConfigError(name, f"not an integer: {text!r}") from None
    if not 0 <= value <= _INT32_MAX:
        raise ConfigError(name, f"not from 0 to {_INT32_MAX}: {text!r}")
    return value


def _security(properties: Mapping[str, str]) -> tuple[ssl.SSLContext | None, SaslCredentials | None]:
    if "security.protocol" not in properties:
        return None, None
    from kafkaproto.client.security import read_security

    return read_security(properties)
