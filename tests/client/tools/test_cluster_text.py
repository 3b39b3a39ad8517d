"""Tests that ``kafka-cluster`` formats its output exactly as Kafka 4.4.0's tool does."""

from __future__ import annotations

import re
from collections.abc import Mapping

from kafkaproto.client import Address, ApiRange, Node, NodeApiVersions, NodeUnreachableError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.kafka.cluster_text import api_versions_lines, endpoints_table
from tests.support.releases import get_versions


def test_controller_table_has_no_state_column() -> None:
    nodes = [Node(id=3000, host="127.0.0.1", port=45503), Node(id=-1, host="a", port=1)]
    assert list(endpoints_table(nodes, controllers=True)) == [
        "ID         HOST      PORT       RACK       ENDPOINT_TYPE  ",
        "3000       127.0.0.1 45503      null       controller     ",
        "-1         a         1          null       controller     ",
    ]


def test_broker_table_shows_rack_and_state() -> None:
    """Columns of hosts and racks follow the longest value, even below the width of their header."""
    nodes = [
        Node(id=1, host="abc", port=9092, rack="r", is_fenced=False),
        Node(id=2, host="b", port=9092, rack=None, is_fenced=True),
    ]
    assert list(endpoints_table(nodes, controllers=False)) == [
        "ID         HOST PORT       RACK STATE      ENDPOINT_TYPE  ",
        "1          abc 9092       r unfenced   broker         ",
        "2          b   9092       null fenced     broker         ",
    ]


def test_empty_table_has_a_wide_host_column() -> None:
    """Kafka's tool uses a width of 100 if there is no host to measure."""
    (header,) = endpoints_table([], controllers=True)
    assert header == f"ID         {'HOST':<100} PORT       RACK       ENDPOINT_TYPE  "


def format_api_versions(apis: Mapping[int, tuple[int, int]]) -> list[str]:
    """Format the report of a node that supports these APIs, each from its lowest to its highest version."""
    versions = NodeApiVersions(
        apis={key: ApiRange(*version_range) for key, version_range in apis.items()},
        supported_features={},
        finalized_features={},
        finalized_features_epoch=-1,
    )
    return list(api_versions_lines(Node(id=1, host="h", port=9, rack="r", is_fenced=True), versions))


def list_api_keys(lines: list[str]) -> list[int]:
    """Return the key of each ``Name(key): versions`` line."""
    return [int(key) for key in re.findall(r"\((\d+)\):", "\n".join(lines))]


def test_api_versions_are_listed_by_key_with_their_usable_version() -> None:
    """The usable version is the highest that both the node and the newest release support."""
    known_apis = {
        ApiKey.UNREGISTER_CONTROLLER: (0, 0),
        ApiKey.API_VERSIONS: (0, 9),
        ApiKey.INIT_PRODUCER_ID: (0, 6),
        ApiKey.METADATA: (98, 99),
        ApiKey.PRODUCE: (0, 2),
        ApiKey.VOTE: (0, 2),
    }
    unknown_apis = {200: (1, 2), 201: (3, 3)}

    lines = format_api_versions(known_apis | unknown_apis)

    assert lines[0] == "h:9 (id: 1 rack: r isFenced: true) -> ("
    assert lines[-1] == ")"
    for line in (
        "\tProduce(0): 0 to 2 [unusable: node too old],",
        "\tFetch(1): UNSUPPORTED,",
        "\tMetadata(3): 98 to 99 [unusable: node too new],",
        f"\tApiVersions(18): 0 to 9 [usable: {get_versions('ApiVersionsRequest').highest}],",
        "\tInitProducerId(22): 0 to 6 [usable: 6],",
        "\tVote(52): 0 to 2 [usable: 2],",
        "\tUnregisterController(94): 0 [usable: 0],",
        "\tUNKNOWN(200): 1 to 2,",
        "\tUNKNOWN(201): 3",
    ):
        assert line in lines
    assert lines[-2] == "\tUNKNOWN(201): 3"
    keys = list_api_keys(lines)
    assert keys == sorted(keys)


def test_controller_only_and_removed_apis_are_not_listed_as_unsupported() -> None:
    keys = list_api_keys(format_api_versions({ApiKey.VOTE: (0, 2)}))
    assert ApiKey.FETCH in keys
    controller_only = {
        ApiKey.BEGIN_QUORUM_EPOCH,
        ApiKey.END_QUORUM_EPOCH,
        ApiKey.ALTER_PARTITION,
        ApiKey.ENVELOPE,
        ApiKey.BROKER_REGISTRATION,
        ApiKey.CONTROLLER_REGISTRATION,
    }
    removed = {ApiKey.LEADER_AND_ISR, ApiKey.STOP_REPLICA, ApiKey.UPDATE_METADATA, ApiKey.CONTROLLED_SHUTDOWN}
    assert controller_only.isdisjoint(keys)
    assert removed.isdisjoint(keys)


def test_unreachable_node_takes_one_line() -> None:
    error = NodeUnreachableError(Address("h", 9), "line\nbreak\x1b[31m")
    (line,) = api_versions_lines(Node(id=1, host="h", port=9), error)
    assert line == "h:9 (id: 1 rack: null isFenced: false) -> ERROR: can't reach h:9: line break [31m"
