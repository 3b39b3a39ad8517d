"""Reproducible cases for the tests that compare codecs on every message version."""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager

from kafkaproto import Message
from tests.support.codec.random_messages import PAIRS
from tests.support.recordings.corpora import walk_structs
from tests.support.releases import VERSION_COUNT_OF_4_4
from tests.support.seeding import ROUNDS, SEED

CASES_PER_VERSION = 3


@contextmanager
def note_case(name: str, version: int, case_number: object, value: object = "") -> Iterator[None]:
    """Add to any failure the seed and the case that reproduce it."""
    try:
        yield
    except Exception as error:
        error.add_note(f"KAFKAPROTO_SEED={SEED}: {name} version {version}, number {case_number}: {value!r:.2000}")
        raise


def iter_cases(seed_label: str) -> Iterator[tuple[str, int, int, random.Random]]:
    """Yield name, version, case number and a seeded generator, several times for each message version."""
    print(f"KAFKAPROTO_SEED={SEED}")
    assert len(PAIRS) >= VERSION_COUNT_OF_4_4
    for name, version in PAIRS:
        for case_number in range(CASES_PER_VERSION * ROUNDS):
            yield name, version, case_number, random.Random(f"{SEED} {seed_label} {name} {version} {case_number}")


def has_unknown_tags(message: Message) -> bool:
    return any(struct.unknown_tagged_fields for _, struct in walk_structs(message))


def check_both_outcomes_are_frequent(verdicts: dict[str, int], *, more_than: int) -> None:
    """Fail if the inputs were nearly all accepted or all rejected, since agreement then proves little."""
    assert min(verdicts.values()) > more_than, verdicts
