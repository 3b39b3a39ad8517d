"""The faults that take the leadership away from the broker to which a request was sent."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Self

from everyfault.application.faults.cluster_change import ClusterChange
from everyfault.application.faults.delivery_fault import Place, Rank
from everyfault.application.faults.mock_triggers import HeldRequest
from everyfault.application.model.transfers import ACKS_ALL
from everyfault.application.run.run_context import RunContext
from everyfault.cases.broker_apis import GROUP_APIS, ROUTED_APIS, TRANSACTION_APIS
from kafkaproto.common.constants import COORDINATOR_TOPICS, OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.cases.points import BaselineRequest


class _LeaderChange(ClusterChange):
    def explain_unstored(self, ledger: Ledger) -> str | None:
        if ledger.acks <= {ACKS_ALL}:
            return None
        return "with acks=1 the new leader can lack an acknowledged record; set acks=all"


class Move(_LeaderChange):
    """Moves the partition leader or the coordinator to another broker, just before the request is handled."""

    name = "move"
    effect = "the leader or coordinator moves during {request}"
    without_replicas = "no leader or coordinator was moved"
    is_default = True
    ranks = (Rank(180, "Produce", Place.MIDDLE), Rank(280, "OffsetCommit", Place.FIRST))

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        if request.point.api in ROUTED_APIS and request.is_routed:
            yield from super().inject_at(fault, request)

    async def change(self, run: RunContext, held: HeldRequest) -> None:
        """Move the leadership of each partition that the request's broker leads and that is relevant to its API.

        For a group request, for example, those are the partitions of the offsets topic.
        """
        request = held.request
        led_partitions = [
            (topic.name, index)
            for topic in run.client.image.topics.all()
            for index, partition in topic.partitions.items()
            if partition.leader == request.node_id and _serves(topic.name, request.api)
        ]
        if not led_partitions:
            run.state.add_obstacle(f"broker {request.node_id} leads nothing that {request.api} is for")
        for topic_name, index in led_partitions:
            try:
                await run.client.cluster.leadership.move_leader(topic_name, index)
            except ClusterStateError as error:
                run.state.add_obstacle(str(error))


class BrokerCrash(_LeaderChange):
    """Kills a broker just before it handles the request, and starts it again. This is too slow to be a default."""

    name = "broker-crash"
    effect = "the broker is killed during {request}"
    usage = "the slow broker-crash"

    async def change(self, run: RunContext, held: HeldRequest) -> None:
        cluster = run.client.cluster
        await cluster.kill(held.request.node_id)
        held.release()
        await cluster.start(held.request.node_id)
        await cluster.leadership.wait_until_in_sync()


def _serves(topic: str, api: str) -> bool:
    """Whether a client sends requests of that API to the leader of one of the topic's partitions."""
    if api in GROUP_APIS:
        return topic == OFFSETS_TOPIC
    if api in TRANSACTION_APIS:
        return topic == TRANSACTIONS_TOPIC
    return topic not in COORDINATOR_TOPICS
