"""A decommissioned controller looks like any other to clients (D13 in docs/dev/requirements.md).

Encoding A only appends the marker to a registration. A+G also widens its feature ranges, up to level 32767.
"""

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS, METADATA_TOPIC
from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeClusterRequest,
    DescribeQuorumRequest,
)
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, running_controller

LEADER_ID = 3000
"""The default id of the controller under test."""
METADATA_PARTITION = TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])


@pytest.mark.parametrize("encoding", ["A", "A+G"])
async def test_d13_no_response_reveals_the_marker(encoding):
    requests = [
        (ApiVersionsRequest(client_software_name="a", client_software_version="1"), range(5)),
        (DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), (1, 2)),
        (DescribeQuorumRequest(topics=[METADATA_PARTITION]), range(3)),
    ]
    async with running_controller(release="4.2", encoding=encoding, register=[STALE_4_0]) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert DECOMMISSION_MARKER in peer.feature_names(STALE_ID)

        for request, versions in requests:
            for version in versions:
                reply = await peer.reply(request, version)
                frame = peer.controller.schema_set.encode_response(reply.body, reply.version, correlation_id=7)
                assert DECOMMISSION_MARKER.encode() not in frame
        assert await peer.list_controller_ids() == [LEADER_ID, STALE_ID]
