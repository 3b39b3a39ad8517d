"""The parameters of long forms, and how their values become words of a command. No shell ever expands a value."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from functools import partial

from scripts.long_forms.errors import UsageError

SEED = "KAFKAPROTO_SEED"


def _parse_number(text: str, *, minimum: int) -> list[str]:
    if not text.isascii() or not text.isdigit() or int(text) < minimum:
        raise ValueError(f"expected a whole number of at least {minimum}")
    return [text]


def _keep_whole(text: str) -> list[str]:
    return [text]


def _quote_for_make(text: str) -> list[str]:
    """Protect the words from make, and from the shell that runs its recipe."""
    quoted_words = shlex.join(shlex.split(text))
    return [quoted_words.replace("$", "$$")]


# With a size of 0, a form would pass without testing anything.
_parse_size = partial(_parse_number, minimum=1)
_parse_index = partial(_parse_number, minimum=0)

PARSERS: Mapping[str, Callable[[str], list[str]]] = {
    SEED: _parse_index,
    "FIRST": _parse_index,
    "CLUSTERS": _parse_size,
    "COUNT": _parse_size,
    "KILLS": _parse_size,
    "ROUNDS": _parse_size,
    "RELEASES": _keep_whole,
    "CASES": shlex.split,
    "NODES": shlex.split,
    "ENTRIES": shlex.split,
    "BENCH": _quote_for_make,
    "FIGURES": _quote_for_make,
    "TESTS": _quote_for_make,
}


def parse_value(name: str, text: str) -> list[str]:
    """Return the words that a parameter's value stands for. An empty value has none."""
    if not text:
        return []
    try:
        return PARSERS[name](text)
    except ValueError as error:
        raise UsageError(f"{name}={text}: {error}") from error
