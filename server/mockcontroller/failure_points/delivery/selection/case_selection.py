"""Chooses the requests of an application at which faults are injected.

An application may send thousands of requests, and their number varies between runs. So a fault goes to the first
request of an API, which a client often treats specially, and to a later one, when records are under way.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.cases.broker_apis import CONSUMER_APIS, DELIVERY_APIS, JOIN_APIS
from mockcontroller.failure_points.cases.points import (
    CRASH_BEFORE,
    DEFAULT_DELIVERY_FAULTS,
    DELIVERY_FAULTS,
    MOVE,
    REBALANCE,
    BaselineRequest,
    Case,
    FaultSpec,
    Injection,
    Point,
    build_cases,
    list_fault_names,
    number_requests,
)
from mockcontroller.options.fault_syntax import split_parameters

if TYPE_CHECKING:
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.node.plan import Plan

APIS_WITH_LAST_REQUEST = ("Produce", "OffsetCommit", "EndTxn")
"""Their last request gets the faults too, since an application has separate code to flush, commit and close."""
AUTO_COMMIT_WAIT_S = 6.0
"""A little longer than the default of auto.commit.interval.ms."""


class CaseSelection(NamedTuple):
    """The cases to run, and sentences about the default ones that cannot run."""

    cases: list[Case]
    warnings: list[str]
    omitted_count: int = 0
    """The number of further cases that ``--faults all`` would run."""


def check_fault_names(text: str, replica_count: int) -> None:
    """Raise `OptionError` if ``--faults`` has a fault that a shared cluster with that many replicas cannot have."""
    for name in list_fault_names(text):
        if name == MOVE and replica_count < 2:
            raise OptionError(f"--faults {MOVE}: needs a second replica, and so --real-brokers 2 or more")
        if "kill" in split_parameters(name):
            raise OptionError(
                f"--faults {name}: the controller would be missing in all later cases; crash kills the application, "
                "and broker-crash a broker"
            )


def select_cases(
    text: str | None,
    samples: Sequence[BaselineRequest],
    plan: Plan,
    replica_count: int,
    defaults: Sequence[str] = DEFAULT_DELIVERY_FAULTS,
) -> CaseSelection:
    """Return the cases of ``--faults``, or else of ``defaults``, at the sampled requests. Raises `OptionError`."""
    samples = list(dict.fromkeys(samples))
    apis = {sample.point.api for sample in samples}

    def select(spec: FaultSpec) -> list[BaselineRequest]:
        if spec.api is None:
            return [sample for sample in samples if sample.point.api in DELIVERY_APIS]
        of_api = [sample for sample in samples if sample.point.api == spec.api]
        if spec.nth is None:
            return of_api
        # The command that repeats a case must work even if this baseline has fewer requests.
        return [sample._replace(point=Point(spec.api, spec.nth)) for sample in of_api[:1]]

    if text is not None:
        cases = build_cases(text, samples, select)
        for case in cases:
            _check_against_cluster(case, plan)
        return CaseSelection(_wait_for_auto_commit(cases, apis), warnings=[])

    faults = list(defaults)
    if not apis & JOIN_APIS:
        faults.remove(REBALANCE)
    warnings = []
    if replica_count < 2:
        faults.remove(MOVE)
        warnings.append("no leader or coordinator was moved, since that needs a second replica; use --real-brokers 2")
    cases = []
    for case in build_cases(",".join(faults), samples, select):
        try:
            _check_against_cluster(case, plan)
        except OptionError as error:
            warnings.append(f"{case[0]} was not run: {error}")
        else:
            cases.append(case)
    return CaseSelection(_wait_for_auto_commit(cases, apis), warnings)


def sample_requests(baseline: Sequence[Sequence[ReceivedRequest]]) -> list[BaselineRequest]:
    """Return the first and the middle request of each API, and the last of some, in the order of the first run.

    They are counted in the run with fewer requests of the API, so that a run with a fault will likely reach them.
    """
    counts = [Counter(request.api for request in requests) for requests in baseline]
    requests = baseline[0]
    samples = []
    for point, request in zip(number_requests(requests), requests, strict=True):
        last = min(count[point.api] for count in counts)
        middle = last // 2 + 1
        if point.nth in (1, middle) or (point.nth == last and point.api in APIS_WITH_LAST_REQUEST):
            is_routed = point.api != "InitProducerId" or bool(getattr(request.body, "transactional_id", None))
            samples.append(BaselineRequest(point, refusal=None, at_broker=True, is_routed=is_routed))
    return samples


def list_further_writes(samples: Sequence[BaselineRequest], ledger: Ledger) -> list[BaselineRequest]:
    """Return the first write to each judged topic that the first and the last sample miss. It has its own code."""
    numbers = [sample.point.nth for sample in samples if sample.point.api == "Produce"]
    ends = {*numbers[:1], *numbers[-1:]}
    topics = set(ledger.outputs.topics).difference(write.topic for write in ledger.writes if write.nth in ends)
    first_numbers = {write.topic: write.nth for write in reversed(ledger.writes) if write.topic in topics}
    return list(map(describe_write, sorted(set(first_numbers.values()))))


def describe_write(nth: int) -> BaselineRequest:
    """Return the sample for a Produce request."""
    return BaselineRequest(Point("Produce", nth), refusal=None, at_broker=True)


def _wait_for_auto_commit(cases: list[Case], apis: set[str]) -> list[Case]:
    """Delay a crash before a Produce request until an auto-commit has had the time to overtake its records.

    In a long-running application that happens all the time, but a short input would rarely show the loss. The order of
    the baseline's requests does not reveal an auto-commit, since it depends on the application's speed.
    """
    if not apis & CONSUMER_APIS:
        return cases
    # Even this application may have auto-commit on, and have ended before the first. One hold shows that.
    commits_in_transactions = "TxnOffsetCommit" in apis and "OffsetCommit" not in apis

    def delay(injection: Injection) -> Injection:
        if injection.fault != CRASH_BEFORE or injection.point.api != "Produce":
            return injection
        if commits_in_transactions and injection.point.nth > 1:
            return injection
        return injection._replace(words={**injection.words, "delay": AUTO_COMMIT_WAIT_S})

    return [tuple(map(delay, case)) for case in cases]


def _check_against_cluster(case: Case, plan: Plan) -> None:
    for injection in case:
        if injection.action not in DELIVERY_FAULTS:
            plan.check_fault(injection.words)
