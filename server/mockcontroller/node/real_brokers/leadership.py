"""Finds and moves the partition leaders and coordinators of real brokers, and waits for their replicas.

Changes go straight to the active controller's log, and probes to the inter-broker listeners. So none of them passes
a proxy, triggers a fault or counts as a client's request.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import COORDINATOR_TOPICS
from kafkaproto.kraft.metadata.java_hash import hash_coordinator_key
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import GROUP, TRANSACTION
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange, reassign
from mockcontroller.decisions.partitions.events import PartitionChanges, find_partition
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.node_life import NodeStatus
from mockcontroller.node.real_brokers.probe import CoordinatorKey, probe_coordinator, probe_leader
from mockcontroller.state.raft import NotLeaderError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Mapping

    from kafkaproto.kraft.metadata.brokers import BrokerRegistration
    from kafkaproto.kraft.metadata.log import PendingBatch
    from kafkaproto.messages import PartitionRecord
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_brokers.host import BrokerHost
    from mockcontroller.state.node import NodeState

    _Probe = Callable[[Mapping[str, str], BrokerRegistration], Awaitable[int]]

TIMEOUT_S = 60.0
_POLL_S = 0.05
_MAX_NAMED_PARTITIONS = 10
_MAX_KEY_BYTES = 2**15 - 1
"""The limit of a string in the protocol."""


class BrokerLeadership:
    """The leaders, coordinators and in-sync replicas of one cluster.

    An invalid argument raises ``OptionError``, and brokers that take over `TIMEOUT_S` raise ``TimeoutError``.
    """

    def __init__(self, cluster: BrokerHost, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config

    def find_leader(self, topic: str, partition: int) -> int:
        """Return the id of the partition's leader, or -1. Raises `ClusterStateError` for an unknown partition."""
        return self._get_partition(topic, partition).leader

    async def find_coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Return the id of the coordinator of a group or a transactional id, once it has loaded its state.

        If the coordinator's internal topic is missing, a broker creates it.
        """
        key = _parse_coordinator_key(group, transactional_id)
        topic = COORDINATOR_TOPICS[key.key_type]
        reason = f"{topic} was not created, which needs as many unfenced brokers as it has replicas"
        with trio.move_on_after(TIMEOUT_S):
            while self._cluster.state.committed.topics.find(topic) is None:
                self._cluster.raft.broker_state.on_missing_internal_topic(*key)
                await trio.sleep(_POLL_S)
            partition = self._find_coordinator_partition(key)
            while True:
                leader_id = self.find_leader(topic, partition)
                reason = f"{topic}-{partition} has no running leader"
                if self._is_running(leader_id):
                    reason = f"broker {leader_id} has not loaded {topic}-{partition}"
                    if await self._probe(leader_id, partial(probe_coordinator, key=key)) == ErrorCode.NONE:
                        return leader_id
                await trio.sleep(_POLL_S)
        raise TimeoutError(f"{key.name!r} has no coordinator after {TIMEOUT_S:g} s: {reason}")

    async def move_leader(self, topic: str, partition: int, to: int | None = None) -> int:
        """Make the broker ``to``, or else another in-sync replica, the partition's leader, and return its id.

        This reorders the replicas and holds a preferred election, so that a periodic election does not undo the move.
        It returns once the new leader serves, and the old one, if it runs, responds with NOT_LEADER_OR_FOLLOWER.
        Raises `ClusterStateError` if there is no such replica on a running broker.
        """
        old_id = self.find_leader(topic, partition)
        new_id = self._choose_leader(topic, partition, to)
        await self._elect(topic, partition, new_id)
        offset = self._cluster.state.committed.end_offset - 1
        probe = partial(probe_leader, topic=topic, partition=partition, metadata_offset=offset)
        await self._wait_for_handover(topic, partition, old_id, new_id, probe, ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return new_id

    async def move_coordinator(
        self, *, group: str | None = None, transactional_id: str | None = None, to: int | None = None
    ) -> int:
        """Move the leader of the key's internal partition as `move_leader` does, and return the new coordinator's id.

        It returns once the new coordinator has loaded its state, and the old one responds with NOT_COORDINATOR. All
        other keys of that partition move too.
        """
        key = _parse_coordinator_key(group, transactional_id)
        _check_target(to)
        old_id = await self.find_coordinator(group=group, transactional_id=transactional_id)
        topic = COORDINATOR_TOPICS[key.key_type]
        partition = self._find_coordinator_partition(key)
        new_id = await self.move_leader(topic, partition, to)
        probe = partial(probe_coordinator, key=key)
        await self._wait_for_handover(topic, partition, old_id, new_id, probe, ErrorCode.NOT_COORDINATOR)
        return new_id

    async def wait_until_in_sync(self, timeout: float = TIMEOUT_S) -> None:  # noqa: ASYNC109 - the error names the replicas
        """Wait until every partition, also of the internal topics, has a leader and all its replicas in sync."""
        if type(timeout) not in (int, float) or not timeout >= 0:
            raise OptionError(f"timeout: expected a number of seconds, not {timeout!r}")
        deadline = trio.current_time() + timeout
        while any(self._describe_lagging_partitions()):
            if trio.current_time() >= deadline:
                lagging = list(self._describe_lagging_partitions())
                named = lagging[:_MAX_NAMED_PARTITIONS]
                if len(lagging) > len(named):
                    named.append(f"and {len(lagging) - len(named)} more")
                raise TimeoutError(f"replicas are not in sync after {timeout:g} s: {'; '.join(named)}")
            await trio.sleep(_POLL_S)

    def _describe_lagging_partitions(self) -> Iterator[str]:
        for topic in self._cluster.state.committed.topics.all():
            for index, partition in topic.partitions.items():
                in_sync_ids = self._list_in_sync(partition)
                lagging_ids = [replica for replica in partition.replicas if replica not in in_sync_ids]
                if partition.leader == NO_LEADER:
                    yield f"{topic.name}-{index} has no leader"
                elif lagging_ids:
                    yield f"{topic.name}-{index} on broker {', '.join(map(str, lagging_ids))}"

    def _list_in_sync(self, partition: PartitionRecord) -> list[int]:
        """Return the in-sync replicas in their order, without dead brokers, which stay in the ISR until fenced."""
        if partition.leader == NO_LEADER:
            return []
        in_sync_ids = []
        for replica in partition.replicas:
            is_managed = replica in self._cluster.real_brokers
            if replica in partition.isr and (self._is_running(replica) or not is_managed):
                in_sync_ids.append(replica)
        return in_sync_ids

    def _is_running(self, broker_id: int) -> bool:
        runner = self._cluster.real_brokers.get(broker_id)
        return runner is not None and runner.status is NodeStatus.RUNNING

    def _get_partition(self, topic: str, index: int) -> PartitionRecord:
        if not isinstance(topic, str):
            raise OptionError(f"topic: expected a string, not {topic!r}")
        if type(index) is not int:
            raise OptionError(f"partition: expected an integer, not {index!r}")
        found = self._cluster.state.committed.topics.find(topic)
        if found is None:
            raise ClusterStateError(f"there is no topic {topic!r}")
        if index not in found.partitions:
            raise ClusterStateError(f"topic {topic!r} has no partition {index}")
        return found.partitions[index]

    def _find_coordinator_partition(self, key: CoordinatorKey) -> int:
        topic = self._cluster.state.committed.topics.find(COORDINATOR_TOPICS[key.key_type])
        if topic is None:
            raise ClusterStateError(f"{COORDINATOR_TOPICS[key.key_type]} was deleted")
        return hash_coordinator_key(key.name) % len(topic.partitions)

    def _choose_leader(self, topic: str, index: int, to: int | None) -> int:
        _check_target(to)
        partition = self._get_partition(topic, index)
        electable_ids = self._list_in_sync(partition)
        if partition.leader == NO_LEADER:
            # A replica that returns with an empty disk can lead, but may wait minutes for a periodic election.
            known_ids = {*partition.isr, *(partition.eligible_leader_replicas or ()), *(partition.last_known_elr or ())}
            electable_ids = [replica for replica in partition.replicas if replica in known_ids]
        candidate_ids = [replica for replica in electable_ids if self._is_running(replica)]
        placement = f"its replicas are {partition.replicas}, of which {candidate_ids} are in sync and running"
        if to is not None:
            if to not in candidate_ids:
                raise ClusterStateError(f"broker {to} is not an in-sync replica of {topic}-{index}: {placement}")
            return to
        other_ids = [replica for replica in candidate_ids if replica != partition.leader]
        if not other_ids:
            raise ClusterStateError(f"{topic}-{index} has no other in-sync replica: {placement}")
        return other_ids[0]

    async def _elect(self, topic: str, index: int, leader_id: int) -> None:
        """Commit a reassignment that puts the broker first, and then a preferred election."""

        def put_first(partition: PartitionRecord) -> PartitionChange:
            return reassign(partition, sorted(partition.replicas, key=lambda replica: replica != leader_id))

        with trio.move_on_after(TIMEOUT_S):
            await self._change_partition(topic, index, put_first)
            await self._change_partition(topic, index, lambda _: PartitionChange(election=Election.PREFERRED))
            return
        raise TimeoutError(f"the controller has not committed the move of {topic}-{index} after {TIMEOUT_S:g} s")

    async def _change_partition(
        self, topic: str, index: int, build_change: Callable[[PartitionRecord], PartitionChange]
    ) -> None:
        def decide(node: NodeState) -> list[PendingBatch]:
            found = find_partition(node, topic, index)
            record = PartitionChanges(node).change(found, build_change(found.partition))
            return [] if record is None else [data_batch(node, record)]

        controller = self._cluster.raft.leader
        no_controller = ClusterStateError(f"cannot move {topic}-{index}: the quorum has no active controller")
        if controller is None:
            raise no_controller
        try:
            await controller.write(decide)
        except (NotLeaderError, trio.ClosedResourceError):
            raise no_controller from None
        except ApiError as error:
            raise ClusterStateError(f"cannot move {topic}-{index}: {error.text}") from None

    async def _wait_for_handover(
        self, topic: str, index: int, old_id: int, new_id: int, probe: _Probe, rejection: ErrorCode
    ) -> None:
        """Wait until the new leader responds to ``probe`` without an error, and the old one with ``rejection``."""
        expected_codes = {old_id: rejection} | {new_id: ErrorCode.NONE}
        deadline = trio.current_time() + TIMEOUT_S
        for broker_id, expected_code in expected_codes.items():
            # A broker that is down or paused cannot apply the change, and serves no client either.
            while broker_id == new_id or self._is_running(broker_id):
                if self.find_leader(topic, index) != new_id:
                    raise ClusterStateError(
                        f"broker {new_id} was not elected for {topic}-{index}, or has lost it again"
                    )
                code = await self._probe(broker_id, probe)
                if code == expected_code:
                    break
                if trio.current_time() > deadline:
                    raise TimeoutError(
                        f"broker {broker_id} has not applied the move of {topic}-{index} after {TIMEOUT_S:g} s: "
                        f"its last error code was {code}"
                    )
                await trio.sleep(_POLL_S)

    async def _probe(self, broker_id: int, probe: _Probe) -> int:
        registration = self._cluster.state.committed.brokers.get(broker_id)
        if registration is None:
            return ErrorCode.BROKER_ID_NOT_REGISTERED
        return await probe(self._config.client_properties, registration)


def _parse_coordinator_key(group: str | None, transactional_id: str | None) -> CoordinatorKey:
    if (group is None) == (transactional_id is None):
        raise OptionError("expected either group or transactional_id")
    if group is not None:
        parameter, key_type, name = "group", GROUP, group
    else:
        assert transactional_id is not None
        parameter, key_type, name = "transactional_id", TRANSACTION, transactional_id
    if type(name) is not str or not name:
        raise OptionError(f"{parameter}: expected a string that is not empty, not {name!r}")
    try:
        size = len(name.encode())
    except UnicodeEncodeError:
        raise OptionError(f"{parameter}: is not valid Unicode") from None
    if size > _MAX_KEY_BYTES:
        raise OptionError(f"{parameter}: expected at most {_MAX_KEY_BYTES} bytes, got {size}")
    return CoordinatorKey(key_type, name)


def _check_target(to: int | None) -> None:
    if to is not None and type(to) is not int:
        raise OptionError(f"to: expected a broker id, not {to!r}")
