"""Every word of a fault, and the one parser of them.

A fault says which requests it meets, and what happens to them. It is a text, or the same words as a mapping::

    UnregisterController error=NOT_CONTROLLER times=2
    {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": 2}

The words that Python programs may use and the types of their values come from the table here too. To add a word, write
its entry, run ``make generate``, and act on it in the room ``faults``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache
from typing import Any, NamedTuple

from mockcontroller.options.table import ConfigError


class Word(NamedTuple):
    """One word of a fault.

    * ``name`` and ``metavar`` are what is written, and ``help`` says what it does, for people.
    * ``read`` turns what was given into the value, which JSON can hold too. Raises ValueError with the reason.
    * ``annotation`` tells checkers what a value is in a program.
    * ``default`` is the value without the word, and ``otherwise`` says what that means.
    """

    name: str
    metavar: str
    help: str
    read: Callable[[Any], Any]
    annotation: str
    default: Any = None
    otherwise: str = ""

    @property
    def form(self) -> str:
        """How it is written: ``hold``, ``delay=SECONDS``, ``elect[=ID]``."""
        optional = self.metavar.startswith("[")
        return self.name + (f"[={self.metavar[1:]}" if optional else self.metavar and f"={self.metavar}")


def _text(given: object) -> str:
    if not isinstance(given, str) or not given:
        raise ValueError("a text is needed")
    return given


def _yes(given: object) -> bool:
    if given is True or given == "true":
        return True
    if given is False or given == "false":
        return False
    raise ValueError("it is true or false")


def _number(lowest: int) -> Callable[[object], int]:
    def read(given: object) -> int:
        if isinstance(given, str) and re.fullmatch(r"-?\d{1,10}", given):
            given = int(given)
        if not isinstance(given, int) or isinstance(given, bool) or given < lowest:
            raise ValueError(f"a number from {lowest} on is needed")
        return given

    return read


def _times(given: object) -> int | None:
    return None if given in (None, "always") else _number(1)(given)


def _seconds(given: object) -> float:
    try:
        seconds = float(given)  # type: ignore[arg-type]
    except (TypeError, ValueError):
        seconds = -1.0
    if isinstance(given, bool) or not 0 <= seconds < float("inf"):
        raise ValueError("a number of seconds is needed")
    return seconds


def _node(given: object) -> int | bool:
    """True, or the id of a node."""
    return True if given is True or given == "true" else _number(0)(given)


def _one_of(*choices: str) -> Callable[[object], str]:
    def read(given: object) -> str:
        if given not in choices:
            raise ValueError(f"it is one of {', '.join(choices)}{nearest(given, choices)}")
        return str(given)

    return read


def _api(given: object) -> str:
    keys = api_keys()
    if isinstance(given, str) and given in keys:
        return given
    key = int(given) if isinstance(given, str) and given.isdecimal() else given
    found = next((name for name in keys if not isinstance(key, (str, bool)) and keys[name] == key), None)
    if found is None:
        raise ValueError(f"Kafka has no such api{nearest(given, keys)}")
    return found


def _error(given: object) -> str:
    from kafkaproto.protocol.error_codes import ErrorCode

    names = {code.name: code.value for code in ErrorCode if code is not ErrorCode.NONE}
    if isinstance(given, str) and given in names:
        return given
    code = int(given) if isinstance(given, str) and re.fullmatch(r"-?\d{1,5}", given) else given
    found = next((name for name in names if not isinstance(code, (str, bool)) and names[name] == code), None)
    if found is None:
        raise ValueError(f"Kafka has no such error{nearest(given, names)}")
    return found


def _where(given: object) -> object:
    if callable(given) or (isinstance(given, Mapping) and given):
        return given
    raise ValueError('fields of the request\'s JSON form are needed, as {"controllerId": 9990}')


WORDS: Mapping[str, Word] = {
    parameter.name: parameter
    for parameter in (
        Word(
            "api", "NAME",
            "only requests of this api: its name in Kafka, or its key. 94 is UnregisterController and "
            "DecommissionController. A first word alone is the api",
            _api, "str | int", otherwise="any",
        ),
        Word("version", "N", "only requests of this version", _number(0), "int", otherwise="any"),
        Word("client_id", "TEXT", "only requests with this client id", _text, "str", otherwise="any"),
        Word("principal", "TEXT", "only requests of this principal, as User:alice", _text, "str", otherwise="any"),
        Word("node", "ID", "only requests to this node", _number(0), "int", otherwise="any"),
        Word(
            "where", "JSON",
            'only requests that have these fields in their JSON form, as {"controllerId": 9990}; in Python also a '
            "function that gets the request as received has it",
            _where, "Mapping[str, object] | Callable[[ReceivedRequest], object]", otherwise="any",
        ),
        Word("skip", "N", "let so many such requests pass first", _number(0), "int", default=0, otherwise="0"),
        Word(
            "times", "N",
            "meet so many requests; always (None in Python) is no end",
            _times, "int | None", default=1, otherwise="1",
        ),
        Word(
            "optional", "",
            "it may go without meeting any request; else that fails the test that set it",
            _yes, "bool", default=False,
        ),
        Word("delay", "SECONDS", "handle the request only after so long", _seconds, "float", default=0),
        Word("hold", "", "handle the request only after the fault's release()", _yes, "bool", default=False),
        Word(
            "elect", "[ID]",
            "let that node lead, or without an id the next voter, before the request is handled",
            _node, "int | bool",
        ),
        Word(
            "kill", "[ID]",
            "let that node crash, or without an id the one that leads, before the request is handled",
            _node, "int | bool",
        ),
        Word(
            "commit", "hold|fail",
            "hold: commit the changes of the request only after the fault's release(); fail: never, so that they are "
            "undone and the answer is NOT_CONTROLLER",
            _one_of("hold", "fail"), "str",
        ),
        Word(
            "error", "NAME",
            "refuse the request with this error, in the form that its api has for that; nothing changes",
            _error, "str | int",
        ),
        Word(
            "drop", "before|after|within",
            "close the connection: before the request is handled; after it was, with its changes committed, but "
            "without an answer; or within the answer, of which one half is sent",
            _one_of("before", "after", "within"), "str",
        ),
        Word(
            "throttle_time_ms", "N",
            "tell the client in the answer that it is throttled for so long, and read nothing from it meanwhile, as a "
            "broker over quota does",
            _number(1), "int",
        ),
        Word("corrupt", "N", "damage so many bytes of the answer, from its correlation id on", _number(1), "int"),
        Word("truncate", "N", "leave out so many bytes at the end of the answer", _number(1), "int"),
    )
}  # fmt: skip
"""By name, in the order in which they take effect."""

ACTIONS = frozenset(list(WORDS)[list(WORDS).index("optional") + 1 :])
"""The words that say what happens."""

_WORD = re.compile(r"\s*([^\s=]+)(?:(=)(\S*))?")

_UNANSWERED = ("error", "throttle_time_ms", "corrupt", "truncate")
_WITHOUT_EFFECT: Mapping[str, tuple[str, ...]] = {
    "error": ("commit",),
    "drop=before": ("commit", *_UNANSWERED),
    "drop=after": _UNANSWERED,
}
"""Words that change nothing beside another one."""


def fault_words(said: str | Mapping[str, object]) -> dict[str, Any]:
    """Check the words of a fault, given as a text or a mapping. Returns them as their table reads them.

    Raises `ConfigError`, with the nearest right word where one is wrong.
    """
    given = words_of_text(said) if isinstance(said, str) else said
    words = {}
    for name, value in given.items():
        word = WORDS.get(name)
        if word is None:
            raise ConfigError(f"a fault has no word {name!r}{nearest(name, WORDS)}; it has {', '.join(WORDS)}")
        if value is None and word.default is None:
            continue
        try:
            words[name] = word.read(value)
        except ValueError as error:
            shown = "" if name == "where" else f"={value}"
            raise ConfigError(f"fault: {name}{shown}: {error}") from None
    if not ACTIONS & words.keys():
        raise ConfigError(
            f"a fault has to say what happens: {', '.join(candidate for candidate in WORDS if candidate in ACTIONS)}"
        )
    drop = f"drop={words.get('drop')}"
    for name in _WITHOUT_EFFECT.keys() & {drop, *words}:
        vain = [candidate for candidate in _WITHOUT_EFFECT[name] if candidate in words]
        if vain:
            raise ConfigError(f"fault: {', '.join(vain)}: without effect beside {name}")
    return words


def check_nodes(words: Mapping[str, Any], node_ids: Collection[int]) -> None:
    """`ConfigError` if the words of a fault name a node that isn't there."""
    for name in ("node", "elect", "kill"):
        node_id = words.get(name)
        if node_id is not None and node_id is not True and node_id not in node_ids:
            raise ConfigError(f"fault: {name}={node_id}: the nodes are {', '.join(map(str, node_ids))}")


