"""The table of fault parameters, and their parser.

A fault selects requests and an action. It is a string, or a mapping of the same parameters::

    UnregisterController error=NOT_CONTROLLER times=2
    {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": 2}

The Python keywords and their types come from this table too. To add a parameter, write its entry, run ``make
generate``, and implement it in the ``faults`` package.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Mapping
from functools import cache
from typing import Any, NamedTuple

from kafkaproto.text_files import parse_json
from mockcontroller.options.table import OptionError, suggest_name


class FaultParameter(NamedTuple):
    """One fault parameter.

    * ``name``, ``metavar`` and ``help`` are its documentation.
    * ``read`` turns what was given into the value, which JSON can hold too. Raises ValueError with the reason.
    * ``annotation`` is its Python type.
    * ``default`` is its default value, and ``otherwise`` describes that.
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
        raise ValueError("expected a string")
    return given


def _yes(given: object) -> bool:
    if given is True or given == "true":
        return True
    if given is False or given == "false":
        return False
    raise ValueError("expected true or false")


def _number(lowest: int) -> Callable[[object], int]:
    def read(given: object) -> int:
        if isinstance(given, str) and re.fullmatch(r"-?\d{1,10}", given):
            given = int(given)
        if not isinstance(given, int) or isinstance(given, bool) or given < lowest:
            raise ValueError(f"expected an integer of at least {lowest}")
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
        raise ValueError("expected a number of seconds")
    return seconds


def _node(given: object) -> int | bool:
    """True, or the id of a node."""
    return True if given is True or given == "true" else _number(0)(given)


def _one_of(*choices: str) -> Callable[[object], str]:
    def read(given: object) -> str:
        if given not in choices:
            raise ValueError(f"expected one of {', '.join(choices)}{suggest_name(given, choices)}")
        return str(given)

    return read


def _api(given: object) -> str:
    keys = api_keys()
    if isinstance(given, str) and given in keys:
        return given
    key = int(given) if isinstance(given, str) and given.isdecimal() else given
    found = next((name for name in keys if not isinstance(key, (str, bool)) and keys[name] == key), None)
    if found is None:
        raise ValueError(f"unknown API{suggest_name(given, keys)}")
    return found


def _error(given: object) -> str:
    from kafkaproto.protocol.error_codes import ErrorCode

    names = {code.name: code.value for code in ErrorCode if code is not ErrorCode.NONE}
    if isinstance(given, str) and given in names:
        return given
    code = int(given) if isinstance(given, str) and re.fullmatch(r"-?\d{1,5}", given) else given
    found = next((name for name in names if not isinstance(code, (str, bool)) and names[name] == code), None)
    if found is None:
        raise ValueError(f"unknown error code{suggest_name(given, names)}")
    return found


def _where(given: object) -> object:
    if callable(given) or (isinstance(given, Mapping) and given):
        return given
    raise ValueError('expected fields of the request\'s JSON form, such as {"controllerId": 9990}')


def _item(given: object) -> object:
    if isinstance(given, str | Mapping) and given:
        return given
    raise ValueError('expected a name, or fields of the item\'s JSON form such as {"name": "orders"}')


def _edit(given: object) -> object:
    if callable(given) or (isinstance(given, Mapping) and given):
        return given
    raise ValueError('expected fields of the response\'s JSON form, such as {"controllerId": -1}')


def _message(given: object) -> str:
    if not isinstance(given, str) or len(given.encode()) >= 2**15:
        raise ValueError("expected a string of at most 32,767 bytes")
    return given


