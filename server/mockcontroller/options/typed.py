"""The types of the options, written by ``make generate`` from ``table.py``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TypedDict


class ServerOptions(TypedDict, total=False):
    """The listeners and limits of a mock, which ``mock-controller --help`` describes."""

    listen: str
    advertise: str
    broker_listen: str
    broker_advertise: str
    real_brokers: int
    proxy_brokers: bool
    real_broker_property: str | Iterable[str]
    real_nodes: bool
    kafka_home: str | PathLike[str]
    config: str | PathLike[str]
    override: str | Iterable[str]
    tls: str
    tls_dir: str | PathLike[str]
    sasl_user: str | Iterable[str]
    scenario: str | PathLike[str]
    killed: str | Iterable[int]
    fault: str | Mapping[str, object] | Iterable[str | Mapping[str, object]]
    max_frame_bytes: int
    max_response_bytes: int
    max_connections: int
    idle_timeout_ms: int
    seed: int


class SharedOptions(TypedDict, total=False):
    """The options that all nodes share, which ``mock-controller --help`` describes."""

    broker_rack: str
    api_versions: str | Iterable[str]
    cluster_id: str
    metadata_version: int | str
    register: str | Iterable[str]
    quorum: str
    voters: str | Iterable[int]
    absent_voters: str
    static_voters: str | Iterable[int]
    controller_quorum_auto_join_enable: bool
    leaderless_ms: int
    controller_quorum_fetch_timeout_ms: int
    controller_socket_timeout_ms: int
    observer_session_timeout_ms: int
    broker_session_timeout_ms: int
    auto_leader_rebalance_enable: bool
    leader_imbalance_check_interval_seconds: int
    unclean_leader_election_interval_ms: int
    num_partitions: int
    default_replication_factor: int
    topic: str | Iterable[str]
    authorizer: str
    super_users: str | Iterable[str]
    allow_everyone_if_no_acl_found: bool
    behaviour: str
    encoding: str
    guards: str | Iterable[str]
    escalate: bool
    static_configs: bool
    overlay: str | PathLike[str]
    config_validation: str | bool
    config_constraints: str | PathLike[str]


class NodeOptions(SharedOptions, total=False):
    """The options of one node, which ``mock-controller --help`` describes."""

    node_id: int | str
    release: str
    roles: str | Iterable[str]


class MockOptions(ServerOptions, NodeOptions, total=False):
    """The options of `mockcontroller.running`, which ``mock-controller --help`` describes."""

    data_dir: str | PathLike[str]
    from_: str | PathLike[str]
    from_controller: str
    command_config: str | PathLike[str]
    connect_to: str | Iterable[str]
    expect_cluster_id: str
    schemas: str | PathLike[str]
    metadata_log_segment_bytes: int
    metadata_log_max_record_bytes_between_snapshots: int
    metadata_log_max_snapshot_interval_ms: int
    metadata_max_retention_bytes: int


class ClusterOptions(ServerOptions, SharedOptions, total=False):
    """The options of `mockcontroller.running_cluster`, which ``mock-controller --help`` describes."""

    nodes: str | Iterable[str]
    from_: str | PathLike[str]


class AnyOptions(MockOptions, total=False):
    """The options of a mock with one or several nodes, which ``mock-controller --help`` describes."""

    nodes: str | Iterable[str]
