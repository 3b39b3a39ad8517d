"""The write that fails for good."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import trio

from kafkaupgrade.text.wording import format_names
from mockcontroller.failure_points.delivery.faults.delivery_fault import DeliveryFault, FaultCoverage, Place, Rank
from mockcontroller.failure_points.delivery.faults.mock_triggers import add_to_mock
from mockcontroller.failure_points.delivery.run.run_context import RunContext
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Ledger


class RejectedWrite(DeliveryFault):
    """A Produce request fails with an error that no client retries. That finds a result that is not checked."""

    name = "rejected-write"
    default_apis = only_apis = ("Produce",)
    is_default = True
    ranks = (
        Rank(30, "Produce", Place.FIRST),
        Rank(40, "Produce", Place.LAST),
        Rank(100, "Produce", Place.FURTHER_TOPICS),
    )

    @property
    def reaches_application(self) -> bool:
        return True

    @property
    def is_fatal_error(self) -> bool:
        return True

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        return add_to_mock(run, Fault({**self.words, "error": "TOPIC_AUTHORIZATION_FAILED"}))

    def explain_loss(self, ledger: Ledger) -> str | None:
        if ledger.has_aborted:
            return None
        return (
            "it goes on after a send has failed for good, or commits the offset in any case; exit with an error and "
            "without that commit, or write the record to another topic"
        )

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[str]:
        written_topics = {write.topic for write in coverage.baseline.first.ledger.writes}
        judged_topics = written_topics.intersection(coverage.baseline.outputs.topics)
        if topics := sorted(judged_topics.difference(coverage.hit_topics)):
            yield f"{cls.name} for {format_names('topic', topics)}"
