"""Tests that random ``.properties`` files have the entries that ``javaproperties`` finds in them (K5)."""

from __future__ import annotations

import random

import javaproperties

from kafkaproto.properties import EscapeError, entries
from tests.seeding import SEED

from .random_messages import ROUNDS


def parse_with_javaproperties(text: str) -> list[tuple[str, str]] | None:
    try:
        return javaproperties.loads(text, object_pairs_hook=list)
    except javaproperties.InvalidUEscapeError:
        return None


def parse_with_kafkaproto(text: str) -> list[tuple[str, str]] | None:
    try:
        return [(entry.key, entry.value) for entry in entries(text)]
    except EscapeError:
        return None


def test_random_files_parse_like_javaproperties() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} properties")
    for _ in range(20_000 * ROUNDS):
        text = "".join(rng.choices("abu0é=: \t\f#!\\\\\\\n\n\r", k=rng.randrange(16)))
        assert parse_with_kafkaproto(text) == parse_with_javaproperties(text), repr(text)
