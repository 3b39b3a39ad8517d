"""The base class of the faults that change the cluster while a request is held."""

from __future__ import annotations

import trio

from mockcontroller.failure_points.delivery.faults.delivery_fault import DeliveryFault
from mockcontroller.failure_points.delivery.faults.mock_triggers import HeldRequest, add_to_mock
from mockcontroller.failure_points.delivery.kafka.coordinators import prepare_coordinators
from mockcontroller.failure_points.delivery.run.run_context import RunContext
from mockcontroller.faults.fault import Fault


class ClusterChange(DeliveryFault):
    """Holds its request during `change`. No other fault changes the cluster then, and no timeout runs."""

    async def change(self, run: RunContext, held: HeldRequest) -> None:
        """Change the cluster. ``run.client`` reaches the brokers, and its ``cluster`` controls them."""
        raise NotImplementedError

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        held = HeldRequest(self.words)
        nursery.start_soon(self._change_when_held, run, held)
        return add_to_mock(run, held)

    async def _change_when_held(self, run: RunContext, held: HeldRequest) -> None:
        await held.triggered.wait()
        async with run.state.change_cluster():
            await self.change(run, held)
            held.release()
            # The application may meet a coordinator that is still loading, but that time is the cluster's.
            await prepare_coordinators(run.client)
