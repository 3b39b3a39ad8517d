"""Injection points: a client's request, named by its API and ordinal, such as UnregisterController#1.

A *run* is one execution of the client under test. The *baseline* run has no faults, and its requests are the points.
"""

from __future__ import annotations

import random
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.failure_points.cases.broker_apis import ROUTED_APIS, TRANSIENT_ERRORS
from mockcontroller.options.api_names import api_keys, is_metadata_write
from mockcontroller.options.fault_syntax import parse_fault, split_parameters
from mockcontroller.options.fault_values import parse_seconds
from mockcontroller.options.faults import ACTIONS, STALE_READ
from mockcontroller.options.table import suggest_name

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest

BROKER_ERRORS = "broker-errors"
"""Stands for the error in `TRANSIENT_ERRORS` that fits each request to a broker."""
DEFAULT_FAULTS = "elect,kill,drop=before,drop=after,error=NOT_CONTROLLER"
"""The default of ``--faults``. It omits `BROKER_ERRORS`, which would fail runs that pass with a released version."""
_BROKER_FAULTS = {api: f"error={error}" for api, error in TRANSIENT_ERRORS.items()}
_UNROUTED_FAULT = "error=COORDINATOR_LOAD_IN_PROGRESS"
"""A broker returns this for InitProducerId without a transactional id, while it has no producer ids left."""

MOVE = "move"
"""Before a request is handled, its broker ceases to be the leader or coordinator."""
CRASH_BEFORE = "crash=before"
"""The application is killed, and the broker does not get the request."""
CRASH_AFTER = "crash=after"
"""The application is killed once the broker has handled the request."""
CRASH = "crash"
"""Stands for `CRASH_BEFORE` and `CRASH_AFTER`."""
BROKER_CRASH = "broker-crash"
"""Before a request is handled, its broker is killed. It then starts again."""
REJECTED_WRITE = "rejected-write"
"""A Produce request fails with an error that no client retries."""
REBALANCE = "rebalance"
"""Before a request is handled, the application is removed from its group."""
SIGTERM = "sigterm"
"""While a request is held, a service is stopped as by a deployment. It then starts again."""
_SIGTERM_HOLD_S = 10.0
"""Longer than the time for which services commonly flush before they give up."""
NO_FAULT = "no-fault"
"""Nothing is injected. A loss in the baseline is reported under this name, so that it can be repeated like any case."""
ABORTABLE_ERROR = "error=ILLEGAL_GENERATION"
"""At TxnOffsetCommit, this makes a producer abort its transaction, as a rebalance does."""
DELIVERY_FAULTS = (MOVE, CRASH, CRASH_BEFORE, CRASH_AFTER, BROKER_CRASH, REJECTED_WRITE, REBALANCE, SIGTERM, NO_FAULT)
"""The faults that need real brokers. The runner carries them out, since the mock has no such actions."""
DEFAULT_DELIVERY_FAULTS = (
    "drop=before",
    "drop=after",
    BROKER_ERRORS,
    MOVE,
    CRASH,
    REJECTED_WRITE,
    REBALANCE,
    f"{ABORTABLE_ERROR}@TxnOffsetCommit",
)
"""The default of ``--faults`` with real brokers. It omits `BROKER_CRASH`, which is slow."""
ALL_FAULTS = "all"
"""The value of ``--faults`` that gives a service every default case, and not only a few."""

_DELAYED_STOP = re.compile(rf"(?P<action>{CRASH_BEFORE}|{SIGTERM})\s+delay=(?P<seconds>\S*)")
_POINT = re.compile(r"(?P<api>\w+)(?:#(?P<nth>[1-9]\d{0,5}))?")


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
    """A fault at a point. ``fault`` is the user's text, and ``words`` are the parameters for the mock."""

    fault: str
    point: Point
    words: Mapping[str, Any]

    def __str__(self) -> str:
        return f"{self.fault}@{self.point}"

    @property
    def action(self) -> str:
        """The fault without the delay of a crash or SIGTERM, to compare it with `DELIVERY_FAULTS`."""
        return _find_action(self.fault)

    @property
    def reaches_application(self) -> bool:
        """Whether this is one of the faults for applications that their clients do not overcome by a retry."""
        is_abortable_error = (self.fault, self.point.api) == (ABORTABLE_ERROR, "TxnOffsetCommit")
        return is_abortable_error or self.fault in (REJECTED_WRITE, REBALANCE)

    @property
    def is_permanent(self) -> bool:
        """Whether the fault is permanent, so that failing without a change is correct."""
        return self.is_fatal_error or self.never_ends

    @property
    def is_fatal_error(self) -> bool:
        """Whether the fault is an error that clients do not retry."""
        error = self.words.get("error")
        return self.fault == REJECTED_WRITE or (error is not None and not ErrorCode[error].retriable)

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


def has_fault(case: Case, *actions: str) -> bool:
    """Whether a case has one of these `DELIVERY_FAULTS`."""
    return any(injection.action in actions for injection in case)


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


