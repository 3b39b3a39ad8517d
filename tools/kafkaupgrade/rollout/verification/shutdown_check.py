"""Warns of a broker that has ended without a controlled shutdown, as when its grace period is too short.

The partitions that such a broker led have no working leader until its session expires. The run goes on, since the
broker has recovered by the time that the metadata log is read.
"""

from __future__ import annotations

from typing import TypedDict

from kafkaproto.client import ClientError
from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.shutdowns import Shutdown, StopRecord
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.check import Check, StoppingNode


class ShutdownRecord(TypedDict):
    """Where the metadata log ended before a broker's stop, so that no earlier record must be read again."""

    log_offset: int
    broker_epoch: int
    led_partitions: dict[str, list[int]]
    """The indexes of the partitions that the broker led at that offset, by topic id."""


class ShutdownCheck(Check[ShutdownRecord]):
    """The check of one restart of a broker. It decides no verdict, so what the log does not show is no gap."""

    name = "shutdown"
    record_type = ShutdownRecord
    is_for_brokers = True
    handles_missing_record = True

    @classmethod
    async def record(cls, node: StoppingNode) -> ShutdownRecord | None:
        """Note the end of the log, if that is readable and the broker leads a partition."""
        image = node.context.access.last_image
        broker = node.broker
        if image is None or isinstance(node.facts.log, Unknown) or broker is None or broker.epoch is None:
            return None
        led_partitions: dict[str, list[int]] = {}
        for state in await node.read_partitions():
            if state.leader == node.node_id:
                led_partitions.setdefault(uuid_to_text(state.topic_id), []).append(state.partition)
        if not led_partitions:
            return None
        return ShutdownRecord(log_offset=image.end_offset, broker_epoch=broker.epoch, led_partitions=led_partitions)

    async def renew_record(self, node: StoppingNode) -> ShutdownRecord | None:
        """Return a new record, since a repeated restart stops the broker again."""
        return await self.record(node)

    async def compare(self, facts: ClusterFacts) -> None:
        """Read how the recorded process has ended."""
        if self.before is None or isinstance(facts.log, Unknown):
            return
        topics = self.before["led_partitions"].items()
        led_partitions = [(uuid_from_text(topic_id), index) for topic_id, indexes in topics for index in indexes]
        stop = StopRecord(self._node_id, self.before["broker_epoch"], self.before["log_offset"], led_partitions)
        try:
            shutdown = await self._context.access.read_stop(facts, stop)
        except ClientError as error:
            self._context.emit(EventKind.NOTICE, f"Its shutdown was not checked: {error}", self._node_id)
            return
        if shutdown is Shutdown.CRASH:
            warning = (
                f"Warning: node {self._node_id} had no controlled shutdown, so its partitions had no working leader "
                "until its session expired. If COMMAND has killed the broker, let SIGTERM reach its JVM first, and "
                "raise the grace period, such as TimeoutStopSec in systemd or terminationGracePeriodSeconds in "
                "Kubernetes."
            )
            self._context.emit(EventKind.NOTICE, warning, self._node_id)
