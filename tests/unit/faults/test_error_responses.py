"""Where an injected error goes in its response, at a proxied broker and at the mock's own listeners."""

import pytest

from kafkaproto import SchemaSet, messages
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import arunning_cluster
from mockcontroller.exchange.errors import error_response
from mockcontroller.faults.error_responses import InjectedErrorBuilder, can_deliver_error
from mockcontroller.faults.item_errors import ItemErrors
from mockcontroller.options.api_versions import list_api_versions
from tests.unit.controller.large_messages import build_large_message
from tests.unit.faults.raw_exchange import exchange

CODEC = SchemaSet.bundled()


def build_request(key, version, **values):
    """Build a request with two items in each array, named a0 and a1 or numbered 0 and 1.

    Nested arrays have two items in the first item, and one in the second. ``values`` override fields by name.
    """
    factories = {name: lambda *_, value=value: value for name, value in values.items()}
    body = build_large_message(CODEC, CODEC.request(key), version, size=2, factories=factories, nested=True)
    return CODEC.decode_request(CODEC.encode_request(body, version))


def inject(request, error, *, proxied=True):
    return InjectedErrorBuilder(CODEC, request, ErrorCode[error], "text", proxied=proxied).build()


def locate_errors(json_value, path=""):
    """Return the paths of the error codes that are set in a JSON form."""
    if isinstance(json_value, list):
        return {error_path for element in json_value for error_path in locate_errors(element, path)}
    if isinstance(json_value, dict):
        return {
            error_path for name, value in json_value.items() for error_path in locate_errors(value, f"{path}.{name}")
        }
    if path.lower().endswith("errorcode") and json_value != ErrorCode.NONE:
        return {path.removeprefix(".")}
    return set()


@pytest.mark.parametrize(
    ("key", "version", "error", "paths"),
    [
        (ApiKey.FETCH, 17, "OFFSET_OUT_OF_RANGE", "responses.partitions.errorCode"),
        (ApiKey.FETCH, 17, "FETCH_SESSION_ID_NOT_FOUND", "errorCode"),
        (ApiKey.FETCH, 17, "UNKNOWN_SERVER_ERROR", "errorCode responses.partitions.errorCode"),
        (ApiKey.METADATA, 13, "LEADER_NOT_AVAILABLE", "topics.errorCode"),
        (ApiKey.METADATA, 13, "REBOOTSTRAP_REQUIRED", "errorCode"),
        (ApiKey.OFFSET_FETCH, 9, "UNSTABLE_OFFSET_COMMIT", "groups.topics.partitions.errorCode"),
        (ApiKey.OFFSET_FETCH, 9, "NOT_COORDINATOR", "groups.errorCode"),
        (ApiKey.LEAVE_GROUP, 5, "UNKNOWN_MEMBER_ID", "members.errorCode"),
        (ApiKey.LEAVE_GROUP, 2, "UNKNOWN_MEMBER_ID", "errorCode"),
        (ApiKey.CONSUMER_GROUP_HEARTBEAT, 1, "TOPIC_AUTHORIZATION_FAILED", "errorCode"),
        (ApiKey.SHARE_FETCH, 1, "SHARE_SESSION_NOT_FOUND", "errorCode"),
        (ApiKey.SHARE_FETCH, 1, "INVALID_RECORD_STATE", "responses.partitions.acknowledgeErrorCode"),
        (ApiKey.SHARE_ACKNOWLEDGE, 1, "INVALID_RECORD_STATE", "responses.partitions.errorCode"),
    ],
)
def test_a_proxied_error_is_where_clients_act_on_it(key, version, error, paths):
    """``paths`` lists, separated by spaces, the response fields that must hold the error."""
    response = inject(build_request(key, version), error)
    assert locate_errors(CODEC.to_json(response, version)) == set(paths.split())


@pytest.mark.parametrize("error", ["NOT_LEADER_OR_FOLLOWER", "INVALID_RECORD_STATE", "UNKNOWN_MEMBER_ID"])
def test_the_mocks_listeners_have_the_error_wherever_a_handler_would(error):
    facts = release_facts(RELEASES[-1])
    apis = {**list_api_versions(facts), **list_api_versions(facts, listener="broker")}
    for key, (lowest, highest) in apis.items():
        for version in range(lowest, highest + 1):
            request = build_request(key, version)
            plain = CODEC.to_json(error_response(CODEC, request, ErrorCode[error]), version)
            injected = CODEC.to_json(inject(request, error, proxied=False), version)
            assert locate_errors(plain) <= locate_errors(injected), f"{ApiKey(key).name} v{version}"


