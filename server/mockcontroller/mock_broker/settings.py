"""The settings of a mock broker, from command options and an optional ``server.properties``.

The value of a property may be a secret, so no error here has one, except for those of listeners.
"""

from __future__ import annotations

import re
import uuid
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.client import ClientConfig
from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    addresses,
    controller_listeners,
    protocols,
    split_list,
)
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.server_properties import ServerProperties
from kafkaproto.constants import SecurityProtocol
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts, release_of
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.mock_broker.mock_check import require_loopback
from mockcontroller.options.node_settings import read
from mockcontroller.options.table import OptionError

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef

CORDONED_LOG_DIRS_VERSION = 5
STATIC_CONFIGS_VERSION = NEWEST_REGISTRATION = 6
"""Versions of BrokerRegistration."""
CORDONED_LOG_DIRS = "cordoned.log.dirs"

DEFAULT_LISTENER = "PLAINTEXT://127.0.0.1:9092"
HEARTBEAT_INTERVAL_MS = 2_000
SESSION_TIMEOUT_MS = 9_000
REGISTRATION_TIMEOUT_MS = 60_000
"""Kafka's defaults."""

_META_PROPERTIES = "meta.properties"
_INT32_MAX = 2**31 - 1


@dataclass(frozen=True, slots=True, kw_only=True)
class BrokerSettings:
    """The settings of one broker.

    * ``controllers`` are the bootstrap addresses. ``mocks_only`` is set if they come from the properties.
    * ``cluster_id`` is ``None`` if the controllers must report it.
    * ``features`` are the lowest and highest level by name.
    * ``max_version`` is the highest version of BrokerRegistration to be used, and ``max_heartbeat_version`` that of
      BrokerHeartbeat, which depends on the release.
    * ``cordoned_log_dirs`` are some of ``log_dirs``.
    * ``static_configs`` are names and values. The value of a secret is ``None``. There are none if ``max_version``
      has none.
    * ``stay_fenced`` means that the broker never asks to be unfenced.
    * ``client`` has the TLS and SASL settings for secured controllers.
    """

    broker_id: int
    controllers: tuple[Address, ...]
    listeners: tuple[Endpoint, ...]
    features: Mapping[str, tuple[int, int]]
    log_dirs: tuple[uuid.UUID, ...]
    incarnation_id: uuid.UUID
    cluster_id: str | None = None
    rack: str | None = None
    cordoned_log_dirs: tuple[uuid.UUID, ...] = ()
    static_configs: tuple[tuple[str, str | None], ...] = ()
    max_version: int = NEWEST_REGISTRATION
    max_heartbeat_version: int
    mocks_only: bool = False
    stay_fenced: bool = False
    client: ClientConfig = field(default_factory=ClientConfig)
    heartbeat_interval_ms: int = HEARTBEAT_INTERVAL_MS
    session_timeout_ms: int = SESSION_TIMEOUT_MS
    registration_timeout_ms: int = REGISTRATION_TIMEOUT_MS

    @classmethod
    def of(
        cls,
        *,
        bootstrap_controller: str | None = None,
        broker_id: int | None = None,
        config: str | Path | None = None,
        override: Iterable[str] = (),
        listener: Iterable[str] = (),
        cluster_id: str | None = None,
        release: str = RELEASES[-1],
        max_version: int = NEWEST_REGISTRATION,
        stay_fenced: bool = False,
        client: ClientConfig | None = None,
        config_constraints: str | Path | None = None,
    ) -> BrokerSettings:
        """From the options of ``mock-broker``, which have the same names. ``client`` comes from ``--command-config``.

        Raises ValueError, with one line of text that names the option or property.

        An option wins over an entry of ``override`` (``NAME=VALUE``), and that wins over the file. The static configs
        are those that Kafka defines, and those that the file of ``config_constraints`` defines.
        """
        raw = read(config, override)
        properties = ResolvedProperties(raw)
        if broker_id is not None:
            raw["node.id"] = str(broker_id)
        reported = list(listener)
        if reported:
            raw[ADVERTISED] = ",".join(map(_with_name, reported))
            # Read here only so that an error names the option.
            addresses({"--listener": raw[ADVERTISED]}, "--listener")
        if release_of(release) not in RELEASES:
            raise OptionError(f"--release: {release!r} is not one of {', '.join(RELEASES)}")
        if not 0 <= max_version <= NEWEST_REGISTRATION:
            raise OptionError(f"--max-version: expected 0 to {NEWEST_REGISTRATION}, got {max_version}")
        facts = release_facts(release)
        identity = _broker_id(properties)
        directories = tuple(_directories(properties, identity))
        try:
            listeners = tuple(_listeners(properties))
        except ValueError as error:
            raise OptionError(properties.redact(str(error))) from None
        return cls(
            broker_id=identity,
            controllers=_controllers(bootstrap_controller, properties),
            mocks_only=not bootstrap_controller,
            listeners=listeners,
            features=facts.feature_ranges(),
            log_dirs=tuple(directory.directory_id for directory in directories),
            cordoned_log_dirs=tuple(_cordoned(properties, directories)),
            incarnation_id=uuid.uuid4(),
            cluster_id=cluster_id
            or next((directory.cluster_id for directory in directories if directory.cluster_id), None),
            rack=properties["broker.rack"].strip() if "broker.rack" in properties else None,
            static_configs=_static_configs(properties, config_constraints)
            if max_version >= STATIC_CONFIGS_VERSION
            else (),
            max_version=max_version,
            max_heartbeat_version=facts.apis[ApiKey.BROKER_HEARTBEAT].max,
            stay_fenced=stay_fenced,
            client=client or ClientConfig(),
            heartbeat_interval_ms=_number(properties, "broker.heartbeat.interval.ms", HEARTBEAT_INTERVAL_MS),
            session_timeout_ms=_number(properties, "broker.session.timeout.ms", SESSION_TIMEOUT_MS),
            registration_timeout_ms=_number(
                properties, "initial.broker.registration.timeout.ms", REGISTRATION_TIMEOUT_MS
            ),
        )


