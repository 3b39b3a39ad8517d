"""What the verdict on an application covers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kafkaproto.common.wording import format_count, format_names


class Coverage(NamedTuple):
    """What a trial with real brokers has judged, and what it has not tried.

    ``input``, ``fetched``, ``acknowledged`` and ``output`` are numbers of records in a run without faults.
    """

    input: int
    fetched: int
    acknowledged: int
    """The written records whose acknowledgement reached the application, in all topics."""
    output: int
    judged_topics: Sequence[str]
    """The output topics that were judged. The list is empty if only lines are judged."""
    other_topics: Sequence[str]
    """The topics that the application has written to in any run, and that are not judged as its output."""
    not_tried: Sequence[str]
    has_output_command: bool = False
    """Whether the lines of ``--output-command`` are judged."""
    fates: Mapping[str, int] | None = None
    """The number of inputs with each fate, without faults."""
    has_output_http: bool = False
    accepted_calls: int = 0
    """The number of incoming calls that the service has accepted. ``--input-command`` prints a line for each."""
    untried_triggers: Sequence[str] = ()
    """The entries of ``not_tried`` that are known causes of losses. `describe_untried` gives each its own line."""
    omissions: Sequence[str] = ()
    """The lines of the text report on what applies to this application but was not tried, each with its option."""

    def describe(self) -> list[str]:
        """Return the lines of `describe_extent`, followed by the lines of `describe_untried`."""
        return [*self.describe_extent(), *self.describe_untried()]

    def describe_untried(self) -> list[str]:
        """Return lines that list every entry of ``not_tried``."""
        limits = "; ".join(entry for entry in self.not_tried if entry not in self.untried_triggers)
        return [f"not tried: {entry}" for entry in (limits, *self.untried_triggers)]

    def describe_extent(self) -> list[str]:
        """Return lines that count the records of a run without faults, and name the topics that were not judged."""
        parts = [f"{format_count(self.input, 'input record')}, {self.fetched} fetched"] if self.input else []
        if self.accepted_calls:
            parts.append(format_count(self.accepted_calls, "accepted call"))
        parts = parts or ["no input"]
        if self.acknowledged:
            parts.append(f"{format_count(self.acknowledged, 'record')} acknowledged")
        outputs = list(self.judged_topics)
        if self.has_output_http:
            outputs.append("the requests to --output-http")
        if self.has_output_command:
            outputs.append("the lines of --output-command")
        if outputs:
            parts.append(f"{format_count(self.output, 'record')} in {', '.join(outputs)}")
        else:
            parts.append(format_count(self.output, "printed line"))
        lines = [f"a run without faults had {'; '.join(parts)}"]
        if self.fates:
            counts = ", ".join(f"{count} {fate}" for fate, count in self.fates.items())
            lines.append(f"the inputs of that run: {counts}")
        if self.other_topics:
            lines.append(f"not judged: {format_names('topic', self.other_topics, limit=len(self.other_topics))}")
        return lines
