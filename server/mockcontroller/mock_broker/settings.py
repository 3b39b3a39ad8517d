"""The settings of a mock broker, from command options and an optional ``server.properties``.

A config provider may resolve a value to a secret, so the error for a malformed address shows its placeholder.
"""

from __future__ import annotations

import re
import uuid
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.client import ClientConfig
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import CORDONED_LOG_DIRS, SecurityProtocol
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
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts, release_of
from mockcontroller.mock_broker.mock_check import require_loopback
from mockcontroller.options.node_settings import read
from mockcontroller.options.table import DEFAULT_RELEASE

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef

# The versions of BrokerRegistration that introduce a field, and the newest version.
CORDONED_LOG_DIRS_VERSION = 5
STATIC_CONFIGS_VERSION = 6
NEWEST_REGISTRATION = 6

DEFAULT_LISTENER = "PLAINTEXT://127.0.0.1:9092"
UNSERVED_ADDRESS = "127.0.0.1:1"
"""The address of each listener of a file, whose own address could lead clients to a production broker."""

# Kafka's defaults.
HEARTBEAT_INTERVAL_MS = 2_000
SESSION_TIMEOUT_MS = 9_000
REGISTRATION_TIMEOUT_MS = 60_000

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
    * ``cordoned_log_dirs`` are a subset of ``log_dirs``.
    * ``static_configs`` are names and values, with ``None`` as the value of a secret. They are empty if
      ``max_version`` does not support them.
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
        release: str = DEFAULT_RELEASE,
        max_version: int = NEWEST_REGISTRATION,
        stay_fenced: bool = False,
        client: ClientConfig | None = None,
        config_constraints: str | Path | None = None,
    ) -> BrokerSettings:
        """Create the settings from the options of ``mock-broker``, which have the same names as these parameters.

        ``client`` comes from ``--command-config``. An option takes precedence over an entry of ``override``
        (``NAME=VALUE``), which takes precedence over the file. The static configs are the properties that Kafka or the
        ``config_constraints`` file defines.

        Raises ValueError, with one line of text that names the option or property.
        """
        properties = _read_properties(config, override, broker_id=broker_id, listeners=listener)
        if release_of(release) not in RELEASES:
            raise OptionError(f"--release: {release!r} is not one of {', '.join(RELEASES)}")
        if not 0 <= max_version <= NEWEST_REGISTRATION:
            raise OptionError(f"--max-version: expected 0 to {NEWEST_REGISTRATION}, got {max_version}")

        facts = release_facts(release)
        node_id = _require_broker_id(properties)
        log_dirs = tuple(_read_log_dirs(properties, node_id))
        try:
            listeners = tuple(_parse_listeners(properties))
        except ValueError as error:
            raise OptionError(properties.redact(str(error))) from None
        controllers = _parse_controllers(bootstrap_controller, properties)
        cordoned_log_dirs = tuple(_select_cordoned_ids(properties, log_dirs))
        rack = properties["broker.rack"].strip() if "broker.rack" in properties else None

        static_configs: tuple[tuple[str, str | None], ...] = ()
        if max_version >= STATIC_CONFIGS_VERSION:
            static_configs = _collect_static_configs(properties, config_constraints)

        return cls(
            broker_id=node_id,
            controllers=controllers,
            mocks_only=not bootstrap_controller,
            listeners=listeners,
            features=facts.feature_ranges(),
            log_dirs=tuple(log_dir.directory_id for log_dir in log_dirs),
            cordoned_log_dirs=cordoned_log_dirs,
            incarnation_id=uuid.uuid4(),
            cluster_id=cluster_id or _find_cluster_id(log_dirs),
            rack=rack,
            static_configs=static_configs,
            max_version=max_version,
            max_heartbeat_version=facts.apis[ApiKey.BROKER_HEARTBEAT].max,
            stay_fenced=stay_fenced,
            client=client or ClientConfig(),
            heartbeat_interval_ms=_parse_positive_int(
                properties, "broker.heartbeat.interval.ms", HEARTBEAT_INTERVAL_MS
            ),
            session_timeout_ms=_parse_positive_int(properties, "broker.session.timeout.ms", SESSION_TIMEOUT_MS),
            registration_timeout_ms=_parse_positive_int(
                properties, "initial.broker.registration.timeout.ms", REGISTRATION_TIMEOUT_MS
            ),
        )


