"""Turns options into a plan: nodes, limits, addresses and the stored log.

The command and the Python API both use this module, so an option means the same in both. The modules that read and
write a disk are imported only for ``--data-dir`` and for copies of other clusters.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, partial
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.releases import release_facts, release_number, release_of
from mockcontroller.listener.limits import Limits
from mockcontroller.node.node import OPEN_TO_ALL, Security
from mockcontroller.options.configs import check_replicas
from mockcontroller.options.listeners import OF_SECURITY, build_default_broker_listener, listeners_of
from mockcontroller.options.node import NodeConfig, Roles, ids_of
from mockcontroller.options.scenario import warn_of_process_options, with_scenario
from mockcontroller.options.table import OF_ONE_NODE, check, get_or_default, selects_real_nodes
from mockcontroller.state.raft import Raft

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.faults.reach import FaultReach
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_nodes.config import RealNodeConfig
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.security.listener_security import ListenerSecurity
    from mockcontroller.storage.store import Store

STORED = frozenset({"data_dir", "from_", "from_controller"})
"""The options that load or persist a log."""

_Fault = str | Mapping[str, object]
"""A fault as the user writes it: a string, or a mapping of its parameters."""

_SecuredListener = tuple["ListenerConfig", Mapping[str, "ListenerSecurity"]]
"""A listener, and its entry for `Security.access`, if it has one."""


class _Options(dict[str, Any]):
    """The options of a mock. The repr shows only the names, since a value may be a secret."""

    def __repr__(self) -> str:
        return f"Options({', '.join(self)})"


class OwnListeners(NamedTuple):
    """The listeners that a node has restarted with, and the node's own properties from which they were built."""

    properties: Mapping[str, str]
    listeners: tuple[ListenerConfig, ...]
    security: Security


class Beginning(NamedTuple):
    """The quorum that a fork begins with."""

    raft: Raft
    listeners: Mapping[int, Sequence[ListenerConfig]]
    """The listeners that its nodes had in the original, by id."""
    addresses: frozenset[Address]
    """All addresses that the original has advertised, also those of deleted nodes."""
    depth: int
    """The number of forks that lead to this one, itself included."""


