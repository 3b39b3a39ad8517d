"""Turns options into a plan: nodes, limits, addresses and the stored log.

The command and the functions for programs both come here, so an option means the same for both. The modules that read
and write a disk are imported only for ``--data-dir`` and for copies of other clusters.
"""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.protocol.addresses import parse_addresses
from mockcontroller.listener.limits import Limits
from mockcontroller.node.node import OPEN_TO_ALL, Security
from mockcontroller.options.configs import check_replicas
from mockcontroller.options.listeners import OF_SECURITY, listeners_of
from mockcontroller.options.node import NodeConfig, ids_of
from mockcontroller.options.scenario import warn_of_process_options, with_scenario
from mockcontroller.options.table import OF_ONE_NODE, OptionError, check, default_of
from mockcontroller.state.raft import Raft

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig
    from mockcontroller.faults.reach import FaultReach
    from mockcontroller.node.real_broker_config import RealBrokerConfig
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.storage.options import StorageOptions
    from mockcontroller.storage.store import Store

STORED = frozenset({"data_dir", "from_", "from_controller"})
"""The options that load or persist a log."""


class Plan(NamedTuple):
    """The validated options of a mock.

    ``nodes`` are in the order in which they start, and the first one leads. ``several`` means that they were named by
    ``--nodes``, even if that named only one.

    Every node has the same ``listeners``, at ports of its own.

    ``first_epoch`` is that of a new log.  In memory it comes from the clock if the cluster has an id of its own: nodes
    that have run under that id before then see that this log is later than theirs.

    ``store`` holds files and a lock. A caller that does not start the plan must close it.

    ``beginning`` is the state that a fork begins with. The nodes of ``killed`` crash once all have registered.

    ``faults`` has the parameters of each initial fault.
    """

    nodes: tuple[NodeConfig, ...]
    several: bool
    limits: Limits
    listeners: tuple[ListenerConfig, ...]
    seed: int | None = None
    first_epoch: int = 1
    store: Store | None = None
    beginning: Raft | None = None
    security: Security = OPEN_TO_ALL
    faults: tuple[Mapping[str, Any], ...] = ()
    killed: tuple[int, ...] = ()
    real_brokers: RealBrokerConfig | None = None

    @property
    def proxied_ids(self) -> tuple[int, ...]:
        """The brokers of ``--proxy-brokers``."""
        brokers = self.real_brokers
        return brokers.node_ids if brokers is not None and brokers.proxies else ()

    def describe_fault_reach(self) -> FaultReach:
        """Which requests the faults of this mock can reach."""
        from mockcontroller.faults.reach import FaultReach

        brokers = self.real_brokers
        if brokers is None:
            return FaultReach(self.nodes, self.listeners)
        release = next(node.facts for node in self.nodes if node.facts.full == brokers.version)
        return FaultReach(self.nodes, self.listeners, brokers.node_ids, release, is_proxied=bool(brokers.proxies))

    def check_fault(self, parameters: Mapping[str, Any]) -> None:
        """Raise `OptionError` if the fault does not fit this mock."""
        from mockcontroller.faults.validation import check_fault

        self.describe_fault_reach().check(parameters)
        check_fault(parameters, self.nodes, self.proxied_ids)

    def quorum(self) -> Raft:
        """The initial quorum: a new one at each call, unless the log is on disk."""
        if self.store is not None and self.store.disk_log is not None:
            return self.store.raft
        beginning = self.beginning if self.store is None else self.store.raft
        if beginning is None:
            return Raft(epoch=self.first_epoch - 1, first_epoch=self.first_epoch)
        return beginning.fork()

    @classmethod
    def of(cls, options: Mapping[str, Any]) -> Plan:
        """Build a plan from options, named by their Python keywords.

        ``None`` means an omitted option. Raises a ValueError for invalid options, ``DirectoryError`` or
        ``ClientError``. It blocks while it loads a log, and with ``--from-controller`` must be called outside trio.
        """
        given = {name: value for name, value in with_scenario(options).items() if value is not None}
        check(given)
        if options.get("scenario") is not None:
            warn_of_process_options(options["scenario"], given)
        listeners = listeners_of(given)
        seed = given.get("seed")
        limits = Limits(
            max_frame_bytes=given.get("max_frame_bytes", default_of("max_frame_bytes")),
            max_connections=given.get("max_connections", default_of("max_connections")),
            idle_timeout=given.get("idle_timeout_ms", default_of("idle_timeout_ms")) / 1000,
        )
        faults = _faults(given["fault"]) if "fault" in given else ()
        security = OPEN_TO_ALL
        if not given.keys().isdisjoint(OF_SECURITY):
            from mockcontroller.node.listener_security import build_security

            security = build_security(listeners, given)
        properties = _read_properties(given, listeners)
        first, *others = listeners
        nodes, store = _stored(given, first.name) if STORED & given.keys() else (_nodes(given, first.name), None)
        nodes = tuple(node._replace(configs=node.configs._replace(properties=properties)) for node in nodes)
        killed = ids_of(given.get("killed", ()), "--killed")
        if nodes[0].listener_name not in {listener.name for listener in listeners}:
            # The log knows the listener of controllers by another name.
            named = first._replace(name=nodes[0].listener_name)
            listeners = (named, *others)
            renamed = {named.name if name == first.name else name: access for name, access in security.access.items()}
            security = security._replace(access=renamed)
        first_epoch = int(time.time()) if "cluster_id" in given and seed is None else 1
        plan = cls(
            nodes,
            "nodes" in given,
            limits,
            listeners,
            seed,
            first_epoch,
            store,
            security=security,
            faults=faults,
            killed=killed,
        )
        if given.get("real_brokers"):
            from mockcontroller.node.real_broker_config import add_real_brokers

            entries, proxied = given.get("real_broker_property", ()), given.get("proxy_brokers", False)
            plan = add_real_brokers(plan, given["real_brokers"], entries, proxied=proxied)
        try:
            _check_against_nodes(plan)
        except OptionError:
            if store is not None:
                store.close()
            raise
        return plan


