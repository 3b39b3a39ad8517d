"""The types of the options, written by ``make generate`` from ``table.py``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TypedDict


class ServerOptions(TypedDict, total=False):
    """Where a mock listens, and what it puts up with.  ``docs/options.md`` says what each does."""

    listen: str
    advertise: str
    broker_listen: str
    broker_advertise: str
    real_brokers: int
    proxy_brokers: bool
    real_broker_property: str | Iterable[str]
    config: str | PathLike[str]
    override: str | Iterable[str]
    tls: str
    tls_dir: str | PathLike[str]
    sasl_user: str | Iterable[str]
    scenario: str
    killed: str | Iterable[int]
    fault: str | Mapping[str, object] | Iterable[str | Mapping[str, object]]
    max_frame_bytes: int
    max_connections: int
    idle_timeout_ms: int
    seed: int


class SharedOptions(TypedDict, total=False):
    """What the nodes of a cluster have in common.  ``docs/options.md`` says what each does."""

    broker_rack: str
    api_versions: str | Iterable[str]
    cluster_id: str
    metadata_version: int | str
    register: str | Iterable[str]
    quorum: str
    voters: str | Iterable[int]
    absent_voters: str
    static_voters: str | Iterable[int]
    controller_quorum_fetch_timeout_ms: int
    broker_session_timeout_ms: int
    auto_leader_rebalance_enable: bool
    leader_imbalance_check_interval_seconds: int
    unclean_leader_election_interval_ms: int
    num_partitions: int
    default_replication_factor: int
    encoding: str
    guards: str | Iterable[str]
    escalate: bool
    authorizer: str
    super_users: str | Iterable[str]
    allow_everyone_if_no_acl_found: bool
    static_configs: bool
    overlay: str | PathLike[str]
    config_validation: str | bool
    config_constraints: str | PathLike[str]
    topic: str | Iterable[str]


class NodeOptions(SharedOptions, total=False):
    """What makes one node.  ``docs/options.md`` says what each does."""

    node_id: int | str
    release: str
    behaviour: str


class MockOptions(ServerOptions, NodeOptions, total=False):
    """What `mockcontroller.running` takes.  ``docs/options.md`` says what each does."""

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
    """What `mockcontroller.running_cluster` takes.  ``docs/options.md`` says what each does."""

    nodes: str | Iterable[str]
    from_: str | PathLike[str]


class AnyOptions(MockOptions, total=False):
    """What a mock of one node or of several may take.  ``docs/options.md`` says what each does."""

    nodes: str | Iterable[str]
