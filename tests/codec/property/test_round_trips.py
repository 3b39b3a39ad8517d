"""Every message version survives a round trip through bytes and JSON (K1 and K3 in docs/dev/requirements.md).

``PAIRS`` lists each bundled message name with each of its versions, and ``ROUNDS`` scales the number of samples.
"""

from __future__ import annotations

import copy
import json
import random

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import kafkaproto
from kafkaproto import Message
from tests.support.codec.random_messages import PAIRS, random_message
from tests.support.recordings.corpora import canonicalize, get_unknown_tags, walk_structs
from tests.support.releases import VERSION_COUNT_OF_4_4
from tests.support.seeding import ROUNDS, SEED

MESSAGES_PER_VERSION = 3


def check_round_trips(message: Message, version: int) -> None:
    check_binary_round_trip(message, version)
    check_json_round_trip(message, version)


def check_binary_round_trip(message: Message, version: int) -> None:
    message_class = type(message)
    data = kafkaproto.encode(message, version)
    decoded = kafkaproto.decode(message_class, version, data)
    assert decoded == message
    assert get_unknown_tags(decoded) == get_unknown_tags(message)
    assert kafkaproto.encode(decoded, version) == data
    assert kafkaproto.encode(copy.deepcopy(message), version) == data, "the encoding is not deterministic"
    embedded, consumed = kafkaproto.decode_prefix(message_class, version, b"\x7f" + data + b"\x80", offset=1)
    assert embedded == message
    assert consumed == len(data)


def check_json_round_trip(message: Message, version: int) -> None:
    """Check that JSON restores the message, apart from its unknown tags."""
    message_class = type(message)
    plain = copy.deepcopy(message)
    for _, struct in walk_structs(plain):
        struct.unknown_tagged_fields = ()
    value = kafkaproto.to_json(plain, version)
    restored = kafkaproto.from_json(message_class, version, json.loads(json.dumps(value)))
    assert restored == plain
    assert canonicalize(kafkaproto.to_json(restored, version)) == canonicalize(value)
    assert kafkaproto.encode(restored, version) == kafkaproto.encode(plain, version)
    # A message with unknown tags must also convert without an error.
    kafkaproto.from_json(message_class, version, kafkaproto.to_json(message, version))


def check_random_message(name: str, version: int, *, number: int) -> None:
    """Check the round trips of one random message, and add to any failure how to reproduce it."""
    message = random_message(random.Random(f"{SEED} {name} {version} {number}"), name, version)
    try:
        check_round_trips(message, version)
    except Exception as error:
        error.add_note(f"KAFKAPROTO_SEED={SEED}: {name} version {version}, number {number}: {message!r:.2000}")
        raise


@pytest.mark.extended
def test_every_message_version_round_trips() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    assert len(PAIRS) >= VERSION_COUNT_OF_4_4
    for name, version in PAIRS:
        for number in range(MESSAGES_PER_VERSION * ROUNDS):
            check_random_message(name, version, number=number)


@settings(
    max_examples=60 * ROUNDS,
    deadline=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)
@given(st.randoms(use_true_random=False), st.sampled_from(PAIRS))
def test_message_drawn_by_hypothesis_round_trips(rng: random.Random, pair: tuple[str, int]) -> None:
    """Hypothesis shrinks a failing case."""
    name, version = pair
    check_round_trips(random_message(rng, name, version), version)
