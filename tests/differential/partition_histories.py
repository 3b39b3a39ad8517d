"""Random histories of brokers and their partitions, played to a real controller and to a mock at the same time.

The brokers are played here: they register, send heartbeats, tell ISRs and directories, stop, and are killed. What each
side writes to its log is compared after every step.
"""

from __future__ import annotations

import random
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

import kafkaproto
from kafkaproto.constants import METADATA_PARTITION, ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionRequest,
    AssignReplicasToDirsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
    PartitionRecord,
    UnregisterBrokerRequest,
)
from kafkaproto.messages import (
    alter_partition_reassignments_request as moving,
)
from kafkaproto.messages import (
    alter_partition_request as altering,
)
from kafkaproto.messages import (
    assign_replicas_to_dirs_request as assigning,
)
from kafkaproto.messages import (
    broker_registration_request as registering,
)
from kafkaproto.messages import (
    create_partitions_request as adding,
)
from kafkaproto.messages import (
    create_topics_request as creating,
)
from kafkaproto.messages import (
    elect_leaders_request as electing,
)
from kafkaproto.messages import (
    incremental_alter_configs_request as configuring,
)
from kafkaproto.messages.base import Message
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from mockcontroller import MockController
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.metadata.image import Image
from tests.differential.pair import DifferenceError
from tests.interop.real_kafka import RealController, wait_until

from . import user_steps
from .pair import Pair
from .steps import FAR_AHEAD, RANGES, Step, View, some_uuid

SESSION_MS = 2000
BROKERS = (1, 2, 3, 4)
BEAT_S = SESSION_MS / 1000 / 5
WEIGHTS = {
    "create": 5, "configure": 3, "extend": 2, "alter_isr": 10, "move": 6, "give_up": 2, "elect": 4, "assign": 3,
    "stop": 3, "kill": 3, "start": 9, "fence": 1, "unregister": 1, "delete": 1, "lose_directory": 1, "limit": 3,
    "credential": 3,
}  # fmt: skip
"""How often each step is taken."""


@dataclass(slots=True)
class Broker:
    """A broker that is played. ``lives``: it counts how often it was started."""

    broker_id: int
    runs: bool = False
    lives: int = 0
    stopped_cleanly: bool = False
    directories: list[uuid.UUID] = field(default_factory=list)


