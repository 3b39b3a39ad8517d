"""ApiVersions, DescribeCluster and DescribeQuorum at a controller (kafka-behaviour, §3 and §4)."""

import pytest

from kafkaproto.constants import CONTROLLER_ENDPOINTS, METADATA_TOPIC, AclOperation
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    KRaftVersionRecord,
    VotersRecord,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES, release_facts
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import HOST, NOW_S, PORT, STALE_4_0, STALE_ID, dispatch_request, running_controller

# As real controllers advertise them. Metadata (3) is not among them.
API_KEYS_OF_EVERY_RELEASE = [
    1, 17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49, 50, 51, 52, 53, 54, 55, 56, 57,
    58, 59, 60, 62, 63, 64, 67, 70, 73, 80, 81, 82,
]  # fmt: skip
ADDITIONAL_API_KEYS = {"4.4": [ApiKey.UNREGISTER_CONTROLLER]}

SELF = 3000
BROKER_ENDPOINTS = 1
OPERATIONS_NOT_REQUESTED = -(2**31)
METADATA_PARTITION = TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])
WITH_ABSENT_VOTER = {"voters": [SELF, 3001], "register": ["3001=4.4@there.example:9095"]}


def deny_everything(principal, operation):
    return False


async def describe_cluster(peer, *, version=2, endpoint_type=CONTROLLER_ENDPOINTS, **fields):
    return await peer.send(
        DescribeClusterResponse, DescribeClusterRequest(endpoint_type=endpoint_type, **fields), version
    )


async def describe_quorum(peer, *, version=2, topics=(METADATA_PARTITION,)):
    return await peer.send(DescribeQuorumResponse, DescribeQuorumRequest(topics=list(topics)), version)


@pytest.mark.parametrize("release", RELEASES)
async def test_api_versions_lists_the_keys_of_the_release(release):
    expected_keys = API_KEYS_OF_EVERY_RELEASE + ADDITIONAL_API_KEYS.get(release, [])
    async with running_controller(release=release, behaviour="vanilla") as peer:
        response = await peer.api_versions()

    assert [api.api_key for api in response.api_keys] == expected_keys


@pytest.mark.parametrize("version", [0, 1, 2])
async def test_api_versions_has_no_features_below_version_3(version):
    async with running_controller() as peer:
        response = await peer.api_versions(version)

    assert response.supported_features == []
    assert response.finalized_features == []
    assert response.finalized_features_epoch == -1


async def test_api_versions_3_omits_features_whose_range_starts_at_0():
    async with running_controller() as peer:
        response = await peer.api_versions(version=3)

    assert [feature.name for feature in response.supported_features] == ["metadata.version"]


async def test_api_versions_4_has_every_supported_range():
    async with running_controller() as peer:
        response = await peer.api_versions(version=4)

    ranges = {feature.name: (feature.min_version, feature.max_version) for feature in response.supported_features}
    assert ranges == release_facts("4.4").feature_ranges()


@pytest.mark.parametrize("version", [99, 6, -1])
async def test_unsupported_api_versions_request_gets_a_version_0_response_with_its_own_range(version):
    async with running_controller() as peer:
        context = peer.context(ApiVersionsRequest(), version=0, unsupported_version=True)
        context.request.header.request_api_version = version

        reply = await dispatch_request(peer.controller, context)

    own_range = ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)
    assert reply.version == 0
    assert reply.outcome == "UNSUPPORTED_VERSION"
    assert reply.body == ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION, api_keys=[own_range])


@pytest.mark.parametrize("version", [3, 4, 5])
@pytest.mark.parametrize(
    ("software_name", "software_version"), [("", "1"), ("a", ""), ("-a", "1"), ("a b", "1"), ("a", "1."), ("ä", "1")]
)
async def test_invalid_client_software_gets_an_error_and_no_apis(version, software_name, software_version):
    request = ApiVersionsRequest(client_software_name=software_name, client_software_version=software_version)
    async with running_controller() as peer:
        response = await peer.send(ApiVersionsResponse, request, version)

    assert response == ApiVersionsResponse(error_code=ErrorCode.INVALID_REQUEST)


@pytest.mark.parametrize(
    ("cluster_id", "node_id", "expected_error"),
    [
        (None, -1, ErrorCode.NONE),
        ("c", 5, ErrorCode.NONE),
        ("c", 0, ErrorCode.NONE),
        ("c", -1, ErrorCode.INVALID_REQUEST),
        (None, 5, ErrorCode.INVALID_REQUEST),
    ],
)
async def test_api_versions_5_needs_both_ids_or_neither_and_does_not_compare_them(cluster_id, node_id, expected_error):
    request = ApiVersionsRequest(
        client_software_name="a", client_software_version="1", cluster_id=cluster_id, node_id=node_id
    )
    async with running_controller() as peer:
        response = await peer.send(ApiVersionsResponse, request, version=5)

    assert response.error_code == expected_error


