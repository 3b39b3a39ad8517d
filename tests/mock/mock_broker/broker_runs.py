"""Runs a mock broker against scripted controllers."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import trio
import trio.testing

from mockcontroller.mock_broker.lifecycle import MockBroker, ReadyInfo, ShutdownResult

from .controllers import (
    Cluster,
    attach_broker,
)

SHUTDOWN_TIMEOUT_S = 100.0


@dataclass
class BrokerRun:
    """A running broker, with what it has reported so far."""

    broker: MockBroker
    ready: list[ReadyInfo] = field(default_factory=list)
    results: list[ShutdownResult] = field(default_factory=list)
    finished: trio.Event = field(default_factory=trio.Event)


@asynccontextmanager
async def running_broker(cluster: Cluster, **changes: object) -> AsyncIterator[BrokerRun]:
    """Run a broker, and stop it on exit. Its shutdown result is then in ``results``."""
    async with trio.open_nursery() as nursery:
        ready: list[ReadyInfo] = []
        run = BrokerRun(attach_broker(cluster, nursery, on_ready=ready.append, **changes), ready)

        async def run_broker() -> None:
            run.results.append(await run.broker.run())
            run.finished.set()

        nursery.start_soon(run_broker)
        yield run
        run.broker.stop(SHUTDOWN_TIMEOUT_S)
        with trio.fail_after(2 * SHUTDOWN_TIMEOUT_S):
            await run.finished.wait()
        nursery.cancel_scope.cancel()
