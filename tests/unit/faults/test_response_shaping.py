"""Item errors, response edits, lagging metadata and narrowed API versions."""

from contextlib import aclosing

import pytest

from kafkaproto import messages
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster, running
from mockcontroller.embedded.handle import FaultFailedError
from mockcontroller.options.table import OptionError
from tests.unit.faults.raw_exchange import CODEC, exchange
from tests.unit.faults.sample_requests import iter_sample_exchanges

DESCRIBE_BROKERS = {"includeClusterAuthorizedOperations": False, "endpointType": 1, "includeFencedBrokers": False}
OK = ErrorCode.NONE.value
NOT_LEADER = ErrorCode.NOT_LEADER_OR_FOLLOWER.value


@pytest.fixture
async def cluster():
    """Two nodes, and the topics a (3 partitions) and b (1). Requests go to node 3000, whose versions are narrowed."""
    nodes = "3000=4.4/api-versions=Metadata=4-8+DescribeAcls=none,3001=4.4"
    async with arunning_cluster(nodes=nodes, broker_listen="127.0.0.1:0", topic=["a:3", "b"]) as running_cluster:
        yield running_cluster


async def send_request(cluster, api, version, **json_fields):
    body = CODEC.from_json(f"{api}Request", version, json_fields)
    return CODEC.decode_response(await exchange(cluster, body, version), body.schema().api_key, version).body


async def list_topics(cluster):
    response = await send_request(cluster, "Metadata", version=4, topics=None, allowAutoTopicCreation=False)
    return {topic.name: len(topic.partitions) for topic in response.topics}


async def test_a_failed_item_changes_nothing(cluster):
    cluster.fault('DeleteTopics item=a error=POLICY_VIOLATION message="not that one"')
    # A request without that item must not use up the fault.
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["other"], timeoutMs=1000)
    response = await send_request(cluster, "DeleteTopics", version=5, topicNames=["a", "b"], timeoutMs=1000)
    results = [(result.name, result.error_code, result.error_message) for result in response.responses]
    assert results == [("a", ErrorCode.POLICY_VIOLATION, "not that one"), ("b", ErrorCode.NONE, None)]
    assert await list_topics(cluster) == {"a": 3}


async def test_one_partition_fails_below_a_top_level_error_code(cluster):
    cluster.fault("ElectLeaders", item={"topic": "a", "partitions": [1]}, error="POLICY_VIOLATION")
    topics = [{"topic": "a", "partitions": [0, 1, 2]}]
    response = await send_request(
        cluster, "ElectLeaders", version=2, electionType=0, topicPartitions=topics, timeoutMs=1000
    )
    [topic] = response.replica_election_results
    assert response.error_code == ErrorCode.NONE
    codes = {result.partition_id: result.error_code for result in topic.partition_result}
    assert codes == {0: ErrorCode.ELECTION_NOT_NEEDED, 1: ErrorCode.POLICY_VIOLATION, 2: ErrorCode.ELECTION_NOT_NEEDED}


async def test_results_without_names_keep_their_positions(cluster):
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


@pytest.mark.parametrize(
    "edit",
    [
        lambda response: response.topics[0].partitions.clear(),
        {"errorCode": 1, "topics": {"where": {"name": "a"}, "partitions": []}},
    ],
)
async def test_an_edit_affects_only_its_own_response(cluster, edit):
    cluster.fault("Metadata", edit=edit)
    assert await list_topics(cluster) == {"a": 0, "b": 1}
    assert await list_topics(cluster) == {"a": 3, "b": 1}


@pytest.mark.parametrize(
    ("edit", "reason"),
    [
        ({"brokers": [{"brokerId": 1, "host": "h", "port": 1, "rack": None}]}, "isFenced"),
        (lambda response: setattr(response, "controller_id", 2**40), "controller_id"),
        (lambda response: 1 / 0, "ZeroDivisionError"),
    ],
)
async def test_a_failing_edit_is_reported(cluster, edit, reason, caplog):
    cluster.fault("DescribeCluster", edit=edit)
    response = await send_request(cluster, "DescribeCluster", version=2, **DESCRIBE_BROKERS)
    assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
    assert reason in response.error_message
    assert reason in caplog.text
    with pytest.raises(FaultFailedError, match=reason):
        cluster.check_faults()


async def trigger_and_remove_failing_edit(cluster, *, optional):
    fault = cluster.fault("DescribeCluster", edit=lambda response: 1 / 0, optional=optional)
    await send_request(cluster, "DescribeCluster", version=2, **DESCRIBE_BROKERS)
    fault.remove()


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


@pytest.mark.parametrize(
    ("fault", "codes"),
    [
        ({"item": "a", "error": NOT_LEADER}, {"a": [NOT_LEADER, NOT_LEADER], "b": [OK]}),
        (
            {"item": {"topic": "a", "partitions": [{"partition": 1}]}, "error": NOT_LEADER},
            {"a": [OK, NOT_LEADER], "b": [OK]},
        ),
        (
            {"edit": {"responses": {"where": {"topic": "b"}, "partitions": {"errorCode": NOT_LEADER}}}},
            {"a": [OK, OK], "b": [NOT_LEADER]},
        ),
        ({"where": {"topics": [{"topic": "b"}]}, "delay": 0.001}, {"a": [OK, OK], "b": [OK]}),
    ],
    ids=["topic item", "partition item", "edit", "request pattern"],
)
async def test_the_name_of_a_topic_matches_its_id(cluster, fault, codes):
    """Fetch version 13 has only topic ids. ``codes`` has the expected error of each fetched partition."""
    names = dict(cluster.cluster.state.committed.topics)
    topics = []
    for topic_id, name in names.items():
        partitions = [FetchPartition(partition=index) for index in range(len(codes[name]))]
        topics.append(FetchTopic(topic_id=topic_id, partitions=partitions))
    cluster.fault("Fetch", **fault)

    frame = await exchange(cluster, messages.FetchRequest(topics=topics), version=13)

    actual_codes = {}
    for topic in CODEC.decode_response(frame, ApiKey.FETCH, version=13).body.responses:
        actual_codes[names[topic.topic_id]] = [partition.error_code for partition in topic.partitions]
    assert actual_codes == codes


