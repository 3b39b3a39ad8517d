"""Injection points: a client's request, named by its API and ordinal, such as UnregisterController#1."""

from __future__ import annotations

import random
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.failure_points.broker_apis import TRANSIENT_ERRORS
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.fault_syntax import parse_fault, split_parameters
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.table import OptionError, suggest_name

BROKER_ERRORS = "broker-errors"
"""Stands for the error in `TRANSIENT_ERRORS` that fits each request to a broker."""
DEFAULT_FAULTS = "elect,kill,drop=before,drop=after,error=NOT_CONTROLLER"
"""Without `BROKER_ERRORS`: a further default would fail runs that pass with a released version."""
_BROKER_FAULTS = {api: f"error={error}" for api, error in TRANSIENT_ERRORS.items()}

_PLACE = re.compile(r"(\w+)(?:#([1-9]\d{0,5}))?")


class Point(NamedTuple):
    """The n-th request of an API."""

    api: str
    nth: int

    def __str__(self) -> str:
        return f"{self.api}#{self.nth}"


class Injection(NamedTuple):
    """A fault at a point. ``fault`` is the user's text, and ``words`` are the parameters for the mock."""

    fault: str
    point: Point
    words: Mapping[str, Any]

    def __str__(self) -> str:
        return f"{self.fault}@{self.point}"

    @property
    def lasts(self) -> bool:
        """Whether the fault is permanent, so that failing without a change is correct."""
        error = self.words.get("error")
        return (
            self.words.get("times", 1) is None
            or "hold" in self.words
            or self.words.get("commit") == "hold"
            or (error is not None and not ErrorCode[error].retriable)
        )

    @property
    def kills(self) -> bool:
        """Whether a node is gone afterwards."""
        return "kill" in self.words


Case = tuple[Injection, ...]
"""The injections of one run: one, or two at different points."""


def format_case(case: Case) -> str:
    """The case in ``--faults`` syntax: ``elect@UnregisterController#1``, with a plus between two."""
    return "+".join(map(str, case))


class BaselineRequest(NamedTuple):
    """A request of the baseline run. ``refusal`` is the error that a follower returns for it."""

    point: Point
    refusal: str | None
    at_broker: bool = False


class _Wanted(NamedTuple):
    """A fault as a user named it, with the requests that it is for: any, those of an API, or a single one."""

    fault: str
    api: str | None
    nth: int | None

    @classmethod
    def parse(cls, text: str) -> _Wanted:
        fault, at, place = text.strip().partition("@")
        if fault != BROKER_ERRORS:
            _check_action(fault, text)
        if not at:
            return cls(fault, None, None)
        found = _PLACE.fullmatch(place)
        if found is None or found[1] not in api_keys():
            raise OptionError(
                f"--faults {text}: invalid request {place}{suggest_name(place.partition('#')[0], api_keys())}"
            )
        return cls(fault, found[1], int(found[2]) if found[2] else None)

    def strikes(self, seen: Iterable[BaselineRequest]) -> Iterator[Injection]:
        for point, rejection, at_broker in seen:
            if self.api in (None, point.api) and self.nth in (None, point.nth):
                fault = self.fault
                if fault == BROKER_ERRORS:
                    if not at_broker or point.api not in _BROKER_FAULTS:
                        continue
                    fault = _BROKER_FAULTS[point.api]
                words = {"api": point.api, "skip": point.nth - 1, **parse_fault(fault)}
                if words.get("error") == "NOT_CONTROLLER":
                    # Clients get this from a follower alone, and in its form.
                    if rejection is None:
                        continue
                    words["error"] = rejection
                yield Injection(fault, point, words)

    def first_strike(self, seen: Sequence[BaselineRequest]) -> Injection | None:
        """At the first request that fits, or else at one that only comes because of another fault."""
        later = (
            [BaselineRequest(Point(self.api, self.nth), "NOT_CONTROLLER", at_broker=True)]
            if self.api and self.nth
            else []
        )
        return next(self.strikes([*seen, *later]), None)


def _check_action(fault: str, text: str) -> None:
    words = split_parameters(fault)
    if words.get("api") == BROKER_ERRORS:
        raise OptionError(f"--faults {text}: {BROKER_ERRORS} takes no parameters")
    if "api" in words:
        suggestion = suggest_name(words["api"], {*ACTIONS, BROKER_ERRORS})
        raise OptionError(f"--faults {text}: unknown fault {words['api']}{suggestion}")
    if not parse_fault(words).keys() <= ACTIONS | {"times"}:
        raise OptionError(f"--faults {text}: expected a request after @, as in elect@UnregisterController#1")


def check_faults(text: str) -> None:
    """Raise `OptionError` if ``--faults`` can't be read."""
    _parsed(text)


def _parsed(text: str) -> list[list[_Wanted]]:
    return [[_Wanted.parse(part) for part in several.split("+")] for several in text.split(",")]


def build_cases(text: str, seen: Sequence[BaselineRequest]) -> list[Case]:
    """The cases of ``--faults``, in request order. Raises `OptionError` if there is none."""
    found: list[Case] = []
    for several in _parsed(text):
        if len(several) == 1:
            found += [(injection,) for injection in several[0].strikes(seen)]
            continue
        injections = [strike for spec in several if (strike := spec.first_strike(seen)) is not None]
        if len(injections) == len(several):
            found.append(tuple(injections))
    if not found:
        arrived = ", ".join(str(request.point) for request in seen) or "none"
        raise OptionError(f"--faults {text}: matches no request; the baseline run sent {arrived}")
    order = {request.point: number for number, request in enumerate(seen)}
    return sorted(found, key=lambda case: (len(case), order.get(case[0].point, len(order))))


def sample_pairs(singles: Sequence[Case], count: int, seed: int | None) -> list[Case]:
    """Random pairs of these faults. The second may hit the retry of the first one's request."""
    injections = [injection for case in singles if len(case) == 1 for injection in case]
    possible = {
        format_case(case): case
        for first in injections
        for second in (
            *injections,
            *(_at_the_next_try(first, injection) for injection in injections if _fits_retry(first, injection)),
        )
        if first.point != second.point
        for case in [(first, second)]
    }
    found = list(possible.values())
    return random.Random(seed).sample(found, min(count, len(found)))


def _fits_retry(first: Injection, other: Injection) -> bool:
    """A broker's error must not move to an API that never returns it."""
    return other.fault not in _BROKER_FAULTS.values() or other.fault == _BROKER_FAULTS.get(first.point.api)


def _at_the_next_try(first: Injection, other: Injection) -> Injection:
    """The other fault, when the request of the first one comes again."""
    api, nth = first.point
    return Injection(other.fault, Point(api, nth + 1), {**other.words, "api": api, "skip": nth})
