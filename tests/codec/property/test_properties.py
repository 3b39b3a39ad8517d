"""Tests that random ``.properties`` files parse as with ``javaproperties`` (K5 in docs/dev/requirements.md)."""

from __future__ import annotations

import random

import javaproperties
import pytest

from kafkaproto.common.properties import EscapeError, entries
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.debian


ALPHABET = (
    "abu0é"  # text, which can also form Unicode escapes
    "=: \t\f"  # separators
    "#!"  # comment markers
    "\\\\\\\n\n\r"  # backslashes and line ends, repeated so that continuation lines are frequent
)


def parse_with_javaproperties(text: str) -> list[tuple[str, str]] | None:
    """Return the keys and values, or ``None`` if the text has an invalid Unicode escape."""
    try:
        return javaproperties.loads(text, object_pairs_hook=list)
    except javaproperties.InvalidUEscapeError:
        return None


def parse_with_kafkaproto(text: str) -> list[tuple[str, str]] | None:
    """Return the keys and values, or ``None`` if the text has an invalid Unicode escape."""
    try:
        return [(entry.key, entry.value) for entry in entries(text)]
    except EscapeError:
        return None


def test_random_files_parse_like_javaproperties() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} properties")
    for _ in range(20_000 * ROUNDS):
        text = "".join(rng.choices(ALPHABET, k=rng.randrange(16)))
        assert parse_with_kafkaproto(text) == parse_with_javaproperties(text), repr(text)
