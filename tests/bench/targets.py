"""The performance targets, and the report that compares a run with them.

Each target bounds a ratio within one run. ``must`` is the required bound, and ``aim`` a stretch goal that pure Python
may not reach.

A `Row` is one measurement, together with its baseline from the same benchmark run.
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

    @classmethod
    def limit_ratio(cls, part: str, case: str, *, against: str, must: float, aim: float | None = None) -> Target:
        """Create an upper bound for one case, in a part whose rows have the part's name as their operation."""
        return cls(
            f"{case} against {against}",
            operation=part,
            against=against,
            cases=(case,),
            aggregate=max,
            must=must,
            aim=aim,
            at_most=True,
            part=part,
        )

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
        return row.case in self.cases and row.operation == self.operation and row.against == self.against

    def _satisfies(self, value: float, bound: float) -> bool:
        return value <= bound if self.at_most else value >= bound


def report(rows: Sequence[Row], parts: Collection[str], extra_targets: Sequence[Target] = ()) -> list[str]:
    """Return a line for each target of these parts of the benchmark."""
    return [target.format_verdict(rows) for target in (*TARGETS, *extra_targets) if target.part in parts]


BUILD_AND_ENCODE = "build and encode"
"""The operation that builds a message from plain values and encodes it."""

_MESSAGES = ("a", "b", "c", "c2", "d")
"""Samples of cases.py: UnregisterController (a), ApiVersions (b), Metadata (c, c2) and BrokerRegistration (d)."""
_PEERS = ("kio", "kafka-python")
TARGETS = (
    Target(
        "decode time against kio, a–d and c2, worst case",
        operation="decode",
        against="kio",
        cases=_MESSAGES,
        aggregate=max,
        must=0.75,
        aim=0.6,
        at_most=True,
    ),
    Target(
        "encode against kio, b–d, worst case",
        operation="encode",
        against="kio",
        cases=("b", "c", "d"),
        aggregate=min,
        must=40,
        aim=60,
    ),
    Target(
        "decode against kafka-python, messages, worst case",
        operation="decode",
        against="kafka-python",
        cases=_MESSAGES,
        aggregate=min,
        must=7,
        aim=9,
    ),
    Target(
        "encode against kafka-python, messages, worst case",
        operation="encode",
        against="kafka-python",
        cases=_MESSAGES,
        aggregate=min,
        must=20,
        aim=25,
    ),
    *(
        Target(
            f"build and encode against {peer}, a–d and c2, worst case",
            operation=BUILD_AND_ENCODE,
            against=peer,
            cases=_MESSAGES,
            aggregate=max,
            must=0.2,
            aim=0.1,
            at_most=True,
        )
        for peer in _PEERS
    ),
    # Every codec copies the records of a Fetch response, which takes most of the time.
    *(
        Target(
            f"{operation} against {peer}, Fetch response",
            operation=operation,
            against=peer,
            cases=("f",),
            aggregate=max,
            must=must,
            aim=None,
            at_most=True,
        )
        for operation, must in (("decode", 1.1), (BUILD_AND_ENCODE, 0.6))
        for peer in _PEERS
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
    # kfake is franz-go's mock broker. These cases are connections × requests in flight on each.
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
    # The CPU time of admin requests in a cluster of 1,000 topics.
    Target.limit_ratio("scale", "Metadata, 1,000 topics", against="kfake", must=1, aim=0.3),
    Target.limit_ratio("scale", "a topic change and Metadata", against="kfake", must=1, aim=0.3),
    Target.limit_ratio("scale", "DescribeConfigs", against="kfake", must=3, aim=1),
    Target.limit_ratio("scale", "CreateTopics", against="kfake", must=1.5, aim=1),
    # Requests that should take no longer at 200,000 partitions.
    Target.limit_ratio("scale", "CreateTopics", against="20,000 partitions", must=1.5, aim=1),
    Target.limit_ratio("scale", "DescribeTopicPartitions", against="20,000 partitions", must=1.5, aim=1),
    Target.limit_ratio("scale", "ListPartitionReassignments", against="20,000 partitions", must=1.5, aim=1),
    # Another client's longest wait during an expensive operation, and GET /state, both at 200,000 partitions.
    Target.limit_ratio("scale", "wait", against="loading", must=0.2, aim=0.05),
    Target.limit_ratio("scale", "state", against="loading", must=1.5, aim=1),
    # The every-fault command at 20,000 partitions, and the peak memory at 1,000,000.
    Target.limit_ratio("scale", "every-fault", against="10 partitions", must=2, aim=1.3),
    Target.limit_ratio("scale", "memory", against="1 GB", must=1.2),
)
