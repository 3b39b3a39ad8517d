"""Chooses the requests of an application at which faults are injected.

An application may send thousands of requests, and their number varies between runs. So each fault is injected at the
first request of an API, which a client often treats specially, and at a later request, when records are in flight.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING

from everyfault.application.faults.table import FAULTS
from everyfault.cases.points import BaselineRequest, Point, number_requests
from mockcontroller.exchange.fetch_sessions import only_closes_session

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from mockcontroller.exchange.received import ReceivedRequest

APIS_WITH_LAST_REQUEST = ("Produce", "OffsetCommit", "EndTxn")
"""The APIs whose last request gets faults too, since an application has separate code to flush, commit and close."""


def sample_requests(baseline: Sequence[Sequence[ReceivedRequest]]) -> list[BaselineRequest]:
    """Return the first and the middle request of each API, and the last request of `APIS_WITH_LAST_REQUEST`.

    ``baseline`` has the requests of each run without faults, and the result is in the order of the first run. The
    middle and the last request are counted in the run that has fewer requests of the API, so that a run with a fault
    will likely reach them. A Fetch that only closes a fetch session is not counted, since a fault has nothing to hit
    there, and a run without sessions does not send it.
    """
    counts = [Counter(request.api for request in requests if not _closes_session(request)) for requests in baseline]
    requests = baseline[0]
    samples = []
    for point, request in zip(number_requests(requests), requests, strict=True):
        last = min(count[point.api] for count in counts)
        middle = last // 2 + 1
        if point.nth in (1, middle) or (point.nth == last and point.api in APIS_WITH_LAST_REQUEST):
            is_routed = point.api != "InitProducerId" or bool(getattr(request.body, "transactional_id", None))
            samples.append(BaselineRequest(point, refusal=None, at_broker=True, is_routed=is_routed))
    return samples


def _closes_session(request: ReceivedRequest) -> bool:
    return request.api == "Fetch" and only_closes_session(request.body)


def list_further_writes(samples: Sequence[BaselineRequest], ledger: Ledger) -> list[BaselineRequest]:
    """Return the first write to each judged topic that the first and the last sampled Produce request do not cover.

    Applications often use separate code for each topic.
    """
    numbers = [sample.point.nth for sample in samples if sample.point.api == "Produce"]
    ends = {*numbers[:1], *numbers[-1:]}
    topics = set(ledger.outputs.topics).difference(write.topic for write in ledger.writes if write.nth in ends)
    first_numbers = {write.topic: write.nth for write in reversed(ledger.writes) if write.topic in topics}
    return list(map(describe_write, sorted(set(first_numbers.values()))))


def describe_write(nth: int) -> BaselineRequest:
    """Return the ``nth`` Produce request as a sample, at which faults can be injected."""
    return BaselineRequest(Point("Produce", nth), refusal=None, at_broker=True)


def list_other_points(baseline: Baseline) -> list[BaselineRequest]:
    """Return the points for faults that are not injected at a Kafka request, such as faults at dependency calls."""
    sampled_classes = [fault_class for fault_class in FAULTS if fault_class.is_sampled]
    return [point for fault_class in sampled_classes for point in fault_class.list_own_points(baseline)]