def fault_text(words: Mapping[str, Any]) -> str:
    """The text that says the same as these words."""

    def text(name: str, value: object) -> str:
        if name == "api":
            return str(value)
        if value is True:
            return name
        if callable(value):
            return f"{name}={getattr(value, '__name__', 'function')}"
        plain = "always" if value is None else str(value)
        shown = plain if re.fullmatch(r"[^\s{\"][^\s]*", plain) else json.dumps(value)
        return f"{name}={shown}"

    return " ".join(text(name, words[name]) for name in WORDS if name in words and words[name] is not False)


def help_on_words() -> str:
    """All words, for the help of a command."""
    import textwrap

    lines = ["the words of a fault, as in --fault 'UnregisterController error=NOT_CONTROLLER':"]
    for word in WORDS.values():
        form = f"  {word.form}"
        space = " " * 24
        text = textwrap.fill(word.help, 100, initial_indent=space, subsequent_indent=space)
        lines.append(f"{form:<23} {text.lstrip()}" if len(form) < 23 else f"{form}\n{text}")
    return "\n".join([*lines, ""])


def words_of_text(text: str) -> dict[str, object]:
    """The words of a text, unchecked. A value is JSON if it begins with a brace or a quote, else it ends at a blank."""
    words: dict[str, object] = {}
    at = 0
    while found := _WORD.match(text, at):
        name, equals, plain = found.groups()
        at = found.end()
        value: object = plain
        if not equals:
            # A word alone says yes, but the first one may be the api.
            name, value = (name, True) if words or name in WORDS else ("api", name)
        elif plain[:1] in ("{", '"'):
            try:
                value, at = json.JSONDecoder().raw_decode(text, found.start(3))
            except ValueError:
                raise ConfigError(f"fault: {name}: this is no JSON") from None
        if name in words:
            raise ConfigError(f"fault: {name} is said twice")
        words[name] = value
    return words


@cache
def api_keys() -> Mapping[str, int]:
    """The keys of all apis by Kafka's names for them."""
    from kafkaproto.protocol.releases import RELEASES, release_facts
    from kafkaproto.schema.definitions import overlay_entries
    from kafkaproto.schema.model import MessageKind

    names = {api.name: key for key, api in release_facts(RELEASES[-1]).apis.items()}
    for entry in overlay_entries("decommission"):
        if entry.kind is MessageKind.REQUEST and entry.api_key is not None:
            names[entry.name.removesuffix("Request")] = entry.api_key
    return names


def nearest(given: object, known: Iterable[str]) -> str:
    """What is added to an error about a name that isn't known: the one that was probably meant, if there is any."""
    from difflib import get_close_matches

    # Who writes everything in small or in capital letters is understood too.
    plain = {candidate.lower().replace("_", ""): candidate for candidate in known}
    found = get_close_matches(str(given).lower().replace("_", ""), plain, n=1, cutoff=0.6)
    return f" (did you mean {plain[found[0]]}?)" if found else ""
