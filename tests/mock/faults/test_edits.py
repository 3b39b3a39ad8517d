"""The fault action ``edit`` changes a response, with a function or with JSON fields."""

from contextlib import aclosing

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from mockcontroller.embedded.handle import FaultFailedError
from tests.mock.faults.json_requests import count_partitions, run_two_brokers, send_request
from tests.mock.faults.raw_exchange import CODEC
from tests.mock.faults.sample_requests import iter_sample_exchanges

DESCRIBE_BROKERS = {
    "includeClusterAuthorizedOperations": False,
    "endpointType": BROKER_ENDPOINTS,
    "includeFencedBrokers": False,
}


@pytest.fixture
async def cluster():
    """The nodes 3000 and 3001, with the topics a (3 partitions) and b (1). Requests go to node 3000."""
    async with run_two_brokers() as running_cluster:
        yield running_cluster


async def trigger_and_remove_failing_edit(cluster, *, optional):
    fault = cluster.fault("DescribeCluster", edit=lambda response: 1 / 0, optional=optional)
    await send_request(cluster, "DescribeCluster", version=2, **DESCRIBE_BROKERS)
    fault.remove()


@pytest.mark.parametrize(
    "edit",
    [
        lambda response: response.topics[0].partitions.clear(),
        {"errorCode": ErrorCode.OFFSET_OUT_OF_RANGE.value, "topics": {"where": {"name": "a"}, "partitions": []}},
    ],
    ids=["function", "JSON with a field that this version lacks"],
)
async def test_an_edit_affects_only_its_own_response(cluster, edit):
    cluster.fault("Metadata", edit=edit)
    assert await count_partitions(cluster) == {"a": 0, "b": 1}
    assert await count_partitions(cluster) == {"a": 3, "b": 1}


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        ({"brokers": [{"brokerId": 1, "host": "h", "port": 1, "rack": None}]}, "isFenced"),
        (lambda response: setattr(response, "controller_id", 2**40), "controller_id"),
        (lambda response: 1 / 0, "ZeroDivisionError"),
    ],
    ids=["missing field", "value beyond int32", "function raises"],
)
async def test_a_failing_edit_is_reported(cluster, edit, reason, caplog):
    cluster.fault("DescribeCluster", edit=edit)
    response = await send_request(cluster, "DescribeCluster", version=2, **DESCRIBE_BROKERS)
    assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
    assert reason in response.error_message
    assert reason in caplog.text
    with pytest.raises(FaultFailedError, match=reason):
        cluster.check_faults()


async def test_a_failed_optional_edit_is_not_reported(cluster):
    await trigger_and_remove_failing_edit(cluster, optional=True)
    cluster.check_faults()


async def test_a_failed_edit_is_reported_after_its_removal(cluster):
    await trigger_and_remove_failing_edit(cluster, optional=False)
    with pytest.raises(FaultFailedError, match="ZeroDivisionError"):
        cluster.check_faults()


async def test_an_edit_accepts_error_names(cluster):
    cluster.fault("Metadata", edit={"topics": {"where": {"errorCode": "NONE"}, "errorCode": "LEADER_NOT_AVAILABLE"}})
    response = await send_request(cluster, "Metadata", version=4, topics=None, allowAutoTopicCreation=False)
    assert [topic.error_code for topic in response.topics] == [
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.LEADER_NOT_AVAILABLE,
    ]


async def test_every_real_response_is_a_valid_edit(cluster):
    async with aclosing(iter_sample_exchanges(cluster)) as exchanges:
        samples = [sample async for sample in exchanges if sample.response]
    assert samples
    for sample in samples:
        json_fields = CODEC.to_json(sample.decode(sample.response), sample.version)
        assert cluster.fault(sample.key, edit=json_fields, optional=True).hits == 0


async def test_an_edit_that_changes_nothing_logs_a_warning(cluster, caplog):
    cluster.fault(
        "Metadata", edit={"topics": {"where": {"name": "missing"}, "errorCode": ErrorCode.LEADER_NOT_AVAILABLE.value}}
    )
    await count_partitions(cluster)
    assert "changed nothing" in caplog.text


async def test_pattern_of_an_edit_may_omit_fields_of_array_elements(cluster):
    has_third_partition = {"partitions": [{"partitionIndex": 2}]}
    cluster.fault("Metadata", edit={"topics": {"where": has_third_partition, "name": "edited"}})
    assert await count_partitions(cluster) == {"edited": 3, "b": 1}


def test_edit_without_an_api_is_rejected():
    with pytest.raises(OptionError, match="edit requires an API"), running(fault='edit={"a": 1}'):
        pytest.fail("the mock started")


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        pytest.param('{"topics": {"nmae": ""}}', "MetadataResponseTopic has no field 'nmae'.*name", id="unknown field"),
        pytest.param('{"controllerId": "5"}', "controllerId", id="string for an integer"),
        pytest.param('{"controllerId": 4294967296}', "controllerId", id="value beyond int32"),
        pytest.param('{"topics": 5}', "topics", id="integer for an array"),
        pytest.param('{"controllerId": {}}', "controllerId", id="object for an integer"),
        pytest.param('{"errorCode": 1.5}', "errorCode", id="fraction for an integer"),
        pytest.param(
            '{"topics": {"errorCode": "LEADER_NOT_AVAILBLE"}}', "unknown error.*AVAILABLE", id="unknown error"
        ),
        pytest.param('{"topics": {"where": {"name": 5}, "errorCode": 3}}', "name", id="invalid type in a pattern"),
        pytest.param('{"brokers": [{"nodeId": 1}]}', "host", id="incomplete element"),
        pytest.param('{"brokers": {"host": null}}', "host", id="null for a required field"),
    ],
)
def test_invalid_edit_reports_reason(edit, reason):
    with pytest.raises(OptionError, match=reason), running(fault=f"Metadata edit={edit}"):
        pytest.fail("the mock started")
