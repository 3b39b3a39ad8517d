"""Lists the known causes of losses that a trial has not provoked, each with the option that would provoke it.

Such a cause is called a *trigger*. Its *remedy* is that option, or else the reason why no option applies.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.faults.mock_actions import BrokerErrors
from everyfault.application.faults.situations.backlog import Backlog
from everyfault.application.faults.table import FAULTS, find_class
from everyfault.application.model.omissions import Omission
from everyfault.cases.fault_specs import BROKER_FAULTS

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import DeliveryFault
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import Injection
    from everyfault.report.results import Result

_OPTION = "--faults "


def list_untried_triggers(results: Sequence[Result], baseline: Baseline) -> Iterator[Omission]:
    """Yield the entries of ``not_tried`` for the known causes of losses that no case has provoked.

    Causes that the same option would provoke share one entry. The entry on invented records comes last, so that a
    terminal still shows it at the end of a long report.
    """
    tried = {find_class(injection.fault) for result in results for injection in result.case}
    withheld = [fault_class for fault_class in FAULTS if fault_class not in tried and fault_class.is_withheld(baseline)]
    triggers_by_fault = {}
    triggers_by_remedy = defaultdict(list)
    for trigger, remedy, is_shown in _list_table_triggers(results, baseline):
        if any(trigger == fault_class.trigger for fault_class in withheld):
            continue
        if remedy.startswith(_OPTION):
            triggers_by_fault[remedy.removeprefix(_OPTION)] = trigger
        else:
            triggers_by_remedy[remedy, is_shown].append(trigger)
    has_defaults = baseline.settings.named_faults is None
    if triggers_by_fault:
        # A trial of a single case would otherwise have an entry for each other fault.
        text = f"{', '.join(triggers_by_fault.values())} ({_OPTION}{','.join(triggers_by_fault)})"
        yield Omission.build_shown(text) if has_defaults else Omission(text)
    for (remedy, is_shown), triggers in triggers_by_remedy.items():
        text = f"{', '.join(triggers)} ({remedy})"
        yield Omission.build_shown(text) if is_shown and has_defaults else Omission(text)
    yield from (Omission(f"{trigger} ({remedy})") for trigger, remedy in _list_other_triggers(results, baseline))
    if withheld:
        text = _describe_withheld_cases(withheld, baseline)
        yield Omission.build_shown(text) if has_defaults else Omission(text)


def _describe_withheld_cases(fault_classes: Sequence[type[DeliveryFault]], baseline: Baseline) -> str:
    condition = "" if baseline.settings.instances == 2 else " (with --instances 2)"
    names = [each.name + (condition if each.needs_second_instance else "") for each in fault_classes]
    remedy = "add --invent-records" if baseline.settings.named_faults is None else "name them in --faults"
    return (
        f"the cases with invented records: {', '.join(names)}; {remedy} if each database and API of the service may "
        "get such records"
    )


def _list_table_triggers(results: Sequence[Result], baseline: Baseline) -> Iterator[tuple[str, str, bool]]:
    """Yield a tuple for each known cause of losses that belongs to a fault in `FAULTS`, and that no case has tested.

    A tuple has the cause, the option that would provoke it or the reason why none would, and whether the text report
    shows the entry.
    """
    settled = {_find_trigger(injection) for result in results if result.is_counted for injection in result.case}
    obstacles = {_find_trigger(result.case[0]): result.delivery.obstacle for result in results if result.delivery}
    for fault_class in FAULTS:
        trigger = fault_class.trigger
        if trigger is None or trigger in settled:
            continue
        settled.add(trigger)
        if obstacle := obstacles.get(trigger):
            # The text report omits this entry, since the warning of the case already says why it was not tested.
            yield trigger, obstacle, False
        elif remedy := fault_class.describe_untried(baseline):
            # A remedy that names no option says why the trigger cannot apply.
            yield trigger, remedy, fault_class.concerns(baseline) and "--" in remedy


def _find_trigger(injection: Injection) -> str | None:
    return (BrokerErrors if injection.fault in BROKER_FAULTS.values() else find_class(injection.fault)).trigger


def _list_other_triggers(results: Sequence[Result], baseline: Baseline) -> Iterator[tuple[str, str]]:
    """Yield each untried cause of losses that has no dedicated fault, with a way to provoke it.

    The causes that need a delay are listed even if a case had one, because the runner cannot see whether the delay has
    exceeded a limit of the Kafka client.
    """
    cases = [result.case for result in results if result.is_counted]
    writes = "Produce" in baseline.apis
    delay = f"--faults delay=SECONDS@{'Produce' if writes else 'OffsetCommit'}"
    if not writes and "OffsetCommit" not in baseline.apis:
        delay = "no option delays its work"
    if baseline.reads_input:
        yield "a handler slower than max.poll.interval.ms", delay
    if writes:
        yield "a full queue", f"{delay}, with a large --input"
    elif not any(find_class(injection.fault) is Backlog for case in cases for injection in case):
        yield "a full queue", "a large --input"
    if not any(injection.words.get("error") == "MESSAGE_TOO_LARGE" for case in cases for injection in case):
        yield "a record that is too large", "--faults error=MESSAGE_TOO_LARGE@Produce" if writes else "one in --input"
    if all(len(case) == 1 for case in cases):
        yield "two failures together", "--pairs"
