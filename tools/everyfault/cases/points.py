"""Injection points: a client's request, named by its API and ordinal, such as UnregisterController#1.

A *run* is one execution of the client under test. The *baseline* run has no faults, and its requests are the points.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from everyfault.cases.item_writes import ITEM_ERROR
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.options.fault_syntax import parse_fault
from mockcontroller.options.faults import ACTIONS

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest

NO_FAULT = "no-fault"
"""The name of a fault that injects nothing.

A loss in the baseline is reported under this name, so that the user can repeat it like any other case.
"""
ALL_FAULTS = "all"
"""The value of ``--faults`` that gives a service every default case, and not only a few."""

ENVELOPE_API = "Envelope"
HTTP_API = "Http"
DEPENDENCY_APIS = ("Dependency", *(f"Dependency{number}" for number in range(2, 10)))
CALL_APIS = (*DEPENDENCY_APIS, HTTP_API)
"""The names that a point has in place of a Kafka API if it selects a dependency call, as in ``Dependency#1``.

There is one name for each ``--dependency``, in the order of the options, and one for ``--output-http``.
"""
INPUT_API = "Input"
"""The name that a point has in place of a Kafka API if it selects the input record before which a situation occurs."""


class Point(NamedTuple):
    """The n-th request of an API."""

    api: str
    nth: int

    def __str__(self) -> str:
        return f"{self.api}#{self.nth}"


def number_requests(requests: Iterable[ReceivedRequest]) -> Iterator[Point]:
    """Yield the point of each request."""
    counts: Counter[str] = Counter()
    for request in requests:
        counts[request.api] += 1
        yield Point(request.api, nth=counts[request.api])


class Injection(NamedTuple):
    """A fault at a point. ``fault`` is the user's text, and ``words`` are the parameters for the mock.

    With real brokers, each fault has a subclass in ``application.faults``.
    """

    fault: str
    point: Point
    words: Mapping[str, Any]

    def __str__(self) -> str:
        return f"{self.fault}@{self.point}"

    @property
    def action(self) -> str:
        """The text of the fault. A subclass that takes ``delay=SECONDS``, such as a crash, omits that parameter."""
        return self.fault

    @property
    def topic(self) -> str | None:
        """The topic to which the fault is restricted, or ``None`` if the fault names no topic."""
        return None

    @property
    def reaches_application(self) -> bool:
        """Whether the application's own code must handle this fault, since a retry by its client cannot hide it."""
        return False

    @property
    def is_permanent(self) -> bool:
        """Whether no retry can overcome the fault, so that a client is right to fail without changing anything."""
        return self.is_fatal_error or self.never_ends

    @property
    def is_fatal_error(self) -> bool:
        """Whether the fault is an error that clients do not retry."""
        error = self.words.get("error")
        return error is not None and not ErrorCode[error].retriable

    @property
    def rejects_item(self) -> bool:
        """Whether the fault is ``item-error``, a permanent error for one item of a write."""
        return self.fault == ITEM_ERROR

    @property
    def only_drops(self) -> bool:
        """Whether the fault loses a request or a response, and does nothing else."""
        return self.words.keys() & ACTIONS == {"drop"}

    @property
    def never_ends(self) -> bool:
        """Whether the fault lasts as long as the run."""
        repeats_forever = self.words.get("times", 1) is None and not self.is_stale_read
        holds_forever = self.words.get("hold", False) or self.words.get("commit") == "hold"
        return repeats_forever or holds_forever

    @property
    def is_follower_error(self) -> bool:
        """Whether the user wrote ``error=NOT_CONTROLLER``.

        The error that is then injected is the one with which a follower controller rejects a request of this API.
        """
        names_error = "error" in self.words and not self.rejects_item
        return names_error and parse_fault(self.fault).get("error") == "NOT_CONTROLLER"

    @property
    def is_stale_read(self) -> bool:
        """Whether the fault is ``stale-read``, with which brokers show a metadata write only after a delay."""
        return "stale_read" in self.words

    @property
    def kills(self) -> bool:
        """Whether the fault kills a node of the cluster."""
        return "kill" in self.words


Case = tuple[Injection, ...]
"""The injections of one run."""


def format_case(case: Case) -> str:
    """Format a case in ``--faults`` syntax: ``elect@UnregisterController#1``, with a plus between injections."""
    return "+".join(map(str, case))


def split_case_name(name: str) -> list[tuple[str, str]]:
    """Return the fault and the point of each injection in a result of `format_case`."""
    parts = (text.rpartition("@") for text in name.split("+"))
    return [(fault, point) for fault, _, point in parts]


class BaselineRequest(NamedTuple):
    """A request that the client has sent in a run without faults.

    ``refusal`` is the error with which a follower controller rejects this request, or ``None`` if there is none.
    """

    point: Point
    refusal: str | None
    at_broker: bool = False
    """Whether the request arrived at a broker's listener."""
    is_routed: bool = True
    """False for InitProducerId without a transactional id, which needs no coordinator."""
    time: float = 0.0
    """For an admin client, the time at which the request arrived, in seconds."""
