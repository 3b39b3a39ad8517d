"""Tests the limit on the size of a response, with requests that multiply theirs."""

import resource
import sys

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import CreateAclsRequest, DeleteAclsRequest
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet
from mockcontroller import running, running_cluster
from tests.mock.handlers.acl_requests import STANDARD_AUTHORIZER, build_acl, build_delete_filter
from tests.mock.handlers.envelopes import build_envelope
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.controller_process import MockProcess
from tests.support.mocks.layouts import separate_roles
from tests.support.mocks.requests import build_request, create_assigned_topic, reassign, send

LIMIT = 50_000
OPTIONS = {"broker_listen": "127.0.0.1:0", **STANDARD_AUTHORIZER}
TOPIC = {"resource_type": ConfigResourceType.TOPIC, "resource_name": "t", "configuration_keys": None}
LONG_NAME = "n" * 200
PARTITIONS = list(range(10))
ACLS = CreateAclsRequest(creations=[build_acl(resource_name=f"topic-{index}") for index in range(10)])
ALL_ACLS_OFTEN = DeleteAclsRequest(filters=[build_delete_filter()] * 1000)

MULTIPLIED = {
    "configs": (build_request("DescribeConfigs", resources=[TOPIC] * 200), 4),
    "selected configs": (
        build_request("DescribeConfigs", resources=[TOPIC | {"configuration_keys": ["retention.ms"]}] * 4000),
        4,
    ),
    "offsets of groups": (build_request("OffsetFetch", groups=[{"group_id": "g", "topics": None}] * 200), 8),
    "offsets of partitions": (
        build_request(
            "OffsetFetch", groups=[{"group_id": "g", "topics": [{"name": "t", "partition_indexes": [0] * 999}]}]
        ),
        8,
    ),
    "offsets of one group": (
        build_request("OffsetFetch", group_id="g", topics=[{"name": "t", "partition_indexes": [0] * 999}]),
        7,
    ),
    "ACLs": (ALL_ACLS_OFTEN, 3),
    "producers": (build_request("DescribeProducers", topics=[{"name": LONG_NAME, "partition_indexes": [0] * 999}]), 0),
    "elections": (build_request("ElectLeaders", topic_partitions=[{"topic": LONG_NAME, "partitions": [0] * 1500}]), 2),
    "new reassignments": (
        build_request("AlterPartitionReassignments", topics=[{"name": LONG_NAME, "partitions": [{}] * 999}]),
        0,
    ),
}


def connect(address):
    return Client(int(address.rpartition(":")[2]))


def exchange(address, request, version):
    with connect(address) as client:
        return client.frame(request, version)


def fill_store(mock):
    """Create the topic ``t``, offsets of the group ``g``, and ACLs."""
    create_assigned_topic(mock.bootstrap_server, [mock.node_id], len(PARTITIONS))
    partitions = [{"partition_index": index, "committed_metadata": "m" * 100} for index in PARTITIONS]
    send(mock.bootstrap_server, "OffsetCommit", 8, group_id="g", topics=[{"name": "t", "partitions": partitions}])
    exchange(mock.bootstrap_server, ACLS, 3)


@pytest.fixture
def encoded_names(monkeypatch):
    """The names of the responses that are encoded as a whole."""
    names = []
    encode_response = SchemaSet.encode_response

    def record(self, message, version, *, correlation_id):
        names.append(message.NAME)
        return encode_response(self, message, version, correlation_id=correlation_id)

    monkeypatch.setattr(SchemaSet, "encode_response", record)
    return names


@pytest.mark.parametrize("name", MULTIPLIED)
def test_multiplied_response_closes_the_connection_before_it_is_encoded(name, encoded_names, caplog):
    request, version = MULTIPLIED[name]
    api = request.NAME.removesuffix("Request")
    with running(max_response_bytes=LIMIT, **OPTIONS) as mock, connect(mock.bootstrap_server) as other_client:
        fill_store(mock)
        with pytest.raises(ConnectionError):
            exchange(mock.bootstrap_server, request, version)
        assert other_client.send(build_request("ApiVersions"), 0).error_code == 0

    assert f"{api}Response" not in encoded_names
    (record,) = [record for record in caplog.records if "over the limit" in record.getMessage()]
    assert record.getMessage().endswith(
        f"the response to {api} is over the limit of 50000 bytes (--max-response-bytes)"
    )
    assert record.exc_info is None


@pytest.mark.extended
@pytest.mark.parametrize("name", MULTIPLIED)
def test_response_may_have_exactly_the_size_of_the_limit(name):
    def exchange_with(**options):
        with running(seed=1, **OPTIONS, **options) as mock:
            fill_store(mock)
            return exchange(mock.bootstrap_server, *MULTIPLIED[name])

    frame = exchange_with()
    size = len(frame) - LENGTH_BYTES

    assert exchange_with(max_response_bytes=size) == frame
    with pytest.raises(ConnectionError):
        exchange_with(max_response_bytes=size - 1)


def test_repeated_reassignments_close_the_connection_before_they_are_encoded(encoded_names):
    with running_cluster(nodes=separate_roles(), max_response_bytes=LIMIT) as cluster:
        broker = cluster.nodes[11].bootstrap_server
        create_assigned_topic(broker, [11])
        cluster.stop(12)
        reassign(broker, [12])
        with pytest.raises(ConnectionError):
            send(broker, "ListPartitionReassignments", 0, topics=[{"name": "t", "partition_indexes": [0] * 5000}])

    assert "ListPartitionReassignmentsResponse" not in encoded_names


@pytest.mark.extended
@pytest.mark.parametrize("fault", [(), ["DeleteAcls delay=0.001"], ["Envelope delay=0.001"]])
@pytest.mark.parametrize("is_enveloped", [False, True])
def test_forwarded_deletion_with_a_multiplied_response_deletes_nothing(fault, is_enveloped):
    with running_cluster(nodes=separate_roles(), max_response_bytes=LIMIT, fault=fault, **OPTIONS) as cluster:
        broker = cluster.nodes[11].bootstrap_server
        exchange(broker, ACLS, 3)
        arguments = (cluster.active.bootstrap, build_envelope(ALL_ACLS_OFTEN, 3), 0)
        with pytest.raises(ConnectionError):
            exchange(*(arguments if is_enveloped else (broker, ALL_ACLS_OFTEN, 3)))

        assert "RemoveAccessControlEntryRecord" not in {record.NAME for record in cluster.records}


@pytest.mark.parametrize("fault", [(), ["ApiVersions throttle_time_ms=1"]])
def test_any_other_response_over_the_limit_closes_the_connection(fault, caplog):
    with running(max_response_bytes=10, fault=fault) as mock, pytest.raises(ConnectionError):
        send(mock.bootstrap, "ApiVersions", 0)

    assert "closed: the response to ApiVersions is over the limit of 10 bytes" in caplog.text


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can limit the memory of another process")
def test_default_limit_rejects_a_response_of_700_mb_in_little_memory():
    address_space = 500 * 2**20
    with MockProcess("--topic", "t", "--broker-listen", "127.0.0.1:0") as mock:
        resource.prlimit(mock.process.pid, resource.RLIMIT_AS, (address_space, address_space))
        request = build_request("DescribeConfigs", resources=[TOPIC], include_synonyms=True)
        request.resources *= 300_000
        with pytest.raises(ConnectionError):
            exchange(mock.ready["bootstrap_server"], request, 4)

        assert send(mock.ready["bootstrap_server"], "ApiVersions", 0).error_code == 0
        mock.process.terminate()
        mock.process.wait()
        assert "the response to DescribeConfigs is over the limit of 268435456 bytes" in mock.log()
