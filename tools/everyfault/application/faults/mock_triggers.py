"""The mock-level faults with which the faults for applications watch, hold or delay a Kafka request."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

import trio

from everyfault.application.observe.traffic import list_written_partitions
from everyfault.application.run.run_context import RunContext
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest

_FaultT = TypeVar("_FaultT", bound=Fault)


class WatchedRequest(Fault):
    """A fault of the mock that remembers the request it has hit. ``request`` is valid once ``triggered`` is set."""

    request: ReceivedRequest

    def __init__(self, words: Mapping[str, Any]) -> None:
        super().__init__(words)
        self.triggered = trio.Event()

    def matches(self, request: ReceivedRequest) -> bool:
        if not self.hits:
            self.request = request
        return super().matches(request)

    def hit(self) -> None:
        super().hit()
        self.triggered.set()


class HeldRequest(WatchedRequest):
    """A fault of the mock that remembers the request it has hit, and holds that request until `release`."""

    def __init__(self, words: Mapping[str, Any]) -> None:
        super().__init__({**words, "hold": True})


def add_to_mock(run: RunContext, fault: _FaultT) -> _FaultT:
    """Add a fault to the mock, so that the proxies apply it, and return the same fault."""
    run.client.cluster.faults.add(fault)
    return fault


def hold_requests(
    run: RunContext, where: Callable[[ReceivedRequest], object], *, discards: bool
) -> AbstractContextManager[Fault]:
    """During the block, hold every request of the application that ``where`` matches.

    After the block, the held requests are discarded if ``discards`` is set, and otherwise forwarded.
    """
    return _disturb_requests(run, where, {"hold": True, "drop": "before" if discards else None})


def delay_requests(run: RunContext, seconds: float) -> AbstractContextManager[Fault]:
    """During the block, delay every request of the application, as a slow network would."""
    return _disturb_requests(run, lambda _: True, {"delay": seconds})


@contextmanager
def _disturb_requests(
    run: RunContext, where: Callable[[ReceivedRequest], object], action: Mapping[str, Any]
) -> Iterator[Fault]:
    def matches(request: ReceivedRequest) -> object:
        return request.node_id in run.client.cluster.real_brokers and where(request)

    fault = add_to_mock(run, Fault({"where": matches, "times": None, **action}))
    try:
        yield fault
    finally:
        fault.remove()


@contextmanager
def hold_retries(run: RunContext, held: ReceivedRequest) -> Iterator[Fault]:
    """During the block, hold all further writes to the partitions of the Produce request ``held``.

    Otherwise a client with a short request timeout would get past the hold by retrying.
    """
    partitions = list_written_partitions(held.body) if held.api == "Produce" else set()

    def is_retry(request: ReceivedRequest) -> bool:
        return request.api == "Produce" and bool(partitions & list_written_partitions(request.body))

    with hold_requests(run, is_retry, discards=True) as retries, run.state.keep_waiting():
        yield retries
