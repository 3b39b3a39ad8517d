"""Tests that random patterns accept the same texts as ``re`` does (K5, C3)."""

from __future__ import annotations

import random
import re
import warnings

from kafkaproto.config.patterns import Pattern
from tests.seeding import SEED

from .random_messages import ROUNDS

ATOMS = (
    "a", "b", "é", "-", "1", ".", "[ab]", "[^a]", r"\w", r"\W", r"\d", r"\s", r"\n", "^", "$", r"\b", r"\B", r"\A",
    r"\Z", "(?i:A)", "(?s:.)", r"(?a:\w)", "(?m:^)", "(?m:$)",
)  # fmt: skip
QUANTIFIERS = ("*", "+", "?", "*?", "+?", "??", "{2}", "{1,3}", "{,2}", "{2,}", "{0}")


def random_pattern(rng: random.Random, depth: int = 0) -> str:
    def draw_part() -> str:
        return random_pattern(rng, depth + 1)

    match rng.randrange(3 if depth > 3 else 10):
        case 0 | 1 | 2:
            return rng.choice(ATOMS)
        case 3 | 4:
            return draw_part() + draw_part()
        case 5:
            return f"{draw_part()}|{draw_part()}"
        case 6:
            return f"({draw_part()})"
        case 7 | 8:
            return f"(?:{draw_part()}){rng.choice(QUANTIFIERS)}"
        case _:
            lookahead = rng.choice(("(?=", "(?!"))
            return f"{lookahead}{draw_part()}){draw_part()}"


def compile_unless_unsupported(pattern: str) -> Pattern | None:
    """Return None for an unsupported lookahead, which is the only permitted reason to reject a pattern."""
    try:
        return Pattern(pattern)
    except ValueError as error:
        if "looks ahead" not in str(error):
            raise
        return None


def test_random_patterns_match_like_re() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} patterns")
    verdict_counts = {True: 0, False: 0}
    for _ in range(3000 * ROUNDS):
        pattern = rng.choice(("", "", "(?i)", "(?m)", "(?s)")) + random_pattern(rng)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", FutureWarning)  # about nested sets
            reference = re.compile(pattern)
            compiled = compile_unless_unsupported(pattern)
        if compiled is None:
            continue
        for _ in range(8):
            text = "".join(rng.choices("ab1-\nAé ", k=rng.randrange(7)))
            expected = reference.fullmatch(text) is not None
            assert compiled.matches(text) is expected, f"{pattern!r} and {text!r}"
            verdict_counts[expected] += 1
    assert min(verdict_counts.values()) > 1000