PARAMETERS: Mapping[str, FaultParameter] = {
    parameter.name: parameter
    for parameter in (
        FaultParameter(
            "api",
            "NAME",
            "only requests of this API, by name or key. 94 is both UnregisterController and DecommissionController. "
            "A bare first argument is the API",
            _api,
            "str | int",
            otherwise="any",
        ),
        FaultParameter("version", "N", "only requests of this version", _number(0), "int", otherwise="any"),
        FaultParameter("client_id", "TEXT", "only requests with this client id", _text, "str", otherwise="any"),
        FaultParameter(
            "principal", "TEXT", "only requests of this principal, as User:alice", _text, "str", otherwise="any"
        ),
        FaultParameter("node", "ID", "only requests to this node", _number(0), "int", otherwise="any"),
        FaultParameter(
            "where",
            "JSON",
            'only requests with these fields in their JSON form, such as {"controllerId": 9990}; in Python also a '
            "predicate on the received request",
            _where,
            "Mapping[str, object] | Callable[[ReceivedRequest], object]",
            otherwise="any",
        ),
        FaultParameter(
            "skip", "N", "let this many matching requests pass first", _number(0), "int", default=0, otherwise="0"
        ),
        FaultParameter(
            "times",
            "N",
            "trigger this many times; always (None in Python) means no limit",
            _times,
            "int | None",
            default=1,
            otherwise="1; always with lag",
        ),
        FaultParameter(
            "optional",
            "",
            "the fault need not trigger; otherwise a fault that never triggers fails its test",
            _yes,
            "bool",
            default=False,
        ),
        FaultParameter(
            "lag",
            "",
            "until the fault's release(), broker listeners respond from the metadata they had when it was injected "
            "(for --fault: at its first request); writes still reach the controller",
            _yes,
            "bool",
            default=False,
        ),
        FaultParameter("delay", "SECONDS", "delay the request by this many seconds", _seconds, "float", default=0),
        FaultParameter("hold", "", "handle the request only after the fault's release()", _yes, "bool", default=False),
        FaultParameter(
            "elect",
            "[ID]",
            "before the request is handled, elect this node, or without an id the next voter",
            _node,
            "int | bool",
        ),
        FaultParameter(
            "kill",
            "[ID]",
            "before the request is handled, crash this node, or without an id the leader",
            _node,
            "int | bool",
        ),
        FaultParameter(
            "commit",
            "hold|fail",
            "hold: commit the request's records only after the fault's release(); fail: roll them back and respond "
            "with NOT_CONTROLLER",
            _one_of("hold", "fail"),
            "str",
        ),
        FaultParameter(
            "error",
            "NAME",
            "reject the request with this error, in its API's response format; nothing changes",
            _error,
            "str | int",
        ),
        FaultParameter("message", "TEXT", "the error's message, if the response has such a field", _message, "str"),
        FaultParameter(
            "item",
            "NAME|JSON",
            "only requests with such an item, by its name or fields; that item gets the error, and the others are "
            "handled",
            _item,
            "str | Mapping[str, object]",
        ),
        FaultParameter(
            "edit",
            "JSON",
            'set these fields of the response, such as {"controllerId": -1}; in Python also a function that modifies '
            "the response or returns another",
            _edit,
            "Mapping[str, object] | Callable[[Any], object]",
        ),
        FaultParameter(
            "drop",
            "before|after|within",
            "close the connection: before the request is handled; after its records are committed, without a "
            "response; or within the response, after half of it",
            _one_of("before", "after", "within"),
            "str",
        ),
        FaultParameter(
            "throttle_time_ms",
            "N",
            "report this throttle time in the response and mute the connection for as long, as a broker does for a "
            "client over its quota",
            _number(1),
            "int",
        ),
        FaultParameter(
            "corrupt",
            "N",
            "corrupt this many bytes of the response, starting after its correlation id",
            _number(1),
            "int",
        ),
        FaultParameter("truncate", "N", "omit this many bytes from the end of the response", _number(1), "int"),
    )
}
"""By name, in the order in which they take effect."""

_REQUIRES = {"message": "error", "item": "error"}
"""Parameters that only modify another one."""

ACTIONS = frozenset(list(PARAMETERS)[list(PARAMETERS).index("optional") + 1 :] - _REQUIRES.keys())
"""The parameters that are actions."""

_WORD = re.compile(r"\s*([^\s=]+)(?:(=)(\S*))?")

_UNANSWERED = ("error", "edit", "throttle_time_ms", "corrupt", "truncate")
_WITHOUT_EFFECT: Mapping[str, tuple[str, ...]] = {
    "lag": tuple(sorted(ACTIONS - {"lag"})),
    "error": ("commit",),
    "drop=before": ("commit", *_UNANSWERED),
    "drop=after": _UNANSWERED,
}
"""Parameters that have no effect together with another one."""


