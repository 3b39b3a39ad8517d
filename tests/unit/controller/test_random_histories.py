"""S4, U1, U3: random histories of a quorum – elections, resignations, kills, starts, changes of the voters, and commits
that are held or fail.

A witness looks at every node after each step of any task; a model knows who lives, who votes and what was acknowledged.
`make test` tries a few short ones, `make histories` (ROUNDS=20, KAFKAPROTO_SEED=n) many more.
"""

from __future__ import annotations

import contextlib
import random
from collections.abc import Iterable, Mapping
from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto.messages import ControllerRegistrationResponse
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.log import Batch
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NO_LEADER
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED
from tests.unit.controller.harness import Peer, build_controller_registration
from tests.unit.controller.quorums import Quorum, add_voter, list_voter_ids, remove_voter, running_quorum

HISTORIES = 3
STEPS = 150
"""For each shape, in a short run."""
FIRST_WRITE = 100_000
"""A write registers a controller, from this id on each another one."""
ABSENT = 3009
NOT_CONTROLLER = 41
WEIGHTS = {
    "write": 10, "elect": 3, "resign": 2, "kill": 3, "start": 4, "remove": 1, "add": 1, "hold": 3, "release": 4,
    "fail": 3,
}  # fmt: skip
"""How often each step is taken."""


class Shape(NamedTuple):
    """``dead`` are voters that are named, never started, and don't acknowledge."""

    nodes: int
    voters: tuple[int, ...]
    quorum: str = "dynamic"
    dead: frozenset[int] = frozenset()

    def alive(self, voters: Iterable[int], quorum: Quorum) -> set[int]:
        """Those that acknowledge."""
        return {one for one in voters if one in quorum.raft.members or (one == ABSENT and one not in self.dead)}


SHAPES = {
    "three": Shape(3, (3000, 3001, 3002)),
    "five": Shape(5, (3000, 3001, 3002, 3003, 3004)),
    "two and an observer": Shape(3, (3000, 3001)),
    "two and one that acknowledges": Shape(3, (3000, 3001, ABSENT)),
    "three and one that is dead": Shape(3, (3000, 3001, 3002, ABSENT), dead=frozenset({ABSENT})),
    "static": Shape(3, (3000, 3001, 3002), "static"),
}


class Witness(trio.abc.Instrument):
    """Looks at all nodes whenever a task has done something; ``faults`` has what it saw, as it may not raise."""

    def __init__(self, shape: Shape, quorum: Quorum) -> None:
        self.faults: list[str] = []
        self._shape = shape
        self._quorum = quorum
        self._leaders: dict[int, int] = {}
        self._epochs: dict[int, int] = {}
        self._committed: list[Batch] = []
        self._high_watermark = 0

    def after_task_step(self, _task: trio.lowlevel.Task) -> None:
        raft = self._quorum.raft
        states = [one.controller.state for one in self._quorum.peers.values()]
        for one in states:
            self._demand(one.epoch >= self._epochs.get(one.node_id, 0), f"the epoch fell at node {one.node_id}")
            self._epochs[one.node_id] = one.epoch
            if one.leader_id != NO_LEADER:
                known = self._leaders.setdefault(one.epoch, one.leader_id)
                self._demand(known == one.leader_id, f"epoch {one.epoch} has the leaders {known} and {one.leader_id}")
        active = [one for one in states if one.is_active]
        self._demand(len(active) <= 1, "two nodes are active")
        for one in active:
            alive = self._shape.alive(one.voter_ids, self._quorum)
            self._demand(2 * len(alive) > len(one.voter_ids), f"node {one.node_id} is active without a majority")
        self._demand(raft.high_watermark >= self._high_watermark, "the high watermark fell")
        if raft.high_watermark > self._high_watermark:
            self._committed += raft.log.between(self._high_watermark, raft.high_watermark)
            self._high_watermark = raft.high_watermark

    def look_back(self) -> None:
        """Whatever was committed at any time is still where it was."""
        now = self._quorum.raft.log.between(0, self._high_watermark)
        self._demand(now == self._committed, "what was committed has changed")

    def _demand(self, held: bool, fault: str) -> None:
        if not held and fault not in self.faults:
            self.faults.append(fault)