class History:
    """Random steps at both controllers."""

    def __init__(self, both: Pair, real: RealController, mock: MockController, source: random.Random) -> None:
        self._both = both
        self._folder = real.data_folder / METADATA_PARTITION
        self._mock = mock
        self._random = source
        self._brokers = {one: Broker(one) for one in BROKERS}
        self._read = [0, 0]
        self._beaten = 0.0
        self._topics = 0
        self._has_deleted = False
        self.steps: list[str] = []
        self._new_records()

    def run(self, steps: int) -> None:
        for one in BROKERS[:3]:
            self._start(self._brokers[one])
        for name in self._random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=steps):
            may_fail = any(not set(part.last_known_elr or ()) <= set(part.replicas) for _, part in self._partitions())
            try:
                getattr(self, f"_{name}")()
            except DifferenceError:
                # A cancelled reassignment can leave a last known leader that is no replica. Once ISR and ELR are
                # empty, real Kafka fails to look up its directory and resigns. The mock skips that candidate.
                if not (may_fail and "PartitionChangeBuilder.canElectLastKnownLeader" in self._both.node.log()):
                    raise
                self._both.tally.left_out["rest of a history: the last known leader is no replica"] += 1
                return

    def compare_placement(self):
        """Take broker 2 through every state. Returns the highest replication factor that each state allows."""
        first = self._brokers[1]
        second = self._brokers[2]
        leader = creating.CreatableReplicaAssignment(partition_index=0, broker_ids=[2])
        led = creating.CreatableTopic(name="led", num_partitions=-1, replication_factor=-1, assignments=[leader])

        transitions = {
            "no broker": lambda: None,
            "absent": lambda: self._start(first),
            "unfenced": lambda: self._start(second),
            "fenced": lambda: self._beat(2, want_fence=True),
            "leader": lambda: (self._beat(2), self._take(7, CreateTopicsRequest(topics=[led]))),
            "in controlled shutdown": lambda: self._beat(2, want_shut_down=True),
            "shut down": lambda: (self._beat(1), self._beat(2, want_shut_down=True)),
            "all fenced": lambda: self._beat(1, want_fence=True),
            "unregistered": lambda: (self._beat(1), self._take(0, UnregisterBrokerRequest(broker_id=2))),
        }
        topics = [creating.CreatableTopic(name=f"r{n}", num_partitions=2, replication_factor=n) for n in (1, 2, 3)]
        highest = {}
        for state, enter in transitions.items():
            enter()
            # No background heartbeats, which would unfence them.
            first.runs = second.runs = False
            response = self._take(7, CreateTopicsRequest(topics=topics, validate_only=True))
            highest[state] = sum(topic["errorCode"] == 0 for topic in response["topics"])
        return highest

    # -- steps

    def _create(self) -> None:
        active = self._running()
        if not active:
            return
        self._topics += 1
        replicas = self._random.randint(1, 3)
        places = []
        for index in range(self._random.randint(1, 3)):
            brokers = self._some(self._known(), replicas)
            places.append(creating.CreatableReplicaAssignment(partition_index=index, broker_ids=brokers))
        configs = {
            "min.insync.replicas": self._random.choice([None, None, "1", "2", "3"]),
            "unclean.leader.election.enable": self._random.choice([None, None, None, "true"]),
        }
        topic = creating.CreatableTopic(
            name=f"t{self._topics}", num_partitions=-1, replication_factor=-1, assignments=places,
            configs=[creating.CreatableTopicConfig(name=name, value=value) for name, value in configs.items() if value],
        )  # fmt: skip
        self._take(7, CreateTopicsRequest(topics=[topic]))

    def _configure(self) -> None:
        values = [("unclean.leader.election.enable", "true"), ("unclean.leader.election.enable", "false")]
        if not any(one.eligible_leader_replicas for _, one in self._partitions()):
            # Over replicas that such a change has forgotten, a real controller later writes one record several times.
            values += [("min.insync.replicas", "1"), ("min.insync.replicas", "2")] * 2
        name, value = self._random.choice(values)
        names = [(ConfigResourceType.TOPIC, one) for one in self._names()] + [(ConfigResourceType.BROKER, "")]
        kind, resource = self._random.choice(names)
        config = configuring.AlterableConfig(name=name, value=value, config_operation=ConfigOperation.SET)
        asked = configuring.AlterConfigsResource(resource_type=kind, resource_name=resource, configs=[config])
        self._take(1, IncrementalAlterConfigsRequest(resources=[asked]))

    def _extend(self) -> None:
        found: dict[str, list[PartitionRecord]] = {}
        for topic, part in self._partitions():
            found.setdefault(topic, []).append(part)
        # Of partitions that differ, a real controller takes any for the model of new ones.
        even = [name for name, parts in found.items() if len({len(one.replicas) for one in parts}) == 1]
        if not even:
            return
        name = self._random.choice(even)
        known = found[name]
        brokers = self._some(self._known(), len(known[0].replicas))
        place = adding.CreatePartitionsAssignment(broker_ids=brokers)
        more = adding.CreatePartitionsTopic(name=name, count=len(known) + 1, assignments=[place])
        self._take(3, CreatePartitionsRequest(topics=[more], timeout_ms=30_000))

    def _alter_isr(self) -> None:
        found = [one for one in self._partitions() if one[1].leader != NO_LEADER]
        if not found:
            return
        name, part = self._random.choice(found)
        isr = self._some(part.replicas, self._random.randint(1, len(part.replicas)))
        if part.leader not in isr and self._random.random() < 0.9:
            isr.insert(0, part.leader)
        off = self._random.choice([0] * 12 + [1, -1])
        state = self._random.choice([0, 0, part.leader_recovery_state])

        def make(view: View) -> Message:
            states = [altering.BrokerState(broker_id=one, broker_epoch=view.brokers.get(one, -1)) for one in isr]
            asked = altering.PartitionData(
                partition_index=part.partition_id, leader_epoch=part.leader_epoch, new_isr_with_epochs=states,
                partition_epoch=part.partition_epoch + off, leader_recovery_state=state,
            )  # fmt: skip
            topic = altering.TopicData(topic_id=view.topic_ids[name], partitions=[asked])
            return AlterPartitionRequest(
                broker_id=part.leader, broker_epoch=view.brokers.get(part.leader, -1), topics=[topic]
            )

        self._take(3, make)

    def _move(self) -> None:
        found = self._partitions()
        if not found:
            return
        name, part = self._random.choice(found)
        target = self._some(self._known(), self._random.choice([1, 2, 2, 3, len(part.replicas)]))
        self._reassign(name, part.partition_id, target)

    def _give_up(self) -> None:
        found = self._partitions()
        moved = [one for one in found if one[1].adding_replicas or one[1].removing_replicas]
        if found:
            name, part = self._random.choice(moved or found)
            self._reassign(name, part.partition_id, None)

    def _reassign(self, name: str, index: int, target: list[int] | None) -> None:
        asked = moving.ReassignablePartition(partition_index=index, replicas=target)
        topic = moving.ReassignableTopic(name=name, partitions=[asked])
        allowed = self._random.random() < 0.8
        request = AlterPartitionReassignmentsRequest(
            topics=[topic], timeout_ms=30_000, allow_replication_factor_change=allowed
        )
        self._take(1, request)

    def _elect(self) -> None:
        found = self._partitions()
        chosen = self._random.sample(found, min(len(found), 3))
        asked = [electing.TopicPartitions(topic=name, partitions=[part.partition_id]) for name, part in chosen]
        everything = self._random.random() < 0.3
        request = ElectLeadersRequest(
            election_type=self._random.choice([0, 0, 1]),
            topic_partitions=None if everything else list({one.topic: one for one in asked}.values()),
            timeout_ms=30_000,
        )
        self._take(2, request)

    def _assign(self) -> None:
        running = [self._brokers[one] for one in self._running()]
        if not running:
            return
        broker = self._random.choice(running)
        found = [one for one in self._partitions() if broker.broker_id in one[1].replicas]
        if not found:
            return
        name, part = self._random.choice(found)
        directory = self._random.choice([*broker.directories, *broker.directories, uuid.UUID(int=2)])

        def make(view: View) -> Message:
            place = assigning.PartitionData(partition_index=part.partition_id)
            topic = assigning.TopicData(topic_id=view.topic_ids[name], partitions=[place])
            return AssignReplicasToDirsRequest(
                broker_id=broker.broker_id, broker_epoch=view.brokers[broker.broker_id],
                directories=[assigning.DirectoryData(id=directory, topics=[topic])],
            )  # fmt: skip

        self._take(0, make)

    def _stop(self) -> None:
        running = self._running()
        if not running:
            return
        broker = self._brokers[self._random.choice(running)]
        if self._random.random() < 0.5:
            # Others that have not read as far hold it back.
            for one in running:
                if one != broker.broker_id:
                    self._beat(one, offset=0)
            self._beat(broker.broker_id, want_shut_down=True)
            self._beat(broker.broker_id, want_shut_down=True)
            self._beat_all(without=broker.broker_id)
        for _ in range(3):
            if self._beat(broker.broker_id, want_shut_down=True)["shouldShutDown"]:
                break
        broker.runs = False
        broker.stopped_cleanly = True
        self._wait_for_the_end_of(broker)

    def _kill(self) -> None:
        running = self._running()
        if running:
            broker = self._brokers[self._random.choice(running)]
            broker.runs = False
            broker.stopped_cleanly = False
            self._wait_for_the_end_of(broker)

    def _start(self, broker: Broker | None = None) -> None:
        stopped = [one for one in self._brokers.values() if not one.runs]
        if not stopped:
            return
        broker = broker or self._random.choice(stopped)
        broker_id = broker.broker_id
        broker.lives += 1
        broker.directories = [some_uuid(1000 + 10 * broker_id + one) for one in range(1 + broker_id % 2)]
        clean = broker.stopped_cleanly
        lives = broker.lives

        def make(view: View) -> Message:
            return BrokerRegistrationRequest(
                broker_id=broker_id,
                cluster_id=view.cluster_id,
                incarnation_id=some_uuid(100 * broker_id + lives),
                listeners=[registering.Listener(name="PLAINTEXT", host="127.0.0.1", port=1)],
                features=[
                    registering.Feature(name=name, min_supported_version=low, max_supported_version=high)
                    for name, (low, high) in RANGES["4.4"].items()
                ],
                log_dirs=broker.directories,
                previous_broker_epoch=view.brokers.get(broker_id, -1) if clean else -1,
            )

        self._take(4, make)
        broker.runs = True
        self._beat(broker_id)

    def _fence(self) -> None:
        running = self._running()
        if running:
            broker_id = self._random.choice(running)
            self._beat(broker_id, want_fence=True)
            self._beat(broker_id)

    def _unregister(self) -> None:
        stopped = [one.broker_id for one in self._brokers.values() if not one.runs and one.lives]
        if stopped:
            self._take(0, UnregisterBrokerRequest(broker_id=self._random.choice(stopped)))

    def _delete(self) -> None:
        # Of topics whose partitions have changed, a real controller may still know some, and fail over them later.
        changed = {name for name, part in self._partitions() if part.partition_epoch}
        fresh = [one for one in self._names() if one not in changed]
        if fresh:
            self._has_deleted = True
            self._take(5, DeleteTopicsRequest(topic_names=[self._random.choice(fresh)], timeout_ms=30_000))

    def _lose_directory(self) -> None:
        able = [one for one in self._running() if len(self._brokers[one].directories) > 1]
        # A real controller fails over directories whose topics were deleted.
        if able and not self._has_deleted:
            broker = self._brokers[self._random.choice(able)]
            self._beat(broker.broker_id, offline_log_dirs=[broker.directories.pop()])

    def _limit(self) -> None:
        self._take(1, user_steps.alter_client_quotas(self._random, 1))

    def _credential(self) -> None:
        self._take(0, user_steps.alter_user_scram_credentials(self._random, 0))

    # -- what they are made of

    def _image(self) -> Image:
        return self._mock._node.controller.state.committed

    def _names(self) -> list[str]:
        return sorted(self._image().topics.names())

    def _partitions(self) -> list[tuple[str, PartitionRecord]]:
        topics = self._image().topics
        return [(name, one) for topic_id, name in topics.items() for one in topics.partitions(topic_id).values()]

    def _known(self) -> list[int]:
        return list(self._image().brokers)

    def _running(self) -> list[int]:
        return [one.broker_id for one in self._brokers.values() if one.runs]

    def _some(self, ids: Iterable[int], count: int) -> list[int]:
        known = list(ids)
        return self._random.sample(known, min(count, len(known)))

    def _beat(self, broker_id: int, *, offset: int = FAR_AHEAD, **more: Any) -> Any:
        def make(view: View) -> Message:
            return BrokerHeartbeatRequest(
                broker_id=broker_id, broker_epoch=view.brokers[broker_id], current_metadata_offset=offset, **more
            )

        return self._take(1, make)

    def _beat_all(self, without: int = -1) -> None:
        self._beaten = time.monotonic()
        for one in self._running():
            if one != without:
                self._beat(one)

    def _wait_for_the_end_of(self, broker: Broker) -> None:
        """Until both controllers have noticed that the broker is gone, while the others go on."""
        seen: list[list[Any]] = [[], []]

        def noticed() -> bool:
            if time.monotonic() - self._beaten > BEAT_S:
                self._beaten = time.monotonic()
                for one in self._running():
                    for side in self._both.sides:
                        side.ask(self._plain_beat(one))
            for found, new in zip(seen, self._new_records(), strict=True):
                found += new
            return all(any(_fences(one, broker.broker_id) for one in found) for found in seen)

        wait_until(noticed, f"the session of broker {broker.broker_id} ends")
        self._compare(f"the session of broker {broker.broker_id} ends", seen)

    def _plain_beat(self, broker_id: int) -> Step:
        return Step(1, lambda view: BrokerHeartbeatRequest(
            broker_id=broker_id, broker_epoch=view.brokers[broker_id], current_metadata_offset=FAR_AHEAD
        ))  # fmt: skip

    def _take(self, version: int, message: Message | Callable[[View], Message]) -> Any:
        if time.monotonic() - self._beaten > BEAT_S:
            self._beaten = time.monotonic()
            self._beat_all()
        make = message if callable(message) else lambda _view: message
        answer = self._both.take(Step(version, make))
        self._compare(self._both.history[-1], self._new_records())
        return answer

    def _compare(self, what: str, written: Sequence[Sequence[Any]]) -> None:
        real, mock = (list(_in_any_order(one)) for one in written)
        self.steps.append(what)
        assert real == mock, "\n".join(["different records after", *self.steps[-40:], f"real: {real}", f"mock: {mock}"])

    def _new_records(self) -> list[list[Any]]:
        """What each side has written since the last call."""
        found: list[list[Any]] = [[], []]
        for batch in read_log(self._folder, self._read[0], tail=[]):
            if batch.base_offset >= self._read[0]:
                found[0] += [(one.message, one.version) for one in read_entries(batch)]
                self._read[0] = batch.last_offset + 1
        log = self._mock._node.controller.log
        for one in log.between(self._read[1], self._image().end_offset):
            found[1] += [(record.message, record.version) for record in one.records]
            self._read[1] = one.end_offset
        for side, records in zip(self._both.sides, found, strict=True):
            side.view.topic_ids |= {one.name: one.topic_id for one, _ in records if one.NAME == "TopicRecord"}
        names = [{topic_id: name for name, topic_id in side.view.topic_ids.items()} for side in self._both.sides]
        return [
            [_shown(one, version, of_side) for one, version in records if one.NAME != "NoOpRecord"]
            for records, of_side in zip(found, names, strict=True)
        ]


