"""Turns ``--faults``, or else the default faults, into cases at the requests that were sampled from the baseline."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.faults.syntax import DeliverySpec
from everyfault.application.faults.table import FAULTS, find_class, list_faults
from everyfault.application.selection.samples import list_further_writes, list_other_points, sample_requests
from everyfault.cases.fault_specs import FaultSpec, build_cases
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import BaselineRequest, Case, Point, format_case
from kafkaproto.common.command_options import OptionError

if TYPE_CHECKING:
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from mockcontroller.node.plan import Plan


class CaseSelection(NamedTuple):
    """The cases to run, and warnings about the default cases that cannot run."""

    cases: list[Case]
    warnings: list[str]
    omitted_count: int = 0
    """The number of further cases that ``--faults all`` would run."""


def select_command_cases(baseline: Baseline, plan: Plan, replica_count: int) -> CaseSelection:
    """Return the cases of an application that ends by itself. Raises `OptionError`."""
    samples = sample_requests([ledger.requests for ledger in baseline.ledgers])
    samples += list_further_writes(samples, baseline.first.ledger)
    samples += list_other_points(baseline)
    return select_cases(expand_names(baseline), samples, plan, replica_count, list_required_cases(baseline))


def list_required_cases(baseline: Baseline) -> list[str]:
    """Return the names of the default cases that depend on what the baseline shows, such as one case for each topic."""
    return [name for fault_class in FAULTS for name in fault_class.list_required_cases(baseline)]


def expand_names(baseline: Baseline) -> str | None:
    """Return the value of ``--faults``, with each fault name expanded to the cases that depend on the baseline.

    For example, a fault may have one case for each topic that the application writes. The result is ``None`` if
    ``--faults`` names no faults.
    """
    text = baseline.settings.named_faults
    if text is None:
        return None
    return ",".join(expanded for entry in text.split(",") for expanded in _expand_entry(entry, baseline))


def _expand_entry(entry: str, baseline: Baseline) -> list[str]:
    ((spec, *other_specs),) = DeliverySpec.parse_all(entry)
    if other_specs or spec.nth is not None:
        return [entry]
    fault_class = find_class(spec.fault)
    if not fault_class.is_sampled:
        points = [request.point for request in fault_class.list_own_points(baseline)]
        return [f"{spec.fault}@{point}" for point in points if spec.api in (None, point.api)] or [entry]
    names = fault_class.list_required_cases(baseline) if spec.fault == fault_class.name else []
    return [entry, *(name for name in names if spec.api in (None, DeliverySpec.parse(name).api))]


def select_cases(
    text: str | None,
    samples: Sequence[BaselineRequest],
    plan: Plan,
    replica_count: int,
    further_defaults: Sequence[str] = (),
) -> CaseSelection:
    """Return the cases of ``--faults``, or else the default ones, at the sampled requests. Raises `OptionError`."""
    samples = list(dict.fromkeys(samples))
    apis = {sample.point.api for sample in samples}
    warnings: list[str] = []
    entries = text
    if entries is None:
        defaults, warnings = _list_defaults(apis, replica_count)
        entries = ",".join([*defaults, *further_defaults])

    cases: dict[str, Case] = {}
    for case in build_cases(entries, samples, partial(_select_samples, samples), DeliverySpec):
        faults = list_faults(case)
        try:
            for fault in faults:
                fault.check(plan)
        except OptionError as error:
            if text is not None:
                raise
            warnings.append(f"{case[0]} was not run: {error}")
        else:
            cases.setdefault(format_case(case), tuple(fault.adapt(apis) for fault in faults))
    return CaseSelection(list(cases.values()), warnings)


def add_pairs(cases: Sequence[Case], pair_count: int, seed: int | None) -> list[Case]:
    """Return the cases together with the pairs of faults that ``--pairs`` adds, in the order in which they run."""
    early_cases: list[Case] = []
    last_cases: list[Case] = []
    for case in cases:
        runs_last = any(fault.runs_last for fault in list_faults(case))
        (last_cases if runs_last else early_cases).append(case)
    return [*early_cases, *sample_pairs(early_cases, pair_count, seed), *last_cases]


def _list_defaults(apis: Collection[str], replica_count: int) -> tuple[list[str], list[str]]:
    """Return the default entries of ``--faults`` that suit the application and the cluster, and a list of warnings.

    Each warning names a fault that is left out because it needs a second replica.
    """
    entries: list[str] = []
    warnings = []
    for fault_class in FAULTS:
        own_entries = fault_class.list_default_entries() if fault_class.can_affect(apis) else []
        if own_entries and fault_class.without_replicas is not None and replica_count < 2:
            warnings.append(f"{fault_class.without_replicas}, since that needs a second replica; use --real-brokers 2")
        else:
            entries += own_entries
    return entries, warnings


def _select_samples(samples: Sequence[BaselineRequest], spec: FaultSpec) -> list[BaselineRequest]:
    selected = [sample for sample in samples if spec.api in (None, sample.point.api)]
    if spec.nth is None:
        return selected
    # Accept a request number that the baseline has not reached. The command line that reproduces a case must work even
    # if the application sends fewer requests in the new trial.
    return [sample._replace(point=Point(sample.point.api, spec.nth)) for sample in selected[:1]]
