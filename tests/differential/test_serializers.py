"""K1, K3, K5: the codec and Kafka 4.4.0's own serializers agree on random and damaged messages, frames and JSON.

Apart from the known differences, both must have the same verdict, value, trailing bytes, encoded bytes and JSON form.
A normal run tries one message per schema version. `make differential` (ROUNDS=20, KAFKAPROTO_SEED=n) tries more.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.asking import REJECTED_BY_BOTH, SAME, Case, compare
from tests.differential.serializer_differences import KNOWN_DIFFERENCES, NULL_CLIENT_ID
from tests.differential.serializers import build_class_list_case, draw_cases, draw_release_cases, generate_limit_cases
from tests.property.random_messages import PAIRS, ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

INTACT_SUBJECTS = {"message", "JSON", "request", "response", "metadata record", "coordinator's record"}
MIN_OUTCOMES = {
    "damaged message": 200,
    "message damaged twice": 100,
    "bytes of another version": 100,
    "written at another version": 80,
    "damaged JSON": 80,
    "damaged request": 50,
    "damaged response": 60,
    "damaged metadata record": 1,
    "damaged coordinator's key": 2,
    "damaged coordinator's value": 2,
}
"""For each kind of damage, how many cases per round both sides must accept, and how many both must reject."""


def test_codec_matches_kafka_on_random_and_damaged_messages(kafka_tools: GetKafkaTools) -> None:
    assert len(PAIRS) == 744
    tally = compare(kafka_tools("4.4.0"), "Serializers.java", _generate_cases(), KNOWN_DIFFERENCES)
    assert tally["message classes", SAME] == 1
    assert tally["a bound", SAME] == 5
    assert tally["beyond a bound", REJECTED_BY_BOTH] == 5
    for subject in INTACT_SUBJECTS:
        assert not tally[subject, REJECTED_BY_BOTH], subject
    for subject, minimum in MIN_OUTCOMES.items():
        assert tally[subject, SAME] >= minimum * ROUNDS, subject
        assert tally[subject, REJECTED_BY_BOTH] >= minimum * ROUNDS, subject


@pytest.mark.skipif(ROUNDS == 1, reason="make differential compares the older releases")
@pytest.mark.parametrize("release", ["4.0.2", "4.1.2", "4.2.1", "4.3.1"])
def test_codec_matches_each_older_release_on_requests_and_responses(kafka_tools: GetKafkaTools, release: str) -> None:
    """One set of definitions serves all releases, because a stable API version never changes."""
    cases = (
        case
        for number in range(ROUNDS)
        for case in draw_release_cases(release, random.Random(f"{SEED} {release} {number}"))
    )
    tally = compare(kafka_tools(release), "Serializers.java", cases, [NULL_CLIENT_ID])
    assert not any(outcome == REJECTED_BY_BOTH for _, outcome in tally)
    assert tally["request", SAME] > 150 * ROUNDS
    assert tally["response", SAME] > 150 * ROUNDS


def _generate_cases() -> Iterator[Case]:
    yield build_class_list_case()
    yield from generate_limit_cases()
    for number in range(ROUNDS):
        for name, version in PAIRS:
            yield from draw_cases(random.Random(f"{SEED} serializers {name} {version} {number}"), name, version)
