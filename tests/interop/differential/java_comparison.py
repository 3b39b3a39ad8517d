"""Compares our results with those of Kafka's own classes, apart from a table of known differences.

A case is one input line for a Java program in `tests/support/real_kafka/java`, with our result in that program's output
format. A rejection has the form `error <message>`, and its message is not compared.
"""

from __future__ import annotations

import itertools
import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.java_programs import run_java
from tests.support.recordings.corpora import canonicalize, format_failures
from tests.support.seeding import SEED

REJECTED = "error"
SAME = "the same"
REJECTED_BY_BOTH = "rejected by both"
_DIFFERENT = "different"
_BATCH_SIZE = 20_000
"""The number of cases per Java process. It bounds the memory for their input and output."""


@dataclass(frozen=True, slots=True)
class Case:
    """A command for the Java program, and our result for it. ``subject`` is its category in the tally."""

    subject: str
    command: tuple[str, ...]
    our_result: str

    @property
    def operation(self) -> str:
        return self.command[0]

    @property
    def line(self) -> str:
        return " ".join(self.command)

    @property
    def is_rejected(self) -> bool:
        """Whether our implementation rejected the input."""
        return normalize_result(self.our_result) == REJECTED


@dataclass(frozen=True, slots=True)
class KnownDifference:
    """An accepted kind of difference. ``matches`` recognizes it from a case and Kafka's differing result."""

    name: str
    reason: str
    matches: Callable[[Case, str], bool]
    examples: Sequence[Case]


def normalize_result(result: str) -> str:
    """Drop the message of a rejection, and rewrite a trailing JSON object in canonical form."""
    if result.startswith(f"{REJECTED} "):
        return REJECTED
    head, brace, value = result.partition(" {")
    return f"{head} {canonicalize(json.loads('{' + value))}" if brace else result


class Tally(Counter[tuple[str, str]]):
    """The number of cases for each subject and outcome."""

    def __str__(self) -> str:
        return "\n".join(f"{subject}: {count} {outcome}" for (subject, outcome), count in sorted(self.items()))


def compare(
    tools: KafkaTools, program: str, cases: Iterable[Case], known_differences: Sequence[KnownDifference]
) -> Tally:
    """Run the cases, print the tally, and fail on any difference that is not known.

    The examples of the known differences also run, and each must still differ as described.
    """
    print(f"KAFKAPROTO_SEED={SEED}")
    examples = [
        replace(case, subject=_format_example_subject(known)) for known in known_differences for case in known.examples
    ]
    tally = Tally()
    failures = []
    for case, kafka_result in _run_in_java(tools, program, itertools.chain(examples, cases)):
        outcome = _classify(case, kafka_result, known_differences)
        tally[case.subject, outcome] += 1
        if outcome == _DIFFERENT:
            failures.append(
                f"{case.subject}: {case.line:.3000}\n  {case.our_result:.1000}\n  Kafka: {kafka_result:.1000}"
            )
    print(tally)
    assert not failures, f"KAFKAPROTO_SEED={SEED}: {format_failures(failures)}"
    for known in known_differences:
        assert known.examples, known.name
        assert tally[_format_example_subject(known), _format_known_outcome(known)] == len(known.examples), known.name
    return tally


def _format_example_subject(known: KnownDifference) -> str:
    return f"example of {known.name}"


def _format_known_outcome(known: KnownDifference) -> str:
    return f"known to differ: {known.name}"


def _run_in_java(tools: KafkaTools, program: str, cases: Iterable[Case]) -> Iterator[tuple[Case, str]]:
    remaining = iter(cases)
    while batch := list(itertools.islice(remaining, _BATCH_SIZE)):
        yield from zip(batch, run_java(tools, program, [case.line for case in batch]), strict=True)


def _classify(case: Case, kafka_result: str, known_differences: Sequence[KnownDifference]) -> str:
    if normalize_result(case.our_result) == normalize_result(kafka_result):
        return REJECTED_BY_BOTH if case.is_rejected else SAME
    for known in known_differences:
        if known.matches(case, kafka_result):
            return _format_known_outcome(known)
    return _DIFFERENT