async def test_raising_kraft_version_finalizes_it_without_moving_the_features_epoch():
    """As recorded on a static quorum that was converted to a dynamic one."""
    conversion = PendingBatch.control_batch(
        KRaftVersionRecord(kraft_version=1), VotersRecord(voters=[Voter(voter_id=SELF)])
    )
    async with running_controller(quorum="static", voters=[SELF, 3001]) as peer:
        await peer.controller.append(conversion)

        response = await peer.api_versions()

    # This is the offset at which the cluster's first features were written.
    assert response.finalized_features_epoch == 9
    assert "kraft.version" in {feature.name for feature in response.finalized_features}


@pytest.mark.parametrize("encoding", ["A", "A+G"])
async def test_d13_no_response_reveals_the_marker(encoding):
    requests = [
        (ApiVersionsRequest(client_software_name="a", client_software_version="1"), range(5)),
        (DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), (1, 2)),
        (DescribeQuorumRequest(topics=[METADATA_PARTITION]), range(3)),
    ]
    async with running_controller(release="4.2", encoding=encoding, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        for request, versions in requests:
            for version in versions:
                reply = await peer.reply(request, version)
                frame = peer.controller.schema_set.encode_response(reply.body, reply.version, correlation_id=7)
                assert DECOMMISSION_MARKER.encode() not in frame
        assert await peer.list_controller_ids() == [SELF, STALE_ID]


@pytest.mark.parametrize("version", [1, 2])
async def test_describe_cluster_lists_the_registered_controllers_by_id(version):
    cluster_id = "zbYBjy6jQsecZuWVTQWD4g"
    async with running_controller(cluster_id=cluster_id, register=["2=4.4@there.example:9095"]) as peer:
        response = await describe_cluster(peer, version=version)

    assert response.error_code == ErrorCode.NONE
    assert response.error_message is None
    assert response.cluster_id == cluster_id
    assert response.controller_id == SELF
    assert response.endpoint_type == CONTROLLER_ENDPOINTS
    assert response.cluster_authorized_operations == OPERATIONS_NOT_REQUESTED
    assert [(node.broker_id, node.host, node.port, node.rack, node.is_fenced) for node in response.brokers] == [
        (2, "there.example", 9095, None, False),
        (SELF, HOST, PORT, None, False),
    ]


@pytest.mark.parametrize(
    ("version", "endpoint_type", "expected_error"),
    [
        (0, BROKER_ENDPOINTS, ErrorCode.INVALID_REQUEST),
        (1, BROKER_ENDPOINTS, ErrorCode.MISMATCHED_ENDPOINT_TYPE),
        (2, BROKER_ENDPOINTS, ErrorCode.MISMATCHED_ENDPOINT_TYPE),
        (2, 0, ErrorCode.UNSUPPORTED_ENDPOINT_TYPE),
        (2, 3, ErrorCode.UNSUPPORTED_ENDPOINT_TYPE),
    ],
)
async def test_describe_cluster_rejects_other_endpoint_types(version, endpoint_type, expected_error):
    async with running_controller() as peer:
        response = await describe_cluster(peer, version=version, endpoint_type=endpoint_type)

    assert response.error_code == expected_error
    assert response.cluster_id == ""
    assert response.controller_id == -1
    assert response.brokers == []
    assert response.endpoint_type == BROKER_ENDPOINTS


async def test_d8_describe_cluster_checks_the_metadata_version_before_the_permission():
    async with running_controller(release="4.0", metadata_version=14, authorizer=deny_everything) as peer:
        response = await describe_cluster(peer)

    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION


async def test_describe_cluster_checks_the_permission_before_the_endpoint_type():
    async with running_controller(authorizer=deny_everything) as peer:
        response = await describe_cluster(peer, endpoint_type=9)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_without_an_authorizer_every_cluster_operation_is_authorized():
    async with running_controller() as peer:
        response = await describe_cluster(peer, include_cluster_authorized_operations=True)

    # A real controller returned this set of bits.
    assert response.cluster_authorized_operations == 8096


@pytest.mark.parametrize(
    ("allowed", "expected_bits"),
    [
        ({AclOperation.ALTER}, 0),
        ({AclOperation.ALTER, AclOperation.DESCRIBE}, 1 << AclOperation.ALTER | 1 << AclOperation.DESCRIBE),
    ],
)
async def test_authorized_operations_are_reported_only_to_a_principal_that_may_describe(allowed, expected_bits):
    async with running_controller(authorizer=lambda principal, operation: operation in allowed) as peer:
        response = await describe_cluster(peer, include_cluster_authorized_operations=True)

    assert response.cluster_authorized_operations == expected_bits


@pytest.mark.parametrize(
    ("listener", "listed_ids", "controller_id"), [("CONTROLLER", [], -1), ("INTERNAL", [SELF], SELF)]
)
async def test_describe_cluster_names_only_controllers_that_have_the_requests_listener(
    listener, listed_ids, controller_id
):
    request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    async with running_controller(listener_name="INTERNAL") as peer:
        response = await peer.send(DescribeClusterResponse, request, version=2, listener=listener)

    assert [node.broker_id for node in response.brokers] == listed_ids
    assert response.controller_id == controller_id


async def test_describe_quorum_reports_the_leader_and_its_high_watermark():
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer)

    partition = response.topics[0].partitions[0]
    assert response.error_code == ErrorCode.NONE
    assert response.error_message == ""
    assert partition.error_code == ErrorCode.NONE
    assert partition.error_message == ""
    assert partition.observers == []
    assert partition.leader_id == SELF
    assert partition.leader_epoch == 1
    assert partition.high_watermark == len(peer.records) == 14


