"""The performance targets, and the report that compares a run with them.

Each target bounds a ratio within one run. ``must`` is the required bound, and ``aim`` a stretch goal that pure Python
may not reach.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass

from tests.bench.rows import Row


@dataclass(frozen=True, slots=True)
class Target:
    """A bound on the rows that match ``operation``, ``against`` and ``cases``."""

    title: str
    operation: str
    against: str
    cases: tuple[str, ...]
    aggregate: Callable[[Sequence[float]], float]
    """Combines the rows' values into the one that is bounded."""
    must: float
    aim: float | None
    at_most: bool = False
    """Whether the bounds are maximums for the ratio to the baseline, instead of minimums for the speedup."""
    part: str = "codec"
    """The part of the benchmark that measures the rows."""

    def format_verdict(self, rows: Iterable[Row]) -> str:
        """Return this target's line of the report."""
        values = [row.ratio if self.at_most else row.speed for row in rows if self._matches(row)]
        if not values:
            return f"{self.title}: not measured, {self.against} is missing"
        value = self.aggregate(values)
        bound = "at most" if self.at_most else "at least"
        status = "met" if self._satisfies(value, self.must) else "MISSED"
        text = f"{self.title}: {value:.2f}, must be {bound} {self.must:g}: {status}"
        if self.aim is None:
            return text
        sign = "≤" if self.at_most else "≥"
        progress = "reached" if self._satisfies(value, self.aim) else f"{value / self.aim:.0%} of it"
        return f"{text}; aim {sign} {self.aim:g}: {progress}"

    def _matches(self, row: Row) -> bool:
        return row.case in self.cases and row.operation in self.operation and row.against == self.against

    def _satisfies(self, value: float, bound: float) -> bool:
        return value <= bound if self.at_most else value >= bound


_MESSAGES = ("a", "b", "c", "c2", "d")
"""Letters of the samples in cases.py. Case "e" is the record batch."""
TARGETS = (
    Target(
        "decode time against kio, a–d and c2, the most",
        operation="decode",
        against="kio",
        cases=_MESSAGES,
        aggregate=max,
        must=0.75,
        aim=0.6,
        at_most=True,
    ),
    Target(
        "encode against kio, b–d, the least",
        operation="encode",
        against="kio",
        cases=("b", "c", "d"),
        aggregate=min,
        must=40,
        aim=60,
    ),
    Target(
        "decode against kafka-python, messages, the least",
        operation="decode",
        against="kafka-python",
        cases=_MESSAGES,
        aggregate=min,
        must=7,
        aim=9,
    ),
    Target(
        "encode against kafka-python, messages, the least",
        operation="encode",
        against="kafka-python",
        cases=_MESSAGES,
        aggregate=min,
        must=20,
        aim=25,
    ),
    Target(
        "time to read a record batch against aiokafka",
        operation="decode",
        against="aiokafka",
        cases=("e",),
        aggregate=max,
        must=1,
        aim=0.7,
        at_most=True,
    ),
    Target(
        "time to write a record batch against aiokafka",
        operation="encode",
        against="aiokafka",
        cases=("e",),
        aggregate=max,
        must=1,
        aim=0.7,
        at_most=True,
    ),
    Target(
        "start to the ready line against a bare trio listener, whole processes",
        operation="start",
        against="a bare trio listener",
        cases=("start",),
        aggregate=max,
        must=1.25,
        aim=1.15,
        at_most=True,
        part="start",
    ),
    Target(
        "a cluster of the resident process against a process for each",
        operation="make",
        against="a process for each",
        cases=("cluster",),
        aggregate=max,
        must=0.1,
        aim=None,
        at_most=True,
        part="clusters",
    ),
    Target(
        "requests a second against kfake, 1 × 64",
        operation="serve",
        against="kfake",
        cases=("1 × 64",),
        aggregate=min,
        must=2.5,
        aim=4,
        part="server",
    ),
    Target(
        "requests a second against kfake, 100 × 16",
        operation="serve",
        against="kfake",
        cases=("100 × 16",),
        aggregate=min,
        must=1.5,
        aim=2.5,
        part="server",
    ),
    Target(
        "requests a second against kfake, 100 × 1",
        operation="serve",
        against="kfake",
        cases=("100 × 1",),
        aggregate=min,
        must=1,
        aim=1.2,
        part="server",
    ),
    *(
        Target(
            f"{case} against {against}",
            operation="scale",
            against=against,
            cases=(case,),
            aggregate=max,
            must=must,
            aim=aim,
            at_most=True,
            part="scale",
        )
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
)


def report(rows: Sequence[Row], parts: Collection[str], extra_targets: Sequence[Target] = ()) -> list[str]:
    """A line for each target of these parts of the benchmark."""
    return [target.format_verdict(rows) for target in (*TARGETS, *extra_targets) if target.part in parts]
