"""Chooses the cases of a service.

Each run of a service takes seconds, so by default a service gets only the cases that most likely reveal a loss. The
requests before the first Fetch get faults only with ``--faults all``, since no record is in flight then.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.faults.delivery_fault import Place
from everyfault.application.faults.table import FAULTS, list_faults
from everyfault.application.selection.case_selection import (
    CaseSelection,
    expand_names,
    list_required_cases,
    select_cases,
)
from everyfault.application.selection.samples import (
    describe_write,
    list_further_writes,
    list_other_points,
    sample_requests,
)
from everyfault.cases.broker_apis import READ_APIS
from everyfault.cases.points import CALL_APIS, BaselineRequest, format_case
from kafkaproto.common.command_options import OptionError

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.plan import Plan

MAX_DEFAULT_CASES = 20


def select_service_cases(baseline: Baseline, plan: Plan, replica_count: int) -> CaseSelection:
    """Return the cases that ``--faults`` names, or else the default cases of a service. Raises ``OptionError``.

    Among the default cases, those that most likely reveal a loss come first.
    """
    settings = baseline.settings
    samples = sample_requests(list(map(_list_busy_requests, baseline.ledgers)))
    samples = _avoid_side_writes(samples, baseline.second.ledger)
    further_writes = list_further_writes(samples, baseline.second.ledger)
    samples += list_other_points(baseline)
    entries = [entry for fault_class in FAULTS for entry in fault_class.list_service_entries(baseline.apis)]
    required_names = list_required_cases(baseline)
    entries += required_names
    selection = select_cases(expand_names(baseline), [*samples, *further_writes], plan, replica_count, entries)
    if settings.named_faults is not None:
        return _remove_impossible(selection, baseline)
    cases = {format_case(case): case for case in selection.cases}
    orders = sorted(_rank_cases(baseline, samples, further_writes), key=lambda pair: pair[0])
    ranked_names = [name for name in dict.fromkeys(name for _, name in orders) if name in cases]
    other_names = [name for name in cases if name not in ranked_names]
    if settings.faults is None:
        ranked_names = ranked_names[:MAX_DEFAULT_CASES]
        other_names = [name for name in other_names if name in required_names]
    names = [*ranked_names, *other_names]
    # The cases at a database or an API come first, since a sink most often loses records there.
    names.sort(key=lambda name: cases[name][0].point.api not in CALL_APIS)
    return selection._replace(cases=[cases[name] for name in names], omitted_count=len(cases) - len(names))


def _remove_impossible(selection: CaseSelection, baseline: Baseline) -> CaseSelection:
    """Return the selection without the cases of ``--faults`` that cannot apply to this application.

    The report lists those cases as not tried. Raises `OptionError` if no case remains.
    """
    cases = []
    warnings = list(selection.warnings)
    problem = None
    for case in selection.cases:
        fault = list_faults(case)[0]
        obstacle = fault.find_own_obstacle(baseline)
        if obstacle is None:
            cases.append(case)
            continue
        problem = f"--faults {fault.fault}: cannot apply, since {obstacle}"
        if fault.find_obstacle(baseline) is None:
            # The report's "not tried" section has only the reasons that hold for a fault's default parameters, so this
            # reason needs a warning.
            warnings.append(problem)
    if not cases:
        raise OptionError(problem)
    return selection._replace(cases=cases, warnings=warnings)


def _list_busy_requests(ledger: Ledger) -> list[ReceivedRequest]:
    """Return the requests of a run, without the fetches that a service sends after it has finished its work.

    The number of those fetches depends only on how long the runner waits before it stops the service.
    """
    if ledger.stop is None:
        return ledger.requests
    busy = ledger.requests[: ledger.stop.busy_request_count]
    return [*busy, *(request for request in ledger.requests[len(busy) :] if request.api not in READ_APIS)]


def _avoid_side_writes(samples: list[BaselineRequest], ledger: Ledger) -> list[BaselineRequest]:
    """Return the samples, with their Produce requests chosen only among the writes that result from input.

    A fault at a heartbeat record or at a startup notice could not reveal a loss.
    """
    early_count = ledger.startup_write_count
    result_topics = {*ledger.outputs.topics, *ledger.fetched}
    numbers = sorted({write.nth for write in ledger.writes if write.nth > early_count and write.topic in result_topics})
    if not numbers or (numbers[0] == 1 and not ledger.endless_topics):
        return samples
    chosen = sorted({numbers[0], numbers[len(numbers) // 2], numbers[-1]})
    writes = map(describe_write, chosen)
    return [*(sample for sample in samples if sample.point.api != "Produce"), *writes]


def _rank_cases(
    baseline: Baseline, samples: Sequence[BaselineRequest], further_writes: Sequence[BaselineRequest]
) -> Iterator[tuple[int, str]]:
    """Yield the rank and the name of each candidate for a service's limited default cases. The lowest ranks win."""
    for fault_class in FAULTS:
        yield from fault_class.rank_required_cases(baseline)
        for rank in fault_class.ranks:
            fault = rank.fault or fault_class.name
            points = [sample.point for sample in samples if sample.point.api == rank.api]
            if rank.place is Place.FURTHER_TOPICS:
                yield from ((rank.order, f"{fault}@{write.point}") for write in further_writes)
            elif points:
                yield rank.order, f"{fault}@{points[min(rank.place.value, len(points) - 1)]}"
