"""Verifies that a restarted broker serves the groups and transactions of the partitions that it leads."""

from __future__ import annotations

from kafkaproto.client import ClientError
from mockcontroller.planner.coordinators import read_coordinators
from mockcontroller.rollout.checks.coverage import Coverage
from mockcontroller.rollout.checks.gates import RoundCheck
from mockcontroller.rollout.checks.retries import retry_check
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, StepError
from mockcontroller.upgrade.checks.rules.service import describe_coordinator_defects
from mockcontroller.upgrade.facts.roles import Broker
from mockcontroller.upgrade.facts.service import Coordinators
from mockcontroller.upgrade.facts.unknown import Unknown

COORDINATORS = "coordinators"


async def record_failed_coordinators(context: RunContext, broker: Broker) -> frozenset[int]:
    """Return the partitions whose groups a broker fails to serve already. An unknown one must serve afterwards."""
    try:
        failed = (await _read(context, broker)).failed_partitions
    except ClientError:
        return frozenset()
    return frozenset(() if isinstance(failed, Unknown) else failed)


async def _read(context: RunContext, broker: Broker) -> Coordinators:
    if broker.address is None:
        raise ClientError(f"broker {broker.node_id} cannot be asked from here")
    async with context.access.connect(broker.address) as (connection, deadline):
        return await read_coordinators(connection, broker.node_id, deadline)


async def check_coordinators(
    context: RunContext, broker: Broker, failed_before: frozenset[int], coverage: Coverage, on_round: RoundCheck
) -> None:
    """Wait until the coordinators have loaded their partitions. Raises ``StepError``."""
    node_id = broker.node_id
    if broker.address is None:
        coverage.add_gap(COORDINATORS, "the broker cannot be asked from here")
        return
    if COORDINATORS in context.acceptances.risks:
        coverage.add_gap(COORDINATORS, "that risk was accepted")
        return
    failed: tuple[int, ...] | Unknown = ()

    async def attempt() -> list[str]:
        nonlocal failed
        try:
            loading, failed = await _read(context, broker)
        except ClientError as error:
            return [f"The coordinators of broker {node_id} cannot be asked: {error}"]
        new_failures = () if isinstance(failed, Unknown) else set(failed) - failed_before
        return describe_coordinator_defects(node_id, loading, new_failures)

    if reasons := await retry_check(context, attempt, "Asking its coordinators.", node_id, on_round):
        raise StepError(
            f"The coordinators of node {node_id} do not serve.",
            reasons,
            node_id=node_id,
            remedy=f"If one is still loading, {RESUME}. If its log shows a failed load, install a release that can "
            "load the partition. To go on nevertheless, add:",
            accept=[f"risk={COORDINATORS}"],
        )
    if isinstance(failed, Unknown):
        coverage.add_gap("the group coordinator", failed.reason)
    elif failed:
        coverage.add_gap("the group coordinator", "it did not serve some of its groups before the restart either")
    else:
        coverage.add(COORDINATORS)
