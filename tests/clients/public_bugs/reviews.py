"""What the timelines of each bug show, and whether it reproduces by other means. These are model-labelled."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple


class Review(NamedTuple):
    """The explanation of a bug's runs. Cases are given as shell patterns of their names."""

    revealing_cases: str = ""
    """The wrong cases of the faulty service that have the reported cause."""
    reproduces: bool = True
    repair_passes: bool = True
    note: str = ""


REVIEWS: Mapping[str, Review] = {
    "platformatic-304": Review(
        reproduces=False, note="The listed release already has the fix, and no release with the bug was available."
    ),
    "kafkajs-562": Review(
        note="No case compacts the input. On a compacted topic of a plain Kafka node, it delivers 2 of 6 records,"
        " and the repaired variant all."
    ),
    "eventsourcing-112": Review("crash=before@Produce#*"),
    "faust-315": Review(
        "rejected-*@Produce#*",
        repair_passes=False,
        note="With the report's workaround, it still loses records, by"
        " [another defect of Faust](../dev/upstream-defects.md#a-skipped-record-in-faust).",
    ),
    "lago-499": Review("outage@Dependency#*"),
    "kafka-python-3106": Review(
        note="It needs a backlog that one Fetch does not cover. After the restart of a plain Kafka node, it delivers"
        " 19 of 100 records of 50 kB, and the repaired variant all."
    ),
    "kafka-python-3131": Review(
        "handover@Input#*",
        note="Two things changed after the list was fixed: both variants got the rebalance listener that the bug needs,"
        " and a stall after the join of a second instance now counts. Without either, it is missed.",
    ),
    "quix-1114": Review(
        reproduces=False,
        note="It passes `expired-offset`, and also recovers from an expired offset on a plain Kafka node.",
    ),
    "kafka-go-127": Review(
        "*@Produce#*",
        repair_passes=False,
        note="A crash shows the unchecked write, in place of the reported trigger. The repaired variant has another"
        " defect: kafka-go's reader returns transaction markers as records.",
    ),
    "confluent-dotnet-987": Review(
        "crash=before@Produce#*",
        note="Our program uses the Python binding of librdkafka. The cause is the same as in eventsourcing-112.",
    ),
}
