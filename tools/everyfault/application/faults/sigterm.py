"""The fault that stops a service with SIGTERM, as a deployment does."""

from __future__ import annotations

from collections.abc import Collection, Sequence

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault, Place, Rank
from everyfault.application.faults.mock_triggers import HeldRequest, add_to_mock, hold_retries
from everyfault.application.run.run_context import RunContext
from mockcontroller.faults.fault import Fault


class Sigterm(DeliveryFault):
    """Sends SIGTERM to a service while one of its requests is held, and then starts the service again.

    This fault finds a service that commits unfinished work when it shuts down.
    """

    name = delayed_form = "sigterm"
    effect = "it gets SIGTERM while {request} is held"
    usage = "'sigterm [delay=SECONDS]'"
    default_delay_s = 10.0
    """The default time for which the request is held. Services commonly give up their final flush sooner."""
    default_apis = ("Produce",)
    needs_service = True
    trigger = "a shutdown during the work"
    is_named_if_omitted = False
    ranks = (
        Rank(42, "Produce", Place.FIRST),
        Rank(43, "OffsetCommit", Place.FIRST),
        Rank(300, "Fetch", Place.MIDDLE),
        Rank(340, "ShareFetch", Place.MIDDLE),
    )

    @classmethod
    def list_service_entries(cls, apis: Collection[str]) -> Sequence[str]:
        if "Produce" in apis:
            return [cls.name]
        if "OffsetCommit" in apis:
            return [f"{cls.name}@OffsetCommit"]
        return [f"{cls.name}@Fetch", f"{cls.name}@ShareFetch"]

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        held = HeldRequest({**self.words, "delay": 0, "drop": "before"})
        nursery.start_soon(self._deploy, run, held)
        return add_to_mock(run, held)

    async def _deploy(self, run: RunContext, held: HeldRequest) -> None:
        """Send SIGTERM to the process whose request is held, and keep holding the request for the delay.

        If the process exits during the delay, the request is discarded, since forwarding it afterwards would hide a
        loss. Otherwise the request is forwarded.
        """
        await held.triggered.wait()
        process = run.state.find_sender(held.request)
        if process.ended.is_set():
            run.state.add_obstacle("the service had exited before it could get SIGTERM")
        seconds = self.words["delay"]
        process.deploy(seconds)
        with hold_retries(run, held.request) as retries:
            with trio.move_on_after(seconds):
                await process.ended.wait()
            if not process.ended.is_set():
                for holder in (held, retries):
                    holder.parameters = {**holder.parameters, "drop": None}
            held.release()