class History:
    """Random steps on one quorum, and the model of it."""

    def __init__(
        self, shape: Shape, quorum: Quorum, committers: Mapping[int, HeldCommitter], source: random.Random
    ) -> None:
        self._shape = shape
        self._quorum = quorum
        self._committers = committers
        self._random = source
        self._voters = set(shape.voters)
        self._killed: set[int] = set()
        self._acknowledged: set[int] = set()
        self._last_write = FIRST_WRITE

    async def run(self, steps: int) -> None:
        """Most steps begin before the last one is done; at the end all are."""
        async with trio.open_nursery() as nursery:
            for what in self._random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=steps):
                nursery.start_soon(self._step, what)
                match self._random.randrange(3):
                    case 0:
                        await trio.testing.wait_all_tasks_blocked()
                    case 1:
                        await trio.sleep(self._random.random() / 5)
            await trio.testing.wait_all_tasks_blocked()
            for committer in self._committers.values():
                committer.release()
        # Elections that were held back, and registrations.
        await trio.sleep(5)

    async def look(self) -> None:
        """What must be true once nothing is under way."""
        raft = self._quorum.raft
        peers = self._quorum.peers
        states = [one.controller.state for one in peers.values()]
        running = self._voters & peers.keys()
        alive = self._shape.alive(self._voters, self._quorum)
        assert (raft.leader_id in alive) == (2 * len(alive) > len(self._voters)), "a majority has a leader"
        if raft.leader is None:
            assert raft.leader_id == NO_LEADER or len(running) <= 1, "one that was never started leads"
            assert {await self._write(one) for one in peers.values()} <= {NOT_CONTROLLER}
        else:
            assert await self._write(self._quorum.active) == 0
            assert set(list_voter_ids(self._quorum.active)) == self._voters
            assert {(one.leader_id, one.epoch) for one in states} == {(raft.leader_id, raft.epoch)}
            for one in states:
                assert one.committed.registrations[one.node_id].incarnation_id == one.incarnation_id, "U3"
        for one in states:
            assert one.committed == one.pending == states[0].committed
            assert {written for written in one.committed.registrations if written > FIRST_WRITE} == self._acknowledged

    async def _step(self, what: str) -> None:
        running = sorted(self._quorum.peers)
        stopped = sorted(self._killed)
        if what == "start" and stopped:
            node_id = self._random.choice(stopped)
            self._killed.remove(node_id)
            with contextlib.suppress(trio.ClosedResourceError):
                await self._quorum.start(node_id)
        elif what != "start" and running:
            peer = self._quorum[self._random.choice(running)]
            leader = self._quorum.peers.get(self._quorum.raft.leader_id, peer)
            # The node may be killed meanwhile.
            with contextlib.suppress(trio.ClosedResourceError):
                await self._ask(what, peer, leader)

    async def _ask(self, what: str, peer: Peer, leader: Peer) -> None:
        node_id = peer.controller.node_id
        match what:
            case "write":
                await self._write(self._random.choice([leader, leader, peer]))
            case "elect":
                await peer.controller.lead()
            case "resign":
                leader.controller.hand_over()
            case "kill":
                await self._quorum.kill(node_id)
                self._killed.add(node_id)
            case "remove" if node_id in list_voter_ids(leader):
                if await remove_voter(leader, node_id) == 0:
                    self._voters.remove(node_id)
            case "add":
                directory_id = self._quorum.raft.directory_id(node_id, self._random)
                if await add_voter(leader, voter_id=node_id, voter_directory_id=directory_id) == 0:
                    self._voters.add(node_id)
            case "hold":
                self._committers[node_id].hold()
            case "release":
                self._committers[node_id].release()
            case "fail":
                self._committers[leader.controller.node_id].fail()

    async def _write(self, peer: Peer) -> int:
        self._last_write += 1
        number = self._last_write
        answer = await peer.ask(ControllerRegistrationResponse, build_controller_registration(number))
        if answer.error_code == ErrorCode.NONE:
            self._acknowledged.add(number)
        return answer.error_code


@pytest.mark.parametrize("shape", SHAPES)
async def test_whoever_leads_and_dies_what_was_acknowledged_stays(
    shape: str, autojump_clock: trio.testing.MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """At any time one node is active at most, an epoch has one leader, and epochs and high watermark never fall."""
    print(f"KAFKAPROTO_SEED={SEED}")
    # The order in which trio runs tasks is random as well: the seed is to repeat that too.
    monkeypatch.setattr("trio._core._run._ALLOW_DETERMINISTIC_SCHEDULING", True)
    for number in range(HISTORIES * ROUNDS):
        monkeypatch.setattr("trio._core._run._r", random.Random(f"{SEED} {shape} {number} tasks"))
        try:
            with trio.fail_after(1000):
                await _try(SHAPES[shape], random.Random(f"{SEED} {shape} {number}"))
        except Exception as error:
            error.add_note(f"KAFKAPROTO_SEED={SEED}: {shape}, number {number}")
            raise


async def _try(shape: Shape, source: random.Random) -> None:
    ids = range(3000, 3000 + shape.nodes)
    committers = {one: HeldCommitter(holding=False) for one in ids}
    nodes = ",".join(f"{one}=4.4" for one in ids)
    async with running_quorum(nodes, voters=shape.voters, quorum=shape.quorum, committers=committers) as quorum:
        quorum.raft.dead.update(shape.dead)
        witness = Witness(shape, quorum)
        history = History(shape, quorum, committers, source)
        trio.lowlevel.add_instrument(witness)
        try:
            for _ in range(3):
                await history.run(STEPS // 3)
                await history.look()
        finally:
            trio.lowlevel.remove_instrument(witness)
            witness.look_back()
            assert witness.faults == []
