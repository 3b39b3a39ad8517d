"""One side of a differential test of the broker role."""

from __future__ import annotations

from typing import Any

from kafkaproto.messages import ApiVersionsRequest, DescribeQuorumRequest, MetadataRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData

from .answers import Answer
from .pair import NO_EPOCH, Side
from .steps import Step

METADATA = [TopicData(topic_name="__cluster_metadata", partitions=[PartitionData(partition_index=0)])]


class BrokerSide(Side):
    """One that is asked at its broker's listener."""

    def learn(self, step: Step, answer: Answer) -> None:
        super().learn(step, answer)
        # At a broker it moves with each record, and a real controller writes some by itself.
        self.features_epoch = NO_EPOCH

    def committed(self) -> int:
        """The offset up to which everything is committed."""
        return int(self._tell(DescribeQuorumRequest(topics=METADATA), 2)["topics"][0]["partitions"][0]["highWatermark"])

    def read(self) -> int:
        """The offset of the last record that the broker's answers are based on."""
        asked = ApiVersionsRequest(client_software_name="test", client_software_version="1")
        return int(self._tell(asked, 4)["finalizedFeaturesEpoch"])

    def topics(self) -> set[str]:
        """The names of all topics."""
        answer = self._tell(MetadataRequest(topics=None, allow_auto_topic_creation=False), 12)
        return {one["name"] for one in answer["topics"]}

    def _tell(self, message: Message, version: int) -> dict[str, Any]:
        answer = self.ask(Step(version, lambda _view: message))
        assert isinstance(answer, dict)
        return answer