async def test_describe_quorum_has_no_offset_or_times_for_a_voter_that_does_not_run():
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer)

    leader, absent_voter = response.topics[0].partitions[0].current_voters
    now_ms = int(NOW_S * 1000)
    assert leader.replica_id == SELF
    assert leader.log_end_offset == len(peer.records)
    assert leader.last_fetch_timestamp == now_ms
    assert leader.last_caught_up_timestamp == now_ms
    assert absent_voter.replica_id == 3001
    assert absent_voter.log_end_offset == -1
    assert absent_voter.last_fetch_timestamp == -1
    assert absent_voter.last_caught_up_timestamp == -1
    assert leader.replica_directory_id != absent_voter.replica_directory_id


@pytest.mark.parametrize(
    ("version", "expected_endpoints"),
    [(0, []), (1, []), (2, [(SELF, "CONTROLLER", HOST, PORT), (3001, "CONTROLLER", "there.example", 9095)])],
)
async def test_describe_quorum_has_the_voters_endpoints_from_version_2_on(version, expected_endpoints):
    async with running_controller(WITH_ABSENT_VOTER) as peer:
        response = await describe_quorum(peer, version=version)

    endpoints = []
    for node in response.nodes:
        (listener,) = node.listeners
        endpoints.append((node.node_id, listener.name, listener.host, listener.port))
    assert endpoints == expected_endpoints


async def test_voters_of_a_static_quorum_have_no_directory_ids():
    async with running_controller(quorum="static", voters=[SELF, 3001, 3002]) as peer:
        response = await describe_quorum(peer)

    voters = response.topics[0].partitions[0].current_voters
    assert [voter.replica_id for voter in voters] == [SELF, 3001, 3002]
    assert {voter.replica_directory_id for voter in voters} == {ZERO_UUID}


@pytest.mark.parametrize(
    "topics",
    [
        pytest.param([TopicData(topic_name="foo", partitions=[PartitionData()])], id="another topic"),
        pytest.param(
            [TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=1)])],
            id="another partition",
        ),
        pytest.param([METADATA_PARTITION, METADATA_PARTITION], id="twice"),
    ],
)
async def test_describe_quorum_accepts_only_exactly_the_metadata_partition(topics):
    async with running_controller() as peer:
        response = await describe_quorum(peer, topics=topics)

    assert response.error_code == ErrorCode.NONE
    assert response.nodes == []
    for requested, result in zip(topics, response.topics, strict=True):
        (partition,) = result.partitions
        assert result.topic_name == requested.topic_name
        assert partition.partition_index == requested.partitions[0].partition_index
        assert partition.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_follower_rejects_describe_quorum_with_a_partition_error():
    async with running_controller() as peer:
        peer.controller.resign(3001)

        response = await describe_quorum(peer)

    assert response.error_code == ErrorCode.NONE
    assert response.topics[0].partitions[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_describe_quorum_without_permission_fails_as_a_whole():
    async with running_controller(authorizer=deny_everything) as peer:
        response = await describe_quorum(peer)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    assert response.topics == []
    assert response.nodes == []
