"""Settings of the admin client, from a mapping or a properties file. Names and defaults are Kafka's."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Final

from kafkaproto.client.errors import ConfigError

if TYPE_CHECKING:
    import ssl

    from kafkaproto.client.sasl_mechanisms import SaslCredentials

_INT32_MAX: Final = 2**31 - 1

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
        "auto.include.jmx.reporter", "bootstrap.controllers", "bootstrap.servers", "client.dns.lookup",
        "connections.max.idle.ms", "enable.metrics.push", "metadata.max.age.ms",
        "metadata.recovery.rebootstrap.trigger.ms", "metadata.recovery.strategy", "metric.reporters",
        "metrics.num.samples", "metrics.recording.level", "metrics.sample.window.ms", "receive.buffer.bytes",
        "reconnect.backoff.max.ms", "reconnect.backoff.ms", "security.providers", "send.buffer.bytes",
        "socket.connection.setup.timeout.max.ms",
    }
)  # fmt: skip
_ONLY_CLIENTS = ("client.id", "sasl.mechanism", "sasl.oauthbearer.header.urlencode", "security.protocol")


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientConfig:
    """The settings. Times are in milliseconds. Raises ``ConfigError`` for values that Kafka refuses too."""

    client_id: str = "kafkaproto-admin"
    request_timeout_ms: int = 30_000
    """For one request, from sending it to its answer."""
    default_api_timeout_ms: int = 60_000
    """For a whole call, with all its connections, requests and retries."""
    retry_backoff_ms: int = 100
    """The wait before the second try. It doubles before each further one."""
    retry_backoff_max_ms: int = 1_000
    connection_setup_timeout_ms: int = 10_000
    """For one attempt to connect."""
    retries: int = _INT32_MAX
    """How many tries may follow the first one. The time for the whole call ends them too."""
    max_frame_bytes: int = 104_857_600
    """The longest answer that is accepted, without the four bytes that tell its length."""
    tls: ssl.SSLContext | None = None
    """Connections use TLS with this context. Without one they are plaintext."""
    login: SaslCredentials | None = None
    """Each connection begins with this login, such as a ``PasswordLogin``."""
    unknown_settings: tuple[str, ...] = ()
    """Names in the properties that Kafka's admin client does not have. They have no effect."""

    def __post_init__(self) -> None:
        for field in fields(self):
            value = getattr(self, field.name)
            if isinstance(value, int) and value < 0:
                raise ConfigError(_kafka_name(field.name), f"{value} is below 0")
        if self.default_api_timeout_ms < self.request_timeout_ms:
            raise ConfigError(
                "default.api.timeout.ms",
                f"{self.default_api_timeout_ms} is below request.timeout.ms, which is {self.request_timeout_ms}",
            )

    @classmethod
    def from_properties(cls, properties: Mapping[str, str], file: str = "") -> ClientConfig:
        """The settings in a mapping with Kafka's names. Key stores and trust stores are read here.

        Raises ``ConfigError``, which names ``file``, for a value that can't be used.
        """
        settings: dict[str, int] = {}
        for name, attribute in _NUMBERS.items():
            if name in properties:
                settings[attribute] = _number(name, properties[name], file)
        if "default_api_timeout_ms" not in settings and "request_timeout_ms" in settings:
            # As in Kafka, a longer time for a request makes the default time for the whole call longer too.
            settings["default_api_timeout_ms"] = max(cls().default_api_timeout_ms, settings["request_timeout_ms"])
        client_id = properties.get("client.id", "").strip() or cls().client_id
        try:
            tls, login = _security(properties)
            unknown = tuple(name for name in properties if not _is_known(name))
            return cls(client_id=client_id, tls=tls, login=login, unknown_settings=unknown, **settings)
        except ConfigError as error:
            raise ConfigError(error.option, error.reason, file) from None

    @classmethod
    def from_file(cls, path: str | Path) -> ClientConfig:
        """Like `from_properties`, from a Java properties file.

        Raises ``ConfigError`` also if the file can't be read.
        """
        from kafkaproto.config.static import read_properties
        from kafkaproto.config.values import ConfigError as WrongValue

        try:
            properties = read_properties(Path(path))
        except OSError as error:
            raise ConfigError("", error.strerror or str(error), str(path)) from None
        except WrongValue as error:
            raise ConfigError("", f"not a properties file: {error.rule}", str(path)) from None
        return cls.from_properties(properties, str(path))


def _is_known(name: str) -> bool:
    if name in _NUMBERS or name in _WITHOUT_EFFECT or name in _ONLY_CLIENTS:
        return True
    if not name.startswith(("sasl.", "ssl.")):
        return False
    from kafkaproto.schema.config_facts import config_facts

    # Brokers have nearly all of these too.
    return name in config_facts("broker")


def _kafka_name(attribute: str) -> str:
    return next((name for name, own in _NUMBERS.items() if own == attribute), attribute)


def _number(name: str, text: str, file: str) -> int:
    try:
        value = int(text.strip())
    except ValueError:
        raise ConfigError(name, f"not a whole number: {text!r}", file) from None
    if not 0 <= value <= _INT32_MAX:
        raise ConfigError(name, f"not from 0 to {_INT32_MAX}: {text!r}", file)
    return value


def _security(properties: Mapping[str, str]) -> tuple[ssl.SSLContext | None, SaslCredentials | None]:
    if "security.protocol" not in properties:
        return None, None
    from kafkaproto.client.security import read_security
    from kafkaproto.config.values import ConfigError as WrongValue

    try:
        return read_security(properties)
    except WrongValue as error:
        raise ConfigError(error.config, error.rule) from None
