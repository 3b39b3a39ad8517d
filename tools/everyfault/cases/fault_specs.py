"""The syntax of ``--faults`` for the actions of the mock, and the cases that it selects."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Self

from everyfault.cases.broker_apis import TRANSIENT_ERRORS
from everyfault.cases.item_writes import ITEM_ERROR, ITEM_WRITES
from everyfault.cases.points import ALL_FAULTS, BaselineRequest, Case, Injection, Point
from kafkaproto.common.command_options import OptionError
from mockcontroller.options.api_names import api_keys, is_metadata_write
from mockcontroller.options.fault_syntax import parse_fault, split_parameters
from mockcontroller.options.faults import ACTIONS, STALE_READ
from mockcontroller.options.table import suggest_name

BROKER_ERRORS = "broker-errors"
"""The name of a fault that injects, at each request to a broker, the error that `TRANSIENT_ERRORS` has for its API."""
DEFAULT_FAULTS = "elect,kill,drop=before,drop=after,error=NOT_CONTROLLER"
"""The faults that an admin client gets at each request by default."""
LOST_ENVELOPE = "drop=after@Envelope"
"""The fault that an admin client gets by default at each write that a broker forwards."""
BROKER_FAULTS = {api: f"error={error}" for api, error in TRANSIENT_ERRORS.items()}
UNROUTED_FAULT = "error=COORDINATOR_LOAD_IN_PROGRESS"
"""The fault that `BROKER_ERRORS` injects at an InitProducerId request without a transactional id.

A real broker returns this error for such a request while it has no producer ids left.
"""

_PLAIN_NAMES = (BROKER_ERRORS, ITEM_ERROR)
"""The faults that stand for an error of the mock, and take no parameters."""
_POINT = re.compile(r"(?P<api>\w+)(?:#(?P<nth>[1-9]\d{0,5}))?")


@dataclass(frozen=True)
class FaultSpec:
    """One fault of ``--faults`` as the user wrote it, with the requests to which it applies.

    Without ``api``, the fault applies to every request. With ``api``, it applies to the requests of that API, and with
    ``nth`` too, to only one of them. A subclass adds the faults for applications by overriding the three private
    methods.
    """

    fault: str
    api: str | None
    nth: int | None

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse ``FAULT``, ``FAULT@API`` or ``FAULT@API#N``."""
        fault, separator, point_text = text.strip().partition("@")
        cls._check_fault(fault, text)
        if not separator:
            return cls(fault, api=None, nth=None)
        apis = cls._list_apis(fault)
        match = _POINT.fullmatch(point_text)
        if match is None or match["api"] not in apis:
            api, _, _ = point_text.partition("#")
            raise OptionError(f"--faults {text}: invalid request {point_text}{suggest_name(api, apis)}")
        nth = int(match["nth"]) if match["nth"] else None
        return cls(fault, match["api"], nth)

    @classmethod
    def parse_all(cls, text: str) -> list[list[Self]]:
        """Parse ``--faults``, in which commas separate the cases, and a plus joins the faults of one case."""
        return [list(map(cls.parse, case_text.split("+"))) for case_text in text.split(",")]

    def iter_injections(self, requests: Iterable[BaselineRequest]) -> Iterator[Injection]:
        """Yield an injection for each request to which the fault applies."""
        for request in requests:
            if self.api in (None, request.point.api) and self.nth in (None, request.point.nth):
                yield from self._inject_at(request)

    def find_first_injection(self, requests: Sequence[BaselineRequest]) -> Injection | None:
        """Return the injection at the first matching request."""
        candidates = list(requests)
        if self.api and self.nth:
            # The named request may be missing from the baseline, because it is a retry that only the case's other fault
            # causes. So it is added as a candidate.
            # Assume that a follower rejects this request with the same error as the other requests of its API. If no
            # such error is known, the fault is injected as the user wrote it.
            known_errors = (request.refusal for request in requests if request.point.api == self.api)
            follower_error = next(filter(None, known_errors), "NOT_CONTROLLER")
            candidates.append(BaselineRequest(Point(self.api, self.nth), refusal=follower_error, at_broker=True))
        return next(self.iter_injections(candidates), None)

    @classmethod
    def _check_fault(cls, fault: str, text: str) -> None:
        check_action(fault, text)

    @classmethod
    def _list_apis(cls, fault: str) -> Collection[str]:
        return api_keys()

    def _inject_at(self, request: BaselineRequest) -> Iterable[Injection]:
        return inject_action(self.fault, request)


