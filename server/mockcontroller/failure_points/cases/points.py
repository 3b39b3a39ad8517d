"""Injection points: a client's request, named by its API and ordinal, such as UnregisterController#1.

A *run* is one execution of the client under test. The *baseline* run has no faults, and its requests are the points.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.options.fault_syntax import parse_fault

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest

NO_FAULT = "no-fault"
"""Nothing is injected. A loss in the baseline is reported under this name, so that it can be repeated like any case."""
ALL_FAULTS = "all"
"""The value of ``--faults`` that gives a service every default case, and not only a few."""

HTTP_API = "Http"
DEPENDENCY_APIS = ("Dependency", *(f"Dependency{number}" for number in range(2, 10)))
CALL_APIS = (*DEPENDENCY_APIS, HTTP_API)
"""In a point, these stand for the calls to each ``--dependency`` in turn, and to ``--output-http``."""
INPUT_API = "Input"
"""In a point, this stands for the input record before which a situation occurs."""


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

    With real brokers, each fault has a subclass in ``delivery.faults``.
    """

    fault: str
    point: Point
    words: Mapping[str, Any]

    def __str__(self) -> str:
        return f"{self.fault}@{self.point}"

    @property
    def action(self) -> str:
        """The fault. A subclass that takes ``delay=SECONDS``, as a crash does, omits that."""
        return self.fault

    @property
    def topic(self) -> str | None:
        """The only topic that it hits, if it names one."""
        return None

    @property
    def headings(self) -> tuple[str, str]:
        """The headings of its row and its column in the table of an admin client."""
        return str(self.point), self.fault

    @property
    def reaches_application(self) -> bool:
        """Whether this is one of the faults for applications that their clients do not overcome by a retry."""
        return False

    @property
    def is_permanent(self) -> bool:
        """Whether the fault is permanent, so that failing without a change is correct."""
        return self.is_fatal_error or self.never_ends

    @property
    def is_fatal_error(self) -> bool:
        """Whether the fault is an error that clients do not retry."""
        error = self.words.get("error")
        return error is not None and not ErrorCode[error].retriable

    @property
    def never_ends(self) -> bool:
        """Whether the fault lasts as long as the run."""
        repeats_forever = self.words.get("times", 1) is None and not self.is_stale_read
        holds_forever = self.words.get("hold", False) or self.words.get("commit") == "hold"
        return repeats_forever or holds_forever

    @property
    def is_follower_error(self) -> bool:
        """Whether the user asked for NOT_CONTROLLER, which stands for a follower's error for this API."""
        return "error" in self.words and parse_fault(self.fault).get("error") == "NOT_CONTROLLER"

    @property
    def is_stale_read(self) -> bool:
        """Whether brokers lag behind the request, which is a write."""
        return "stale_read" in self.words

    @property
    def kills(self) -> bool:
        """Whether a node is gone afterwards."""
        return "kill" in self.words

    # Released names.
    @property
    def lasts(self) -> bool:
        return self.is_permanent


Case = tuple[Injection, ...]
"""The injections of one run."""


def format_case(case: Case) -> str:
    """Format a case in ``--faults`` syntax: ``elect@UnregisterController#1``, with a plus between injections."""
    return "+".join(map(str, case))


class BaselineRequest(NamedTuple):
    """A request of the baseline run. ``refusal`` is the error that a follower returns for it."""

    point: Point
    refusal: str | None
    at_broker: bool = False
    """Whether the request arrived at a broker's listener."""
    is_routed: bool = True
    """False for InitProducerId without a transactional id, which needs no coordinator."""
    time: float = 0.0
    """For an admin client, the time of its arrival in seconds."""
