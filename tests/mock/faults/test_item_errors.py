"""The effect of an injected error on the items of a batched request. ``item`` selects those that fail."""

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.mock.faults.json_requests import count_partitions, run_two_brokers, send_request

PREFERRED_ELECTION = 0


@pytest.fixture
async def cluster():
    """The nodes 3000 and 3001, with the topics a (3 partitions) and b (1). Requests go to node 3000."""
    async with run_two_brokers() as running_cluster:
        yield running_cluster


async def test_a_failed_item_changes_nothing(cluster):
    cluster.fault('DeleteTopics item=a error=POLICY_VIOLATION message="not that one"')
    # A request without that item must not use up the fault.
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["other"], timeoutMs=1000)
    response = await send_request(cluster, "DeleteTopics", version=5, topicNames=["a", "b"], timeoutMs=1000)
    results = [(result.name, result.error_code, result.error_message) for result in response.responses]
    assert results == [("a", ErrorCode.POLICY_VIOLATION, "not that one"), ("b", ErrorCode.NONE, None)]
    assert await count_partitions(cluster) == {"a": 3}


async def test_one_partition_fails_below_a_top_level_error_code(cluster):
    cluster.fault("ElectLeaders", item={"topic": "a", "partitions": [1]}, error="POLICY_VIOLATION")
    topics = [{"topic": "a", "partitions": [0, 1, 2]}]
    response = await send_request(
        cluster, "ElectLeaders", version=2, electionType=PREFERRED_ELECTION, topicPartitions=topics, timeoutMs=1000
    )
    [topic] = response.replica_election_results
    assert response.error_code == ErrorCode.NONE
    codes = {result.partition_id: result.error_code for result in topic.partition_result}
    assert codes == {0: ErrorCode.ELECTION_NOT_NEEDED, 1: ErrorCode.POLICY_VIOLATION, 2: ErrorCode.ELECTION_NOT_NEEDED}


async def test_results_without_names_keep_their_positions(cluster):
    """The cluster has no authorizer, so the ACLs that reach the handler get SECURITY_DISABLED."""
    cluster.fault("CreateAcls", item="second", error="POLICY_VIOLATION")
    acl = {
        "resourceType": AclResourceType.TOPIC.value,
        "resourcePatternType": PatternType.LITERAL.value,
        "principal": "User:a",
        "host": "*",
        "operation": AclOperation.READ.value,
        "permissionType": AclPermission.ALLOW.value,
    }
    creations = [{**acl, "resourceName": name} for name in ("first", "second", "third")]
    response = await send_request(cluster, "CreateAcls", version=3, creations=creations)
    assert [result.error_code for result in response.results] == [
        ErrorCode.SECURITY_DISABLED,
        ErrorCode.POLICY_VIOLATION,
        ErrorCode.SECURITY_DISABLED,
    ]


async def test_failing_the_only_item_does_not_describe_all_items(cluster):
    cluster.fault("DescribeTopicPartitions", item="a", error="POLICY_VIOLATION")
    fields = {"topics": [{"name": "a"}], "responsePartitionLimit": 10, "cursor": None}
    response = await send_request(cluster, "DescribeTopicPartitions", version=0, **fields)
    assert [(topic.name, topic.error_code) for topic in response.topics] == [("a", ErrorCode.POLICY_VIOLATION)]


async def test_failing_the_only_topic_leaves_no_cursor_to_others(cluster):
    cluster.fault("DescribeTopicPartitions item=b error=TOPIC_AUTHORIZATION_FAILED")
    fields = {"topics": [{"name": "b"}], "responsePartitionLimit": 1, "cursor": None}
    response = await send_request(cluster, "DescribeTopicPartitions", version=0, **fields)
    assert [topic.error_code for topic in response.topics] == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]
    assert response.next_cursor is None


async def test_an_injected_error_gives_null_quotas_and_is_repeated_for_each_user(cluster):
    cluster.fault("error=CLUSTER_AUTHORIZATION_FAILED times=2")
    quotas = await send_request(cluster, "DescribeClientQuotas", version=1, components=[], strict=False)
    credentials = await send_request(cluster, "DescribeUserScramCredentials", version=0, users=[{"name": "alice"}])
    assert quotas.entries is None
    assert [result.error_code for result in credentials.results] == [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]


def test_item_without_an_error_is_rejected():
    with pytest.raises(OptionError, match="item requires error"), running(fault="Metadata item=a delay=1"):
        pytest.fail("the mock started")
