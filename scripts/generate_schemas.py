"""``python -m scripts.generate_schemas [--check]``: writes the schemas for other languages and for editors.

They are the control port's OpenAPI description and the JSON schema of scenario files, which derive from the route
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

JsonObject = dict[str, Any]

_JSON_TYPES: Mapping[object, str] = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    type(None): "null",
}

_FIELD_DESCRIPTIONS: Mapping[object, Mapping[str, str]] = {
    AnyOptions: {name: f"{option.help}; default: {option.default_text}" for name, option in OPTIONS.items()},
    FaultBody: {name: parameter.help for name, parameter in PARAMETERS.items()},
}
"""The description of each field of a request body, by the body's type."""

_ERROR_RESPONSE = {
    "description": "The request can't be served; the text says why.",
    "content": {
        "application/json": {
            "schema": {"type": "object", "properties": {"error": {"type": "string"}}, "required": ["error"]}
        }
    },
}


class SchemaBuilder:
    """Converts Python types to JSON schemas, and collects those of TypedDicts as named components."""

    def __init__(self) -> None:
        self.components: dict[str, JsonObject] = {}

    def convert(self, hint: Any) -> JsonObject:
        """Return the schema of a type. That of a TypedDict is a reference to its component."""
        if is_typeddict(hint):
            name = hint.__name__.removesuffix("Shape")
            if name not in self.components:
                self.components[name] = self.convert_typed_dict(hint)
            return {"$ref": f"#/components/schemas/{name}"}
        if hint in _JSON_TYPES:
            return {"type": _JSON_TYPES[hint]}

        origin = get_origin(hint)
        if origin in (Union, types.UnionType):
            return self._convert_union(hint)
        if origin in (list, collections.abc.Iterable):
            (item_type,) = get_args(hint)
            return {"type": "array", "items": self.convert(item_type)}
        if origin is collections.abc.Mapping:
            _, value_type = get_args(hint)
            return {"type": "object", "additionalProperties": self.convert(value_type)}
        assert hint in (Any, object), f"there is no schema for {hint}"
        return {}

    def convert_typed_dict(self, typed_dict: Any) -> JsonObject:
        """Return the full schema of a TypedDict."""
        descriptions = _FIELD_DESCRIPTIONS.get(typed_dict, {})
        properties = {}
        for name, hint in get_type_hints(typed_dict).items():
            properties[name] = self.convert(hint)
            if name in descriptions:
                properties[name]["description"] = descriptions[name]

        schema = {"type": "object", "description": _flatten_docstring(typed_dict), "properties": properties}
        required = [name for name in properties if name in typed_dict.__required_keys__]
        if required:
            return {**schema, "required": required}
        return schema

    def convert_content(self, hint: object) -> JsonObject:
        """Return the ``content`` of a request or response whose JSON body has this type."""
        return {"application/json": {"schema": self.convert(hint)}}

    def _convert_union(self, union: object) -> JsonObject:
        # A Python program may also pass a function or a path object, which JSON cannot hold.
        python_only = (collections.abc.Callable, PathLike)
        alternatives = [self.convert(member) for member in get_args(union) if get_origin(member) not in python_only]
        return alternatives[0] if len(alternatives) == 1 else {"anyOf": alternatives}


def render_control_description() -> str:
    """Return the OpenAPI description of the control port."""
    builder = SchemaBuilder()
    paths: dict[str, JsonObject] = {}
    for operation in OPERATIONS:
        methods = paths.setdefault(operation.path, {})
        methods[operation.method.lower()] = _describe_operation(operation, builder)
    description = {
        "openapi": "3.1.0",
        "info": {
            "title": "mock-controller",
            "version": "1",
            "description": "Creates clusters of mock controllers, injects faults into them, and inspects them. "
            "Each successful response has the header Mock-Instance. A request with another value there gets 412.",
        },
        "paths": paths,
        "components": {"schemas": dict(sorted(builder.components.items()))},
    }
    return json.dumps(description, indent=2) + "\n"


def render_scenario_schema() -> str:
    """Return the JSON schema of a scenario file."""
    options = SchemaBuilder().convert_typed_dict(AnyOptions)
    # A scenario cannot name another scenario.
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


def _describe_operation(operation: Operation, builder: SchemaBuilder) -> JsonObject:
    hints = get_type_hints(operation.run)
    description: JsonObject = {
        "operationId": _convert_to_camel_case(operation.run.__name__),
        "summary": _flatten_docstring(operation.run),
    }
    if parameters := _describe_parameters(operation, builder):
        description["parameters"] = parameters
    if "body" in hints:
        description["requestBody"] = {"content": builder.convert_content(hints["body"])}

    response: JsonObject = {"description": "Done."}
    if hints["return"] is not type(None):
        response["content"] = builder.convert_content(hints["return"])
    description["responses"] = {str(operation.status): response, "4XX": _ERROR_RESPONSE}
    return description


def _describe_parameters(operation: Operation, builder: SchemaBuilder) -> list[JsonObject]:
    """Describe the path and query parameters. The handler's ``clusters`` and ``body`` are neither."""
    hints = get_type_hints(operation.run)
    parameters = []
    for name, parameter in signature(operation.run).parameters.items():
        if name in ("clusters", "body"):
            continue
        location = "path" if f"{{{name}}}" in operation.path else "query"
        is_required = parameter.default is parameter.empty
        parameters.append(
            {"name": name, "in": location, "required": is_required, "schema": builder.convert(hints[name])}
        )
    return parameters


def _convert_to_camel_case(name: str) -> str:
    return re.sub(r"_(\w)", lambda match: match[1].upper(), name)


def _flatten_docstring(documented: object) -> str:
    return " ".join((documented.__doc__ or "").split())


if __name__ == "__main__":
    files = {DESCRIPTION: render_control_description(), SCHEMA: render_scenario_schema()}
    sys.exit(write_or_check("scripts.generate_schemas", files))
