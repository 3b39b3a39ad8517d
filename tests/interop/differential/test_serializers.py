"""The codec and Kafka 4.4.0's own serializers agree on random and damaged messages, frames and JSON.

Apart from the known differences, both must have the same verdict, value, trailing bytes, encoded bytes and JSON form.
A normal run tries one message per schema version. `make soak AREA=interop` tries more.

`compare` fails on any other difference. It returns the number of cases by subject and outcome, with which the tests
check that the comparison was not vacuous. This covers K1, K3 and K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.java_comparison import REJECTED_BY_BOTH, SAME, Case, Tally, compare
from tests.interop.differential.serializer_differences import KNOWN_DIFFERENCES, NULL_CLIENT_ID
from tests.interop.differential.serializer_inputs import draw_cases, draw_release_cases, generate_limit_cases
from tests.interop.differential.serializers import build_class_list_case
from tests.support.codec.random_messages import PAIRS as SCHEMA_VERSIONS
from tests.support.releases import NEWEST
from tests.support.seeding import ROUNDS, SEED

SCHEMA_VERSION_COUNT = 744
"""The number of valid versions, summed over the message definitions of Kafka 4.4.0."""
LIMIT_COUNT = 5
"""`generate_limit_cases` covers an array, a compact array, a tag count, and a string in binary and in JSON."""
MIN_API_VERSIONS = 150
"""A lower bound on the number of stable versions, summed over the APIs of a release."""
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


def test_cases_cover_every_schema_version() -> None:
    assert len(SCHEMA_VERSIONS) == SCHEMA_VERSION_COUNT


def test_codec_matches_kafka_on_random_and_damaged_messages(kafka_tools: GetKafkaTools) -> None:
    tally = compare(kafka_tools(NEWEST), "Serializers.java", _generate_cases(), KNOWN_DIFFERENCES)

    assert tally["message classes", SAME] == 1, "the one case that lists all classes must match"
    _assert_limits_are_exact(tally)
    _assert_intact_input_is_accepted(tally)
    _assert_damage_has_both_outcomes(tally)


@pytest.mark.skipif(ROUNDS == 1, reason="make soak AREA=interop compares the older releases")
@pytest.mark.parametrize("release", ["4.0.2", "4.1.2", "4.2.1", "4.3.1"])
def test_codec_matches_each_older_release_on_requests_and_responses(kafka_tools: GetKafkaTools, release: str) -> None:
    """One set of definitions serves all releases, because a stable API version never changes."""
    cases = (
        case
        for round_index in range(ROUNDS)
        for case in draw_release_cases(release, random.Random(f"{SEED} {release} {round_index}"))
    )
    tally = compare(kafka_tools(release), "Serializers.java", cases, [NULL_CLIENT_ID])
    assert not any(outcome == REJECTED_BY_BOTH for _, outcome in tally)
    assert tally["request", SAME] > MIN_API_VERSIONS * ROUNDS
    assert tally["response", SAME] > MIN_API_VERSIONS * ROUNDS


def _assert_limits_are_exact(tally: Tally) -> None:
    assert tally["at a limit", SAME] == LIMIT_COUNT
    assert tally["beyond a limit", REJECTED_BY_BOTH] == LIMIT_COUNT


def _assert_intact_input_is_accepted(tally: Tally) -> None:
    for subject in INTACT_SUBJECTS:
        assert not tally[subject, REJECTED_BY_BOTH], subject


def _assert_damage_has_both_outcomes(tally: Tally) -> None:
    for subject, minimum in MIN_OUTCOMES.items():
        assert tally[subject, SAME] >= minimum * ROUNDS, subject
        assert tally[subject, REJECTED_BY_BOTH] >= minimum * ROUNDS, subject


def _generate_cases() -> Iterator[Case]:
    yield build_class_list_case()
    yield from generate_limit_cases()
    for round_index in range(ROUNDS):
        for name, version in SCHEMA_VERSIONS:
            yield from draw_cases(random.Random(f"{SEED} serializers {name} {version} {round_index}"), name, version)