def check_faults(text: str) -> None:
    """Raise `OptionError` unless ``--faults`` is valid and has only actions of the mock."""
    FaultSpec.parse_all(text)


def reject_item_error(text: str) -> None:
    """Raise `OptionError` if ``--faults`` has `ITEM_ERROR`, which is not for applications."""
    if any(entry.partition("@")[0].strip() == ITEM_ERROR for entry in re.split("[,+]", text)):
        raise OptionError(f"--faults {ITEM_ERROR}: applies only to an admin client, so omit --real-brokers")


def check_action(fault: str, text: str, other_names: Collection[str] = ()) -> None:
    """Raise `OptionError` unless ``fault`` consists only of actions of the mock and the parameter ``times``.

    The error message quotes ``text``, which is the whole entry of ``--faults``. For a misspelled fault, the message may
    suggest one of ``other_names``.
    """
    if fault in _PLAIN_NAMES:
        return
    parameters = split_parameters(fault)
    for name in _PLAIN_NAMES:
        if has_word(fault, name):
            raise OptionError(f"--faults {text}: {name} takes no parameters")
    if parameters.get("api") == ALL_FAULTS:
        raise OptionError(f"--faults {text}: {ALL_FAULTS} must stand alone, and requires --real-brokers")
    if "api" in parameters:
        suggestion = suggest_name(parameters["api"], {*ACTIONS, STALE_READ, *_PLAIN_NAMES, *other_names})
        raise OptionError(f"--faults {text}: unknown fault {parameters['api']}{suggestion}")
    request_selectors = parse_fault(parameters).keys() - ACTIONS - {"times"}
    if "stale_read" in parameters:
        # With stale_read, the parameter "node" selects the broker that lags, and not a request.
        request_selectors.discard("node")
    if request_selectors:
        raise OptionError(f"--faults {text}: expected a request after @, as in elect@UnregisterController#1")


def has_word(fault: str, name: str) -> bool:
    """Whether ``name`` occurs among the parameters of a fault, with or without a value."""
    parameters = split_parameters(fault)
    # The fault syntax takes a bare word that is not an action for an API name. Here, an API belongs after the @.
    return name == parameters.get("api") or name in parameters


def select_point(point: Point) -> dict[str, Any]:
    """Return the parameters that make a fault of the mock trigger at the request ``point``."""
    return {"api": point.api, "skip": point.nth - 1}


def inject_action(fault: str, request: BaselineRequest) -> list[Injection]:
    """Return a list with the injection of ``fault`` at a request, or an empty list if the fault does not apply there.

    ``fault`` is an action of the mock, `BROKER_ERRORS` or `ITEM_ERROR`. For example, ``stale-read`` applies only to a
    write.
    """
    point = request.point
    if fault == ITEM_ERROR:
        write = ITEM_WRITES.get(point.api)
        return [] if write is None else [Injection(fault, point, select_point(point) | {"error": write.error})]
    if fault == BROKER_ERRORS:
        if not request.at_broker or point.api not in BROKER_FAULTS:
            return []
        fault = BROKER_FAULTS[point.api] if request.is_routed else UNROUTED_FAULT
    parameters = select_point(point) | parse_fault(fault)
    if "stale_read" in parameters:
        if not is_metadata_write(point.api):
            return []
        if "times" not in split_parameters(fault):
            parameters["times"] = 1
    if parameters.get("error") == "NOT_CONTROLLER":
        # Only a follower returns this error, and for some APIs it returns another one, or none.
        if request.refusal is None:
            return []
        parameters["error"] = request.refusal
    return [Injection(fault, point, parameters)]


def build_cases(
    text: str,
    seen: Sequence[BaselineRequest],
    select: Callable[[FaultSpec], Sequence[BaselineRequest]] | None = None,
    syntax: type[FaultSpec] = FaultSpec,
) -> list[Case]:
    """Return the cases that ``text``, the value of ``--faults``, selects among the baseline's requests ``seen``.

    The cases are in the order of these requests. By default, a fault is injected at each request that it matches. If
    ``select`` is given, it returns the requests to consider for each fault. Raises `OptionError` if no case results.
    """
    select = select or (lambda _: seen)
    cases: list[Case] = []
    for specs in syntax.parse_all(text):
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