class FaultSpec(NamedTuple):
    """A fault as a user named it, with the requests that it is for: any, those of an API, or a single one."""

    fault: str
    api: str | None
    nth: int | None

    @classmethod
    def parse(cls, text: str) -> FaultSpec:
        """Parse ``FAULT``, ``FAULT@API`` or ``FAULT@API#N``."""
        fault, separator, point_text = text.strip().partition("@")
        if delayed_stop := _DELAYED_STOP.fullmatch(fault):
            _parse_delay(delayed_stop)
        elif fault not in (BROKER_ERRORS, *DELIVERY_FAULTS):
            _check_action(fault, text)
        if not separator:
            return cls(fault, api=None, nth=None)
        match = _POINT.fullmatch(point_text)
        if match is None or match["api"] not in api_keys():
            api, _, _ = point_text.partition("#")
            raise OptionError(f"--faults {text}: invalid request {point_text}{suggest_name(api, api_keys())}")
        if fault == REJECTED_WRITE and match["api"] != "Produce":
            raise OptionError(f"--faults {text}: {REJECTED_WRITE} applies only to Produce")
        nth = int(match["nth"]) if match["nth"] else None
        return cls(fault, match["api"], nth)

    def iter_injections(self, requests: Iterable[BaselineRequest]) -> Iterator[Injection]:
        """Yield an injection for each request to which the fault applies."""
        for request in requests:
            point = request.point
            if self.api not in (None, point.api) or self.nth not in (None, point.nth):
                continue
            for fault in self._expand(request):
                parameters: dict[str, Any] = {"api": point.api, "skip": point.nth - 1}
                if delayed_stop := _DELAYED_STOP.fullmatch(fault):
                    parameters["delay"] = _parse_delay(delayed_stop)
                elif fault == SIGTERM:
                    parameters["delay"] = _SIGTERM_HOLD_S
                elif fault not in DELIVERY_FAULTS:
                    parameters |= parse_fault(fault)
                if "stale_read" in parameters:
                    if not is_metadata_write(point.api):
                        continue
                    if "times" not in split_parameters(fault):
                        parameters["times"] = 1
                if parameters.get("error") == "NOT_CONTROLLER":
                    # Only a follower returns this error, and for some APIs it returns another one, or none.
                    if request.refusal is None:
                        continue
                    parameters["error"] = request.refusal
                yield Injection(fault, point, parameters)

    def _expand(self, request: BaselineRequest) -> list[str]:
        """Return the faults that the name stands for at this request."""
        api = request.point.api
        if self.fault == BROKER_ERRORS:
            if not request.at_broker or api not in _BROKER_FAULTS:
                return []
            return [_BROKER_FAULTS[api] if request.is_routed else _UNROUTED_FAULT]
        if self.fault == MOVE:
            return [MOVE] if api in ROUTED_APIS and request.is_routed else []
        if _find_action(self.fault) in (REJECTED_WRITE, REBALANCE, SIGTERM, NO_FAULT) and self.api is None:
            return [self.fault] if api == "Produce" else []
        if self.fault == CRASH:
            return [CRASH_BEFORE, CRASH_AFTER]
        return [self.fault]

    def find_first_injection(self, requests: Sequence[BaselineRequest]) -> Injection | None:
        """Return the injection at the first matching request."""
        candidates = list(requests)
        if self.api and self.nth:
            # The named request may be a retry, which only the case's other fault causes.
            # A follower rejects it like the API's other requests. Otherwise, every fault applies as the user wrote it.
            known_errors = (request.refusal for request in requests if request.point.api == self.api)
            follower_error = next(filter(None, known_errors), "NOT_CONTROLLER")
            candidates.append(BaselineRequest(Point(self.api, self.nth), refusal=follower_error, at_broker=True))
        return next(self.iter_injections(candidates), None)


def _find_action(fault: str) -> str:
    delayed_stop = _DELAYED_STOP.fullmatch(fault)
    return delayed_stop["action"] if delayed_stop else fault


def _parse_delay(delayed_stop: re.Match[str]) -> float:
    try:
        return parse_seconds(delayed_stop["seconds"])
    except ValueError as error:
        raise OptionError(f"--faults {delayed_stop[0]}: delay: {error}") from None