def _static_configs(
    properties: Mapping[str, str], constraints: str | Path | None
) -> tuple[tuple[str, str | None], ...]:
    """The configs that the broker reports.

    Raises ValueError for a value of a wrong type, with which no broker starts, and for a file of definitions that can't
    be used.
    """
    from kafkaproto.config.static import collect_static_configs

    definitions = None if constraints is None else _definitions(constraints)
    return tuple(collect_static_configs(properties, definitions))


def _definitions(constraints: str | Path) -> ConfigDef:
    from kafkaproto.config.builtin import broker_configs
    from kafkaproto.config.constraints import load_constraints

    try:
        return load_constraints(constraints).broker(broker_configs())
    except OSError as error:
        raise OptionError(f"--config-constraints: {constraints}: {error.strerror or error}") from None
    except ValueError as error:
        raise OptionError(f"--config-constraints: {constraints}: {error}") from None


def _number(properties: Mapping[str, str], name: str, default: int, lowest: int = 1) -> int:
    text = properties.get(name)
    if text is None:
        return default
    if not re.fullmatch(r"[0-9]{1,10}", text.strip()) or not lowest <= int(text) <= _INT32_MAX:
        raise OptionError(f"{name}: expected an integer from {lowest} to {_INT32_MAX}")
    return int(text)


def _broker_id(properties: Mapping[str, str]) -> int:
    node_id = ServerProperties(properties).node_id
    if node_id is None:
        raise OptionError("a broker id is required: pass --id, or set node.id in --config")
    return node_id


def _controllers(given: str | None, properties: Mapping[str, str]) -> tuple[Address, ...]:
    sources = {
        "--bootstrap-controller": given,
        "controller.quorum.bootstrap.servers": properties.get("controller.quorum.bootstrap.servers"),
        "controller.quorum.voters": properties.get("controller.quorum.voters"),
    }
    for name, text in sources.items():
        if text:
            try:
                controllers = parse_addresses(text)
            except ValueError as error:
                raise OptionError(f"{name}: {error}") from None
            for address in () if given else controllers:
                require_loopback(address)
            return controllers
    raise OptionError("--bootstrap-controller (-C) is required unless --config names the controllers of a mock")


def _with_name(text: str) -> str:
    return text if "://" in text else f"PLAINTEXT://{text}"


def _listeners(properties: Mapping[str, str]) -> Iterator[Endpoint]:
    """The broker's advertised listeners, without controller listeners from the same file."""
    controllers = controller_listeners(properties)
    by_name = protocols(properties, controllers)
    setting = next((key for key in (ADVERTISED, LISTENERS) if properties.get(key)), None)
    reported = {LISTENERS: DEFAULT_LISTENER} if setting is None else properties
    for name, (host, port) in addresses(reported, setting or LISTENERS).items():
        if name not in controllers:
            protocol = SecurityProtocol.__members__.get(by_name.get(name, name), SecurityProtocol.PLAINTEXT)
            # As in Kafka, a wildcard listener is advertised with a name of this machine.
            yield Endpoint(name, host or "localhost", port, protocol)


class _Directory(NamedTuple):
    folder: str
    cluster_id: str | None
    directory_id: uuid.UUID


def _directories(properties: Mapping[str, str], broker_id: int) -> Iterator[_Directory]:
    """Each log directory, with the ids that it was formatted with, if it was.

    Raises ValueError if a directory belongs to another node, or to another cluster than the first one. No broker
    starts with such directories.
    """
    from kafkaproto.records.errors import FileError
    from kafkaproto.records.state_files import read_meta_properties

    cluster_id = None
    for directory in ServerProperties(properties).log_dirs or [""]:
        path = Path(directory) / _META_PROPERTIES
        if not directory or not path.exists():
            yield _Directory(directory, None, uuid.uuid4())
            continue
        try:
            found = read_meta_properties(path)
        except OSError as error:
            raise OptionError(f"{path}: {error.strerror or error}") from None
        except FileError as error:
            raise OptionError(str(error)) from None
        if found.node_id != broker_id:
            raise OptionError(f"{path}: node.id is {found.node_id}, and not {broker_id}")
        if cluster_id is None:
            cluster_id = found.cluster_id
        if found.cluster_id != cluster_id:
            raise OptionError(f"{path}: cluster.id is {found.cluster_id}, and {cluster_id} in another of log.dirs")
        yield _Directory(directory, found.cluster_id, found.directory_id or uuid.uuid4())


def _cordoned(properties: Mapping[str, str], directories: Iterable[_Directory]) -> Iterator[uuid.UUID]:
    """The directories that cordoned.log.dirs names. A ``*`` alone means all of them.

    As in Kafka, each has to be written exactly as in log.dirs.
    """
    ids = {directory.folder: directory.directory_id for directory in directories}
    named = dict.fromkeys(split_list(properties.get(CORDONED_LOG_DIRS, "")))
    if list(named) == ["*"]:
        named = dict.fromkeys(ids)
    for folder in named:
        if folder not in ids:
            raise OptionError(f"{CORDONED_LOG_DIRS}: expected entries of log.dirs, or * alone")
        yield ids[folder]
