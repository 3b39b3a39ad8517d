"""A scripted quorum of a leader and a follower, with the stale registration of a third controller."""

from kafkaproto.client import (
    Address,
    AdminClient,
)
from kafkaproto.messages import (
    DescribeConfigsResponse,
    DescribeQuorumResponse,
)
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsResult
from kafkaproto.messages.describe_quorum_response import PartitionData, ReplicaState, TopicData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.client.scripted import (
    CONTROLLER_APIS,
    ScriptedNode,
    build_cluster_response,
    build_unregister_controller_response,
)

FOLLOWER_ID = 1
LEADER_ID = 2
STALE_ID = 9
OTHER_ID = 5
"""An id that no node of the quorum has."""
FOLLOWER = Address("follower", 9090)
LEADER = Address("leader", 9090)
STALE = Address("stale", 9090)
PORT_FORWARD = Address("forward", 1)


def make_controller(node_id, advertised=(FOLLOWER, LEADER), voter_list=""):
    """Build the follower or the leader.

    ``advertised`` holds the registered addresses of both, and ``voter_list`` is the node's controller.quorum.voters.
    """

    def describe_configs(request):
        config = DescribeConfigsResourceResult(name="controller.quorum.voters", value=voter_list)
        results = []
        for resource in request.body.resources:
            code = ErrorCode.NONE if resource.resource_name == str(node_id) else ErrorCode.INVALID_REQUEST
            results.append(DescribeConfigsResult(error_code=code, configs=[config]))
        return DescribeConfigsResponse(results=results)

    is_leader = node_id == LEADER_ID
    if is_leader:
        voters = [ReplicaState(replica_id=FOLLOWER_ID), ReplicaState(replica_id=LEADER_ID)]
        partition = PartitionData(leader_id=LEADER_ID, current_voters=voters)
    else:
        partition = PartitionData(error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
    voter_endpoints = zip((FOLLOWER_ID, LEADER_ID), advertised, strict=True)
    handlers = {
        ApiKey.DESCRIBE_CONFIGS: describe_configs,
        ApiKey.DESCRIBE_QUORUM: DescribeQuorumResponse(topics=[TopicData(partitions=[partition])]),
        ApiKey.DESCRIBE_CLUSTER: build_cluster_response(LEADER_ID, *voter_endpoints, (STALE_ID, STALE)),
        ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(
            ErrorCode.NONE if is_leader else ErrorCode.NOT_CONTROLLER
        ),
    }
    return ScriptedNode(
        apis={**CONTROLLER_APIS, ApiKey.DESCRIBE_CONFIGS: (1, 4), ApiKey.DESCRIBE_QUORUM: (0, 2)}, handlers=handlers
    )


async def unregister(network, *bootstrap, target=OTHER_ID, **options):
    """Unregister a controller with a new client, which must find the leader to do so."""
    async with AdminClient(bootstrap_controllers=map(str, bootstrap), connect=network.connect, **options) as admin:
        await admin.unregister_controller(target)