def _read_properties(given: Mapping[str, Any], listeners: Sequence[ListenerConfig]) -> tuple[tuple[str, str], ...]:
    """The static configs that take effect. Overrides that take none get a warning."""
    if given.keys().isdisjoint(("config", "override")):
        return ()
    from mockcontroller.options.node_settings import NodeSettings
    from mockcontroller.options.static_configs import read_static_configs

    configs = read_static_configs(given)
    NodeSettings(given).warn_of_ignored_overrides(listeners)
    return tuple(configs.items())


def _faults(given: Any) -> tuple[Mapping[str, Any], ...]:
    from mockcontroller.options.fault_syntax import parse_fault

    return tuple(map(parse_fault, [given] if isinstance(given, str | Mapping) else given))


def _check_against_nodes(plan: Plan) -> None:
    """Raise `OptionError` if ``--killed``, a fault or a topic's replicas do not fit the nodes."""
    node_ids = [node.node_id for node in plan.nodes]
    for node_id in plan.killed:
        if node_id not in node_ids:
            raise OptionError(f"--killed {node_id}: the nodes are {', '.join(map(str, node_ids))}")
    for parameters in plan.faults:
        plan.check_fault(parameters)
    if plan.real_brokers is not None:
        broker_count = len(plan.real_brokers.node_ids)
    else:
        broker_count = len(node_ids) if any(listener.kind == "broker" for listener in plan.listeners) else 0
    check_replicas(plan.nodes[0].configs.topics, broker_count)


def _nodes(given: Mapping[str, Any], listener_name: str) -> tuple[NodeConfig, ...]:
    of_nodes: dict[str, Any] = {name: value for name, value in given.items() if name in OF_ONE_NODE}
    if "nodes" not in given:
        return (NodeConfig.of(listener_name=listener_name, **of_nodes),)
    from mockcontroller.options.cluster import node_configs

    made = node_configs(nodes=given["nodes"], seed=given.get("seed"), **of_nodes)
    return tuple(config._replace(listener_name=listener_name) for config in made)


def _stored(given: Mapping[str, Any], listener_name: str) -> tuple[tuple[NodeConfig, ...], Store]:
    """The nodes that continue a directory's log."""
    if "nodes" not in given:
        of_the_node = {name: value for name, value in given.items() if name in OF_ONE_NODE}
        store = _open_store(given, {**of_the_node, "listener_name": listener_name})
        return (store.config,), store
    if "data_dir" in given:
        raise OptionError("--data-dir cannot be used with --nodes; use --from to start from existing metadata")
    from mockcontroller.storage.effective_options import FIRST_START_OPTIONS

    store = _open_store(
        given, {name: given.get(name) for name in ("cluster_id", "static_configs", *FIRST_START_OPTIONS)}
    )
    facts = store.settled
    assert facts is not None, "a copy has begun"
    nodes = _nodes({**given, **facts.shared(given), "cluster_id": store.config.cluster_id}, listener_name)
    return tuple(map(facts.adapt, nodes)), store


def _open_store(given: Mapping[str, Any], of_the_node: Mapping[str, Any]) -> Store:
    """Open the directory. On a terminal a line shows how far a long load is."""
    from mockcontroller.storage.progress import ProgressLine
    from mockcontroller.storage.startup import open_store

    line = ProgressLine(f"loading {given.get('from_controller') or given.get('from_') or given['data_dir']}")
    try:
        return open_store(of_the_node, _storage_options(given), seed=given.get("seed"), report=line)
    finally:
        line.end()


def _storage_options(given: Mapping[str, Any]) -> StorageOptions:
    from pathlib import Path

    from mockcontroller.storage.options import StorageOptions
    from mockcontroller.storage.snapshot_generator import SnapshotLimits

    def value(name: str) -> Any:
        return given.get(name, default_of(name))

    if {"from_", "from_controller"} <= given.keys():
        raise OptionError("--from-controller cannot be used with --from")
    if "from_controller" in given:
        try:
            parse_addresses(given["from_controller"])
        except ValueError as error:
            raise OptionError(f"--from-controller: {error}") from None
    data_dir, source = given.get("data_dir"), given.get("from_")
    return StorageOptions(
        None if data_dir is None else Path(data_dir),
        None if source is None else Path(source),
        given.get("from_controller"),
        value("metadata_log_segment_bytes"),
        SnapshotLimits(
            value("metadata_log_max_record_bytes_between_snapshots"),
            value("metadata_log_max_snapshot_interval_ms"),
            value("metadata_max_retention_bytes"),
        ),
        Path(given["schemas"]) if "schemas" in given else None,
        client=_read_client_config(given) if "from_controller" in given else None,
    )


def _read_client_config(given: Mapping[str, Any]) -> ClientConfig:
    from dataclasses import replace

    from kafkaproto.client import ClientConfig, ConfigError
    from kafkaproto.tools.runner import read_config

    config = ClientConfig()
    if "command_config" in given:
        try:
            config = read_config(str(given["command_config"]), "mock-controller")
        except ConfigError as error:
            raise OptionError(f"--command-config: {error}") from None
    try:
        return replace(config, connect_to=given.get("connect_to", ()), expect_cluster_id=given.get("expect_cluster_id"))
    except ConfigError as error:
        raise OptionError(f"--connect-to: {error.reason}") from None
