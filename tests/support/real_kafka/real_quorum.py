"""A quorum of real Kafka controllers, which start and stop together."""

from __future__ import annotations

import contextlib
import shutil
import tempfile
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Literal, Self

from mockcontroller.real_kafka.process import (
    BOOT_TRIES,
    POLL_S,
    READY_TIMEOUT_S,
    NodeFailedError,
    PortTakenError,
    random_uuid,
    reserve_port,
    wait_until,
)
from tests.support.real_kafka.nodes import RealController, Voter

from .kafka_frames import (
    describe_cluster,
    leads_quorum,
)

_VOTER_STOP_TIMEOUT_S = 1.0
"""The last voters to stop would otherwise wait 5 s to hand leadership over to a majority that no longer exists."""


def start_voters(controllers: Sequence[RealController], stack: contextlib.ExitStack) -> RealController:
    """Start a majority of a quorum's voters, which ``stack`` stops. Returns the active controller."""
    for controller in controllers:
        controller.format()
        controller.launch()
        stack.callback(controller.stop, timeout=_VOTER_STOP_TIMEOUT_S)
    for controller in controllers:
        controller.wait_until_ready()
    node_ids = [controller.node_id for controller in controllers]
    wait_until(lambda: all(controller.lists(*node_ids) for controller in controllers), "all voters are registered")
    return next(controller for controller in controllers if controller.active_id() == controller.node_id)


class RealQuorum:
    """A context manager that runs the controllers of one quorum, in the order of `node_ids`.

    The other arguments have the same meaning as for RealController.
    """

    def __init__(
        self,
        version: str,
        node_ids: Sequence[int] = (3000, 3001, 3002),
        quorum: Literal["dynamic", "static"] = "static",
        *,
        metadata_version: str | None = None,
        properties: Mapping[str, str] | None = None,
        folder: Path | None = None,
    ) -> None:
        self.version = version
        self.node_ids = tuple(node_ids)
        self.quorum = quorum
        self.metadata_version = metadata_version
        self.controllers: list[RealController] = []
        self._properties = properties
        self._is_temporary = folder is None
        self.folder = Path(tempfile.mkdtemp(prefix="kafka-quorum-")) if folder is None else folder

    def __enter__(self) -> Self:
        for attempt in range(1, BOOT_TRIES + 1):
            try:
                self._start(self.folder / f"try-{attempt}")
                return self
            except PortTakenError:
                self._stop()
                if attempt == BOOT_TRIES:
                    raise
            except BaseException:
                self._stop()
                raise
        raise AssertionError("unreachable")

    def _start(self, folder: Path) -> None:
        voters = [Voter(node_id, reserve_port(), random_uuid()) for node_id in self.node_ids]
        self.controllers = [
            RealController(
                self.version,
                voter.node_id,
                self.quorum,
                voters=voters,
                metadata_version=self.metadata_version,
                properties=self._properties,
                folder=folder / str(voter.node_id),
            )
            for voter in voters
        ]
        for controller in self.controllers:
            controller.format()
        for controller in self.controllers:
            controller.launch()
        for controller in self.controllers:
            controller.wait_until_ready()
        wait_until(self._all_listed, "each controller lists all of them")
        self.active()  # Waits until the nodes agree on the leader.

    def _all_listed(self) -> bool:
        return all(node.lists(*self.node_ids) for node in self.controllers)

    def _stop(self) -> None:
        for controller in self.controllers:
            controller.terminate()
        for controller in self.controllers:
            controller.stop(timeout=_VOTER_STOP_TIMEOUT_S)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stop()
        if self._is_temporary and kind is None:
            shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def bootstrap(self) -> str:
        return ",".join(controller.bootstrap for controller in self.controllers)

    def active(self) -> RealController:
        """Return the active controller once all running nodes agree. Raises NodeFailedError after READY_TIMEOUT_S."""
        deadline = time.monotonic() + READY_TIMEOUT_S
        while time.monotonic() < deadline:
            if leader := self._find_agreed_leader():
                return leader
            time.sleep(POLL_S)
        raise NodeFailedError("\n".join(["no controller is active", *(str(node) for node in self.controllers)]))

    def _find_agreed_leader(self) -> RealController | None:
        """Return the leader, or None if a running node does not respond or disagrees, as during an election."""
        running = [controller for controller in self.controllers if controller.alive]
        try:
            leaders = [node for node in running if leads_quorum(node.host, node.port)]
            views = [describe_cluster(node.host, node.port) for node in running]
        except (OSError, EOFError):
            return None
        reported_ids = {view.active_id for view in views if not view.error}
        if len(leaders) == 1 and reported_ids <= {leaders[0].node_id}:
            return leaders[0]
        return None

    def followers(self) -> list[RealController]:
        """The running controllers that aren't active."""
        active = self.active()
        return [controller for controller in self.controllers if controller.alive and controller is not active]
