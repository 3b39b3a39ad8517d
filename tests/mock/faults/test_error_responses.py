"""Where an injected error goes in its response.

`build_request` names two topics: the first with the partitions 0 and 1, the second with partition 0.
"""

import pytest

from kafkaproto import SchemaSet, messages
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster, running
from mockcontroller.faults.error_responses import can_deliver_error
from tests.mock.faults.batched_requests import build_error_response, build_request
from tests.mock.faults.raw_exchange import exchange
from tests.support.mocks.requests import send

CODEC = SchemaSet.bundled()
UNKNOWN = -1
"""Kafka's value for an offset or a leader that is not known."""


def locate_errors(json_value, path=""):
    """Return the paths of the error codes that are set in a JSON form."""
    error_paths = set()
    if isinstance(json_value, list):
        for element in json_value:
            error_paths |= locate_errors(element, path)
    elif isinstance(json_value, dict):
        for name, value in json_value.items():
            error_paths |= locate_errors(value, f"{path}.{name}")
    elif path.lower().endswith("errorcode") and json_value != ErrorCode.NONE:
        error_paths.add(path.removeprefix("."))
    return error_paths


@pytest.mark.parametrize(
    ("key", "version", "error", "paths"),
    [
        # An error about one topic, partition, group or member is in the result of that item.
        (ApiKey.FETCH, 17, "OFFSET_OUT_OF_RANGE", {"responses.partitions.errorCode"}),
        (ApiKey.METADATA, 13, "LEADER_NOT_AVAILABLE", {"topics.errorCode"}),
        (ApiKey.OFFSET_FETCH, 9, "UNSTABLE_OFFSET_COMMIT", {"groups.topics.partitions.errorCode"}),
        (ApiKey.OFFSET_FETCH, 9, "NOT_COORDINATOR", {"groups.errorCode"}),
        (ApiKey.LEAVE_GROUP, 5, "UNKNOWN_MEMBER_ID", {"members.errorCode"}),
        (ApiKey.SHARE_ACKNOWLEDGE, 1, "INVALID_RECORD_STATE", {"responses.partitions.errorCode"}),
        # It is at the top level if the response has no error code per item.
        (ApiKey.LEAVE_GROUP, 2, "UNKNOWN_MEMBER_ID", {"errorCode"}),
        (ApiKey.CONSUMER_GROUP_HEARTBEAT, 1, "TOPIC_AUTHORIZATION_FAILED", {"errorCode"}),
        # An error about the session or the cluster is at the top level.
        (ApiKey.FETCH, 17, "FETCH_SESSION_ID_NOT_FOUND", {"errorCode"}),
        (ApiKey.METADATA, 13, "REBOOTSTRAP_REQUIRED", {"errorCode"}),
        (ApiKey.SHARE_FETCH, 1, "SHARE_SESSION_NOT_FOUND", {"errorCode"}),
        # Fetch repeats a general error for each partition.
        (ApiKey.FETCH, 17, "UNKNOWN_SERVER_ERROR", {"errorCode", "responses.partitions.errorCode"}),
        # ShareFetch has a separate field for the error of an acknowledgement.
        (ApiKey.SHARE_FETCH, 1, "INVALID_RECORD_STATE", {"responses.partitions.acknowledgeErrorCode"}),
    ],
)
def test_an_error_is_where_clients_act_on_it(key, version, error, paths):
    response = build_error_response(build_request(key, version), error)
    assert locate_errors(CODEC.to_json(response, version)) == paths


@pytest.mark.parametrize("address", ["bootstrap", "bootstrap_server"])
def test_an_injected_partition_error_is_where_the_mocks_own_rejection_is(address):
    with running(broker_listen="127.0.0.1:0", topic="t") as mock:

        def reassign(replicas):
            topics = [{"name": "t", "partitions": [{"replicas": replicas}]}]
            response = send(
                getattr(mock, address), "AlterPartitionReassignments", version=0, topics=topics, timeout_ms=1000
            )
            return response.error_code, response.responses[0].partitions[0].error_code

        rejected = reassign([99])
        mock.fault("AlterPartitionReassignments error=INVALID_REPLICA_ASSIGNMENT")

        assert reassign([3000]) == rejected == (ErrorCode.NONE, ErrorCode.INVALID_REPLICA_ASSIGNMENT)


def test_a_fetch_has_one_result_for_each_requested_partition_and_none_for_forgotten_ones():
    response = build_error_response(build_request(ApiKey.FETCH, version=12), "OFFSET_OUT_OF_RANGE")
    first_topic, second_topic = response.responses
    assert [partition.partition_index for partition in first_topic.partitions] == [0, 1]
    assert [partition.partition_index for partition in second_topic.partitions] == [0]


def test_a_partition_error_is_at_the_group_if_the_request_names_no_partition():
    response = build_error_response(
        build_request(ApiKey.OFFSET_FETCH, version=9, topics=None), "UNSTABLE_OFFSET_COMMIT"
    )
    assert locate_errors(CODEC.to_json(response, version=9)) == {"groups.errorCode"}


async def test_a_topic_error_waits_for_a_request_that_names_a_topic():
    async with arunning_cluster(nodes="3000=4.4", broker_listen="127.0.0.1:0", topic="t") as cluster:
        fault = cluster.fault("Metadata error=LEADER_NOT_AVAILABLE")

        async def read_metadata(topics):
            frame = await exchange(cluster, messages.MetadataRequest(topics=topics), version=12)
            response = CODEC.decode_response(frame, ApiKey.METADATA, version=12).body
            return [broker.node_id for broker in response.brokers], [topic.error_code for topic in response.topics]

        assert await read_metadata(None) == ([3000], [ErrorCode.NONE])
        assert "named no item that can carry LEADER_NOT_AVAILABLE" in fault.warning
        assert await read_metadata([MetadataRequestTopic(name="t")]) == ([3000], [ErrorCode.LEADER_NOT_AVAILABLE])


def test_failed_partition_has_unknown_offsets_and_empty_records():
    response = build_error_response(build_request(ApiKey.FETCH, version=12), "OFFSET_OUT_OF_RANGE")
    partition = response.responses[0].partitions[0]
    assert partition.high_watermark == UNKNOWN
    assert partition.records == b""


def test_nested_struct_of_a_failed_partition_names_no_leader():
    response = build_error_response(build_request(ApiKey.SHARE_FETCH, version=1), "NOT_LEADER_OR_FOLLOWER")
    assert response.responses[0].partitions[0].current_leader.leader_id == UNKNOWN


@pytest.mark.parametrize(("version", "protocol_name"), [(6, ""), (7, None)])
def test_failed_join_has_a_null_protocol_in_the_versions_that_allow_it(version, protocol_name):
    response = build_error_response(build_request(ApiKey.JOIN_GROUP, version), "NOT_COORDINATOR")
    assert response.protocol_name == protocol_name


def test_results_skip_the_directories_around_the_requested_topics():
    request = build_request(ApiKey.ALTER_REPLICA_LOG_DIRS, version=2)
    requested_names = [topic.name for directory in request.body.dirs for topic in directory.topics]
    response = build_error_response(request, "KAFKA_STORAGE_ERROR")
    assert [topic.topic_name for topic in response.results] == requested_names


def test_topic_can_carry_an_error_without_listing_partitions():
    assert can_deliver_error(CODEC, build_request(ApiKey.METADATA, version=12), ErrorCode.LEADER_NOT_AVAILABLE)
