"""The faults that reject a write with an error that clients do not retry."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault, FaultCoverage, Place, Rank
from everyfault.application.faults.mock_triggers import WatchedRequest, add_to_mock
from everyfault.application.model.omissions import Omission
from everyfault.application.observe.traffic import Traffic
from everyfault.application.run.run_context import RunContext
from everyfault.application.verdict.reference.output_choice import is_state_topic, list_side_topics
from everyfault.cases.points import Point
from kafkaproto.common.wording import format_list
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from mockcontroller.exchange.received import ReceivedRequest

_FIRST_TOPIC_ORDER = 14
_FURTHER_TOPIC_ORDER = 100
_MAX_NAMED_OMISSIONS = 3
_BATCH_FORM = re.compile(r"rejected-batch(?:\s+topic=(?P<topic>[\w.{}-]+))?")


class RejectedWrite(DeliveryFault):
    """Fails a Produce request with TOPIC_AUTHORIZATION_FAILED, which no client retries.

    This fault finds an application that does not check the result of a send.
    """

    name = "rejected-write"
    effect = "{request} is rejected as unauthorized"
    default_apis = only_apis = ("Produce",)
    is_default = True
    is_named_if_omitted = False
    ranks: ClassVar[Sequence[Rank]] = (
        Rank(30, "Produce", Place.FIRST),
        Rank(40, "Produce", Place.LAST),
    )

    @property
    def reaches_application(self) -> bool:
        return True

    @property
    def is_fatal_error(self) -> bool:
        return True

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        return add_to_mock(run, Fault({**self.words, "error": "TOPIC_AUTHORIZATION_FAILED"}))


class RejectedBatch(RejectedWrite):
    """Fails one batch of a Produce request with INVALID_RECORD, while the broker stores the other batches.

    After the authorization error of `RejectedWrite`, librdkafka rejects the next send too, which can end an application
    before it commits. INVALID_RECORD leaves the producer usable. With ``topic=NAME``, only the Produce requests that
    write to that topic are counted.
    """

    name = "rejected-batch"
    effect = "one batch of {request} is rejected as invalid"
    usage = "'rejected-batch [topic=NAME]'"
    is_default = False
    ranks = ()

    @classmethod
    def recognizes(cls, fault: str) -> bool:
        return _BATCH_FORM.fullmatch(fault) is not None

    @classmethod
    def list_forms(cls) -> list[str]:
        return [cls.name, f"{cls.name} topic=NAME"]

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        """Return a case for each written topic, since an application may check its sends to only some topics."""
        first, second = ({write.topic for write in ledger.writes} for ledger in baseline.ledgers)
        topics = (first & second).difference(*map(list_side_topics, baseline.ledgers))
        # A stream processor checks the writes to its state topics itself, so those topics come last.
        names = sorted(topics, key=lambda name: (is_state_topic(name), name))
        faults = [cls.name] if topics and len(first) == 1 else [f"{cls.name} topic={name}" for name in names]
        return [f"{fault}@Produce#1" for fault in faults]

    @classmethod
    def rank_required_cases(cls, baseline: Baseline) -> Iterator[tuple[int, str]]:
        """Rank the first topic's case early and the others late, so that many topics do not displace other faults."""
        names = cls.list_required_cases(baseline)
        return ((_FURTHER_TOPIC_ORDER if index else _FIRST_TOPIC_ORDER, name) for index, name in enumerate(names))

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        selected = set(map(str, coverage.faults))
        if omitted := [name for name in cls.list_required_cases(coverage.baseline) if name not in selected]:
            yield Omission.build_with_option(format_list(omitted, _MAX_NAMED_OMISSIONS), f"--faults {cls.name}")

    @property
    def topic(self) -> str | None:
        match = _BATCH_FORM.fullmatch(self.fault)
        assert match is not None
        return match["topic"]

    def describe_point(self) -> str:
        request = super().describe_point()
        return request if self.topic is None else f"{request} to {self.topic}"

    def locate(self, ledger: Ledger) -> Point | None:
        numbers = sorted({write.nth for write in ledger.writes if self.topic in (None, write.topic)})
        return Point("Produce", numbers[self.point.nth - 1]) if self.point.nth <= len(numbers) else None

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        topic = None if self.topic is None else run.workspace.expand(self.topic)
        return add_to_mock(run, _InvalidBatch(self.words, run.traffic, topic))


class _InvalidBatch(WatchedRequest):
    """Fails the first batch of a Produce request. If ``topic`` is given, fails the first batch for that topic."""

    def __init__(self, words: Mapping[str, Any], traffic: Traffic, topic: str | None) -> None:
        super().__init__({**words, "error": "INVALID_RECORD", "where": self._select_batch})
        self._traffic = traffic
        self._topic = topic

    def hit(self) -> None:
        self.parameters = {**self.parameters, "item": self._select_batch(self.request)}
        super().hit()

    def _select_batch(self, request: ReceivedRequest) -> dict[str, object] | None:
        body: Any = request.body
        for topic in body.topic_data:
            name = self._traffic.find_name(topic)
            if topic.partition_data and self._topic in (None, name):
                return {"name": name, "partitionData": [{"index": topic.partition_data[0].index}]}
        return None