def parse_fault(said: str | Mapping[str, object]) -> dict[str, Any]:
    """Parse and validate a fault given as a string or a mapping.

    Raises `OptionError`, with a suggestion for a misspelled parameter.
    """
    given = split_parameters(said) if isinstance(said, str) else said
    words = {}
    for name, value in given.items():
        word = PARAMETERS.get(name)
        if word is None:
            raise OptionError(
                f"unknown fault parameter {name!r}{suggest_name(name, PARAMETERS)}; expected one of "
                f"{', '.join(PARAMETERS)}"
            )
        if value is None and word.default is None:
            continue
        try:
            words[name] = word.read(value)
        except ValueError as error:
            shown = "" if "JSON" in word.metavar or name == "message" else f"={value}"
            raise OptionError(f"fault: {name}{shown}: {error}") from None
    for name, required in _REQUIRES.items():
        if name in words and required not in words:
            raise OptionError(f"fault: {name} requires {required}")
    if "edit" in words and "api" not in words and not callable(words["edit"]):
        raise OptionError("fault: edit requires an API")
    if words.pop("lag", False):
        words = {"times": None, "lag": True, **words}
    if not ACTIONS & words.keys():
        raise OptionError(f"a fault needs an action: {', '.join(key for key in PARAMETERS if key in ACTIONS)}")
    drop = f"drop={words.get('drop')}"
    for name in _WITHOUT_EFFECT.keys() & {drop, *words}:
        vain = [candidate for candidate in _WITHOUT_EFFECT[name] if candidate in words]
        if vain:
            raise OptionError(f"fault: {', '.join(vain)}: has no effect with {name}")
    return words


def check_nodes(words: Mapping[str, Any], node_ids: Collection[int]) -> None:
    """Raise `OptionError` if a fault names an unknown node."""
    for name in ("node", "elect", "kill"):
        node_id = words.get(name)
        if node_id is not None and node_id is not True and node_id not in node_ids:
            raise OptionError(f"fault: {name}={node_id}: the nodes are {', '.join(map(str, node_ids))}")


def format_fault(words: Mapping[str, Any]) -> str:
    """The parameters as a string."""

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

    return " ".join(text(name, words[name]) for name in PARAMETERS if name in words and words[name] is not False)


def format_parameter_help() -> str:
    """The help text of all parameters."""
    import textwrap

    lines = ["fault parameters, as in --fault 'UnregisterController error=NOT_CONTROLLER':"]
    for word in PARAMETERS.values():
        form = f"  {word.form}"
        space = " " * 24
        text = textwrap.fill(word.help, 100, initial_indent=space, subsequent_indent=space)
        lines.append(f"{form:<23} {text.lstrip()}" if len(form) < 23 else f"{form}\n{text}")
    return "\n".join([*lines, ""])


def split_parameters(text: str) -> dict[str, object]:
    """Split a string into unvalidated parameters. A value that starts with a brace or quote is JSON."""
    words: dict[str, object] = {}
    at = 0
    while found := _WORD.match(text, at):
        name, equals, plain = found.groups()
        at = found.end()
        value: object = plain
        if not equals:
            # A bare parameter means true, but the first may be the API.
            name, value = (name, True) if words or name in PARAMETERS else ("api", name)
        elif plain[:1] in ("{", '"'):
            try:
                value, at = json.JSONDecoder().raw_decode(text, found.start(3))
                parse_json(text[found.start(3) : at])  # for its nesting limit
            except (ValueError, RecursionError):
                raise OptionError(f"fault: {name}: invalid or too deeply nested JSON") from None
        if name in words:
            raise OptionError(f"fault: duplicate parameter {name}")
        words[name] = value
    return words


@cache
def api_keys() -> Mapping[str, int]:
    """The keys of all APIs by Kafka's names for them."""
    from kafkaproto.protocol.releases import RELEASES, release_facts
    from kafkaproto.schema.definitions import overlay_entries
    from kafkaproto.schema.model import MessageKind

    names = {api.name: key for key, api in release_facts(RELEASES[-1]).apis.items()}
    for entry in overlay_entries("decommission"):
        if entry.kind is MessageKind.REQUEST and entry.api_key is not None:
            names[entry.name.removesuffix("Request")] = entry.api_key
    return names
