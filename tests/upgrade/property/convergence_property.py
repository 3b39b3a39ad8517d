"""The property that planning again after each step ends at the target, whatever the operator's access."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Awaitable
from dataclasses import replace
from enum import StrEnum
from unittest import mock

from kafkaproto.messages import FetchResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Assessment, plan_upgrade, render_text
from kafkaupgrade.inspection.command_options import PLACEHOLDER
from kafkaupgrade.planning.gate_access import describe_missing_access
from mockcontroller.controller.controller import Controller
from mockcontroller.exchange.requests import Reply, RequestContext
from tests.upgrade.property.gates import run_gate
from tests.upgrade.property.generator import LEFTOVER_ID, generate_healthy_cluster
from tests.upgrade.property.observer import has_target_level, list_unsupported_levels
from tests.upgrade.property.reports import Json, build_goal, inspect, to_json
from tests.upgrade.property.simulation import SimulatedCluster
from tests.upgrade.property.specs import ClusterSpec, Condition, NodeSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.property.tools import run_command

_STALE_COUNTS = (0, 1, 1, 2)
_MAX_STEPS = 3 + 2 * max(_STALE_COUNTS)
"""The restarts, min.insync.replicas and the finalization, and two steps for each stale controller."""


class Access(StrEnum):
    """Who makes the plans, and where. An admin lacks CLUSTER_ACTION."""

    SUPER_USER = "a super user"
    ADMIN_AT_BROKERS = "an admin at the brokers"
    ADMIN_AT_CONTROLLERS = "an admin at the controllers"
    ONLY_BROKERS = "an admin who reaches no controller"


def generate_cluster_for(access: Access, rng: random.Random) -> ClusterSpec:
    """Draw a healthy cluster with brokers and outdated nodes, and add stale registrations that may or may not block."""
    spec = generate_healthy_cluster(rng)
    while not spec.list_outdated_ids() or not any(node.is_broker for node in spec.nodes):
        spec = generate_healthy_cluster(rng)

    stale_ids = range(LEFTOVER_ID, LEFTOVER_ID + rng.choice(_STALE_COUNTS))
    releases = (spec.metadata_version, spec.metadata_version, spec.target)
    stale = [NodeSpec(node_id, rng.choice(releases), "controller", Condition.STALE) for node_id in stale_ids]
    if access is not Access.SUPER_USER:
        spec = replace(spec, through_broker=access is not Access.ADMIN_AT_CONTROLLERS)
    return replace(
        spec,
        nodes=(*spec.nodes, *stale),
        gone=frozenset(rng.sample(stale_ids, rng.randint(0, len(stale_ids)))),
        hides_controllers=access is Access.ONLY_BROKERS,
    )


async def verify_convergence(access: Access, spec: ClusterSpec, rng: random.Random, counts: Counter[str]) -> None:
    """Execute only the first step of each plan, until a plan is empty. No restart or command may be repeated."""
    async with simulate(spec) as cluster:
        if access is not Access.SUPER_USER:
            cluster.handle_request = deny_log
        operator = _Operator(cluster, access)
        for step_count in range(_MAX_STEPS + 1):
            plan = plan_upgrade(await inspect(cluster), build_goal(cluster))
            try:
                _verify_report(cluster, access, plan)
                if not plan.steps:
                    assert has_target_level(cluster), "the plans end before the target"
                    assert not plan.blockers, "a blocker remains"
                    counts[f"steps until the plan is empty: {step_count}"] += 1
                    return
                await operator.execute(to_json(plan)["plan"][0])
            except AssertionError as error:
                error.add_note(f"after {step_count} steps of {access}:\n{render_text(plan)}")
                raise
            await cluster.elect(rng.choice(cluster.list_candidates()))
            await cluster.settle()
        raise AssertionError(f"the plans of {access} do not end:\n{render_text(plan)}")


def deny_log(controller: Controller, context: RequestContext) -> Reply | Awaitable[Reply]:
    if context.request.header.request_api_key != ApiKey.FETCH:
        return controller.answer(context)
    return Reply(FetchResponse(error_code=int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)), context.request.api_version)


def _verify_report(cluster: SimulatedCluster, access: Access, plan: Assessment) -> None:
    """Check the nodes' roles, and that a plan names the option that helps exactly if its gates cannot pass."""
    rows = to_json(plan)["nodes"]
    for row in rows:
        node = cluster.nodes[row["nodeId"]]
        assert node.is_broker if row["kind"] == "broker" else node.is_controller, f"incorrect role: {row}"
    expected_ids = set(cluster.processes)
    if access is not Access.ONLY_BROKERS:
        expected_ids.update(
            node_id for node_id, entry in cluster.image.registrations.items() if not entry.decommissioned
        )
    assert expected_ids <= {row["nodeId"] for row in rows}, "a node is not shown"

    missing_access = describe_missing_access(plan.situation, stops_brokers=True)
    if access is Access.ADMIN_AT_CONTROLLERS:
        assert "--bootstrap-server" in missing_access
    else:
        assert missing_access is None, missing_access


class _Operator:
    """Executes single steps, and remembers what has been done."""

    def __init__(self, cluster: SimulatedCluster, access: Access) -> None:
        self._cluster = cluster
        self._access = access
        self._restarted_ids: set[int] = set()
        self._commands: set[str] = set()

    async def execute(self, step: Json) -> None:
        if step["kind"] == "operator":
            assert self._access is not Access.SUPER_USER, "the plan needs a decision"
            assert step["instructions"], "the decision has no command"
            await self._decommission(*step["instructions"])
            return

        assert step["done"], "the first step cannot succeed"
        if step["health"] is not None:
            await self._pass_gate(f"{step['health']} --stable-for 0")
        for restart in step["restarts"]:
            await self._restart(restart)
        if step["command"] is not None:
            run = self._decommission if "decommission-controller" in step["command"] else self._run
            await run(step["command"])
        assert not list_unsupported_levels(self._cluster), list_unsupported_levels(self._cluster)

    async def _restart(self, restart: Json) -> None:
        cluster = self._cluster
        node_id = restart["nodeId"]
        assert node_id not in self._restarted_ids, f"node {node_id} is restarted again"
        self._restarted_ids.add(node_id)
        await self._pass_gate(restart["okToStop"])
        await cluster.stop(node_id)
        cluster.install(node_id, restart["release"], restart["dropVoters"], restart["properties"])
        await cluster.start(node_id)
        await cluster.settle()
        await self._pass_gate(restart["health"])

    async def _pass_gate(self, command_line: str) -> None:
        if self._access is Access.ADMIN_AT_CONTROLLERS:
            # The plan has said that its gates cannot pass.
            return
        result = await run_gate(f"{command_line} --wait 0")
        assert result.passed, f"a gate would wait forever:\n{result.output}"

    async def _decommission(self, command_line: str) -> None:
        """Hand the command to a user who reaches the controllers and has CLUSTER_ACTION."""
        assert "--reregister" in command_line
        cluster = self._cluster
        open_spec = replace(cluster.spec, hides_controllers=False)
        with mock.patch.dict(vars(cluster), spec=open_spec, handle_request=Controller.answer):
            await self._run(command_line.replace(PLACEHOLDER, cluster.list_addresses("controller")))

    async def _run(self, command_line: str) -> None:
        assert command_line not in self._commands, f"repeated: {command_line}"
        self._commands.add(command_line)
        code, output = await run_command(command_line)
        assert code == 0, f"{command_line} failed: {output}"
