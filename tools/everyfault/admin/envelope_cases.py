"""Builds the cases in which a broker loses the controller's response to a forwarded write, and their warnings.

The broker then repeats the write, and the client sees only the second result, such as TOPIC_ALREADY_EXISTS. A command
cannot tell that error from one that its user has caused. So in the default cases, a false failure is only a warning.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, cast

from everyfault.cases.fault_specs import LOST_ENVELOPE, FaultSpec
from everyfault.cases.outcomes import MEANINGS, Outcome
from everyfault.cases.points import ENVELOPE_API, BaselineRequest, Case, Point
from everyfault.report.results import Result
from mockcontroller.options.api_names import api_keys, is_forwarded, is_metadata_write

if TYPE_CHECKING:
    from kafkaproto.messages import EnvelopeRequest
    from mockcontroller.exchange.received import ReceivedRequest


def map_envelopes(requests: Sequence[BaselineRequest]) -> dict[BaselineRequest, str]:
    """Return the Envelopes in which brokers forward the client's requests, each with the API that it carries."""
    apis = [request.point.api for request in requests if request.at_broker and is_forwarded(request.point.api)]
    return {BaselineRequest(Point(ENVELOPE_API, nth), "NOT_CONTROLLER"): api for nth, api in enumerate(apis, start=1)}


def build_envelope_cases(requests: Sequence[BaselineRequest]) -> list[Case]:
    """Return a case for each write that a broker forwards. A repeated read has the same result, so it gets none."""
    cases: list[Case] = []
    earlier_counts: Counter[str] = Counter()
    for envelope, api in map_envelopes(requests).items():
        if is_metadata_write(api):
            (injection,) = FaultSpec.parse(LOST_ENVELOPE).iter_injections([envelope])
            # A client that polls the quorum sends another number of Envelopes in each run. So the fault counts only
            # those with this API, or it could hit a read instead.
            selection = {"where": partial(_carries, api), "skip": earlier_counts[api]}
            cases.append((injection._replace(words={**injection.words, **selection}),))
            earlier_counts[api] += 1
    return cases


def _carries(api: str, envelope: ReceivedRequest) -> bool:
    """Whether an Envelope has a request of this API. A request begins with its API key."""
    return int.from_bytes(cast("EnvelopeRequest", envelope.body).request_data[:2]) == api_keys()[api]


def is_false_failure(result: Result) -> bool:
    """Whether the client has failed in one of these cases, although the cluster is in the expected state.

    That includes a ``clean-failure`` of a client that undoes its own changes, such as a test with a temporary topic.
    """
    return result.outcome in (Outcome.FALSE_FAILURE, Outcome.CLEAN_FAILURE) and not result.difference


def warn_of_false_failures(results: Iterable[Result]) -> Iterator[str]:
    """Yield a sentence for each of these results, which are the false failures in the default cases."""
    for result in results:
        yield (
            f"{result.name}: {MEANINGS[result.outcome]}, since the broker repeated a write after a lost response; "
            f"if only the end state matters, treat that error as success; "
            f"this counts as wrong with --faults {LOST_ENVELOPE}"
        )
