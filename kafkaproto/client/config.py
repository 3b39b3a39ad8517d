"""Settings of the admin client, from a mapping or a properties file. Names and defaults are Kafka's."""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from dataclasses import dataclass, fields
from dataclasses import field as dataclass_field
from pathlib import Path
from typing import Any, Final

from kafkaproto.client.argument_types import Converter, convert_fields
from kafkaproto.client.errors import ConfigError
from kafkaproto.client.librdkafka_names import add_java_names
from kafkaproto.client.sasl_mechanisms import SaslCredentials
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.protocol.addresses import AddressMap, AddressMappings

_INT32_MAX: Final = 2**31 - 1

Settings = Mapping[str, str | int | float | bool | Path]
"""The values of a client's settings, by Kafka's names."""

_INTEGER_FIELDS: Mapping[str, str] = {
    "request.timeout.ms": "request_timeout_ms",
    "default.api.timeout.ms": "default_api_timeout_ms",
    "retry.backoff.ms": "retry_backoff_ms",
    "retry.backoff.max.ms": "retry_backoff_max_ms",
    "socket.connection.setup.timeout.ms": "connection_setup_timeout_ms",
    "retries": "retries",
}
"""The field of `ClientConfig` for each of Kafka's integer settings."""

# Kafka's admin client has these settings too. They tune features that this client does not have, so they are accepted
# and ignored.
_IGNORED_SETTINGS = frozenset(
    {
        "auto.include.jmx.reporter",
        "bootstrap.controllers",
        "bootstrap.resolve.timeout.ms",
        "bootstrap.servers",
        "connections.max.idle.ms",
        "enable.metrics.push",
        "metadata.cluster.check.enable",
        "metadata.max.age.ms",
        "metadata.recovery.rebootstrap.trigger.ms",
        "metadata.recovery.strategy",
        "metric.reporters",
        "metrics.num.samples",
        "metrics.recording.level",
        "metrics.sample.window.ms",
        "receive.buffer.bytes",
        "reconnect.backoff.max.ms",
        "reconnect.backoff.ms",
        "security.providers",
        "send.buffer.bytes",
        "socket.connection.setup.timeout.max.ms",
    }
)
_DNS_LOOKUP = "client.dns.lookup"
_OTHER_CLIENT_SETTINGS = (
    "client.id",
    _DNS_LOOKUP,
    "sasl.mechanism",
    "sasl.oauthbearer.header.urlencode",
    "security.protocol",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientConfig:
    """The settings of an admin client.

    Times are in whole milliseconds. A value of an invalid type raises ``TypeError``, and a value that Kafka rejects
    raises ``ConfigError``.
    """

    client_id: str = "kafkaproto-admin"
    request_timeout_ms: int = 30_000
    """The time limit for one request, from sending it to receiving its response."""
    default_api_timeout_ms: int = 60_000
    """The time limit for a whole call, with all its connections, requests and retries."""
    retry_backoff_ms: int = 100
    """The delay before the first retry. It doubles for each further retry, up to ``retry_backoff_max_ms``."""
    retry_backoff_max_ms: int = 1_000
    connection_setup_timeout_ms: int = 10_000
    """The time limit for one attempt to connect."""
    retries: int = _INT32_MAX
    """The maximum number of retries within ``default_api_timeout_ms``."""
    max_frame_bytes: int = 104_857_600
    """The maximum response size, without the length prefix."""
    connect_to: AddressMappings = ()
    """Where to dial advertised addresses: ``{"kafka-0:9090": "127.0.0.1:19090"}``, or ``ADVERTISED=LOCAL`` entries.

    TLS still verifies the advertised name. The value is stored as a tuple of entries.
    """
    expect_cluster_id: str | None = None
    """The cluster id that every node must have. The default is the id of the first bootstrap node that responds."""
    resolve_canonical_names: bool = False
    """Whether a bootstrap node's certificate or principal may have its canonical name (``client.dns.lookup``)."""
    tls: ssl.SSLContext | None = None
    """The TLS context of all connections. Without a context, connections are plaintext."""
    login: SaslCredentials | None = None
    """The SASL credentials with which each connection authenticates, such as ``PasswordCredentials``."""
    unknown_settings: tuple[str, ...] = ()
    """Names in the properties that Kafka's admin client does not have. They have no effect."""
    unused_settings: tuple[str, ...] = dataclass_field(default=(), compare=False)
    """The other security settings and JAAS options in the properties that have no effect on this client."""

    def __post_init__(self) -> None:
        convert_fields(ClientConfig, self)
        try:
            # A tuple keeps the config immutable and hashable.
            object.__setattr__(self, "connect_to", AddressMap.parse(self.connect_to).format_entries())
        except ValueError as error:
            raise ConfigError("connect_to", str(error)) from None

        for field in fields(self):
            value = getattr(self, field.name)
            if isinstance(value, int) and value < 0:
                raise ConfigError(_find_setting_name(field.name), f"{value} is below 0")
        if self.default_api_timeout_ms < self.request_timeout_ms:
            raise ConfigError(
                "default.api.timeout.ms",
                f"{self.default_api_timeout_ms} is below request.timeout.ms, which is {self.request_timeout_ms}",
            )

    @property
    def security_protocol(self) -> SecurityProtocol:
        """The security protocol that results from ``tls`` and ``login``."""
        if self.login is None:
            return SecurityProtocol.PLAINTEXT if self.tls is None else SecurityProtocol.SSL
        return SecurityProtocol.SASL_PLAINTEXT if self.tls is None else SecurityProtocol.SASL_SSL

    @property
    def warnings(self) -> tuple[str, ...]:
        """Warnings about settings with which Kafka's Java client may behave differently.

        Each warning begins with the name of the setting.
        """
        # A context that the caller built has no warnings.
        return getattr(self.tls, "warnings", ())

    @classmethod
    def from_properties(cls, properties: Mapping[str, str], file: str = "") -> ClientConfig:
        """Build the config from a mapping with Kafka's setting names.

        Config providers are resolved, and key and trust stores are read. Raises ``ConfigError``, which names ``file``,
        for a value that can't be used.
        """
        from kafkaproto.config.providers import ResolvedProperties
        from kafkaproto.config.values import ConfigError as InvalidValue

        values = ResolvedProperties(properties)
        try:
            return cls._from_resolved(values)
        except InvalidValue as error:
            name = error.config
            reason = error.rule
        except ConfigError as error:
            name = error.option
            reason = error.reason
        # Raised outside the handlers, so that the unredacted error is not chained to this one.
        raise ConfigError(name, add_java_names(values.redact(reason, about=name), values), file)

    @classmethod
    def _from_resolved(cls, values: Mapping[str, str]) -> ClientConfig:
        integers: dict[str, Any] = {
            field: _parse_integer(name, values[name]) for name, field in _INTEGER_FIELDS.items() if name in values
        }
        if "default_api_timeout_ms" not in integers and "request_timeout_ms" in integers:
            # As in Kafka, a longer request timeout extends the default API timeout.
            integers["default_api_timeout_ms"] = max(cls().default_api_timeout_ms, integers["request_timeout_ms"])

        client_id = values.get("client.id", "").strip() or cls().client_id
        unused: list[str] = []
        tls, credentials = _read_security(values, unused)
        unknown_settings = tuple(name for name in values if not _is_known_setting(name))
        dns_lookup = values.get(_DNS_LOOKUP, "").strip()
        return cls(
            client_id=client_id,
            resolve_canonical_names=dns_lookup == "resolve_canonical_bootstrap_servers_only",
            tls=tls,
            login=credentials,
            unknown_settings=unknown_settings,
            unused_settings=tuple(name for name in unused if name not in unknown_settings),
            **integers,
        )

    @classmethod
    def from_mapping(cls, settings: Settings) -> ClientConfig:
        """Build the config from a mapping with Kafka's setting names.

        Unlike in `from_properties`, a value may be a number, a boolean or a path, and an unknown name raises
        ``ConfigError``.
        """
        settings = Converter(Settings).convert("config", settings)
        for name in settings:
            if not _is_known_setting(name):
                reason = "unknown setting; a mapping has Kafka's names, such as request.timeout.ms"
                raise ConfigError(name, add_java_names(reason, settings))
        return cls.from_properties({name: format_value(value) for name, value in settings.items()})

    @classmethod
    def from_file(cls, path: str | Path) -> ClientConfig:
        """Build the config from a Java properties file, as `from_properties` does from a mapping.

        Also raises ``ConfigError`` if the file can't be read.
        """
        from kafkaproto.config.static import read_properties
        from kafkaproto.config.values import ConfigError as InvalidValue

        try:
            properties = read_properties(Path(path))
        except OSError as error:
            raise ConfigError(option="", reason=error.strerror or str(error), file=str(path)) from None
        except InvalidValue as error:
            raise ConfigError(option="", reason=f"not a properties file: {error.rule}", file=str(path)) from None
        return cls.from_properties(properties, str(path))


def format_value(value: str | float | bool | Path) -> str:
    """Format the value of a setting or config as text that Kafka parses."""
    if type(value) is str:
        return value
    if isinstance(value, bool):
        return str(value).lower()
    # Kafka rejects "60000.0" for an integer, but accepts "60000" for a double.
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return str(value)


def _is_known_setting(name: str) -> bool:
    """Return whether Kafka's admin client has a setting of this name."""
    if name in _INTEGER_FIELDS or name in _IGNORED_SETTINGS or name in _OTHER_CLIENT_SETTINGS:
        return True
    if name.startswith("config.providers"):
        return True
    if not name.startswith(("sasl.", "ssl.")):
        return False
    from kafkaproto.schema.config_facts import config_facts

    # Brokers have nearly all of the client's SASL and TLS settings too.
    return name in config_facts("broker")


def _find_setting_name(field_name: str) -> str:
    """Return Kafka's name for an integer field, or the field's own name if Kafka has no such setting."""
    for setting_name, field in _INTEGER_FIELDS.items():
        if field == field_name:
            return setting_name
    return field_name


def _parse_integer(name: str, text: str) -> int:
    try:
        value = int(text.strip())
    except ValueError:
        raise ConfigError(name, f"not an integer: {text!r}") from None
    if not 0 <= value <= _INT32_MAX:
        raise ConfigError(name, f"not from 0 to {_INT32_MAX}: {text!r}")
    return value


def _read_security(
    properties: Mapping[str, str], unused: list[str]
) -> tuple[ssl.SSLContext | None, SaslCredentials | None]:
    """Return the TLS context and the SASL credentials, each ``None`` if the security protocol does not use it."""
    if not any(name.startswith(("security.protocol", "sasl.", "ssl.")) for name in properties):
        return None, None
    from kafkaproto.client.security import read_security

    return read_security(properties, unused)
