"""Calls the handlers of a mock node that is both a controller and a broker, without sockets."""

from kafkaproto.kraft.controller_rules.authorizer import Decision
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import Peer
from tests.support.mocks.requests import build_request

NODE_ID = 3000
OTHER_NODE_ID = 3001


class CombinedNode:
    """The node `NODE_ID` of an embedded cluster. A request is an API name and fields, with dicts for structs."""

    def __init__(self, cluster):
        controller = cluster.cluster.nodes[NODE_ID].controller
        self.state = controller.state
        self._peer = Peer(controller)

    async def send(self, api, *, version, **fields):
        """Send a request to the broker listener, and return the response."""
        listener = self.state.raft.broker_state.endpoints[NODE_ID][0].name
        return await self._peer.send(Message, build_request(api, **fields), version, kind="broker", listener=listener)

    async def send_to_controller(self, api, *, version, **fields):
        """Send a request to the controller listener, and return the response."""
        return await self._peer.send(Message, build_request(api, **fields), version)

    async def create_topic(self, name, *, replicas, configs=()):
        """Create a topic with one partition for each list of broker ids, and return its id."""
        assignments = [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(replicas)]
        topic = {
            "name": name,
            # CreateTopics requires both counts to be -1 beside an assignment.
            "num_partitions": -1,
            "replication_factor": -1,
            "assignments": assignments,
            "configs": list(configs),
        }
        response = await self.send_to_controller("CreateTopics", version=7, topics=[topic])
        (result,) = response.topics
        assert result.error_code == ErrorCode.NONE
        return result.topic_id

    def permit_only(self, *permissions):
        """Deny everything from now on, except for these pairs of an operation and a resource name."""

        def authorize(_acls, _requester, operation, resource):
            return Decision(allowed=(operation, resource.name) in permissions, reason="the test")

        self.state.authorizer = authorize
