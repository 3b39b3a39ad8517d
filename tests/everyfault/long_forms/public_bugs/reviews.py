"""What the timelines of each bug show. These labels are a model's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class Review(NamedTuple):
    """The explanation of a bug's runs. Cases are given as shell patterns of their names."""

    revealing_cases: Sequence[str] = ()
    """The wrong cases of the faulty service that the bug causes."""
    unrelated_cases: Sequence[str] = ()
    """Its wrong cases that another defect causes, so that they do not count as finding the bug."""
    is_race: bool = False
    """Whether a trial can miss the bug by chance."""
    repair_passes: bool = True
    note: str = ""


REVIEWS: Mapping[str, Review] = {
    "kafkajs-562": Review(note="No case compacts the input."),
    "eventsourcing-112": Review(["crash=before@Produce#*"]),
    "kafka-python-3106": Review(["leader-churn@Input#*"]),
    "kafka-python-3131": Review(
        ["handover@Input#*"], note="Both variants have a rebalance listener, since the bug does not occur without one."
    ),
    "lago-499": Review(["outage@Dependency#*"]),
    "confluent-dotnet-987": Review(
        ["crash=before@Produce#*"],
        note="Our program uses the Python binding of librdkafka. The cause is the same as in eventsourcing-112.",
    ),
    "egeria-863": Review(["crash=before@Produce#*"]),
    "kafka-monitor-303": Review(["crash=before@Produce#*"]),
    "telegraf-5651": Review(
        ["backlog@Input#*"],
        note="As in the report, the service replaces each input with a derived record, and drops the original."
        " The faulty variant commits only delivered originals, so it never commits.",
    ),
    "change-propagation": Review(["slow-call@Http#*"]),
    "confluent-javascript-528": Review(
        ["leader-churn@Input#*"],
        note="Both variants set `max.poll.interval.ms` to 10 s. No case outlasts its default of five minutes.",
    ),
    "platformatic-228": Review(
        ["gaps@Input#*", "backlog@Input#*"],
        is_race=True,
        note="The stall is a race, so a trial may find it at `gaps`, at `backlog`, or not at all."
        " At `gaps`, `every-fault` wrongly blames the offsets. The cause is in the stream's `resume()`: with only"
        " that method repaired, the faulty release passes that case."
        " The bug matches the linked report only by its symptom and trigger.",
    ),
    "librdkafka-4425": Review(
        ["leader-churn@Input#*"],
        note="Release 2.3.0 repairs the hang, but can lose records at a leader change until 2.8.0.",
    ),
    "alpakka-382": Review(["group-churn@Input#*"], is_race=True, note="The loss is a rare race."),
    "sarama-3514": Review(["group-churn@Input#*"], is_race=True),
    "kafkajs-1303": Review(
        ["move@Produce#*"],
        note="The defect is still in 2.2.4. The cause and the repair come from the source, and not from the report.",
    ),
    "sarama-2053": Review(note="The trigger is an empty batch that compaction has left. No case compacts the input."),
    "nest-10617": Review(
        ["crash=before@Produce#*"],
        note="Both variants have two handlers for an order, since the bug does not occur with one.",
    ),
    "kafka-python-1701": Review(
        unrelated_cases=["gaps@Input#*"],
        note="The cause is that of kafkajs-562, in another client, and no case compacts the input. The wrong case is"
        " [another defect](../dev/every-fault-tests.md#losses-in-frameworks), which returns transaction markers as"
        " records. `--fail-fast` ends the trial at that case, so the later cases did not run. Release 1.4.5 repairs"
        " the stall, but `every-fault` rightly accuses it of that other defect. The repaired variant therefore uses"
        " 2.0.6, which is the only departure from the fixed list.",
    ),
    "kafka-python-2575": Review(
        note="The trigger is a refresh of the metadata at a moment when a Fetch is due, while each response is full."
        " On plain Kafka, a partition without a leader causes such refreshes. No default case leaves a partition"
        " without a leader. The search that found this bug and kafka-python-1701 named the fetcher beside the symptom."
    ),
}


def get_review(bug_name: str) -> Review:
    """Return the review of a bug. A bug without a review must have no wrong case."""
    return REVIEWS.get(bug_name, Review())
