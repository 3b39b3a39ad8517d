"""Collects what all runs have shown, and builds the report with its warnings and its coverage."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.case_warnings import CaseWarnings
from everyfault.application.explain.inputs import MAX_NAMED_CASES
from everyfault.application.explain.risk_log import RiskLog
from everyfault.application.explain.slow_settings import name_slow_settings
from everyfault.application.explain.untried_triggers import list_untried_triggers
from everyfault.application.faults.delivery_fault import DeliveryFault, FaultCoverage
from everyfault.application.faults.table import FAULTS, list_faults
from everyfault.application.model.omissions import Omission
from everyfault.application.model.sources import name_outputs
from everyfault.application.selection.case_selection import CaseSelection
from everyfault.application.selection.samples import APIS_WITH_LAST_REQUEST
from everyfault.application.verdict.outcome.findings import check_acknowledgements
from everyfault.application.verdict.reference.output_choice import is_state_topic
from everyfault.cases.broker_apis import CONSUMER_APIS
from everyfault.cases.errors import NOTHING_TRIGGERED
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import ALL_FAULTS, Case, format_case, number_requests
from everyfault.process.placeholders import OUTPUT_TOPIC
from everyfault.report.coverage import Coverage
from everyfault.report.results import Report, Result
from kafkaproto.common.wording import format_count, format_list, format_names

if TYPE_CHECKING:
    from everyfault.application.explain.remarks import Remark
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline


class Summary:
    """Collects the remarks, risks and written topics of all runs of a trial, and builds the report.

    The result of a case describes only one of its runs. This class also keeps what the other runs have shown.
    """

    def __init__(self, baseline: Baseline) -> None:
        self._baseline = baseline
        self._other_topics: set[str] = set()
        self._fetched_topics: set[str] = set()
        self._usual_fates = check_acknowledgements(baseline.first, baseline).fates
        self.risks = RiskLog(baseline, self._usual_fates)
        self._warnings = CaseWarnings()
        self._unseen: dict[str, str] = {}
        """By the name of a case, a text on what the runs of the case could not check for this application."""

    def add_run(self, case: Case, ledger: Ledger, remarks: Sequence[Remark]) -> None:
        """Record the topics and the remarks of one run. ``case`` is empty for a run without faults."""
        self._other_topics.update(ledger.other_topics)
        self._fetched_topics.update(topic for topic, positions in ledger.fetched.items() if positions)
        for fault in list_faults(case):
            if text := fault.describe_unseen(ledger, self._baseline):
                self._unseen[format_case(case)] = text
        self._warnings.add(case, remarks)

    def build_report(self, results: Sequence[Result], selection: CaseSelection, error: str | None = None) -> Report:
        """Return the report, with ``seconds`` left at 0. ``error`` says why the cases ended early, if they did."""
        if error is None and not any(result.is_counted for result in results):
            error = NOTHING_TRIGGERED
        account = self._baseline.first
        ledger = account.ledger
        triggers = list(list_untried_triggers(results, self._baseline)) if selection.cases else []
        omissions = [*dict.fromkeys(self._list_untried(results, selection)), *triggers]
        coverage = Coverage(
            input=len(ledger.input_records),
            accepted_calls=len(ledger.accepted_calls),
            has_output_http=ledger.outputs.has_http,
            fetched=len(ledger.fetched_inputs),
            acknowledged=len(account.records),
            output=self._baseline.record_count,
            judged_topics=list(ledger.outputs.topics),
            other_topics=sorted(self._other_topics),
            not_tried=[omission.text for omission in omissions],
            untried_triggers=[trigger.text for trigger in triggers],
            omissions=[omission.line for omission in omissions if omission.line is not None],
            has_output_command=ledger.outputs.has_command,
            fates=self._usual_fates.count_inputs(),
        )
        warnings = [
            *list_baseline_warnings(self._baseline, self._fetched_topics),
            *selection.warnings,
            *self._list_warnings(results),
        ]
        return Report(
            points=list(number_requests(ledger.requests)),
            results=results,
            seconds=0.0,
            record_count=coverage.output,
            warnings=warnings,
            risks=self.risks.list_risks(),
            error=error,
            coverage=coverage,
        )

    def _list_warnings(self, results: Sequence[Result]) -> Iterator[str]:
        yield from self._baseline.second.ledger.notes
        yield from name_slow_settings(self._baseline.second.ledger)
        if topics := sorted(topic for topic in self._other_topics if not is_state_topic(topic)):
            yield (
                f"the records in {format_names('topic', topics)} were not judged, beyond "
                f"acknowledged and abandoned writes; to judge a topic, let {OUTPUT_TOPIC} or --output-topic name it"
            )
        yield from self._warnings.describe()
        clean_seconds = max(ledger.seconds for ledger in self._baseline.ledgers)
        has_hung = any(result.outcome is Outcome.HUNG for result in results)
        if has_hung and not self._baseline.settings.service and 2 * clean_seconds > self._baseline.settings.timeout:
            yield f"a run without faults takes {clean_seconds:.0f} s, so hung may only mean slow; raise --timeout"

    def _list_untried(self, results: Sequence[Result], selection: CaseSelection) -> Iterator[Omission]:
        baseline = self._baseline
        if not selection.cases:
            yield Omission.build_shown("any fault, since records are lost without one")
            return
        counted_names = {result.name for result in results if result.is_counted}
        if missed_names := [name for name in map(format_case, selection.cases) if name not in counted_names]:
            # The text report already lists or counts the cases that did not count.
            yield Omission(format_list(missed_names, MAX_NAMED_CASES))
        passed_names = [result.name for result in results if result.right]
        yield from (Omission.build_shown(self._unseen[name]) for name in passed_names if name in self._unseen)
        if selection.omitted_count:
            yield Omission.build_shown(
                f"{format_count(selection.omitted_count, 'further case')} (--faults {ALL_FAULTS})"
            )
        coverages = self._measure_coverage(selection)
        if baseline.settings.named_faults is None:
            for fault_class, coverage in coverages.items():
                yield from fault_class.list_omissions(coverage)
            yield from map(Omission, self._list_unreached_requests())
        else:
            yield Omission.build_shown("the cases that --faults omits")
        for fault_class, coverage in coverages.items():
            yield from map(Omission, fault_class.list_limits(coverage))
        yield from map(Omission, self._list_limits())
        yield from self._list_uncompared()

    def _list_limits(self) -> Iterator[str]:
        """Yield the entries of ``not_tried`` that the text report omits.

        An entry is omitted there because no option would try it in this kind of trial, or because a risk already says
        the same.
        """
        baseline = self._baseline
        if baseline.apis & CONSUMER_APIS and baseline.outputs.is_printed:
            yield "an auto-commit while a line is not yet printed"
        if baseline.settings.dependency:
            yield "an error in a dependency's own protocol, such as a deadlock"
        if baseline.outputs.has_command and not self.risks.has_reached_lines:
            yield "a slow or failed write to the file or database, and an auto-commit during it"
        if (stop := baseline.first.ledger.stop) is not None:
            yield f"output after {stop.quiet_s:.0f} s of silence (--quiet-time)"
        yield "other effects outside Kafka" if baseline.outputs.is_external else "effects outside Kafka"

    def _list_uncompared(self) -> Iterator[Omission]:
        baseline = self._baseline
        if baseline.varying_outputs:
            yield Omission(f"the text that varies in {name_outputs(baseline.varying_outputs)}")
        if baseline.settings.compares_ids:
            yield Omission("the content and the order of records")
        elif baseline.settings.compares_last:
            yield Omission("the earlier values of each key")
        elif not baseline.outputs.keyed_sources:
            yield Omission("the order of lines")
        elif not baseline.settings.ordered:
            outputs = [baseline.first.outputs[topic] for topic in baseline.outputs.topics]
            keys = [[entry.key for entry in entries if entry.key is not None] for entries in outputs]
            has_repeated_key = any(len(set(each)) < len(each) for each in keys)
            text = "the order of records (--ordered)"
            yield Omission.build_shown(text) if has_repeated_key else Omission(text)
        elif any(entry.key is None for entry in baseline.first.output):
            yield Omission("the order of records without a key")

    def _measure_coverage(self, selection: CaseSelection) -> dict[type[DeliveryFault], FaultCoverage]:
        faults = [fault for case in selection.cases for fault in list_faults(case)]
        coverages = {}
        for fault_class in FAULTS:
            own_faults = [fault for fault in faults if type(fault) is fault_class]
            coverages[fault_class] = FaultCoverage(self._baseline, own_faults)
        return coverages

    def _list_unreached_requests(self) -> Iterator[str]:
        first, second = (Counter(request.api for request in ledger.requests) for ledger in self._baseline.ledgers)
        for api in APIS_WITH_LAST_REQUEST:
            if first[api] != second[api]:
                yield f"{api} after #{min(first[api], second[api])}, which only some runs send"