class Plan(NamedTuple):
    """The validated options of a mock."""

    nodes: tuple[NodeConfig, ...]
    """The nodes in the order in which they start. The first one leads."""
    several: bool
    """Whether the nodes come from ``--nodes``, even if it names only one."""
    limits: Limits
    listeners: tuple[ListenerConfig, ...]
    """The listeners that the options give. The first is a controller listener. `listeners_of` has those of a node."""
    get_default_broker_listener: Callable[[], _SecuredListener]
    """Returns the listener of a broker if the options give none. It is built at the first call, for all brokers."""
    options: Mapping[str, Any]
    """The options, from which a node that is added or gets other properties is configured."""
    applied_configs: tuple[tuple[str, str], ...] = ()
    """The static configs of ``--config`` and ``--override`` that take effect, as pairs of name and value."""
    must_authenticate: bool = False
    """Whether a stored log has kept its SCRAM keys, because every listener authenticates."""
    own_listeners: Mapping[int, OwnListeners] = MappingProxyType({})
    """The nodes whose properties have changed their listeners, by id."""
    seed: int | None = None
    first_epoch: int = 1
    """The first leader epoch of a new log.

    For a log in memory it comes from the clock if the cluster id is configured. Nodes that have run under that id
    before then see that this log is later than theirs.
    """
    store: Store | None = None
    """The stored or copied log. It holds files and a lock, so a caller that does not start the plan must close it."""
    beginning: Beginning | None = None
    """The state that a fork begins with."""
    security: Security = OPEN_TO_ALL
    faults: tuple[Mapping[str, Any], ...] = ()
    """The parameters of each initial fault."""
    killed: tuple[int, ...] = ()
    """The ids of the nodes that crash once all nodes have registered."""
    real_brokers: RealBrokerConfig | None = None
    """The configuration of ``--real-brokers``, or ``None`` without that option."""
    real_nodes: RealNodeConfig | None = None
    """The configuration of ``--real-nodes``, or ``None`` without that option."""
    holds_killed_ports: bool = False
    """Whether a killed node keeps its ports, so that a client which retries there cannot reach another cluster."""

    @property
    def proxied_ids(self) -> tuple[int, ...]:
        """The ids of the real brokers that ``--proxy-brokers`` puts a proxy in front of."""
        brokers = self.real_brokers
        if brokers is None or not brokers.proxies:
            return ()
        return brokers.node_ids

    @property
    def id_seed(self) -> str | None:
        """The seed of the ids. With that of its original, a fork would draw the ids again that it has inherited."""
        if self.seed is None:
            return None
        return str(self.seed) if self.beginning is None else f"{self.seed}/fork {self.beginning.depth}"

    @property
    def default_roles(self) -> Roles:
        """The roles of a node that has none of its own: controller, and also broker if the options give a listener."""
        return frozenset(listener.kind for listener in self.listeners)

    def listeners_of(self, config: NodeConfig) -> tuple[ListenerConfig, ...]:
        """Return the listeners of a node's roles, controller listeners first. The node need not be one of `nodes`.

        Raises ValueError if the security options do not fit the default broker listener that the node needs.
        """
        if config.node_id in self.own_listeners:
            return self.own_listeners[config.node_id].listeners
        listeners = tuple(listener for listener in self.listeners if listener.kind in config.roles)
        if config.roles <= self.default_roles:
            return listeners
        broker_listener, _ = self.get_default_broker_listener()
        return (*listeners, broker_listener)

    def security_of(self, config: NodeConfig) -> Security:
        """Return the security that covers the listeners of a node. Raises as `listeners_of` does."""
        if config.node_id in self.own_listeners:
            return self.own_listeners[config.node_id].security
        if config.roles <= self.default_roles:
            return self.security
        _, access = self.get_default_broker_listener()
        return self.security._replace(access={**self.security.access, **access})

    def list_used_listeners(self) -> list[ListenerConfig]:
        """Return each listener that at least one node has."""
        by_name = {listener.name: listener for node in self.nodes for listener in self.listeners_of(node)}
        return list(by_name.values())

    def get_node(self, node_id: int) -> NodeConfig:
        """Return the config of one of `nodes`."""
        return next(node for node in self.nodes if node.node_id == node_id)

    def with_node(self, config: NodeConfig, own_listeners: OwnListeners | None = None) -> Plan:
        """Return the plan with this config for the node of its id, which may be a further one."""
        nodes = {**{node.node_id: node for node in self.nodes}, config.node_id: config}
        plan = self._replace(nodes=tuple(nodes.values()), several=self.several or len(nodes) > 1)
        if own_listeners is None:
            return plan
        return plan._replace(own_listeners={**self.own_listeners, config.node_id: own_listeners})

    def remove_node(self, node_id: int) -> Plan:
        """Return the plan without a node."""
        return self._replace(
            nodes=tuple(node for node in self.nodes if node.node_id != node_id),
            own_listeners={owner_id: own for owner_id, own in self.own_listeners.items() if owner_id != node_id},
        )

    def describe_fault_reach(self) -> FaultReach:
        """Describe which requests the faults of this mock can reach."""
        from mockcontroller.faults.reach import FaultReach

        brokers = self.real_brokers
        if brokers is None:
            return FaultReach(self.nodes, self.list_used_listeners())
        releases = (release_of(settings.version) for settings in brokers.settings_by_id.values())
        return FaultReach(
            self.nodes,
            self.list_used_listeners(),
            brokers.node_ids,
            broker_release=release_facts(max(releases, key=release_number)),
            is_proxied=bool(brokers.proxies),
        )

    def check_fault(self, parameters: Mapping[str, Any]) -> None:
        """Raise `OptionError` if the fault does not fit this mock, or ``MockOnlyError`` if not its real nodes."""
        from mockcontroller.faults.validation import check_fault
        from mockcontroller.options.mock_only import check_fault_parameters

        if self.real_nodes is not None:
            check_fault_parameters(parameters)
        self.describe_fault_reach().check(parameters)
        check_fault(parameters, self.nodes, self.proxied_ids)

    def quorum(self) -> Raft:
        """Return the initial quorum. Each call returns a new one, unless the log is on disk."""
        if self.store is not None and self.store.disk_log is not None:
            return self.store.raft
        source = self.store or self.beginning
        if source is None:
            # The first election increases the epoch to ``first_epoch``.
            return Raft(epoch=self.first_epoch - 1, first_epoch=self.first_epoch)
        return source.raft.fork()

    @classmethod
    def of(cls, options: Mapping[str, Any]) -> Plan:
        """Build a plan from options, named by their Python keywords.

        ``None`` means an omitted option. Raises ``OptionError``, ``ConfigError`` or ``TextFileError`` for invalid
        options, ``MockOnlyError``, ``DirectoryError`` or ``ClientError``. It blocks while it loads a log, and with
        ``--from-controller`` must be called outside trio.
        """
        explicit_options = {name: value for name, value in with_scenario(options).items() if value is not None}
        check(explicit_options)
        if options.get("scenario") is not None:
            warn_of_process_options(options["scenario"], explicit_options)
        if selects_real_nodes(explicit_options):
            from mockcontroller.node.real_nodes.config import plan_real_nodes

            return plan_real_nodes(explicit_options, cls._build)
        if "kafka_home" in explicit_options:
            raise OptionError("--kafka-home requires --real-nodes")
        return cls._build(explicit_options)

    @classmethod
    def _build(cls, options: Mapping[str, Any]) -> Plan:
        """Build a plan from options whose names and types have been checked, and none of which is ``None``."""
        listeners = listeners_of(options)
        options = add_property_options(options)
        limits = _build_limits(options)
        faults = _parse_faults(options["fault"]) if "fault" in options else ()
        security = _build_security(options, listeners)
        properties = _read_applied_properties(options)
        killed = ids_of(options.get("killed", ()), "--killed")

        is_stored = not STORED.isdisjoint(options)
        keeps_scram_keys = is_stored and security.authenticates(listeners)
        get_default_broker_listener = cache(
            partial(_build_default_broker_listener, options, listeners, security, must_authenticate=keeps_scram_keys)
        )

        # A store locks its directory, so any later failure must close the store.
        store = None
        if is_stored:
            nodes, store = _load_nodes(options, listeners[0].name, keeps_scram_keys=keeps_scram_keys)
        else:
            nodes = _build_nodes(options, listeners[0].name)
        nodes = tuple(node._replace(configs=node.configs._replace(properties=properties)) for node in nodes)

        # A stored log may know the controller listener by another name.
        configured_listeners = listeners
        if nodes[0].listener_name not in {listener.name for listener in listeners}:
            listeners, security = _rename_controller_listener(listeners, security, nodes[0].listener_name)

        plan = cls(
            nodes=nodes,
            several="nodes" in options,
            limits=limits,
            listeners=listeners,
            get_default_broker_listener=get_default_broker_listener,
            options=_Options(options),
            applied_configs=properties,
            must_authenticate=keeps_scram_keys,
            seed=options.get("seed"),
            first_epoch=_choose_first_epoch(options),
            store=store,
            security=security,
            faults=faults,
            killed=killed,
        )
        plan = plan._replace(nodes=tuple(node.with_default_roles(plan.default_roles) for node in nodes))
        try:
            # This builds the default broker listener if a node needs it, so that its errors are those of the options.
            _warn_of_ignored_overrides(options, [*configured_listeners, *plan.list_used_listeners()])
            # The brokers are added first, because faults and replica counts are checked against them.
            plan = _add_real_brokers(plan, options)
            _check_against_nodes(plan)
            _warn_of_unread_properties(options, nodes)
        except BaseException:
            if store is not None:
                store.close()
            raise
        return plan


