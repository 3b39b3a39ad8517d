"""``python -m scripts.generate_schemas [--check]``: what programs in other languages, and editors, have to know.

These are the control port's OpenAPI description and the JSON schema of scenario files, generated from the route
handlers and the option and fault tables.
"""

from __future__ import annotations

import collections.abc
import json
import re
import sys
import types
from collections.abc import Mapping
from inspect import signature
from os import PathLike
from typing import Any, Union, get_args, get_origin, get_type_hints, is_typeddict

from mockcontroller.control.app import DESCRIPTION
from mockcontroller.control.routes import OPERATIONS, FaultBody, Operation
from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.scenario import SCHEMA
from mockcontroller.options.table import OPTIONS
from mockcontroller.options.typed import AnyOptions
from scripts.drift import write_or_check

_PLAIN: Mapping[object, str] = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}

_WORDS: Mapping[object, Mapping[str, str]] = {
    AnyOptions: {name: f"{option.help}; default: {option.default_text}" for name, option in OPTIONS.items()},
    FaultBody: {name: parameter.help for name, parameter in PARAMETERS.items()},
}
"""Descriptions of the request body fields."""

_ERROR = {
    "description": "The request can't be served; the text says why.",
    "content": {
        "application/json": {
            "schema": {"type": "object", "properties": {"error": {"type": "string"}}, "required": ["error"]}
        }
    },
}


def control_description() -> str:
    """The description, as it is served and checked in."""
    shapes: dict[str, Any] = {}
    paths: dict[str, Any] = {}
    for operation in OPERATIONS:
        paths.setdefault(operation.path, {})[operation.method.lower()] = _operation(operation, shapes)
    description = {
        "openapi": "3.1.0",
        "info": {
            "title": "mock-controller",
            "version": "1",
            "description": "Makes, disturbs and watches clusters of mock controllers.",
        },
        "paths": paths,
        "components": {"schemas": dict(sorted(shapes.items()))},
    }
    return json.dumps(description, indent=2) + "\n"


def scenario_schema() -> str:
    """The JSON schema of a scenario file."""
    options = _object(AnyOptions, {})
    del options["properties"]["scenario"]
    schema = {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A scenario of mock-controller",
        "type": "object",
        "properties": {
            "about": {"type": "string", "description": "What has happened, in one line."},
            "options": {**options, "additionalProperties": False},
        },
        "additionalProperties": False,
    }
    return json.dumps(schema, indent=2) + "\n"


def _operation(operation: Operation, shapes: dict[str, Any]) -> dict[str, Any]:
    hints = get_type_hints(operation.run)
    given: dict[str, Any] = {
        "operationId": re.sub(r"_(\w)", lambda found: found[1].upper(), operation.run.__name__),
        "summary": " ".join((operation.run.__doc__ or "").split()),
    }
    parameters = [
        {
            "name": name,
            "in": "path" if f"{{{name}}}" in operation.path else "query",
            "required": parameter.default is parameter.empty,
            "schema": _schema(hints[name], shapes),
        }
        for name, parameter in signature(operation.run).parameters.items()
        if name not in ("clusters", "body")
    ]
    if parameters:
        given["parameters"] = parameters
    if "body" in hints:
        given["requestBody"] = {"content": _json(_schema(hints["body"], shapes))}
    response: dict[str, Any] = {"description": "Done."}
    if hints["return"] is not type(None):
        response["content"] = _json(_schema(hints["return"], shapes))
    given["responses"] = {str(operation.status): response, "4XX": _ERROR}
    return given


def _json(schema: object) -> dict[str, Any]:
    return {"application/json": {"schema": schema}}


def _schema(type_: Any, shapes: dict[str, Any]) -> dict[str, Any]:
    """The JSON schema of a type. Typed dicts go to the shapes, and are referred to."""
    if is_typeddict(type_):
        name = type_.__name__.removesuffix("Shape")
        if name not in shapes:
            shapes[name] = _object(type_, shapes)
        return {"$ref": f"#/components/schemas/{name}"}
    if type_ in _PLAIN:
        return {"type": _PLAIN[type_]}
    kind, inner = get_origin(type_), get_args(type_)
    if kind in (Union, types.UnionType):
        # A program may also give a function, or a path as an object.
        several = [
            _schema(member, shapes)
            for member in inner
            if get_origin(member) not in (collections.abc.Callable, PathLike)
        ]
        return several[0] if len(several) == 1 else {"anyOf": several}
    if kind in (list, collections.abc.Iterable):
        return {"type": "array", "items": _schema(inner[0], shapes)}
    if kind is collections.abc.Mapping:
        return {"type": "object", "additionalProperties": _schema(inner[1], shapes)}
    assert type_ in (Any, object), f"there is no schema for {type_}"
    return {}


def _object(type_: Any, shapes: dict[str, Any]) -> dict[str, Any]:
    words = _WORDS.get(type_, {})
    properties = {}
    for name, hint in get_type_hints(type_).items():
        properties[name] = {**_schema(hint, shapes), **({"description": words[name]} if name in words else {})}
    required = [name for name in properties if name in type_.__required_keys__]
    found: dict[str, Any] = {"type": "object", "description": " ".join((type_.__doc__ or "").split())}
    found["properties"] = properties
    return {**found, "required": required} if required else found


if __name__ == "__main__":
    files = {DESCRIPTION: control_description(), SCHEMA: scenario_schema()}
    sys.exit(write_or_check("scripts.generate_schemas", files))
