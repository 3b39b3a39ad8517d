"""Tests that random config patterns accept the same texts as ``re`` does (K5 and C3 in docs/dev/requirements.md)."""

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
# A repeated entry is drawn more often.
LEAF_KINDS = ("atom", "atom", "atom")
ALL_KINDS = (*LEAF_KINDS, "sequence", "sequence", "alternation", "group", "repetition", "repetition", "lookahead")
MAX_DEPTH = 4
MIN_CASES_PER_OUTCOME = 1000
"""The comparison means little unless many texts match, and many do not."""


def random_pattern(rng: random.Random, depth: int = 0) -> str:
    def draw_part() -> str:
        return random_pattern(rng, depth + 1)

    kinds = ALL_KINDS if depth < MAX_DEPTH else LEAF_KINDS
    match rng.choice(kinds):
        case "atom":
            return rng.choice(ATOMS)
        case "sequence":
            return draw_part() + draw_part()
        case "alternation":
            return f"{draw_part()}|{draw_part()}"
        case "group":
            return f"({draw_part()})"
        case "repetition":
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
    outcomes = {"match": 0, "no match": 0}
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
            outcomes["match" if expected else "no match"] += 1
    assert min(outcomes.values()) > MIN_CASES_PER_OUTCOME
