"""Executes a plan as a script would: it only stops, installs and starts, and waits only through the plan's commands."""

from __future__ import annotations

import random
from collections.abc import Collection

import trio

from mockcontroller.planner.liveness import DETECTION_S
from tests.property.upgrades.defects import DefectHistory
from tests.property.upgrades.failures import FailureInjector
from tests.property.upgrades.gates import GateResult, parse_gate, run_gate
from tests.property.upgrades.hosts import Hosts
from tests.property.upgrades.observer import list_unsupported_levels
from tests.property.upgrades.reports import Json, group_restarts
from tests.property.upgrades.simulation import SESSION_S
from tests.property.upgrades.tools import run_command

_LONGEST_TOOL_START_S = 2
_INSTALLATIONS_S = (0, 2, SESSION_S)
_SHORT_WAITS_S = (3, 6, SESSION_S + 3)
"""How long a gate may wait after a failure. The longest wait includes the fencing of a broker."""
_DRY_RUN_ATTEMPTS = 3


class PlanStoppedError(Exception):
    """The plan does not let the script continue. ``place`` names the kind of command or step."""

    def __init__(self, place: str, output: str) -> None:
        super().__init__(f"the plan stops at {place}:\n{output}")
        self.place = place


class GatedExecution:
    """Executes one plan, and asserts that no gate passes over a defect that it had the time to detect.

    ``exempt_ids`` are the nodes that the gates of this plan need not judge.
    """

    def __init__(
        self,
        hosts: Hosts,
        injector: FailureInjector,
        history: DefectHistory,
        rng: random.Random,
        exempt_ids: Collection[int] = (),
    ) -> None:
        self._hosts = hosts
        self._injector = injector
        self._history = history
        self._rng = rng
        self._exempt_ids = exempt_ids

    async def run(self, steps: list[Json]) -> None:
        """Execute the steps, or raise `PlanStoppedError`. Manual repairs are omitted."""
        for step in steps:
            if not step["done"]:
                raise PlanStoppedError("a step that cannot succeed", step["about"])
            assert step["wayBack"] or step["health"], f"an irreversible step has no gate: {step['about']}"
            if step["health"] is not None:
                await self._pass_gate(step["health"], place="the health gate of a step")
            if step["command"] is not None:
                await self._run_command(step)
            for restarts in group_restarts(step):
                for restart in restarts:
                    await self._restart(restart)
                for restart in restarts:
                    await self._pass_gate(restart["health"], place="the health gate of a restart")
                    self._verify_release(restart)
            await trio.sleep(step["pauseSeconds"])

    async def _restart(self, restart: Json) -> None:
        node_id = restart["nodeId"]
        if restart["okToStop"] is not None:
            await self._pass_gate(restart["okToStop"], place="ok-to-stop", stopping_id=node_id)
        await self._hosts.stop(node_id)
        await trio.sleep(self._rng.choice(_INSTALLATIONS_S))
        self._injector.prepare_launch(node_id)
        self._hosts.launch(restart)

    def _verify_release(self, restart: Json) -> None:
        """Check that a node whose gate has passed runs the new release, if the plan's access can show that."""
        cluster = self._hosts.cluster
        node = cluster.nodes[restart["nodeId"]]
        is_visible = node.is_broker or not cluster.spec.hides_controllers
        if is_visible and restart["release"] is not None:
            assert node.release == restart["release"], f"passed on {node.release}: {restart['health']}"

    async def _run_command(self, step: Json) -> None:
        if step["dryRun"] is not None:
            await self._repeat_dry_run(step["dryRun"])
        code, output = await run_command(step["command"])
        if code != 0:
            raise PlanStoppedError("a command", output)
        unsupported = list_unsupported_levels(self._hosts.cluster)
        assert not unsupported, f"{unsupported} after {step['command']}"

    async def _repeat_dry_run(self, command_line: str) -> None:
        for _ in range(_DRY_RUN_ATTEMPTS):
            await self._start_tool()
            code, output = await run_command(command_line)
            if code == 0:
                return
        raise PlanStoppedError("a dry run", output)

    async def _start_tool(self) -> None:
        await trio.sleep(self._rng.uniform(0, _LONGEST_TOOL_START_S))

    async def _pass_gate(self, command_line: str, *, place: str, stopping_id: int | None = None) -> None:
        self._injector.prepare_gate(command_line)
        await self._start_tool()
        result = await self._run_gate(command_line)
        if result is None:
            raise PlanStoppedError(place, f"still waiting: {command_line}")
        if not result.passed:
            raise PlanStoppedError(place, result.output)

        ignored_ids = {stopping_id, *self._exempt_ids}
        detectable = self._history.list_lasting(since_s=result.last_round_s - DETECTION_S)
        missed = [defect for defect in detectable if defect.node_id not in ignored_ids]
        assert not missed, f"a gate passed despite {missed}:\n{result.output}"
        # A gate that has seen an election must observe again, however recent the crash is.
        if self._injector.node_id not in ignored_ids:
            assert not self._injector.successor_was_asked, f"a gate passed across an election:\n{result.output}"

    async def _run_gate(self, command_line: str) -> GateResult | None:
        """Run a gate, but shorten its wait once a node has failed. Returns ``None`` if it had to be interrupted."""
        wait_s = parse_gate(command_line).stable_for + self._rng.choice(_SHORT_WAITS_S)
        if self._hosts.has_failure:
            return await run_gate(f"{command_line} --wait {wait_s}")
        with self._injector.cancel_after_failure(wait_s):
            return await run_gate(command_line)
        return None
