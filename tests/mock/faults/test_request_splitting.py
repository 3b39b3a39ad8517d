"""`ItemErrors` fails the matching items of a request, and merges them with the response to the ``remainder``.

`build_request` puts two items in each array, named a0 and a1 or numbered 0 and 1.
"""

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.faults.item_errors import ItemErrors
from tests.mock.faults.batched_requests import build_error_response, build_request

CODEC = SchemaSet.bundled()


def test_failing_one_topic_of_a_group_keeps_the_results_of_the_others():
    pattern = {"groupId": "a0", "topics": [{"name": "a1"}]}
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    errors = ItemErrors(CODEC, build_request(ApiKey.OFFSET_FETCH, version=9), pattern, code, message="text")
    # A response with another error stands in for the broker's response to the remaining topics.
    handled = build_error_response(errors.remainder, "UNSTABLE_OFFSET_COMMIT")
    group, _ = errors.merge(handled).groups
    codes = {topic.name: topic.partitions[0].error_code for topic in group.topics}
    assert codes == {"a0": ErrorCode.UNSTABLE_OFFSET_COMMIT, "a1": code}


def test_a_failed_share_partition_stays_in_the_session_without_its_acknowledgements():
    request = build_request(ApiKey.SHARE_FETCH, version=1, max_records=500)
    pattern = {"partitions": [{"partitionIndex": 1}]}
    code = ErrorCode.NOT_LEADER_OR_FOLLOWER
    errors = ItemErrors(CODEC, request, pattern, code, message="text")
    forwarded = errors.remainder.body
    intact_partition, failed_partition = forwarded.topics[0].partitions
    assert len(intact_partition.acknowledgement_batches) == 2
    assert len(failed_partition.acknowledgement_batches) == 0
    assert forwarded.max_records == 0
    assert forwarded.max_wait_ms == 0


def test_injected_error_replaces_the_brokers_result_for_a_share_partition():
    request = build_request(ApiKey.SHARE_FETCH, version=1, max_records=500)
    pattern = {"partitions": [{"partitionIndex": 1}]}
    code = ErrorCode.NOT_LEADER_OR_FOLLOWER
    errors = ItemErrors(CODEC, request, pattern, code, message="text")
    # A response with another error stands in for the broker's.
    merged = errors.merge(build_error_response(errors.remainder, "CORRUPT_MESSAGE"))
    results = [(result.error_code, result.acknowledge_error_code) for result in merged.responses[0].partitions]
    assert results == [(ErrorCode.CORRUPT_MESSAGE,) * 2, (code, code)]


def test_topic_whose_partitions_all_fail_is_not_forwarded():
    pattern = {"topic": "a0", "partitions": [{"partition": 0}, {"partition": 1}]}
    errors = ItemErrors(
        CODEC, build_request(ApiKey.FETCH, version=12), pattern, ErrorCode.OFFSET_OUT_OF_RANGE, message="text"
    )
    assert [topic.topic for topic in errors.remainder.body.topics] == ["a1"]
