"""Tests random histories of elections, outages of nodes, voter changes, and held or failed commits (S4, U1, U3).

The invariants are checked after every step of any task. A model tracks live nodes and acknowledged writes.
`make test` runs a few short histories, and `make soak AREA=mock` many more.

Requirement ids, such as S4, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import contextlib
import random
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.messages import ControllerRegistrationResponse
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import Quorum, add_voter, list_voter_ids, remove_voter, running_quorum
from tests.support.mocks.controller_harness import Peer, build_controller_registration
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.soak

HISTORIES = 3
"""The number of histories for each shape in a short run."""
PHASES = 3
"""How often in a history the quorum settles and is compared with the model."""
STEPS_PER_PHASE = 50
HANG_TIMEOUT_S = 1000
"""The simulated time after which a history counts as stuck."""
FIRST_NODE_ID = 3000
FIRST_WRITTEN_ID = 100_000
"""Each write registers a new controller, with ids that count up from this one."""
ABSENT_VOTER = 3009
"""A voter that is not among the nodes. The mock simulates its acknowledgements, unless it is declared dead."""


class Shape(NamedTuple):
    """The layout of a quorum. ``dead`` are voters that are never started and do not acknowledge."""

    nodes: int
    voters: tuple[int, ...]
    quorum: str = "dynamic"
    dead: frozenset[int] = frozenset()

    def select_live_voters(self, voters: Iterable[int], quorum: Quorum) -> set[int]:
        """Return the voters that acknowledge writes."""
        acknowledging = (quorum.raft.members.keys() - quorum.raft.pauses.keys()) | ({ABSENT_VOTER} - self.dead)
        return acknowledging.intersection(voters)


SHAPES = {
    "three": Shape(nodes=3, voters=(3000, 3001, 3002)),
    "five": Shape(nodes=5, voters=(3000, 3001, 3002, 3003, 3004)),
    "two and an observer": Shape(nodes=3, voters=(3000, 3001)),
    "two and one that acknowledges": Shape(nodes=3, voters=(3000, 3001, ABSENT_VOTER)),
    "three and one that is dead": Shape(
        nodes=3, voters=(3000, 3001, 3002, ABSENT_VOTER), dead=frozenset({ABSENT_VOTER})
    ),
    "static": Shape(nodes=3, voters=(3000, 3001, 3002), quorum="static"),
}


class InvariantChecker(trio.abc.Instrument):
    """Checks all nodes after each task step. An instrument must not raise, so it collects ``violations``."""

    def __init__(self, shape: Shape, quorum: Quorum) -> None:
        self.violations: list[str] = []
        self._shape = shape
        self._quorum = quorum
        self._leader_by_epoch: dict[int, int] = {}
        self._epoch_by_node: dict[int, int] = {}
        self._committed: list[Batch] = []
        self._high_watermark = 0
        self._record_commit = quorum.raft.record_commit
        quorum.raft.record_commit = self._check_commit

    def _check_commit(self, high_watermark: int) -> None:
        raft = self._quorum.raft
        if high_watermark > raft.high_watermark:
            voter_ids = raft.leader.voter_ids
            alive = self._shape.select_live_voters(voter_ids, self._quorum)
            self._require(2 * len(alive) > len(voter_ids), f"node {raft.leader_id} commits without a majority")
        self._record_commit(high_watermark)

    def after_task_step(self, _task: trio.lowlevel.Task) -> None:
        states = [peer.controller.state for peer in self._quorum.peers.values()]
        self._check_epochs(states)
        self._check_active_nodes(states)
        self._check_high_watermark()

    def _check_epochs(self, states: list[NodeState]) -> None:
        for state in states:
            self._require(
                state.epoch >= self._epoch_by_node.get(state.node_id, 0), f"the epoch fell at node {state.node_id}"
            )
            self._epoch_by_node[state.node_id] = state.epoch
            if state.leader_id != NO_LEADER:
                leader_id = self._leader_by_epoch.setdefault(state.epoch, state.leader_id)
                self._require(
                    leader_id == state.leader_id,
                    f"epoch {state.epoch} has the leaders {leader_id} and {state.leader_id}",
                )

    def _check_active_nodes(self, states: list[NodeState]) -> None:
        active = [state for state in states if state.is_active]
        self._require(len(active) <= 1, "two nodes are active")

    def _check_high_watermark(self) -> None:
        raft = self._quorum.raft
        self._require(raft.high_watermark >= self._high_watermark, "the high watermark fell")
        if raft.high_watermark > self._high_watermark:
            self._committed += raft.log.between(self._high_watermark, raft.high_watermark)
            self._high_watermark = raft.high_watermark

    def check_committed_batches(self) -> None:
        """Check that every batch that was ever committed is still at its offset."""
        batches = self._quorum.raft.log.between(0, self._high_watermark)
        self._require(batches == self._committed, "a committed batch has changed")

    def _require(self, condition: bool, violation: str) -> None:
        if not condition and violation not in self.violations:
            self.violations.append(violation)


class NoCandidateError(Exception):
    """No node is in the state that an action needs."""


class History:
    """Takes random steps on one quorum, and keeps a model of the expected state."""

    def __init__(
        self, shape: Shape, quorum: Quorum, committers: Mapping[int, HeldCommitter], rng: random.Random
    ) -> None:
        self._shape = shape
        self._quorum = quorum
        self._committers = committers
        self._random = rng
        self._killed: set[int] = set()
        self._acknowledged: set[int] = set()
        self._last_written_id = FIRST_WRITTEN_ID

    async def run(self, steps: int) -> None:
        """Take ``steps`` steps, most of which overlap, and wait until all have finished."""
        weights = {
            self._write_to_any_node: 10,
            self._elect: 3,
            self._resign: 2,
            self._kill: 2,
            self._stop: 1,
            self._start: 4,
            self._pause: 2,
            self._resume: 2,
            self._remove_voter: 1,
            self._add_voter: 1,
            self._hold_commits: 3,
            self._release_commits: 4,
            self._fail_commits: 3,
        }
        async with trio.open_nursery() as nursery:
            for action in self._random.choices(list(weights), list(weights.values()), k=steps):
                nursery.start_soon(self._step, action)
                await self._pause_randomly()
            await trio.testing.wait_all_tasks_blocked()
            for committer in self._committers.values():
                committer.release()
            for node_id in list(self._quorum.raft.pauses):
                self._quorum.raft.resume(node_id)
        if not self._quorum.peers:
            # Only a running node can simulate the election of the absent voter, or observe its result.
            await self._start()
        # Wait for delayed elections and registrations.
        await trio.sleep(10)

    async def _pause_randomly(self) -> None:
        match self._random.choice(["settle", "sleep", "overlap"] * 5 + ["time out"]):
            case "time out":
                await trio.sleep(self._random.random() * 4)
            case "settle":
                await trio.testing.wait_all_tasks_blocked()
            case "sleep":
                await trio.sleep(self._random.random() / 5)
            case "overlap":
                pass  # The next step starts together with this one.

    async def check_settled_state(self) -> None:
        """Compare the quorum with the model, once no step is in progress."""
        raft = self._quorum.raft
        states = [peer.controller.state for peer in self._quorum.peers.values()]
        # Among the nodes with the longest log, a voter with a live majority can always be elected.
        longest = max(states, key=lambda state: state.pending.end_offset)
        alive = self._shape.select_live_voters(longest.voter_ids, self._quorum)
        has_majority = 2 * len(alive) > len(longest.voter_ids)
        has_candidate = longest.pending.end_offset == raft.high_watermark or any(
            state.pending.end_offset == longest.pending.end_offset for state in states if state.node_id in alive
        )
        if raft.leader_id == NO_LEADER:
            assert not (has_majority and has_candidate)
        elif not has_majority:
            assert len(longest.voter_ids) == 1, "only a leader that has removed itself from two voters waits forever"
            return
        else:
            assert raft.leader_id in alive
        if raft.leader is None:
            await self._check_without_running_leader()
        else:
            await self._check_with_running_leader()
        self._check_images_hold_the_acknowledged_writes()

    async def _check_without_running_leader(self) -> None:
        running_voters = [node_id for node_id, peer in self._quorum.peers.items() if node_id in list_voter_ids(peer)]
        leader_id = self._quorum.raft.leader_id
        assert leader_id == NO_LEADER or len(running_voters) <= 1, "an absent voter leads although others run"
        for peer in self._quorum.peers.values():
            assert await self._write(peer) == ErrorCode.NOT_CONTROLLER

    async def _check_with_running_leader(self) -> None:
        assert await self._write(self._quorum.active) == ErrorCode.NONE
        for peer in self._quorum.peers.values():
            state = peer.controller.state
            assert state.leader_id == self._quorum.raft.leader_id
            assert state.committed == state.pending
            assert state.stale_image is None
            assert state.epoch == self._quorum.raft.epoch
            registration = state.committed.registrations[state.node_id]
            assert registration.incarnation_id == state.incarnation_id, "U3: every running node has registered"

    def _check_images_hold_the_acknowledged_writes(self) -> None:
        states = [peer.controller.state for peer in self._quorum.peers.values()]
        for state in states:
            assert state.committed == states[0].committed
            written_ids = {node_id for node_id in state.committed.registrations if node_id > FIRST_WRITTEN_ID}
            # A write that got an error may have stayed in its leader's log.
            assert written_ids >= self._acknowledged

    async def _step(self, action: Callable[[], Awaitable[None]]) -> None:
        """Perform an action, unless it finds no suitable node or its node is killed meanwhile."""
        with contextlib.suppress(NoCandidateError, trio.ClosedResourceError):
            await action()

    def _draw_id(self, node_ids: Iterable[int]) -> int:
        candidates = sorted(node_ids)
        if not candidates:
            raise NoCandidateError
        return self._random.choice(candidates)

    def _draw_running_id(self) -> int:
        return self._draw_id(self._quorum.peers)

    def _find_leader(self, *, fallback_id: int) -> Peer:
        """Return the leader, or the node ``fallback_id`` if no leader runs."""
        return self._quorum.peers.get(self._quorum.raft.leader_id, self._quorum[fallback_id])

    async def _write_to_any_node(self) -> None:
        """Write to the leader two times out of three, and otherwise to a random node."""
        node_id = self._draw_running_id()
        leader = self._find_leader(fallback_id=node_id)
        await self._write(self._random.choice([leader, leader, self._quorum[node_id]]))

    async def _elect(self) -> None:
        peer = self._quorum[self._draw_running_id()]
        await peer.controller.lead()

    async def _resign(self) -> None:
        leader = self._find_leader(fallback_id=self._draw_running_id())
        if leader.controller.node_id not in self._quorum.raft.pauses:
            leader.controller.hand_over()

    async def _kill(self) -> None:
        node_id = self._draw_running_id()
        await self._quorum.kill(node_id)
        self._killed.add(node_id)

    async def _stop(self) -> None:
        node_id = self._draw_id(self._quorum.peers.keys() - self._quorum.raft.pauses.keys())
        await self._quorum.stop(node_id)
        self._killed.add(node_id)

    async def _pause(self) -> None:
        self._quorum.raft.pause(self._draw_id(self._quorum.peers.keys() - self._quorum.raft.pauses.keys()))

    async def _resume(self) -> None:
        self._quorum.raft.resume(self._draw_id(self._quorum.raft.pauses))

    async def _start(self) -> None:
        node_id = self._draw_id(self._killed)
        self._killed.remove(node_id)
        await self._quorum.start(node_id)

    async def _remove_voter(self) -> None:
        node_id = self._draw_running_id()
        leader = self._find_leader(fallback_id=node_id)
        if node_id in list_voter_ids(leader):
            await remove_voter(leader, node_id)

    async def _add_voter(self) -> None:
        node_id = self._draw_running_id()
        leader = self._find_leader(fallback_id=node_id)
        directory_id = self._quorum.raft.directory_id(node_id, self._random)
        await add_voter(leader, voter_id=node_id, voter_directory_id=directory_id)

    async def _hold_commits(self) -> None:
        self._committers[self._draw_running_id()].hold()

    async def _release_commits(self) -> None:
        self._committers[self._draw_running_id()].release()

    async def _fail_commits(self) -> None:
        leader = self._find_leader(fallback_id=self._draw_running_id())
        self._committers[leader.controller.node_id].fail()

    async def _write(self, peer: Peer) -> int:
        self._last_written_id += 1
        controller_id = self._last_written_id
        response = await peer.send(ControllerRegistrationResponse, build_controller_registration(controller_id))
        if response.error_code == ErrorCode.NONE:
            self._acknowledged.add(controller_id)
        return response.error_code


@pytest.mark.parametrize("shape", SHAPES)
async def test_acknowledged_writes_survive_any_history(
    shape: str, autojump_clock: trio.testing.MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """At any time one node is active at most, an epoch has one leader, and epochs and high watermark never fall."""
    print(f"KAFKAPROTO_SEED={SEED}")
    # The order in which trio runs tasks is random as well: the seed must reproduce that too.
    monkeypatch.setattr("trio._core._run._ALLOW_DETERMINISTIC_SCHEDULING", True)
    for history_index in range(HISTORIES * ROUNDS):
        monkeypatch.setattr("trio._core._run._r", random.Random(f"{SEED} {shape} {history_index} tasks"))
        try:
            with trio.fail_after(HANG_TIMEOUT_S):
                await _run_history(SHAPES[shape], random.Random(f"{SEED} {shape} {history_index}"))
        except Exception as error:
            error.add_note(f"KAFKAPROTO_SEED={SEED}: {shape}, number {history_index}")
            raise


async def _run_history(shape: Shape, rng: random.Random) -> None:
    ids = range(FIRST_NODE_ID, FIRST_NODE_ID + shape.nodes)
    committers = {node_id: HeldCommitter(holding=False) for node_id in ids}
    nodes = ",".join(f"{node_id}=4.4" for node_id in ids)
    async with running_quorum(nodes, voters=shape.voters, quorum=shape.quorum, committers=committers) as quorum:
        quorum.raft.dead.update(shape.dead)
        checker = InvariantChecker(shape, quorum)
        history = History(shape, quorum, committers, rng)
        trio.lowlevel.add_instrument(checker)
        try:
            for _ in range(PHASES):
                await history.run(STEPS_PER_PHASE)
                await history.check_settled_state()
        finally:
            trio.lowlevel.remove_instrument(checker)
            checker.check_committed_batches()
            assert checker.violations == []
