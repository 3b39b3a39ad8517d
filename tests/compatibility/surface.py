"""Reads the surface of a checkout: class members, attributes, signatures, flags, routes and JSON keys."""

import argparse
import ast
import inspect
import json
import tomllib
from functools import cache
from importlib import import_module
from pathlib import Path

PACKAGES = ("everyfault", "kafkaproto", "kafkaupgrade", "mockcontroller")


def list_parameters(value):
    """Parameter names, with ``*`` before keyword-only and ``=`` after optional ones. ``None`` without a signature."""
    # The signature of an enum belongs to Python, and differs between its versions.
    if inspect.isclass(value) and hasattr(value, "__members__"):
        return None
    try:
        parameters = inspect.signature(value).parameters.values()
    except (TypeError, ValueError):
        return None
    names = []
    for parameter in parameters:
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            continue
        prefix = "*" if parameter.kind is parameter.KEYWORD_ONLY else ""
        suffix = "" if parameter.default is parameter.empty else "="
        names.append(f"{prefix}{parameter.name}{suffix}")
    return " ".join(names)


def list_project_bases(cls):
    """The class and its base classes, as far as this project defines them."""
    return [base for base in cls.__mro__ if base.__module__.startswith(PACKAGES)]


def list_class_members(cls):
    """The public members of a class, including those that it inherits within this project."""
    names = set()
    for base in list_project_bases(cls):
        names.update(name for name in vars(base) if not name.startswith("_"))
    return sorted(names)


def is_assigned_to_self(node):
    """Return whether a syntax node is the target of an assignment such as ``self.name = value``."""
    return isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and ast.unparse(node.value) == "self"


@cache
def find_assigned_attributes(path):
    """The attributes that each class of a source file assigns to ``self``, by class name."""
    attributes = {}
    for statement in ast.parse(Path(path).read_bytes()).body:
        if isinstance(statement, ast.ClassDef):
            attributes[statement.name] = {node.attr for node in ast.walk(statement) if is_assigned_to_self(node)}
    return attributes


def list_instance_attributes(cls):
    """The public attributes that only the instances of a class have, according to its source."""
    names = set(getattr(cls, "__dataclass_fields__", ()))
    for base in list_project_bases(cls):
        attributes_by_class = find_assigned_attributes(inspect.getfile(base))
        names.update(attributes_by_class.get(base.__name__, ()))
    return sorted(name for name in names if not name.startswith("_") and not hasattr(cls, name))


def read_scripts(root):
    """The entry point of each command."""
    return tomllib.loads((root / "pyproject.toml").read_text())["project"]["scripts"]


def import_commands(root):
    """Import the module of each command and subcommand that builds its own parser, and return them by command."""
    modules = {}
    for script, entry_point in read_scripts(root).items():
        module_name, _, _ = entry_point.partition(":")
        modules[script] = import_module(module_name)
        for subcommand, submodule_name in getattr(modules[script], "COMMANDS", {}).items():
            modules[f"{script} {subcommand}"] = import_module(submodule_name)
    # This subcommand has its own parser too.
    modules["kafkaproto dump-log"] = import_module("kafkaproto.tools.inspect.dump_log")
    return modules


def walk_subcommands(command, parser):
    """Yield a command and its subcommands, each with its parser. argparse keeps those only in private members."""
    yield command, parser
    actions = [action for action in parser._actions if isinstance(action, argparse._SubParsersAction)]
    for action in actions:
        for name, subparser in action.choices.items():
            yield from walk_subcommands(f"{command} {name}", subparser)


def list_flags(root):
    """The options of each command and subcommand."""
    return {
        command: " ".join(parser._option_string_actions)
        for name, module in import_commands(root).items()
        for command, parser in walk_subcommands(name, module.build_parser())
    }


def list_http(root):
    """The parameters of each route, and the keys of each JSON object. The options of a mock are among the keys."""
    description = json.loads((root / "server/mockcontroller/control/openapi.json").read_text())
    routes = {}
    for path, methods in description["paths"].items():
        for method, operation in methods.items():
            parameters = [parameter["name"] for parameter in operation.get("parameters", ())]
            routes[f"{method} {path} {operation['operationId']}"] = " ".join(parameters)
    schemas = description["components"]["schemas"]
    return routes | {name: " ".join(schema["properties"]) for name, schema in schemas.items()}