def test_a_fetch_has_one_result_for_each_requested_partition_and_none_for_forgotten_ones():
    response = inject(build_request(ApiKey.FETCH, version=12), "OFFSET_OUT_OF_RANGE")
    first_topic, second_topic = response.responses
    assert [partition.partition_index for partition in first_topic.partitions] == [0, 1]
    assert [partition.partition_index for partition in second_topic.partitions] == [0]


def test_a_partition_error_is_at_the_group_if_the_request_names_no_partition():
    response = inject(build_request(ApiKey.OFFSET_FETCH, version=9, topics=None), "UNSTABLE_OFFSET_COMMIT")
    assert locate_errors(CODEC.to_json(response, version=9)) == {"groups.errorCode"}


def test_the_other_topics_of_a_group_are_handled():
    pattern = {"groupId": "a0", "topics": [{"name": "a1"}]}
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    errors = ItemErrors(CODEC, build_request(ApiKey.OFFSET_FETCH, version=9), pattern, code, "text", proxied=True)
    # A response with another error stands in for the broker's response to the remaining topics.
    handled = inject(errors.remainder, "UNSTABLE_OFFSET_COMMIT")
    group, _ = errors.merge(handled).groups
    codes = {topic.name: topic.partitions[0].error_code for topic in group.topics}
    assert codes == {"a0": ErrorCode.UNSTABLE_OFFSET_COMMIT, "a1": code}


def test_a_failed_share_partition_stays_in_the_session_without_its_acknowledgements():
    request = build_request(ApiKey.SHARE_FETCH, version=1, max_records=500)
    pattern = {"partitions": [{"partitionIndex": 1}]}
    code = ErrorCode.NOT_LEADER_OR_FOLLOWER
    errors = ItemErrors(CODEC, request, pattern, code, "text", proxied=True)
    forwarded = errors.remainder.body
    assert [len(partition.acknowledgement_batches) for partition in forwarded.topics[0].partitions] == [2, 0]
    assert forwarded.max_records == 0
    assert forwarded.max_wait_ms == 0

    # A response with another error stands in for the broker's. The injected error replaces it at partition 1.
    merged = errors.merge(inject(errors.remainder, "CORRUPT_MESSAGE"))
    results = [(result.error_code, result.acknowledge_error_code) for result in merged.responses[0].partitions]
    assert results == [(ErrorCode.CORRUPT_MESSAGE,) * 2, (code, code)]


async def test_an_error_without_a_place_is_only_a_warning_at_the_mocks_listeners(caplog):
    async with arunning_cluster(nodes="3000=4.4", broker_listen="127.0.0.1:0") as cluster:
        cluster.fault("Metadata error=LEADER_NOT_AVAILABLE")
        await exchange(cluster, messages.MetadataRequest(topics=None), version=12)
    assert "names no item that can carry LEADER_NOT_AVAILABLE" in caplog.text


def test_failed_partition_has_unknown_offsets_and_empty_records():
    response = inject(build_request(ApiKey.FETCH, version=12), "OFFSET_OUT_OF_RANGE")
    partition = response.responses[0].partitions[0]
    assert partition.high_watermark == -1
    assert partition.records == b""


def test_nested_struct_of_a_failed_partition_names_no_leader():
    response = inject(build_request(ApiKey.SHARE_FETCH, version=1), "NOT_LEADER_OR_FOLLOWER")
    assert response.responses[0].partitions[0].current_leader.leader_id == -1


@pytest.mark.parametrize(("version", "protocol_name"), [(6, ""), (7, None)])
def test_failed_join_has_a_null_protocol_in_the_versions_that_allow_it(version, protocol_name):
    response = inject(build_request(ApiKey.JOIN_GROUP, version), "NOT_COORDINATOR")
    assert response.protocol_name == protocol_name


def test_results_skip_the_directories_around_the_requested_topics():
    request = build_request(ApiKey.ALTER_REPLICA_LOG_DIRS, version=2)
    requested_names = [topic.name for directory in request.body.dirs for topic in directory.topics]
    response = inject(request, "KAFKA_STORAGE_ERROR")
    assert [topic.topic_name for topic in response.results] == requested_names


def test_topic_can_carry_an_error_without_listing_partitions():
    assert can_deliver_error(CODEC, build_request(ApiKey.METADATA, version=12), ErrorCode.LEADER_NOT_AVAILABLE)


def test_topic_whose_partitions_all_fail_is_not_forwarded():
    pattern = {"topic": "a0", "partitions": [{"partition": 0}, {"partition": 1}]}
    errors = ItemErrors(CODEC, build_request(ApiKey.FETCH, version=12), pattern, ErrorCode.OFFSET_OUT_OF_RANGE, "text")
    assert [topic.topic for topic in errors.remainder.body.topics] == ["a1"]
