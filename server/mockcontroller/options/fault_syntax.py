"""Parses, validates and formats a whole fault.

A fault selects requests and an action. It is a string, or a mapping of the same parameters::

    UnregisterController error=NOT_CONTROLLER times=2
    {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": 2}
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from typing import Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.text_files import parse_json
from mockcontroller.options.api_names import is_metadata_write
from mockcontroller.options.faults import ACTIONS, LAGS, MODIFIERS, PARAMETERS
from mockcontroller.options.table import suggest_name

_PARAMETER = re.compile(r"\s*(?P<name>[^\s=]+)(?:=(?P<value>\S*))?")
"""``NAME`` or ``NAME=VALUE``, after any white space."""
_PLAIN_VALUE = re.compile(r'[^\s{"]\S*')
"""A value that needs no JSON quoting."""

_NAMES_BY_SPELLING = {parameter.spelling: name for name, parameter in PARAMETERS.items()}

_RESPONSE_ACTIONS = ("error", "edit", "throttle_time_ms", "corrupt", "truncate")
_INEFFECTIVE_WITH: Mapping[str, tuple[str, ...]] = {
    **{name: tuple(sorted(ACTIONS - {name})) for name in LAGS},
    "error": ("commit",),
    "drop=before": ("commit", *_RESPONSE_ACTIONS),
    "drop=after": _RESPONSE_ACTIONS,
}
"""For each action, the actions that would have no effect together with it."""


def parse_fault(spec: str | Mapping[str, object]) -> dict[str, Any]:
    """Parse and validate a fault in the form of a string or a mapping, and return its parameters.

    Raises `OptionError`, with a suggestion for a misspelled parameter.
    """
    raw_parameters = split_parameters(spec) if isinstance(spec, str) else spec
    parameters = _parse_values(raw_parameters)
    _check_prerequisites(parameters)
    for name in LAGS:
        # The parameter is removed first, so that lag=false does not count as an action.
        if value := parameters.pop(name, False):
            # A broker lags until it is released, so ``times`` defaults to None, which means always.
            parameters = {"times": None, name: value, **parameters}
    _check_actions(parameters)
    return parameters


def _parse_values(raw_parameters: Mapping[str, object]) -> dict[str, object]:
    parameters = {}
    for spelling, value in raw_parameters.items():
        name = _NAMES_BY_SPELLING.get(spelling, spelling)
        definition = PARAMETERS.get(name)
        if definition is None:
            suggestion = suggest_name(name, PARAMETERS)
            raise OptionError(f"unknown fault parameter {name!r}{suggestion}; expected one of {', '.join(PARAMETERS)}")
        is_unset = value is None and definition.default is None
        if is_unset:
            continue
        try:
            parameters[name] = definition.read(value)
        except ValueError as error:
            may_be_long = "JSON" in definition.metavar or name in ("message", "client_id")
            subject = name if may_be_long else f"{definition.spelling}={value}"
            raise OptionError(f"fault: {subject}: {error}") from None
    return parameters


def _check_prerequisites(parameters: Mapping[str, object]) -> None:
    for modifier, modified in MODIFIERS.items():
        if modifier in parameters and modified not in parameters:
            raise OptionError(f"fault: {modifier} requires {modified}")
    edits_fields = "edit" in parameters and not callable(parameters["edit"])
    # Field names can be validated only against the response of a known API.
    if edits_fields and "api" not in parameters:
        raise OptionError("fault: edit requires an API")
    api = parameters.get("api")
    if parameters.get("stale_read") and api is not None and not is_metadata_write(str(api)):
        raise OptionError(f"fault: stale-read follows a write of metadata, such as CreateTopics, and {api} is none")


def _check_actions(parameters: Mapping[str, object]) -> None:
    if not ACTIONS & parameters.keys():
        action_names = [spelling for spelling, name in _NAMES_BY_SPELLING.items() if name in ACTIONS]
        raise OptionError(f"a fault needs an action: {', '.join(action_names)}")
    present = set(parameters)
    if "drop" in parameters:
        # The conflicts of drop depend on its value.
        present.add(f"drop={parameters['drop']}")
    for action, ineffective_actions in _INEFFECTIVE_WITH.items():
        conflicts = [name for name in ineffective_actions if name in parameters]
        if action in present and conflicts:
            raise OptionError(f"fault: {', '.join(conflicts)}: has no effect with {action.replace('_', '-')}")


def check_nodes(parameters: Mapping[str, object], node_ids: Collection[int]) -> None:
    """Raise `OptionError` if a fault's parameters name an unknown node."""
    for name in ("node", "elect", "kill"):
        node_id = parameters.get(name)
        # A bare ``elect`` or ``kill`` has the value True, and chooses the node itself.
        names_a_node = node_id is not None and node_id is not True
        if names_a_node and node_id not in node_ids:
            raise OptionError(f"fault: {name}={node_id}: the nodes are {', '.join(map(str, node_ids))}")


def split_parameters(text: str) -> dict[str, object]:
    """Split a string into unvalidated parameters. A value that starts with a brace or quote is JSON."""
    parameters: dict[str, object] = {}
    position = 0
    while match := _PARAMETER.match(text, position):
        name = _NAMES_BY_SPELLING.get(match["name"], match["name"])
        value: object = match["value"]
        position = match.end()
        if value is None and not parameters and name not in PARAMETERS:
            # A bare first argument is the API.
            value = name
            name = "api"
        elif value is None:
            value = True
        elif match["value"].startswith(("{", '"')):
            value, position = _read_json_value(name, text, match.start("value"))
        if name in parameters:
            raise OptionError(f"fault: duplicate parameter {name}")
        parameters[name] = value
    return parameters


def _read_json_value(name: str, text: str, start: int) -> tuple[object, int]:
    """Return the JSON value that begins at ``start``, and the position after it."""
    try:
        value, end = json.JSONDecoder().raw_decode(text, start)
        # Parsing it again enforces the nesting limit.
        parse_json(text[start:end])
    except (ValueError, RecursionError):
        raise OptionError(f"fault: {name}: invalid or too deeply nested JSON") from None
    return value, end


def format_fault(parameters: Mapping[str, object]) -> str:
    """Format a fault's parameters as a string, in the order of `PARAMETERS`."""
    names = [name for name in PARAMETERS if name in parameters and parameters[name] is not False]
    return " ".join(_format_parameter(PARAMETERS[name].spelling, parameters[name]) for name in names)


def _format_parameter(name: str, value: object) -> str:
    if name == "api":
        return str(value)
    if value is True:
        return name
    if value is None:
        # Only ``times`` can be None.
        return f"{name}=always"
    if callable(value):
        return f"{name}={getattr(value, '__name__', 'function')}"
    if _PLAIN_VALUE.fullmatch(str(value)) and str(value).isprintable():
        return f"{name}={value}"
    # A pattern from Python may hold objects that JSON lacks.
    return f"{name}={json.dumps(value, default=repr, skipkeys=True)}"
