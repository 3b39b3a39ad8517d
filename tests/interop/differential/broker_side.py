"""One side of a differential test of the broker role."""

from __future__ import annotations

from typing import Any

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import ApiVersionsRequest, DescribeQuorumRequest, MetadataRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from tests.support.differential.responses import Response
from tests.support.differential.side import Side
from tests.support.differential.steps import NO_EPOCH, Step, fixed_step

METADATA_TOPICS = [TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])]


class BrokerSide(Side):
    """A side that receives its requests on a broker listener."""

    def update_view(self, step: Step, response: Response) -> None:
        super().update_view(step, response)
        # At a broker this epoch advances with every record, including a real controller's no-op records.
        self.features_epoch = NO_EPOCH

    def read_high_watermark(self) -> int:
        response = self._request(DescribeQuorumRequest(topics=METADATA_TOPICS), version=2)
        return int(response["topics"][0]["partitions"][0]["highWatermark"])

    def read_applied_offset(self) -> int:
        """Return the offset of the last metadata record that the broker has applied."""
        request = ApiVersionsRequest(client_software_name="test", client_software_version="1")
        return int(self._request(request, version=4)["finalizedFeaturesEpoch"])

    def list_topics(self) -> set[str]:
        response = self._request(MetadataRequest(topics=None, allow_auto_topic_creation=False), version=12)
        return {topic["name"] for topic in response["topics"]}

    def _request(self, message: Message, version: int) -> dict[str, Any]:
        response = self.send(fixed_step(version, message))
        assert isinstance(response, dict)
        return response
