"""The base class of the faults that change the cluster while a request is held."""

from __future__ import annotations

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault
from everyfault.application.faults.mock_triggers import HeldRequest, add_to_mock
from everyfault.application.kafka.coordinators import prepare_coordinators
from everyfault.application.run.run_context import RunContext
from mockcontroller.faults.fault import Fault


class ClusterChange(DeliveryFault):
    """A fault that holds a Kafka request while `change` alters the cluster.

    During the change, no other fault alters the cluster, and the application's timeout is suspended.
    """

    async def change(self, run: RunContext, held: HeldRequest) -> None:
        """Change the cluster while the request is held.

        ``run.client`` sends requests to the brokers, and ``run.client.cluster`` controls the brokers.
        """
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
            # A coordinator may still be loading after the change. Waiting for it here keeps that time from counting
            # against the application's timeout.
            await prepare_coordinators(run.client)
