"""The two runs without faults, as the reference for the runs with faults."""

from __future__ import annotations

import math
from collections import Counter
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from everyfault.application.model.calls import CallProfile, build_profile
from everyfault.application.model.copies import TracedOutput
from everyfault.application.model.entries import Input, count_texts
from everyfault.application.model.input_index import InputIndex, Readings
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.links import Link, find_link, is_contradicted
from everyfault.application.model.output import OutputDifference
from everyfault.application.model.sources import ACCEPTED_CALLS, HTTP_OUTPUT, LINES, Outputs
from everyfault.application.verdict.accounting.acknowledgements import Account
from everyfault.application.verdict.accounting.traces import Route, Traces, keep_if_certain
from everyfault.application.verdict.reference.last_values import (
    compare_last_values,
    have_equal_last_values,
    list_last_values,
)
from everyfault.application.verdict.reference.request_items import join_items
from everyfault.cases.broker_apis import READ_APIS

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings

_COMMIT_SAMPLE_SIZE = 2000
"""How many inputs are examined to find the size of a batch. Finding the commit of each input takes a search."""


class FaultFreeRuns:
    """The two runs without faults, what they show about the application, and the settings for comparing other runs."""

    def __init__(self, first: Ledger, second: Ledger, settings: DeliverySettings, outputs: Outputs) -> None:
        self.settings = settings
        self.has_named_topics = bool(first.outputs.topics)
        self.outputs = outputs
        self.ledgers = (replace(first, outputs=self.outputs), replace(second, outputs=self.outputs))
        self._unjoined = tuple(map(Account, self.ledgers))
        """Both accounts with the pieces of the HTTP requests. The links found there decide which pieces are items."""
        self.first, self.second = map(self.build_account, self.ledgers) if self.outputs.has_http else self._unjoined
        self.has_output_topic = bool(self.outputs.topics)
        self.apis = first.apis | second.apis
        self.reads_input = bool(self.apis & READ_APIS)
        self.has_input = self.reads_input or bool(first.accepted_calls)
        """Whether the runner knows the application's input: the records that it reads, or the calls that it accepts."""
        self.starts_at_latest = second.latest_remedy is not None

    def build_account(self, ledger: Ledger) -> Account:
        """Return the account of a run, in which each item of a request to ``--output-http`` has an input's id."""
        if not ledger.http_output:
            return Account(ledger)
        link, call_link = (keep_if_certain(links.get(HTTP_OUTPUT)) for links in (self.links, self.call_links))
        index = InputIndex(link, [*self.list_work(self.ledgers[0]), *self.list_work(ledger)], call_link)
        return Account(ledger, join_items(ledger.http_output, index, self.settings.compare_pattern))

    @property
    def judges_any_line(self) -> bool:
        """Whether only printed lines are judged, and no ``--compare-pattern`` tells results from log messages."""
        return self.outputs.is_printed and self.settings.compare_pattern is None

    @property
    def has_filled_named_outputs(self) -> bool:
        """Whether the user has named outputs, and each of them has records without faults."""
        named = self.outputs if self.has_named_topics else self.outputs._replace(topics=())
        return not named.is_printed and all(self.first.outputs[source] for source in named.sources)

    @cached_property
    def call_profiles(self) -> dict[str, CallProfile]:
        """The profile of the calls to each dependency, by the name that the dependency has in a case."""
        first, second = self.ledgers
        return {
            logs[0].dependency.api: build_profile(logs, self._count_processed(), is_called=bool(first.accepted_calls))
            for logs in zip(first.call_logs, second.call_logs, strict=True)
        }

    def _count_processed(self) -> int:
        """Return the estimated number of inputs that cause dependency calls.

        An input that the application filters out usually causes no call, so the inputs with an output are counted if
        possible.
        """
        traced_count = sum(map(self.traces.has_output, self.traces.routes))
        return traced_count or len(self.list_work(self.first.ledger)) or self.record_count

    @cached_property
    def work_topics(self) -> set[str]:
        """The input topics whose records cause the output.

        If the application commits only some of its input topics, the others are taken for lookup tables.
        """
        ledger = self.ledgers[0]
        topics = {record.topic for record in ledger.input_records}
        committed_topics = {topic for topic in topics if ledger.committed.get(topic)}
        return {ACCEPTED_CALLS, *(committed_topics or topics)}

    def list_work(self, ledger: Ledger) -> list[Input]:
        """Return the inputs of a run that the application must process, which excludes the records of lookup tables."""
        return [record for record in ledger.inputs if record.topic in self.work_topics]

    def list_uncommitted(self, ledger: Ledger) -> list[Input]:
        """Return the inputs of a run that no commit covers, except for the records of lookup tables."""
        return [record for record in self.list_work(ledger) if not ledger.is_committed(record)]

    def is_backlog_unusual(self, ledger: Ledger) -> bool:
        """Return whether a run leaves more inputs uncommitted than the first run without faults."""
        return len(self.list_uncommitted(ledger)) > len(self.list_uncommitted(self.first.ledger))

    @cached_property
    def links(self) -> dict[str, Link | None]:
        """The link of each output and of each other written topic."""
        return {source: self._find_link(source) for source in [*self.outputs.sources, *self.ledgers[0].other_topics]}

    def _find_link(self, source: str) -> Link | None:
        """Return the link from the inputs to one output, or ``None`` if that output has no link.

        The inputs are taken from the second run and the output from the first, since an id must be the same in each
        run.
        """
        if self._compares_last(source):
            # A last value results from many inputs.
            return None
        inputs = [record for record in self.ledgers[1].input_records if record.topic in self.work_topics]
        first, second = (account.list_entries(source) for account in self._unjoined)
        link = find_link(inputs, first)
        if link is None:
            return None
        if not link.is_certain:
            return None if is_contradicted(link, inputs, first) else link
        has_same_records = Counter(entry.content for entry in first) == Counter(entry.content for entry in second)
        if has_same_records or count_texts(first) != count_texts(second):
            return link
        # Both runs have the same compared texts, but may pair them with different ids. That happens if the user
        # compares only a fragment of each record, such as a count. The link is then uncertain.
        index = InputIndex(link, inputs)
        first_ids, second_ids = (
            Counter((entry.text, index.find_ids(entry)) for entry in entries) for entries in (first, second)
        )
        return link._replace(is_certain=first_ids == second_ids)

    def is_traced(self, source: str) -> bool:
        """Return whether an output has a certain link."""
        return self.traces.indexes[source].has_link

    @cached_property
    def traced_outputs(self) -> dict[str, TracedOutput]:
        """The judged outputs that have a certain link to the input topics."""
        return {
            source: TracedOutput(link, self.traces.indexes[source].find_ids(*entries))
            for source, entries in self.first.outputs.items()
            if (link := keep_if_certain(self.links[source])) is not None
        }

    def list_untraced_outputs(self) -> list[str]:
        """Return the judged outputs that have records in the baseline, but no certain link to the inputs."""
        return [source for source, entries in self.first.outputs.items() if entries and not self.is_traced(source)]

    @cached_property
    def call_links(self) -> dict[str, Link]:
        """For each output, the link from the lines that ``--input-command`` prints for its accepted calls.

        The user must give each incoming call an id that reaches each judged output, so a link to a judged output is
        certain.
        """
        calls = self.ledgers[1].accepted_calls
        links = {source: find_link(calls, self._unjoined[0].list_entries(source)) for source in self.links if calls}
        return {
            source: link._replace(is_certain=link.is_certain or source in self.outputs.sources)
            for source, link in links.items()
            if link is not None
        }

    @cached_property
    def traces(self) -> Traces:
        """The outputs that each input reached in the first run without faults."""
        return Traces(self.links, self.call_links, self.list_work(self.first.ledger), self.first.outputs)

    @cached_property
    def readings(self) -> dict[str, Readings]:
        """The mentions in the records of both runs without faults, for each output and each other written topic."""
        return {
            source: index.read_records([*self.first.list_entries(source), *self.second.list_entries(source)])
            for source, index in self.traces.indexes.items()
        }

    @cached_property
    def routes(self) -> set[Route]:
        """The distinct routes of the inputs in the first run without faults.

        A *route* is the topic of an input, together with the outputs that the input reached.
        """
        return set(self.traces.routes.values())

    @cached_property
    def inputs_without_output(self) -> set[Input]:
        """The traceable inputs that reached no output in the first run without faults, or fewer than others did."""
        return set(self.traces.list_without_output(self.routes))

    @cached_property
    def waiting_inputs(self) -> set[Input]:
        """The inputs that the first run without faults leaves to a later process, as when they do not fill a batch.

        These inputs are uncommitted and lack an output. The set is empty unless the application commits some offset and
        uses the same group in each run, since an uncommitted input otherwise does not show that it waits.
        """
        first, second = self.ledgers
        if set(first.groups).isdisjoint(second.groups) or not any(map(first.is_committed, first.inputs)):
            return set()
        # An uncertain link may show an output for the wrong input.
        links = {source: keep_if_certain(link) for source, link in self.links.items()}
        traces = Traces(links, self.call_links, self.list_work(first), self.first.outputs)
        delivered = traces.routes.keys() - set(traces.list_without_output(set(traces.routes.values())))
        return set(self.list_uncommitted(first)) - delivered

    @cached_property
    def max_waiting_count(self) -> int:
        """How many inputs may rightly stay uncommitted in a run with faults, because they wait for a full batch.

        The limit is the larger of two numbers from the first run without faults: the inputs that stayed uncommitted,
        and one less than the inputs that the largest commit covered. The limit is 0 if no input waits in that run.
        """
        if not self.waiting_inputs:
            return 0
        ledger = self.first.ledger
        batch_sizes = Counter(filter(None, map(ledger.find_commit, self.list_work(ledger)[:_COMMIT_SAMPLE_SIZE])))
        return max(len(self.list_uncommitted(ledger)), max(batch_sizes.values(), default=0) - 1)

    def estimate_outputs(self, source: str, input_count: int) -> int:
        """Estimate how many records ``input_count`` inputs cause in an output, for use where no link shows that number.

        The estimate uses the baseline's average number of records for each input, rounded up.
        """
        processed_count = max(len(self.list_work(self.first.ledger)) - len(self.waiting_inputs), 1)
        return input_count * math.ceil(self.count_records(source) / processed_count)

    def count_records(self, source: str) -> int:
        """Return the number of compared records or lines that one output has in the first run without faults."""
        entries = self.first.list_entries(source)
        return len(list_last_values(entries) if self._compares_last(source) else entries)

    @property
    def record_count(self) -> int:
        """The number of compared records and lines in all outputs of the first run without faults."""
        return sum(map(self.count_records, self.outputs.sources))

    def compare_texts(self, source: str, account: Account) -> OutputDifference:
        """Return how the texts in one output of a run differ from those in the first run without faults."""
        actual = account.outputs[source]
        expected = self.first.outputs[source]
        if self._compares_last(source):
            return compare_last_values(actual, expected, has_refetched=account.ledger.has_refetched)
        return OutputDifference.of(actual, expected)

    def differs_only_in_earlier_values(self, account: Account) -> bool:
        """Return whether a run differs from the baseline, but ``--compare last`` would find no difference."""
        sources = [source for source in self.outputs.sources if any(self.compare_texts(source, account))]
        pairs = [(self.first.outputs[source], account.outputs[source]) for source in sources]
        # The HTTP requests to one path share a key, but the last request does not replace the earlier ones.
        return bool(pairs) and HTTP_OUTPUT not in sources and all(have_equal_last_values(*pair) for pair in pairs)

    def _compares_last(self, source: str) -> bool:
        return self.settings.has_keyed_lines if source == LINES else self.settings.compares_last
