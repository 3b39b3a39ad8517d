"""Regular expressions that match in linear time for any pattern and input.

The module ``re`` tries one way through a pattern after the other, and ``(a+)+b`` has 2ⁿ ways for n letters. Here all
ways are followed at the same time, letter by letter (Thompson's construction). Patterns are parsed by ``re``, and each
letter is tested by ``re``. So a pattern means the same in both.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from re import _constants, _parser  # type: ignore[attr-defined]
from re._compiler import _combine_flags  # type: ignore[import-not-found]
from re._compiler import compile as compile_parsed
from typing import Any, TypeAlias

MAX_REPEATED = 4_096
"""How many parts repetitions such as ``{1,249}`` may add to a pattern.

Each letter may have to be compared with all parts.
"""

_Part: TypeAlias = tuple[Any, Any]
"""A part of a pattern as ``re`` parses it: its kind, and the letters or parts in it."""

_Test: TypeAlias = Callable[[str, int], re.Match[str] | None]

_AHEAD = 1
_ANY_LETTERS = 0, _constants.MAXREPEAT, [(_constants.ANY, None)]
_BEGINNINGS = (_constants.AT_BEGINNING, _constants.AT_BEGINNING_STRING)
_TESTED = (
    _constants.LITERAL, _constants.NOT_LITERAL, _constants.ANY, _constants.IN, _constants.AT, _constants.FAILURE,
)  # fmt: skip
"""Node kinds that test one character or position. FAILURE is ``(?!)``, which never matches."""
_REJECTED = {
    _constants.ASSERT: "looks ahead or behind elsewhere than at its beginning",
    _constants.ASSERT_NOT: "looks ahead or behind elsewhere than at its beginning",
    _constants.ATOMIC_GROUP: "has an atomic group",
    _constants.GROUPREF: "refers to a group",
    _constants.GROUPREF_EXISTS: "refers to a group",
    _constants.POSSESSIVE_REPEAT: "has a possessive repetition",
}

_END = 0
"""The step after the last one."""


def parse(pattern: str) -> Any:
    """The pattern as ``re`` parses it. It is not compiled, which would take longer.

    Raises ``ValueError`` if it is not a valid pattern.
    """
    try:
        return _parser.parse(pattern)
    except (re.error, OverflowError, RecursionError) as error:
        raise ValueError(f"{pattern!r} is not a valid pattern: {error}") from None


class Pattern:
    """A pattern that a whole text has to match.

    Raises ``ValueError`` if the pattern is invalid or cannot be matched in linear time.
    """

    def __init__(self, pattern: str) -> None:
        self._pattern, self._left = pattern, len(pattern) + MAX_REPEATED
        self._steps: list[tuple[_Test | None, tuple[int, ...]]] = [(None, ())]
        """Each step's condition, if any, and its successors."""
        self._tests: dict[str, _Test] = {}
        parsed = parse(pattern)
        flags, parts = parsed.state.flags, list(parsed)
        try:
            self._starts = list(self._conditions(parts, flags))
            """The first steps, and whether the end of the text must be reached from there, or must not."""
            self._starts.append((self._sequence(parts, _END, flags), True))
        except RecursionError:
            raise ValueError(f"{pattern!r} has too many groups in each other") from None

    def matches(self, text: str) -> bool:
        """Whether the pattern matches the whole text."""
        return all(self._reaches_end(start, text) is wanted for start, wanted in self._starts)

    def _reaches_end(self, start: int, text: str) -> bool:
        here, seen = [start], set[int]()
        for place in range(len(text) + 1):
            seen.clear()
            beyond: list[int] = []
            for step in here:  # grows during the loop
                if step in seen:
                    continue
                seen.add(step)
                test, following = self._steps[step]
                if test is None:
                    here += following
                elif found := test(text, place):
                    (beyond if found.end() > place else here).extend(following)
            here = beyond
        return _END in seen

    # -- steps, built in reverse so that each can name its successors

    def _conditions(self, parts: list[_Part], flags: int) -> Iterator[tuple[int, bool]]:
        """The conditions at the beginning of the pattern, which look ahead. They are taken out of ``parts``."""
        while parts:
            match parts[0]:
                case _constants.AT, place if place in _BEGINNINGS:
                    pass
                case (_constants.ASSERT | _constants.ASSERT_NOT) as kind, (direction, inner) if direction == _AHEAD:
                    rest = self._repeat(_ANY_LETTERS, _END, flags | re.DOTALL)
                    yield self._sequence(inner, rest, flags), kind == _constants.ASSERT
                case _:
                    return
            del parts[0]

    def _sequence(self, parts: Sequence[_Part], then: int, flags: int) -> int:
        """The first step of these parts. ``then`` is the step after them."""
        self._left -= max(len(parts), 1)
        if self._left < 0:
            raise ValueError(f"{self._pattern!r} repeats more than {MAX_REPEATED} parts")
        for part in reversed(parts):
            then = self._part(part, then, flags)
        return then

    def _part(self, part: _Part, then: int, flags: int) -> int:
        kind, value = part
        match kind:
            case _ if kind in _TESTED:
                return self._step(self._test(part, flags), then)
            case _constants.MAX_REPEAT | _constants.MIN_REPEAT:
                return self._repeat(value, then, flags)
            case _constants.BRANCH:
                return self._step(None, *(self._sequence(branch, then, flags) for branch in value[1]))
            case _constants.SUBPATTERN:
                _, added, removed, inner = value
                return self._sequence(inner, then, _combine_flags(flags, added, removed))
        raise ValueError(f"{self._pattern!r} {_REJECTED[kind]}, which cannot be matched in linear time")

    def _repeat(self, value: tuple[int, int, Sequence[_Part]], then: int, flags: int) -> int:
        least, most, inner = value
        if most == _constants.MAXREPEAT:
            loop = self._step(None)
            self._steps[loop] = None, (then, self._sequence(inner, loop, flags))
            then = loop
        else:
            behind = then
            for _ in range(most - least):
                then = self._step(None, behind, self._sequence(inner, then, flags))
        for _ in range(least):
            then = self._sequence(inner, then, flags)
        return then

    def _step(self, test: _Test | None, *following: int) -> int:
        self._steps.append((test, following))
        return len(self._steps) - 1

    def _test(self, part: _Part, flags: int) -> _Test:
        """Whether the next letter, or the place between two letters, fits this part. It is ``re`` that tests it."""
        key = f"{flags} {part}"
        if key not in self._tests:
            state = _parser.State()
            state.flags = flags
            self._tests[key] = compile_parsed(_parser.SubPattern(state, [part])).match
        return self._tests[key]
