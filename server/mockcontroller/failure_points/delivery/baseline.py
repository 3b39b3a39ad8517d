"""The two runs without faults, as the reference for the runs with faults."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.broker_apis import READ_APIS
from mockcontroller.failure_points.case_runs import BaselineFailedError
from mockcontroller.failure_points.delivery.acknowledgements import Account
from mockcontroller.failure_points.delivery.ordering import check_order_is_comparable
from mockcontroller.failure_points.delivery.output import OutputDifference, format_examples

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.ledger import Ledger
    from mockcontroller.failure_points.settings import Settings


class Baseline:
    """The accounts of both runs, and the settings that say what another run must have in common with them."""

    def __init__(self, first: Ledger, second: Ledger, settings: Settings) -> None:
        self.first = Account(first)
        self.second = Account(second)
        self.ledgers = (first, second)
        self.settings = settings
        self.has_output_topic = first.has_output_topic
        self.apis = first.apis | second.apis
        self.reads_input = bool(self.apis & READ_APIS)

    def check(self) -> None:
        """Raise `BaselineFailedError` if the runs are no reference, because they have no output or differ."""
        if not self.first.ledger.requests:
            raise BaselineFailedError("it sent no request to the brokers")
        if not self.first.output and not self.second.output:
            raise BaselineFailedError(self._explain_missing_output())
        difference = OutputDifference.of(self.second.output, self.first.output)
        if any(difference):
            raise BaselineFailedError(self._explain_difference(difference))
        if self.settings.ordered:
            check_order_is_comparable(self.first.output, self.second.output)

    def _explain_missing_output(self) -> str:
        if self.has_output_topic:
            problem = "without any fault it commits no record to {output_topic}"
        else:
            problem = (
                "without any fault it prints no line to compare; let it print one for each record, or write to "
                "{output_topic}, and check --compare-pattern"
            )
        if "ShareFetch" in self.apis:
            return f"{problem}; let --setup give {{group}} the group config share.auto.offset.reset=earliest"
        if self.reads_input:
            return f"{problem}; the input is there before it starts, so it needs auto.offset.reset=earliest"
        return problem

    def _explain_difference(self, difference: OutputDifference) -> str:
        only_first = format_examples(difference.lost) or "nothing"
        only_second = format_examples(difference.unexpected + difference.duplicated) or "nothing"
        remedy = "compare only a part of each line with --compare-pattern REGEX"
        if self.has_output_topic:
            remedy = "use --compare key or --compare value, or select a part of the value with --compare-pattern REGEX"
        return (
            f"without any fault, two runs had different output: only the first has {only_first}; only the second has "
            f"{only_second}. If a part varies, such as a time, {remedy}"
        )
