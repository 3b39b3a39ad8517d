"""Chooses the topics to judge, for an application whose output topics the user has not named."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.ledger import Ledger
from everyfault.application.model.sources import Outputs

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings

_STATE_TOPIC = re.compile(r"-(changelog|repartition)$|^(changelog|repartition)__")
"""Matches the internal topics of Kafka Streams and Quix Streams, whose content depends on when they flush and purge."""


class OutputChoice(NamedTuple):
    """The outputs to judge, and the topics that are left out because the two runs without faults differ there."""

    outputs: Outputs
    varying_topics: list[str]


def choose_outputs(
    first: Ledger, second: Ledger, settings: DeliverySettings, agree_on: Callable[[str], bool]
) -> OutputChoice:
    """Choose as outputs the written topics that have the same records in both runs without faults.

    ``agree_on`` tells whether the two runs have the same records in a topic. A topic between two stages of the
    application cannot replace the final topics. So if the runs agree on no final topic, the final topics are chosen
    anyway, and the check of the baseline tells the user how they differ.
    """
    outputs = first.outputs._replace(is_undecided=False)
    side_topics = list_side_topics(first) | list_side_topics(second)
    written = sorted({*first.other_topics, *second.other_topics} - side_topics)
    candidates = [topic for topic in written if _is_candidate(topic, first, settings)]
    if not candidates and not outputs.is_external:
        candidates = written
    agreeing = [topic for topic in candidates if agree_on(topic)]
    final = [topic for topic in candidates if topic not in first.fetched] or candidates
    if not outputs.is_external and set(final).isdisjoint(agreeing):
        return OutputChoice(outputs._replace(topics=final), varying_topics=[])
    return OutputChoice(outputs._replace(topics=agreeing), [topic for topic in candidates if topic not in agreeing])


def list_side_topics(ledger: Ledger) -> set[str]:
    """Return the written topics that do not result from the input: heartbeats, and notices of a start and stop."""
    if not ledger.fetched_inputs:
        return set(ledger.endless_topics)
    busy_requests = ledger.requests if ledger.stop is None else ledger.requests[: ledger.stop.busy_request_count]
    busy_count = sum(request.api == "Produce" for request in busy_requests)
    startup_count = ledger.startup_write_count
    notice_topics = {write.topic for write in ledger.writes if write.nth <= startup_count}
    notice_topics -= {write.topic for write in ledger.writes if startup_count < write.nth <= busy_count}
    notice_topics -= {*ledger.outputs.topics, *ledger.fetched}
    return notice_topics.union(ledger.endless_topics)


def is_state_topic(topic: str) -> bool:
    """Return whether a topic is an internal changelog or repartition topic of a stream processor."""
    return _STATE_TOPIC.search(topic) is not None


def _is_candidate(topic: str, ledger: Ledger, settings: DeliverySettings) -> bool:
    """Return whether a written topic may be judged as an output.

    Input topics and a stream processor's internal topics may not. Their records can be equal in both runs without
    faults by chance, and a fault may rightly change them.
    """
    if topic in ledger.input_topics or is_state_topic(topic):
        return False
    # In a topic that feeds an aggregation, the last value of a key depends on how the input's partitions interleave.
    return not (settings.compares_last and topic in ledger.fetched)
