"""What the timelines of each bug show. These labels are a model's."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple


class Review(NamedTuple):
    """The explanation of a bug's runs. Cases are given as shell patterns of their names."""

    revealing_cases: str = ""
    """The wrong cases of the faulty service that have the reported cause."""
    repair_passes: bool = True
    note: str = ""


REVIEWS: Mapping[str, Review] = {
    "kafkajs-562": Review(note="No case compacts the input."),
    "eventsourcing-112": Review("crash=before@Produce#*"),
    "kafka-python-3106": Review(
        note="The bug needs a new leader epoch during a backlog that one Fetch does not cover."
    ),
    "kafka-python-3131": Review(
        "handover@Input#*", note="Both variants have a rebalance listener, since the bug does not occur without one."
    ),
    "lago-499": Review("outage@Dependency#*"),
    "confluent-dotnet-987": Review(
        "crash=before@Produce#*",
        note="Our program uses the Python binding of librdkafka. The cause is the same as in eventsourcing-112.",
    ),
}
