"""Runs mocks inside a program.

`running` and `running_cluster` are for code without trio, `arunning` and `arunning_cluster` for trio code.

    with running(release="4.2", metadata_version="3.7", register=["9990=4.0"]) as mock:
        subprocess.run(["kafka-cluster.sh", "cluster-id", "--bootstrap-controller", mock.bootstrap])
        assert [request.api_key for request in mock.received] == [18, 60]

    with running_cluster(nodes="3000=4.2/patched,3001=4.2/vanilla", register=["9990=4.0"]) as cluster:
        subprocess.run(["kafka-cluster.sh", "list-endpoints", "--bootstrap-controller", cluster.bootstrap])
        cluster.elect(3001)
        assert cluster.active.node_id == 3001

When the block begins, clients can connect. When it ends, the ports are closed, and no task or thread is left. Every
mock has a port and a state of its own. pytest is not needed.

Options are those of the command, mostly with underscores in place of hyphens. Without ``listen`` a mock takes any
free port. These errors may be raised:

* ``OptionError``, a ValueError with one line of text, if no mock can be made from the options.
* ``DirectoryError`` if a directory can't be used.
* ``ClientError`` if the cluster of ``from_controller`` can't be read.
* OSError if the address can't be listened on.
* ``RealBrokerError`` if ``real_brokers`` do not start, and ``RealNodeError`` if ``real_nodes`` do not.
* ``MockOnlyError`` for an option that ``real_nodes`` cannot have.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, Any, Unpack

import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import require_trio, unwrap_exception_group
from kafkaproto.trio_bridge import TrioBridge
from mockcontroller.embedded.cluster import AsyncMockCluster, MockCluster
from mockcontroller.embedded.portal import run_in_thread
from mockcontroller.node.plan import STORED, Plan
from mockcontroller.options.scenario import with_scenario
from mockcontroller.options.table import OPTIONS, Scope, name_keywords

if TYPE_CHECKING:
    from mockcontroller.embedded.node import AsyncMockController, MockController
    from mockcontroller.options.typed import ClusterOptions, MockOptions

_ANY_PORT = "127.0.0.1:0"


@contextmanager
def running(**options: Unpack[MockOptions]) -> Iterator[MockController]:
    """Run a mock controller in a thread of its own for the time of the block.

    The options, which ``mock-controller --help`` describes (``make generate`` writes this list):

    * ``listen`` HOST:PORT: address of the controller listener
    * ``advertise`` HOST:PORT: address advertised to clients
    * ``broker_listen`` HOST:PORT: address of a broker listener over the same state
    * ``broker_advertise`` HOST:PORT: advertised address of the broker listener
    * ``broker_rack`` RACK: broker.rack of a node with a broker listener, and of all real brokers
    * ``api_versions`` API=VERSIONS,...: serve only these versions of an API
    * ``real_brokers`` N: start this many real Kafka brokers, for producers and consumers
    * ``proxy_brokers``: put a listener of the mock in front of each real broker, so that faults and the request history
      cover all client requests
    * ``real_broker_property`` [ID:]NAME=VALUE: a server property of all real brokers, or of the one with that id
    * ``real_nodes``: run every node as a process of Apache Kafka
    * ``kafka_home`` DIR: an extracted build of Kafka for --real-nodes
    * ``config`` FILE: a node's server.properties
    * ``override`` NAME=VALUE: override a property of --config
    * ``tls`` auto: enable TLS with a generated certificate
    * ``tls_dir`` DIR: directory that keeps the files of --tls auto
    * ``sasl_user`` NAME=PASSWORD: require SASL authentication and add this user
    * ``node_id`` ID: id of the simulated node
    * ``cluster_id`` TEXT: id of the cluster
    * ``release`` RELEASE: Kafka release to simulate
    * ``roles`` ROLE,...: process.roles of the node
    * ``metadata_version`` VERSION: finalized metadata.version
    * ``register`` ID=RELEASE[@HOST:PORT]: start with a stale controller registration of that release (3.7 to 4.4)
    * ``scenario`` NAME|FILE: start from a built-in scenario or a TOML file of options
    * ``quorum`` dynamic|static: kind of quorum
    * ``voters`` ID,...: voter set at the start
    * ``absent_voters`` up|down: how voters that never start behave
    * ``killed`` ID,...: nodes of --nodes that crash once all have registered
    * ``static_voters`` ID,...: this node's controller.quorum.voters
    * ``controller_quorum_auto_join_enable``: let a running controller add itself to the voters of a dynamic quorum,
      also after its removal
    * ``leaderless_ms`` N: how long the quorum has no leader after its leader was stopped or removed from the voters
    * ``controller_quorum_fetch_timeout_ms`` N: how long followers wait for a dead leader before they start an election
    * ``controller_socket_timeout_ms`` N: how long a mock broker waits for the response to a forwarded request before it
      tries again
    * ``observer_session_timeout_ms`` N: how long DescribeQuorum lists an observer after its last fetch
    * ``data_dir`` DIR: keep the log in this directory, in Kafka's format
    * ``from_`` DIR: start with a copy of a cluster's metadata
    * ``from_controller`` HOST:PORT,...: start with a copy of a running cluster's metadata
    * ``command_config`` FILE: client properties for --from-controller, such as TLS and SASL settings
    * ``connect_to`` ADVERTISED=LOCAL: for --from-controller, dial LOCAL instead of the address ADVERTISED, both as
      HOST:PORT
    * ``expect_cluster_id`` ID: for --from-controller, fail unless the cluster has this id
    * ``schemas`` DIR|JAR: a vendor's record definitions, for --from or --from-controller
    * ``metadata_log_segment_bytes`` N: maximum size of a log segment
    * ``metadata_log_max_record_bytes_between_snapshots`` N: bytes of log after which a snapshot is written
    * ``metadata_log_max_snapshot_interval_ms`` N: time after which a snapshot is written if the log has grown
    * ``metadata_max_retention_bytes`` N: maximum size of log and snapshots
    * ``broker_session_timeout_ms`` N: time without a heartbeat after which a broker is fenced
    * ``auto_leader_rebalance_enable``: move leadership back to the preferred replica once it is in sync
    * ``leader_imbalance_check_interval_seconds`` N: interval of preferred leader elections
    * ``unclean_leader_election_interval_ms`` N: interval of unclean elections
    * ``num_partitions`` N: default partition count of a new topic
    * ``default_replication_factor`` N: default replication factor of a new topic
    * ``topic`` NAME[:PARTITIONS[:REPLICAS]]: start with this topic unless the log has it
    * ``authorizer`` none|standard: the authorizer
    * ``super_users`` PRINCIPAL;...: principals with every permission
    * ``allow_everyone_if_no_acl_found``: allow access to resources that have no ACL
    * ``fault`` 'API PARAMETER=VALUE ...': inject a fault
    * ``max_frame_bytes`` N: largest request, as socket.request.max.bytes
    * ``max_response_bytes`` N: largest response of a mock node
    * ``max_connections`` N: maximum open connections
    * ``idle_timeout_ms`` N: as connections.max.idle.ms
    * ``seed`` N: seed for random values
    * ``behaviour`` patched|vanilla: patched or stock Kafka
    * ``encoding`` A+G|A: how a registration is decommissioned
    * ``guards`` static,live|none: which controllers cannot be removed
    * ``escalate``: from metadata.version 33 on delete the registration instead of marking it
    * ``static_configs``: accept the static configs of brokers (draft KIP)
    * ``overlay`` DIR|JAR: add the message definitions of a proposal
    * ``config_validation`` on|off: validate configs against metadata.version
    * ``config_constraints`` FILE: TOML or Python file of config constraints by metadata.version, or builtin for the
      limits of each release
    """
    plan = _plan_single_node(options)
    with _run_cluster_in_thread(plan) as cluster:
        yield cluster.nodes[plan.nodes[0].node_id]
        cluster.check_faults()


@asynccontextmanager
async def arunning(**options: Unpack[MockOptions]) -> AsyncIterator[AsyncMockController]:
    """Run a mock controller in this trio run for the time of the block.

    At the end of the block it does not wait for requests in progress.
    """
    require_trio("arunning()", "`with running()`, which runs the mock in its own thread")
    with unwrap_exception_group():
        async with trio.open_nursery() as nursery:
            mock = await start(nursery, **options)
            try:
                yield mock
                mock.check_faults()
            finally:
                nursery.cancel_scope.cancel()


async def start(nursery: trio.Nursery, **options: Unpack[MockOptions]) -> AsyncMockController:
    """Start a mock controller in a nursery, where it runs until the nursery is cancelled."""
    plan = await _plan_without_blocking(_plan_single_node, options)
    cluster = await _start(nursery, plan)
    return cluster.node(plan.nodes[0].node_id)


@contextmanager
def running_cluster(**options: Unpack[ClusterOptions]) -> Iterator[MockCluster]:
    """Run a mock of several nodes in a thread of its own for the time of the block.

    The options, which ``mock-controller --help`` describes (``make generate`` writes this list):

    * ``listen`` HOST:PORT: address of the controller listener
    * ``advertise`` HOST:PORT: address advertised to clients
    * ``broker_listen`` HOST:PORT: address of a broker listener over the same state
    * ``broker_advertise`` HOST:PORT: advertised address of the broker listener
    * ``broker_rack`` RACK: broker.rack of a node with a broker listener, and of all real brokers
    * ``api_versions`` API=VERSIONS,...: serve only these versions of an API
    * ``real_brokers`` N: start this many real Kafka brokers, for producers and consumers
    * ``proxy_brokers``: put a listener of the mock in front of each real broker, so that faults and the request history
      cover all client requests
    * ``real_broker_property`` [ID:]NAME=VALUE: a server property of all real brokers, or of the one with that id
    * ``real_nodes``: run every node as a process of Apache Kafka
    * ``kafka_home`` DIR: an extracted build of Kafka for --real-nodes
    * ``config`` FILE: a node's server.properties
    * ``override`` NAME=VALUE: override a property of --config
    * ``tls`` auto: enable TLS with a generated certificate
    * ``tls_dir`` DIR: directory that keeps the files of --tls auto
    * ``sasl_user`` NAME=PASSWORD: require SASL authentication and add this user
    * ``cluster_id`` TEXT: id of the cluster
    * ``nodes`` ID=RELEASE[/BEHAVIOUR],...: simulate several nodes of one quorum
    * ``metadata_version`` VERSION: finalized metadata.version
    * ``register`` ID=RELEASE[@HOST:PORT]: start with a stale controller registration of that release (3.7 to 4.4)
    * ``scenario`` NAME|FILE: start from a built-in scenario or a TOML file of options
    * ``quorum`` dynamic|static: kind of quorum
    * ``voters`` ID,...: voter set at the start
    * ``absent_voters`` up|down: how voters that never start behave
    * ``killed`` ID,...: nodes of --nodes that crash once all have registered
    * ``static_voters`` ID,...: this node's controller.quorum.voters
    * ``controller_quorum_auto_join_enable``: let a running controller add itself to the voters of a dynamic quorum,
      also after its removal
    * ``leaderless_ms`` N: how long the quorum has no leader after its leader was stopped or removed from the voters
    * ``controller_quorum_fetch_timeout_ms`` N: how long followers wait for a dead leader before they start an election
    * ``controller_socket_timeout_ms`` N: how long a mock broker waits for the response to a forwarded request before it
      tries again
    * ``observer_session_timeout_ms`` N: how long DescribeQuorum lists an observer after its last fetch
    * ``from_`` DIR: start with a copy of a cluster's metadata
    * ``broker_session_timeout_ms`` N: time without a heartbeat after which a broker is fenced
    * ``auto_leader_rebalance_enable``: move leadership back to the preferred replica once it is in sync
    * ``leader_imbalance_check_interval_seconds`` N: interval of preferred leader elections
    * ``unclean_leader_election_interval_ms`` N: interval of unclean elections
    * ``num_partitions`` N: default partition count of a new topic
    * ``default_replication_factor`` N: default replication factor of a new topic
    * ``topic`` NAME[:PARTITIONS[:REPLICAS]]: start with this topic unless the log has it
    * ``authorizer`` none|standard: the authorizer
    * ``super_users`` PRINCIPAL;...: principals with every permission
    * ``allow_everyone_if_no_acl_found``: allow access to resources that have no ACL
    * ``fault`` 'API PARAMETER=VALUE ...': inject a fault
    * ``max_frame_bytes`` N: largest request, as socket.request.max.bytes
    * ``max_response_bytes`` N: largest response of a mock node
    * ``max_connections`` N: maximum open connections
    * ``idle_timeout_ms`` N: as connections.max.idle.ms
    * ``seed`` N: seed for random values
    * ``behaviour`` patched|vanilla: patched or stock Kafka
    * ``encoding`` A+G|A: how a registration is decommissioned
    * ``guards`` static,live|none: which controllers cannot be removed
    * ``escalate``: from metadata.version 33 on delete the registration instead of marking it
    * ``static_configs``: accept the static configs of brokers (draft KIP)
    * ``overlay`` DIR|JAR: add the message definitions of a proposal
    * ``config_validation`` on|off: validate configs against metadata.version
    * ``config_constraints`` FILE: TOML or Python file of config constraints by metadata.version, or builtin for the
      limits of each release
    """
    with _run_cluster_in_thread(_plan_cluster(options)) as cluster:
        yield cluster
        cluster.check_faults()


@asynccontextmanager
async def arunning_cluster(**options: Unpack[ClusterOptions]) -> AsyncIterator[AsyncMockCluster]:
    """Run a mock of several nodes in this trio run for the time of the block, like `arunning`."""
    require_trio("arunning_cluster()", "`with running_cluster()`, which runs the mock in its own thread")
    with unwrap_exception_group():
        async with trio.open_nursery() as nursery:
            cluster = await start_cluster(nursery, **options)
            try:
                yield cluster
                cluster.check_faults()
            finally:
                nursery.cancel_scope.cancel()


async def plan_of_any(options: Mapping[str, Any]) -> Plan:
    """Plan a mock of one node or of several, without blocking this trio run. Raises as ``Plan.of`` does."""
    return await _plan_without_blocking(_plan_embedded, options)


async def start_cluster(nursery: trio.Nursery, **options: Unpack[ClusterOptions]) -> AsyncMockCluster:
    """Start a mock of several nodes in a nursery, where it runs until the nursery is cancelled."""
    plan = await _plan_without_blocking(_plan_cluster, options)
    return await _start(nursery, plan)


async def _start(nursery: trio.Nursery, plan: Plan) -> AsyncMockCluster:
    cluster = AsyncMockCluster(plan)
    await cluster.start_in(nursery)
    return cluster


@contextmanager
def _run_cluster_in_thread(plan: Plan) -> Iterator[MockCluster]:
    async def start_in(bridge: TrioBridge) -> MockCluster:
        cluster = MockCluster(plan, bridge)
        await cluster.start_in(bridge.nursery)
        return cluster

    with run_in_thread(start_in) as cluster:
        yield cluster


async def _plan_without_blocking(build_plan: Callable[[Mapping[str, Any]], Plan], options: Mapping[str, Any]) -> Plan:
    """Build the plan in a thread: reading a disk may take long, and the source cluster may be a mock in this run."""
    if not STORED & options.keys():
        return build_plan(options)
    return await trio.to_thread.run_sync(build_plan, options)


@name_keywords()
def _plan_single_node(options: Mapping[str, Any]) -> Plan:
    options = with_scenario(options)
    if options.get("nodes") is not None:
        raise OptionError("nodes: running() starts one node; use running_cluster() for several")
    return _plan_embedded(options)


@name_keywords()
def _plan_cluster(options: Mapping[str, Any]) -> Plan:
    # A scenario without nodes describes a cluster of one node.
    has_scenario = options.get("scenario") is not None
    options = with_scenario(options)
    if options.get("nodes") is None and not has_scenario:
        raise OptionError('nodes is required, as in nodes="3000=4.2/patched,3001=4.2/vanilla"')
    return _plan_embedded(options)


def _plan_embedded(options: Mapping[str, Any]) -> Plan:
    explicit_options = {name: value for name, value in options.items() if value is not None}
    for name in explicit_options:
        if name in OPTIONS and OPTIONS[name].scope is Scope.PROCESS:
            raise OptionError(f"{OPTIONS[name].flag}: available only on the command line")
    return Plan.of({"listen": _ANY_PORT, **explicit_options})
