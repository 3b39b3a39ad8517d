"""The faults that the mock itself implements, and that its option ``--fault`` also offers, such as ``drop=after``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Self

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault, Place, Rank
from everyfault.application.faults.mock_triggers import add_to_mock
from everyfault.application.run.run_context import RunContext
from everyfault.cases.fault_specs import BROKER_ERRORS, BROKER_FAULTS, inject_action
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from everyfault.cases.points import BaselineRequest
    from mockcontroller.node.plan import Plan


class MockAction(DeliveryFault):
    """Any fault that the mock itself implements. Subclasses exist for the faults that need rules of their own."""

    name = effect = ""
    is_named_if_omitted = False

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        return (cls(*injection) for injection in inject_action(fault, request))

    def describe(self) -> str:
        if self.effect:
            return super().describe()
        request = self.describe_point()
        if self.fault == f"error={self.words.get('error')}":
            return f"{request} gets a {'non-retriable' if self.is_fatal_error else 'retriable'} error"
        return f"{request} gets the fault {self.fault}"

    def check(self, plan: Plan) -> None:
        plan.check_fault(self.words)

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        return add_to_mock(run, Fault(self.words))


class LostRequest(MockAction):
    """Closes the connection before the broker gets the request.

    This fault finds a missing retry, and a retry that puts records out of order.
    """

    name = "drop=before"
    effect = "the connection closes before {request} arrives"
    trigger = "a lost connection"
    is_default = True
    ranks = (Rank(96, "Produce", Place.FIRST), Rank(270, "OffsetCommit", Place.MIDDLE))


class LostResponse(MockAction):
    """Closes the connection after the broker has handled the request, so that a retry repeats the request's effect."""

    name = "drop=after"
    effect = "the response to {request} is lost"
    trigger = LostRequest.trigger
    is_default = True
    ranks = (
        Rank(98, "Produce", Place.FIRST),
        Rank(140, "EndTxn", Place.FIRST),
        Rank(210, "Fetch", Place.FIRST),
        Rank(330, "ShareFetch", Place.FIRST),
    )


class BrokerErrors(MockAction):
    """Responds with the retriable error that a broker returns while a leader or coordinator moves."""

    name = BROKER_ERRORS
    trigger = "a retriable error"
    is_default = True
    ranks = (
        Rank(200, "OffsetCommit", Place.FIRST, BROKER_FAULTS["OffsetCommit"]),
        Rank(220, "Produce", Place.MIDDLE, BROKER_FAULTS["Produce"]),
        Rank(310, "Fetch", Place.FIRST, BROKER_FAULTS["Fetch"]),
    )


class _TransactionError(MockAction):
    @property
    def reaches_application(self) -> bool:
        return self.point.api == "TxnOffsetCommit"

    def earns_restart(self, *, is_named: bool) -> bool:
        # An error that the user names is treated like any other error.
        return self.reaches_application and not is_named


class AbortableError(_TransactionError):
    """Fails a TxnOffsetCommit with an error that makes the producer abort, as happens while an ACL is replaced.

    This fault finds an application that does not rewind its consumer after an aborted transaction.
    """

    name = "error=GROUP_AUTHORIZATION_FAILED"
    ranks = (Rank(90, "TxnOffsetCommit", Place.FIRST),)

    @classmethod
    def list_default_entries(cls) -> Sequence[str]:
        return [f"{cls.name}@TxnOffsetCommit"]


class GenerationError(_TransactionError):
    """Responds with ILLEGAL_GENERATION, although no rebalance takes place.

    This fault is not a default. A real broker returns the error only together with a rebalance, and an application may
    rely on that rebalance to recover.
    """

    name = "error=ILLEGAL_GENERATION"
