"""The interface by which a quorum calls its local nodes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    import uuid

    from kafkaproto.kraft.metadata.log import PendingBatch
    from kafkaproto.kraft.metadata.quorum import Voter
    from mockcontroller.exchange.requests import Reply, RequestContext
    from mockcontroller.state.node import NodeState


class Member(Protocol):
    """A running node, as the quorum sees it."""

    @property
    def node_id(self) -> int:
        """The node's id."""
        ...

    @property
    def directory_id(self) -> uuid.UUID:
        """The id of the node's metadata directory."""
        ...

    @property
    def log_end_offset(self) -> int:
        """The offset after the last record that the node has, committed or not."""
        ...

    @property
    def now_ms(self) -> int:
        """The node's time, in ms since the Unix epoch."""
        ...

    @property
    def voter_ids(self) -> Sequence[int]:
        """The ids of the voters at the node's log end offset."""
        ...

    @property
    def voters(self) -> Sequence[Voter]:
        """The voters at the node's log end offset, with their directory ids."""
        ...

    @property
    def api_versions(self) -> Mapping[int, tuple[int, int]]:
        """The version range of each API that the node's controller listeners serve."""
        ...

    @property
    def leaderless_s(self) -> float:
        """How long the quorum has no leader after this leader was stopped or removed from the voters."""
        ...

    @property
    def majority_timeout_s(self) -> float:
        """How long the node leads without contact with a majority of its voters. Infinite for a sole voter."""
        ...

    def call_later(self, seconds: float, event: Callable[[], None]) -> None:
        """Call ``event`` after a delay, unless the node ends first. A pause extends the delay."""
        ...

    def look_for_leader(self) -> None:
        """Discover the leader after a remote node has led or stood for election, and lead if there is none."""
        ...

    def step_down(self) -> None:
        """Stop leading: drop the unacknowledged records, and notify all waiters. Called for the leader only."""
        ...

    def follow(self, leader_id: int, epoch: int) -> None:
        """Record the new leader. Called for the leader too."""
        ...

    def schedule_election(self) -> None:
        """Start an election after the fetch timeout, if the leader is still missing or paused then."""
        ...

    def handle_voter_contact(self, voter_id: int) -> None:
        """Restart a remote voter's CheckQuorum timeout, and advance the high watermark. Called for the leader only."""
        ...

    def review_majority(self) -> None:
        """Commit if a majority is back, and start the timeouts of lost nodes. Called for the leader only."""
        ...

    def replicate(self, end_offset: int) -> None:
        """Extend or truncate the node's uncommitted records to this offset. Called for followers only."""
        ...

    def forget_high_watermark(self) -> None:
        """Serve no metadata until a leader has told the node what is committed."""
        ...

    def pause(self) -> None:
        """Handle no request and no timer until `resume`."""
        ...

    def resume(self) -> None:
        """Handle the requests and timers that have waited since `pause`."""
        ...

    def advance(self, high_watermark: int) -> None:
        """Replay the committed records up to the high watermark. Called for followers only."""
        ...

    def start_election(self) -> None:
        """Begin a new epoch as its leader, if a majority of the node's voters would elect it.

        Does nothing during a handover.
        """
        ...

    async def write(self, decide: Callable[[NodeState], Sequence[PendingBatch]]) -> int:
        """Write the batches that ``decide`` builds from the leader's state, and wait for their commit.

        Returns the base offset of the first batch. Raises ``NotLeaderError`` if the node doesn't lead, or stops leading
        before the commit.
        """
        ...

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a request without blocking, as `Controller.answer` does."""
        ...
