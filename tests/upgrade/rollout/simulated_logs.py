"""Gives the replicas of a `ServingCluster` first offsets, timestamps and sizes, since a mock stores no records."""

import time
from collections import defaultdict

from kafkaproto.messages import DescribeLogDirsRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest
from kafkaupgrade.inspection.list_offsets import EARLIEST, MAX_TIMESTAMP

END_OFFSET = 350
HOUR_MS = 3_600_000


class SimulatedLogs:
    """Each log has the records up to `END_OFFSET`. As in Kafka, a follower adopts a later offset of its leader."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._offsets = defaultdict(int)
        self._now_ms = int(time.time() * 1000)
        self.ages_ms = [0] * END_OFFSET
        """The age of each record."""
        self.size = 1000
        self.hides_records = False
        """Whether a search by time finds nothing, as after DeleteRecords."""
        self.find_error = lambda node_id, topic: 0
        self._respond = cluster.simulated.handle_request
        cluster.simulated.handle_request = self._handle

    def trim(self, node_id, offset, topic="orders", indexes=None):
        """Let these partitions of a broker, or all of a topic, begin at this offset."""
        self._replicate()
        for index in indexes or self._cluster.simulated.image.topics.find(topic).partitions:
            self._offsets[node_id, topic, index] = offset

    def delete_records(self, offset, topic="orders", indexes=None):
        for index, leader_id in enumerate(self._cluster.list_leaders(topic)):
            if indexes is None or index in indexes:
                self.trim(leader_id, offset, topic, [index])

    def list_first_offsets(self, node_id, topic="orders"):
        self._replicate()
        return [self._offsets[node_id, topic, index] for index in range(len(self._cluster.list_leaders(topic)))]

    def _replicate(self):
        for topic in self._cluster.simulated.image.topics.all():
            for index, partition in topic.partitions.items():
                for node_id in partition.isr:
                    leader_offset = self._offsets[partition.leader, topic.name, index]
                    replica = (node_id, topic.name, index)
                    self._offsets[replica] = max(self._offsets[replica], leader_offset)

    async def _handle(self, controller, context):
        reply = await self._respond(controller, context)
        request = context.request.body
        if isinstance(request, ListOffsetsRequest):
            self._replicate()
            for asked, topic in zip(request.topics, reply.body.topics, strict=True):
                for result in topic.partitions:
                    result.error_code = result.error_code or self.find_error(controller.node_id, topic.name)
                    first_offset = self._offsets[controller.node_id, topic.name, result.partition_index]
                    result.offset, result.timestamp = self._look_up(first_offset, asked.partitions[0].timestamp)
        elif isinstance(request, OffsetForLeaderEpochRequest):
            for topic in reply.body.topics:
                for result in topic.partitions:
                    result.end_offset = END_OFFSET
        elif isinstance(request, DescribeLogDirsRequest):
            for directory in reply.body.results:
                for topic in directory.topics:
                    for partition in topic.partitions:
                        partition.partition_size = self.size
        return reply

    def _look_up(self, first_offset, selector):
        records = [(offset, self._now_ms - self.ages_ms[offset]) for offset in range(first_offset, END_OFFSET)]
        if selector == MAX_TIMESTAMP:
            return max(records, key=lambda record: record[1], default=(-1, -1))
        if selector < 0:
            return (first_offset if selector == EARLIEST else END_OFFSET), -1
        return next((record for record in records if record[1] >= selector and not self.hides_records), (-1, -1))
