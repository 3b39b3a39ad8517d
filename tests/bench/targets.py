"""The targets of codec, start and server, and how far the rows of one run are from them.

Each is a bound on ratios within the run, by a "must" and by an "aim" that a study in pure Python could not always
reach.  An average is the geometric mean.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass

from tests.bench.rows import Row


@dataclass(frozen=True, slots=True)
class Target:
    """``figure`` of the rows that are meant, which must be at least ``must`` (at most, where ``most``)."""

    what: str
    operation: str
    against: str
    cases: tuple[str, ...]
    figure: Callable[[Sequence[float]], float]
    must: float
    aim: float | None
    most: bool = False
    part: str = "codec"

    def verdict(self, rows: Iterable[Row]) -> str:
        """One line of the report."""
        meant = [
            row for row in rows
            if row.case in self.cases and row.operation in self.operation and row.against == self.against
        ]  # fmt: skip
        if not meant:
            return f"{self.what}: not measured, {self.against} is missing"
        found = self.figure([row.ratio if self.most else row.speed for row in meant])
        sign, bound = ("≤", "at most") if self.most else ("≥", "at least")
        met = found <= self.must if self.most else found >= self.must
        text = f"{self.what}: {found:.2f}, must be {bound} {self.must:g}: {'met' if met else 'MISSED'}"
        if self.aim is not None:
            reached = found <= self.aim if self.most else found >= self.aim
            text += f"; aim {sign} {self.aim:g}: {'reached' if reached else f'{found / self.aim:.0%} of it'}"
        return text


_MESSAGES = ("a", "b", "c", "c2", "d")
TARGETS = (
    Target("decode time against kio, a–d and c2, the most", "decode", "kio", _MESSAGES, max, 0.75, 0.6, most=True),
    Target("encode against kio, b–d, the least", "encode", "kio", ("b", "c", "d"), min, 40, 60),
    Target("decode against kafka-python, messages, the least", "decode", "kafka-python", _MESSAGES, min, 7, 9),
    Target("encode against kafka-python, messages, the least", "encode", "kafka-python", _MESSAGES, min, 20, 25),
    Target("time to read a record batch against aiokafka", "decode", "aiokafka", ("e",), max, 1, 0.7, most=True),
    Target("time to write a record batch against aiokafka", "encode", "aiokafka", ("e",), max, 1, 0.7, most=True),
    Target(
        "start to the ready line against a bare trio listener, whole processes",
        "start", "a bare trio listener", ("start",), max, 1.25, 1.15, most=True,
        part="start",
    ),
    Target(
        "a cluster of the resident process against a process for each",
        "make", "a process for each", ("cluster",), max, 0.1, None, most=True,
        part="clusters",
    ),
    Target("requests a second against kfake, 1 × 64", "serve", "kfake", ("1 × 64",), min, 2.5, 4, part="server"),
    Target("requests a second against kfake, 100 × 16", "serve", "kfake", ("100 × 16",), min, 1.5, 2.5, part="server"),
    Target("requests a second against kfake, 100 × 1", "serve", "kfake", ("100 × 1",), min, 1, 1.2, part="server"),
    *(
        Target(f"{case} against {against}", "scale", against, (case,), max, must, aim, most=True, part="scale")
        for case, against, must, aim in (
            ("wait", "loading", 0.2, 0.05),
            ("Metadata, 1,000 topics", "kfake", 1, 0.3),
            ("a topic change and Metadata", "kfake", 1, 0.3),
            ("DescribeConfigs", "kfake", 3, 1),
            ("CreateTopics", "kfake", 1.5, 1),
            ("CreateTopics", "20,000 partitions", 1.5, 1),
            ("DescribeTopicPartitions", "20,000 partitions", 1.5, 1),
            ("ListPartitionReassignments", "20,000 partitions", 1.5, 1),
            ("state", "loading", 1.5, 1),
            ("every-fault", "10 partitions", 2, 1.3),
            ("memory", "1 GB", 1.2, None),
        )
    ),
)  # fmt: skip


def report(rows: Sequence[Row], parts: Collection[str], more: Sequence[Target] = ()) -> list[str]:
    """A line for each target of these parts of the benchmark."""
    return [target.verdict(rows) for target in (*TARGETS, *more) if target.part in parts]