def _shown(message: Message, version: int, names: dict[uuid.UUID, str]) -> Any:
    """A record without what is each side's own."""
    shown = kafkaproto.to_json(message, version)
    assert isinstance(shown, dict)
    shown.pop("brokerEpoch", None)
    if "topicId" in shown:
        shown["topicId"] = names[message.topic_id]  # type: ignore[attr-defined]
    if message.NAME == "ClientQuotaRecord":
        # What it is about comes from a hash table too.
        entity = shown["entity"]
        assert isinstance(entity, list)
        entity.sort(key=str)
    return {"record": message.NAME, "version": version, **shown}


_IN_ANY_ORDER = frozenset(
    {"PartitionChangeRecord", "UserScramCredentialRecord", "RemoveUserScramCredentialRecord", "ClientQuotaRecord"}
)


def _in_any_order(records: Sequence[Any]) -> Iterator[Any]:
    """Partitions, users and quotas change in the order of a hash table."""
    for unordered, run in groupby(records, lambda one: one["record"] in _IN_ANY_ORDER):
        found = list(run)
        yield from sorted(found, key=str) if unordered else found


def _fences(record: Any, broker_id: int) -> bool:
    if record["record"] != "BrokerRegistrationChangeRecord":
        return False
    return (record["brokerId"], record["fenced"]) == (broker_id, 1)