async def test_only_the_named_node_lags_until_it_is_released(cluster):
    cluster.fault("lag node=3001 optional")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["b"], timeoutMs=1000)
    lag = cluster.fault("lag node=3000")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["a"], timeoutMs=1000)
    assert await list_topics(cluster) == {"a": 3}
    lag.release()
    assert await list_topics(cluster) == {}


async def test_an_edit_applies_once_to_lagging_metadata(cluster):
    cluster.fault("lag node=3000")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["a"], timeoutMs=1000)
    cluster.fault("Metadata", edit={"topics": {"where": {"name": "a"}, "name": "edited"}})
    assert await list_topics(cluster) == {"edited": 3, "b": 1}
    assert await list_topics(cluster) == {"a": 3, "b": 1}


async def test_narrowed_versions_are_advertised_and_enforced(cluster):
    response = await send_request(cluster, "ApiVersions", version=0)
    ranges = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
    assert ranges[ApiKey.METADATA] == (4, 8)
    assert ApiKey.DESCRIBE_ACLS not in ranges
    assert await exchange(cluster, messages.MetadataRequest(), version=9) == b""
    assert await exchange(cluster, messages.DescribeAclsRequest(), version=3) == b""


async def test_unsupported_version_uses_version_0(cluster):
    cluster.fault("ApiVersions error=UNSUPPORTED_VERSION")
    response = await exchange(cluster, messages.ApiVersionsRequest(), version=3)
    # The length, the correlation id, the error, and one range: ApiVersions 0 to 5.
    assert response == bytes.fromhex("00000010 00000000 0023 00000001 0012 0000 0005")


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"fault": "Metadata item=a delay=1"}, "item requires error"),
        ({"fault": "lag error=1"}, "error: has no effect with lag"),
        ({"fault": 'edit={"a": 1}'}, "edit requires an API"),
        ({"fault": 'Metadata edit={"topics": {"nmae": ""}}'}, "MetadataResponseTopic has no field 'nmae'.*name"),
        ({"fault": 'Metadata edit={"controllerId": "5"}'}, "controllerId"),
        ({"fault": 'Metadata edit={"controllerId": 4294967296}'}, "controllerId"),
        ({"fault": 'Metadata edit={"topics": 5}'}, "topics"),
        ({"fault": 'Metadata edit={"controllerId": {}}'}, "controllerId"),
        ({"fault": 'Metadata edit={"errorCode": 1.5}'}, "errorCode"),
        ({"fault": 'Metadata edit={"topics": {"errorCode": "LEADER_NOT_AVAILBLE"}}'}, "unknown error.*AVAILABLE"),
        ({"fault": 'Metadata edit={"topics": {"where": {"name": 5}, "errorCode": 3}}'}, "name"),
        ({"fault": 'Metadata edit={"brokers": [{"nodeId": 1}]}'}, "host"),
        ({"fault": 'Metadata edit={"brokers": {"host": null}}'}, "host"),
        ({"api_versions": "Metdata=1"}, "unknown API.*Metadata"),
        ({"api_versions": "Metadata=20-30"}, "no version remains; this node supports 0-13"),
        ({"api_versions": "Metadata"}, "expected API=MIN-MAX"),
    ],
)
def test_invalid_fault_or_version_option_reports_reason(options, reason):
    with pytest.raises(OptionError, match=reason), running(**options):
        pass


async def test_an_edit_that_changes_nothing_logs_a_warning(cluster, caplog):
    cluster.fault(
        "Metadata", edit={"topics": {"where": {"name": "missing"}, "errorCode": ErrorCode.LEADER_NOT_AVAILABLE.value}}
    )
    await list_topics(cluster)
    assert "changed nothing" in caplog.text


async def test_failing_the_only_topic_leaves_no_cursor_to_others(cluster):
    cluster.fault("DescribeTopicPartitions item=b error=TOPIC_AUTHORIZATION_FAILED")
    fields = {"topics": [{"name": "b"}], "responsePartitionLimit": 1, "cursor": None}
    response = await send_request(cluster, "DescribeTopicPartitions", version=0, **fields)
    assert [topic.error_code for topic in response.topics] == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]
    assert response.next_cursor is None


async def test_an_injected_error_leaves_quota_and_credential_results_empty(cluster):
    cluster.fault("error=CLUSTER_AUTHORIZATION_FAILED times=2")
    quotas = await send_request(cluster, "DescribeClientQuotas", version=1, components=[], strict=False)
    credentials = await send_request(cluster, "DescribeUserScramCredentials", version=0, users=[{"name": "alice"}])
    assert quotas.entries == []
    assert credentials.results == []


async def test_pattern_of_an_edit_may_omit_fields_of_array_elements(cluster):
    has_third_partition = {"partitions": [{"partitionIndex": 2}]}
    cluster.fault("Metadata", edit={"topics": {"where": has_third_partition, "name": "edited"}})
    assert await list_topics(cluster) == {"edited": 3, "b": 1}
