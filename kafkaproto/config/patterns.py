"""Regular expressions that match in linear time for any pattern and input.

The ``re`` module backtracks: it tries one path through a pattern after another, and ``(a+)+b`` has 2ⁿ paths for n
characters. This module follows all paths at once, character by character (Thompson's construction). It uses ``re`` to
parse the pattern and to test each character, so a pattern has the same meaning in both.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from re import _constants, _parser  # type: ignore[attr-defined]
from re._compiler import _combine_flags  # type: ignore[import-not-found]
from re._compiler import compile as compile_parsed
from typing import Any, NamedTuple, TypeAlias

MAX_REPEATED = 4_096
"""The maximum number of nodes that repetitions such as ``{1,249}`` may add to a pattern.

This bounds the matching time, because each character may have to be tested against every node.
"""

_Node: TypeAlias = tuple[Any, Any]
"""A node of the parse tree of ``re``: an opcode, and an argument whose type depends on the opcode."""

_Test: TypeAlias = Callable[[str, int], re.Match[str] | None]
"""A function that tests a text at a position. Its match consumes either one character or none."""

_LOOKAHEAD = 1
"""The direction of a lookahead in an ASSERT or ASSERT_NOT node."""
_ANY_TEXT = (0, _constants.MAXREPEAT, [(_constants.ANY, None)])
"""The argument of the repetition ``.*``."""
_START_ANCHORS = (_constants.AT_BEGINNING, _constants.AT_BEGINNING_STRING)
_TEST_OPCODES = (
    _constants.LITERAL,
    _constants.NOT_LITERAL,
    _constants.ANY,
    _constants.IN,
    _constants.AT,
    _constants.FAILURE,
)
"""The opcodes that test one character or position. FAILURE is ``(?!)``, which never matches."""
_UNSUPPORTED_OPCODES = {
    _constants.ASSERT: "looks ahead or behind elsewhere than at its beginning",
    _constants.ASSERT_NOT: "looks ahead or behind elsewhere than at its beginning",
    _constants.ATOMIC_GROUP: "has an atomic group",
    _constants.GROUPREF: "refers to a group",
    _constants.GROUPREF_EXISTS: "refers to a group",
    _constants.POSSESSIVE_REPEAT: "has a possessive repetition",
}

_ACCEPT = 0
"""The index of the accepting state."""


class _State(NamedTuple):
    """A state of the automaton. A path continues to all ``successors`` if ``test`` passes or is ``None``."""

    test: _Test | None
    successors: tuple[int, ...]


class _Condition(NamedTuple):
    """The requirement that the automaton, started in ``start``, does or does not accept the whole text."""

    start: int
    must_accept: bool


def parse(pattern: str) -> Any:
    """Return the parse tree that ``re`` builds for a pattern, without the cost of compiling it.

    Raises ``ValueError`` if the pattern is invalid.
    """
    try:
        return _parser.parse(pattern)
    except (re.error, OverflowError, RecursionError) as error:
        raise ValueError(f"{pattern!r} is not a valid pattern: {error}") from None


class Pattern:
    """A compiled pattern that is matched against a whole text.

    The pattern is compiled backwards, so that each state can refer to successors that already exist. Each ``_compile_``
    method receives the index of the state that follows its nodes, and returns the index of their first state.

    Raises ``ValueError`` if the pattern is invalid or cannot be matched in linear time.
    """

    def __init__(self, pattern: str) -> None:
        self._pattern = pattern
        self._node_budget = len(pattern) + MAX_REPEATED
        self._states = [_State(test=None, successors=())]  # The first state is _ACCEPT.
        self._test_cache: dict[str, _Test] = {}

        tree = parse(pattern)
        flags = tree.state.flags
        nodes = list(tree)
        try:
            self._conditions = list(self._take_lookaheads(nodes, flags))
            start = self._compile_sequence(nodes, _ACCEPT, flags)
        except RecursionError:
            raise ValueError(f"{pattern!r} has too many nested groups") from None
        self._conditions.append(_Condition(start, must_accept=True))

    def matches(self, text: str) -> bool:
        """Return whether the pattern matches the whole text."""
        return all(self._accepts(start, text) is must_accept for start, must_accept in self._conditions)

    def _accepts(self, start: int, text: str) -> bool:
        """Return whether any path from the state ``start`` reaches the accepting state at the end of the text."""
        current_states = [start]
        visited: set[int] = set()
        for position in range(len(text) + 1):
            visited.clear()
            next_states: list[int] = []
            # The list grows during the loop, by the states that are reached without consuming a character.
            for state in current_states:
                if state in visited:
                    continue
                visited.add(state)

                test, successors = self._states[state]
                if test is None:
                    current_states += successors
                elif match := test(text, position):
                    if match.end() > position:
                        next_states += successors
                    else:
                        current_states += successors
            current_states = next_states
        return _ACCEPT in visited

    def _take_lookaheads(self, nodes: list[_Node], flags: int) -> Iterator[_Condition]:
        """Remove the leading anchors and lookaheads from ``nodes``, and yield a condition for each lookahead."""
        while nodes:
            match nodes[0]:
                case _constants.AT, anchor if anchor in _START_ANCHORS:
                    pass  # Matching always starts at the beginning of the text.
                case (_constants.ASSERT | _constants.ASSERT_NOT) as opcode, (direction, body):
                    if direction != _LOOKAHEAD:
                        return
                    # A lookahead needs to match only a prefix, so any text may follow it.
                    any_text = self._compile_repetition(_ANY_TEXT, _ACCEPT, flags | re.DOTALL)
                    start = self._compile_sequence(body, any_text, flags)
                    yield _Condition(start, must_accept=opcode == _constants.ASSERT)
                case _:
                    return
            del nodes[0]

    def _compile_sequence(self, nodes: Sequence[_Node], successor: int, flags: int) -> int:
        # An empty sequence counts as one node, so that repeating it also exhausts the budget.
        self._node_budget -= max(len(nodes), 1)
        if self._node_budget < 0:
            raise ValueError(f"{self._pattern!r} repeats more than {MAX_REPEATED} parts")

        start = successor
        for node in reversed(nodes):
            start = self._compile_node(node, start, flags)
        return start

    def _compile_node(self, node: _Node, successor: int, flags: int) -> int:
        opcode, argument = node
        if opcode in _TEST_OPCODES:
            return self._add_state(successor, test=self._build_test(node, flags))

        match opcode:
            case _constants.MAX_REPEAT | _constants.MIN_REPEAT:
                return self._compile_repetition(argument, successor, flags)
            case _constants.BRANCH:
                _, branches = argument
                branch_starts = (self._compile_sequence(branch, successor, flags) for branch in branches)
                return self._add_state(*branch_starts)
            case _constants.SUBPATTERN:
                _, added_flags, removed_flags, body = argument
                return self._compile_sequence(body, successor, _combine_flags(flags, added_flags, removed_flags))
        raise ValueError(f"{self._pattern!r} {_UNSUPPORTED_OPCODES[opcode]}, which cannot be matched in linear time")

    def _compile_repetition(self, repetition: tuple[int, int, Sequence[_Node]], successor: int, flags: int) -> int:
        min_count, max_count, body = repetition

        # The optional repetitions come last: a loop, or a chain of copies each of which can skip to the successor.
        if max_count == _constants.MAXREPEAT:
            # The body leads back to the loop state, so that state must exist before the body is compiled.
            start = self._add_state()
            body_start = self._compile_sequence(body, start, flags)
            self._states[start] = _State(test=None, successors=(successor, body_start))
        else:
            start = successor
            for _ in range(max_count - min_count):
                body_start = self._compile_sequence(body, start, flags)
                start = self._add_state(successor, body_start)

        for _ in range(min_count):
            start = self._compile_sequence(body, start, flags)
        return start

    def _add_state(self, *successors: int, test: _Test | None = None) -> int:
        """Append a state and return its index."""
        self._states.append(_State(test, successors))
        return len(self._states) - 1

    def _build_test(self, node: _Node, flags: int) -> _Test:
        """Let ``re`` compile a node that tests one character or position. Equal nodes share one test."""
        cache_key = f"{flags} {node}"
        if cache_key not in self._test_cache:
            parser_state = _parser.State()
            parser_state.flags = flags
            tree = _parser.SubPattern(parser_state, [node])
            self._test_cache[cache_key] = compile_parsed(tree).match
        return self._test_cache[cache_key]