def _check_action(fault: str, text: str) -> None:
    """Raise `OptionError` unless ``fault`` has only actions and ``times``. The message quotes the entry ``text``."""
    # The fault syntax takes a bare word that is not an action for an API name. Here, an API belongs after the @.
    parameters = split_parameters(fault)
    for name in (BROKER_ERRORS, MOVE, BROKER_CRASH, REJECTED_WRITE, REBALANCE, NO_FAULT):
        if name == parameters.get("api") or name in parameters:
            raise OptionError(f"--faults {text}: {name} takes no parameters")
    if parameters.get("api") == CRASH or CRASH in parameters:
        raise OptionError(
            f"--faults {text}: expected {CRASH}, {CRASH_BEFORE} or {CRASH_AFTER}, or {CRASH_BEFORE} delay=SECONDS"
        )
    if parameters.get("api") == SIGTERM or SIGTERM in parameters:
        raise OptionError(f"--faults {text}: expected {SIGTERM} or {SIGTERM} delay=SECONDS")
    if parameters.get("api") == ALL_FAULTS:
        raise OptionError(f"--faults {text}: {ALL_FAULTS} must stand alone, and requires --real-brokers")
    if "api" in parameters:
        suggestion = suggest_name(parameters["api"], {*ACTIONS, STALE_READ, BROKER_ERRORS, *DELIVERY_FAULTS})
        raise OptionError(f"--faults {text}: unknown fault {parameters['api']}{suggestion}")
    request_selectors = parse_fault(parameters).keys() - ACTIONS - {"times"}
    if "stale_read" in parameters:
        # This selects the broker that lags, and no request.
        request_selectors.discard("node")
    if request_selectors:
        raise OptionError(f"--faults {text}: expected a request after @, as in elect@UnregisterController#1")


def check_faults(text: str, *, has_real_brokers: bool = False) -> None:
    """Raise `OptionError` if ``--faults`` is invalid."""
    if text == ALL_FAULTS and has_real_brokers:
        return
    for name in list_fault_names(text):
        if _find_action(name) in DELIVERY_FAULTS and not has_real_brokers:
            raise OptionError(f"--faults {name}: requires --real-brokers")
        if has_real_brokers and "stale_read" in split_parameters(name):
            raise OptionError(f"--faults {name}: applies only to mock brokers, so omit --real-brokers")


def list_fault_names(text: str) -> list[str]:
    """Return the faults of ``--faults`` without their requests. Raises `OptionError` if it is invalid."""
    return [spec.fault for specs in _parse_faults(text) for spec in specs]


def list_actions(text: str) -> list[str]:
    """Return the `Injection.action` of each fault of ``--faults``. Raises `OptionError` if it is invalid."""
    return list(map(_find_action, list_fault_names(text)))


def _parse_faults(text: str) -> list[list[FaultSpec]]:
    """Parse ``--faults``, in which commas separate the cases, and a plus joins the faults of one case."""
    combinations = []
    for case_text in text.split(","):
        combinations.append([FaultSpec.parse(part) for part in case_text.split("+")])
    return combinations


def build_cases(
    text: str, seen: Sequence[BaselineRequest], select: Callable[[FaultSpec], Sequence[BaselineRequest]] | None = None
) -> list[Case]:
    """Return the cases of ``--faults`` in the order of the requests ``seen``. Raises `OptionError` if none matches.

    ``select`` returns the requests at which a fault is injected, if that is not each of them.
    """
    select = select or (lambda _: seen)
    cases: list[Case] = []
    for specs in _parse_faults(text):
        if len(specs) == 1:
            cases += [(injection,) for injection in specs[0].iter_injections(select(specs[0]))]
            continue
        first_injections = [spec.find_first_injection(select(spec)) for spec in specs]
        injections = tuple(injection for injection in first_injections if injection is not None)
        if len(injections) == len(specs):
            cases.append(injections)
    if not cases:
        sent_points = ", ".join(str(request.point) for request in seen) or "none"
        raise OptionError(f"--faults {text}: matches no request; the baseline run sent {sent_points}")
    positions = {request.point: position for position, request in enumerate(seen)}
    # Single faults come first, and a request that the baseline lacks comes last.
    return sorted(cases, key=lambda case: (len(case), positions.get(case[0].point, len(positions))))


def sample_pairs(singles: Sequence[Case], count: int, seed: int | None) -> list[Case]:
    """Return random pairs of these faults. The second may hit the retry of the first one's request."""
    injections = [case[0] for case in singles if len(case) == 1]
    pairs_by_name: dict[str, Case] = {}
    for first in injections:
        retry_injections = [_move_to_retry(first, other) for other in injections if _fits_retry(first, other)]
        for second in injections + retry_injections:
            if first.point != second.point:
                pair = (first, second)
                pairs_by_name[format_case(pair)] = pair
    pairs = list(pairs_by_name.values())
    return random.Random(seed).sample(pairs, min(count, len(pairs)))


def _fits_retry(first: Injection, other: Injection) -> bool:
    """Whether ``other`` can hit the retry of ``first``. An error fits only the APIs that return it."""
    is_unrouted_error = (other.fault, other.point.api) == (_UNROUTED_FAULT, "InitProducerId")
    if other.is_follower_error or is_unrouted_error or other.reaches_application or other.is_stale_read:
        return other.point.api == first.point.api
    return other.fault not in _BROKER_FAULTS.values() or other.fault == _BROKER_FAULTS.get(first.point.api)


def _move_to_retry(first: Injection, other: Injection) -> Injection:
    """Return the fault of ``other`` at the retry of the request of ``first``."""
    api, nth = first.point
    return Injection(other.fault, Point(api, nth + 1), {**other.words, "api": api, "skip": nth})