def _read_properties(
    path: str | Path | None, overrides: Iterable[str], *, broker_id: int | None, listeners: Iterable[str]
) -> ResolvedProperties:
    """Read the properties, and apply the options that take precedence over them."""
    overrides = [overrides] if isinstance(overrides, str) else list(overrides)
    raw_properties = read(path, overrides)
    if broker_id is not None:
        raw_properties["node.id"] = str(broker_id)

    named_listeners = [_add_default_listener_name(listener) for listener in listeners]
    if named_listeners:
        raw_properties[ADVERTISED] = ",".join(named_listeners)
        # The listeners are parsed here only so that an error names the option.
        addresses({"--listener": raw_properties[ADVERTISED]}, "--listener")
        return ResolvedProperties(raw_properties)

    properties = ResolvedProperties(raw_properties)
    source = ADVERTISED if raw_properties.get(ADVERTISED) else LISTENERS
    if not raw_properties.get(source) or source in read(config=None, override=overrides):
        return properties
    try:
        names = addresses(properties, source)
    except ValueError as error:
        raise OptionError(properties.redact(str(error))) from None
    raw_properties[ADVERTISED] = ",".join(f"{name}://{UNSERVED_ADDRESS}" for name in names)
    return ResolvedProperties(raw_properties)


def _collect_static_configs(
    properties: Mapping[str, str], constraints_path: str | Path | None
) -> tuple[tuple[str, str | None], ...]:
    """Return the static configs that the broker reports.

    Raises ValueError for a value of an invalid type, with which no broker starts, and for an unusable constraints file.
    """
    from kafkaproto.config.static import collect_static_configs

    definitions = None if constraints_path is None else _load_definitions(constraints_path)
    return tuple(collect_static_configs(properties, definitions))


def _load_definitions(constraints_path: str | Path) -> ConfigDef:
    """Return Kafka's broker config definitions, with the constraints of the file applied."""
    from kafkaproto.config.builtin import broker_configs
    from kafkaproto.config.constraints import describe_load_error, load_constraints

    try:
        return load_constraints(constraints_path).broker(broker_configs())
    except (OSError, ValueError) as error:
        raise OptionError(f"--config-constraints: {describe_load_error(constraints_path, error)}") from None


def _parse_positive_int(properties: Mapping[str, str], name: str, default: int) -> int:
    text = properties.get(name)
    if text is None:
        return default
    if not re.fullmatch(r"[0-9]{1,10}", text.strip()) or not 1 <= int(text) <= _INT32_MAX:
        raise OptionError(f"{name}: expected an integer from 1 to {_INT32_MAX}")
    return int(text)


def _require_broker_id(properties: Mapping[str, str]) -> int:
    node_id = ServerProperties(properties).node_id
    if node_id is None:
        raise OptionError("a broker id is required: pass --id, or set node.id in --config")
    return node_id


def _parse_controllers(bootstrap_option: str | None, properties: ResolvedProperties) -> tuple[Address, ...]:
    """Return the controllers' addresses from the option, or else from the first property that has any."""
    sources = {
        "--bootstrap-controller": bootstrap_option,
        "controller.quorum.bootstrap.servers": properties.get("controller.quorum.bootstrap.servers"),
        "controller.quorum.voters": properties.get("controller.quorum.voters"),
    }
    for name, text in sources.items():
        if not text:
            continue
        try:
            controllers = parse_addresses(text)
        except ValueError as error:
            raise OptionError(properties.redact(f"{name}: {error}")) from None

        # The properties may be those of a real cluster: see ``mock_check``.
        if not bootstrap_option:
            for address in controllers:
                require_loopback(address)
        return controllers
    raise OptionError("--bootstrap-controller (-C) is required unless --config names the controllers of a mock")