def add_property_options(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the options together with those that ``--config`` and ``--override`` set. An explicit one wins."""
    if options.keys().isdisjoint(("config", "override")):
        return options
    from mockcontroller.options.property_options import read_property_options

    if not isinstance(options.get("nodes", ""), str):
        # The nodes are counted before they are built, which would exhaust an iterator.
        options = {**options, "nodes": tuple(options["nodes"])}
    return {**read_property_options(options), **options}


def _warn_of_unread_properties(options: Mapping[str, Any], nodes: Sequence[NodeConfig]) -> None:
    if "config" not in options:
        return
    from mockcontroller.options.ignored_properties import warn_of_unread_properties
    from mockcontroller.options.node_settings import NodeSettings

    warn_of_unread_properties(NodeSettings(options).list_unread_properties(), nodes)


def _choose_first_epoch(options: Mapping[str, Any]) -> int:
    """Return the value of `Plan.first_epoch`. A seeded run must be reproducible, so it never uses the clock."""
    if "cluster_id" in options and options.get("seed") is None:
        return int(time.time())
    return 1


def _select_node_options(options: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in options.items() if name in OF_ONE_NODE}


def _build_limits(options: Mapping[str, Any]) -> Limits:
    return Limits(
        max_frame_bytes=get_or_default(options, "max_frame_bytes"),
        max_response_bytes=get_or_default(options, "max_response_bytes"),
        max_connections=get_or_default(options, "max_connections"),
        idle_timeout=get_or_default(options, "idle_timeout_ms") / 1000,
    )


def _parse_faults(faults: _Fault | Iterable[_Fault]) -> tuple[Mapping[str, Any], ...]:
    from mockcontroller.options.fault_syntax import parse_fault

    if isinstance(faults, str | Mapping):
        return (parse_fault(faults),)
    return tuple(map(parse_fault, faults))


def _build_security(options: Mapping[str, Any], listeners: Sequence[ListenerConfig]) -> Security:
    if options.keys().isdisjoint(OF_SECURITY):
        return OPEN_TO_ALL
    from mockcontroller.node.listener_security import build_security

    return build_security(listeners, options)


def _build_default_broker_listener(
    options: Mapping[str, Any], listeners: Sequence[ListenerConfig], security: Security, *, must_authenticate: bool
) -> _SecuredListener:
    """Build the listener of brokers for options that give none. Raises ValueError with a one-line message.

    ``must_authenticate`` is set if a stored log has kept its SCRAM keys because all ``listeners`` authenticate.
    """
    listener = build_default_broker_listener(options, listeners)
    access = security.build_access([listener])
    if must_authenticate and not Security(access).authenticates([listener]):
        raise OptionError(
            f"the broker listener {listener.name} would admit unauthenticated clients to a log that was loaded for "
            "authenticated ones; secure it like the controller listener, or start the mock with --broker-listen"
        )
    return listener, access


def _read_applied_properties(options: Mapping[str, Any]) -> tuple[tuple[str, str], ...]:
    """Return the static configs that take effect, as pairs of name and value."""
    if options.keys().isdisjoint(("config", "override")):
        return ()
    from mockcontroller.options.static_configs import read_static_configs

    return tuple(read_static_configs(options).items())


def _warn_of_ignored_overrides(options: Mapping[str, Any], listeners: Sequence[ListenerConfig]) -> None:
    if "override" not in options:
        return
    from mockcontroller.options.node_settings import NodeSettings, read

    names = list(read(config=None, override=options["override"]))
    if options.get("real_nodes"):
        from mockcontroller.node.real_nodes.properties import is_passed_on

        names = [name for name in names if not is_passed_on(name)]
    NodeSettings(options).warn_of_ignored(names, listeners, subject="--override")


def _rename_controller_listener(
    listeners: Sequence[ListenerConfig], security: Security, new_name: str
) -> tuple[tuple[ListenerConfig, ...], Security]:
    """Return the listeners and their security, with the first listener renamed in both."""
    controller_listener, *other_listeners = listeners
    access = {}
    for name, listener_security in security.access.items():
        if name == controller_listener.name:
            name = new_name
        access[name] = listener_security
    renamed_listeners = (controller_listener._replace(name=new_name), *other_listeners)
    return renamed_listeners, security._replace(access=access)


def _add_real_brokers(plan: Plan, options: Mapping[str, Any]) -> Plan:
    """Return the plan with the brokers of ``--real-brokers``, if there are any."""
    if not options.get("real_brokers"):
        return plan
    from mockcontroller.node.real_brokers.config import add_real_brokers

    check_roles_with_real_brokers(plan.nodes)
    _check_topics_with_real_brokers(plan.nodes)
    return add_real_brokers(
        plan,
        number=options["real_brokers"],
        entries=options.get("real_broker_property", ()),
        proxied=options.get("proxy_brokers", False),
    )


def check_roles_with_real_brokers(nodes: Sequence[NodeConfig]) -> None:
    """Raise `OptionError` for roles that cannot work with real brokers, which replace all mock brokers."""
    for node in nodes:
        if node.is_broker and node.values["roles"] is not None:
            raise OptionError(
                f"--real-brokers cannot be used with the broker role of node {node.node_id}, since real brokers "
                "replace mock ones; remove one of the two"
            )


def _check_topics_with_real_brokers(nodes: Sequence[NodeConfig]) -> None:
    """Raise `OptionError` for a topic without replicas, if no mock broker can take it and hand it to the real ones."""
    for name, partitions, replicas in nodes[0].configs.topics:
        if replicas is None and not any(node.is_broker for node in nodes):
            raise OptionError(
                f"--topic {name}: with --real-brokers and only controller roles, give its replicas, as in "
                f"{name}:{partitions}:1"
            )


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
        broker_count = sum(node.is_broker for node in plan.nodes)
    check_replicas(plan.nodes[0].configs.topics, broker_count)


def _build_nodes(options: Mapping[str, Any], listener_name: str) -> tuple[NodeConfig, ...]:
    """Build the config of the single node, or of each node of ``--nodes``."""
    node_options = _select_node_options(options)
    if "nodes" not in options:
        return (NodeConfig.of(listener_name=listener_name, **node_options),)
    from mockcontroller.options.cluster import node_configs

    configs = node_configs(nodes=options["nodes"], seed=options.get("seed"), **node_options)
    return tuple(config._replace(listener_name=listener_name) for config in configs)


def _load_nodes(
    options: Mapping[str, Any], listener_name: str, *, keeps_scram_keys: bool
) -> tuple[tuple[NodeConfig, ...], Store]:
    """Load a stored or copied log, and return the nodes that continue it, and its store."""
    from mockcontroller.node.stored_log import load_store

    if "nodes" not in options:
        node_options = {**_select_node_options(options), "listener_name": listener_name}
        store = load_store(options, node_options, keeps_scram_keys=keeps_scram_keys)
        return (store.config,), store
    if "data_dir" in options:
        raise OptionError("--data-dir cannot be used with --nodes; use --from to start from existing metadata")
    from mockcontroller.storage.effective_options import FIRST_START_OPTIONS

    log_options = {name: options.get(name) for name in ("cluster_id", "static_configs", *FIRST_START_OPTIONS)}
    store = load_store(options, log_options, keeps_scram_keys=keeps_scram_keys)
    log_settings = store.settled
    assert log_settings is not None, "a copied log is never empty"

    effective_options = {**options, **log_settings.build_shared_options(options), "cluster_id": store.config.cluster_id}
    nodes = _build_nodes(effective_options, listener_name)
    return tuple(map(log_settings.apply_log_settings, nodes)), store