def _add_default_listener_name(listener: str) -> str:
    return listener if "://" in listener else f"PLAINTEXT://{listener}"


def _parse_listeners(properties: Mapping[str, str]) -> Iterator[Endpoint]:
    """Yield the broker's advertised listeners, without the controller listeners of the same file."""
    controller_listener_names = controller_listeners(properties)
    protocols_by_listener = protocols(properties, controller_listener_names)
    if properties.get(ADVERTISED):
        addresses_by_listener = addresses(properties, ADVERTISED)
    elif properties.get(LISTENERS):
        addresses_by_listener = addresses(properties, LISTENERS)
    else:
        addresses_by_listener = addresses({LISTENERS: DEFAULT_LISTENER}, LISTENERS)

    for name, (host, port) in addresses_by_listener.items():
        if name in controller_listener_names:
            continue
        protocol_name = protocols_by_listener.get(name, name)
        # A mock broker only registers its listeners and serves none, so an unmapped name is not an error.
        protocol = SecurityProtocol.__members__.get(protocol_name, SecurityProtocol.PLAINTEXT)
        # As in Kafka, a wildcard listener is advertised with a name of this machine.
        yield Endpoint(name, host or "localhost", port, protocol)


class _LogDir(NamedTuple):
    """A log directory. ``path`` is as written in log.dirs, and ``cluster_id`` is ``None`` if it is not formatted."""

    path: str
    cluster_id: str | None
    directory_id: uuid.UUID


def _read_log_dirs(properties: Mapping[str, str], broker_id: int) -> Iterator[_LogDir]:
    """Yield each log directory with the ids from its meta.properties. A missing directory id is generated.

    Raises ValueError if a directory belongs to another node, or to another cluster than the first directory. No broker
    starts with such directories.
    """
    from kafkaproto.records.errors import FileError
    from kafkaproto.records.state_files import read_meta_properties

    cluster_id = None
    # A broker without log.dirs still registers one directory, which has an empty path.
    for directory in ServerProperties(properties).log_dirs or [""]:
        path = Path(directory) / _META_PROPERTIES
        if not directory or not path.exists():
            yield _LogDir(directory, cluster_id=None, directory_id=uuid.uuid4())
            continue

        try:
            meta = read_meta_properties(path)
        except OSError as error:
            raise OptionError(f"{path}: {error.strerror or error}") from None
        except FileError as error:
            raise OptionError(str(error)) from None

        if meta.node_id != broker_id:
            raise OptionError(f"{path}: node.id is {meta.node_id}, and not {broker_id}")
        if cluster_id is None:
            cluster_id = meta.cluster_id
        if meta.cluster_id != cluster_id:
            raise OptionError(f"{path}: cluster.id is {meta.cluster_id}, and {cluster_id} in another of log.dirs")
        yield _LogDir(directory, meta.cluster_id, meta.directory_id or uuid.uuid4())


def _find_cluster_id(log_dirs: Iterable[_LogDir]) -> str | None:
    """Return the cluster id of the first formatted log directory, or ``None``."""
    return next((log_dir.cluster_id for log_dir in log_dirs if log_dir.cluster_id), None)


def _select_cordoned_ids(properties: Mapping[str, str], log_dirs: Iterable[_LogDir]) -> Iterator[uuid.UUID]:
    """Yield the ids of the directories that cordoned.log.dirs names. A ``*`` alone means all directories.

    As in Kafka, each path has to be written exactly as in log.dirs.
    """
    ids_by_path = {log_dir.path: log_dir.directory_id for log_dir in log_dirs}
    entries = split_list(properties.get(CORDONED_LOG_DIRS, ""))
    unique_paths = list(dict.fromkeys(entries))
    if unique_paths == ["*"]:
        unique_paths = list(ids_by_path)

    for path in unique_paths:
        if path not in ids_by_path:
            raise OptionError(f"{CORDONED_LOG_DIRS}: expected entries of log.dirs, or * alone")
        yield ids_by_path[path]
