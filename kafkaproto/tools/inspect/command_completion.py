"""``kafkaproto completion``: shell completion scripts for all commands of this project.

They are generated from the argument parsers and are static, so they add no startup time.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from importlib import import_module

from kafkaproto.sets import SchemaSet
from kafkaproto.tools.runner import SUCCESS

_KAFKAS_TOOLS = "kafkaproto.tools.kafka."
"""The package of the programs that are also subcommands of ``kafkaproto``."""


def add_completion(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    parser.add_argument("shell", choices=("bash", "zsh", "fish"))
    parser.set_defaults(command=_print_scripts)


def _print_scripts(arguments: argparse.Namespace, _: SchemaSet) -> int:
    from importlib.metadata import distribution

    from shtab import complete

    from kafkaproto.tools.inspect import dump_log

    modules = {
        script.name: import_module(script.module)
        for script in distribution("kafkaproto").entry_points.select(group="console_scripts")
    }
    parsers: dict[str, argparse.ArgumentParser] = {name: module.build_parser() for name, module in modules.items()}
    for name, module in modules.items():
        commands = getattr(module, "COMMANDS", {})
        _add(parsers[name], {command: import_module(path).build_parser() for command, path in commands.items()})
    kafkas = {name: parser for name, parser in parsers.items() if modules[name].__name__.startswith(_KAFKAS_TOOLS)}
    _add(parsers["kafkaproto"], {"dump-log": dump_log.build_parser(), **kafkas})
    for parser in parsers.values():
        _mark_files(parser)
        print(complete(parser, arguments.shell))
    return SUCCESS


def _add(parser: argparse.ArgumentParser, commands: Mapping[str, argparse.ArgumentParser]) -> None:
    """Add the subcommands that parse their own arguments, which the main parser does not know."""
    known = [action for action in parser._actions if isinstance(action, argparse._SubParsersAction)]  # noqa: SLF001
    action = known[0] if known else parser.add_subparsers()
    for name, command in commands.items():
        if name not in action.choices:
            action.add_parser(name, help=(command.description or "").partition("\n")[0])
        action.choices[name] = command


def _mark_files(parser: argparse.ArgumentParser) -> None:
    """Tell shtab which options take the name of a file or directory."""
    for action in parser._actions:  # noqa: SLF001
        if isinstance(action, argparse._SubParsersAction):  # noqa: SLF001
            for command in action.choices.values():
                _mark_files(command)
        elif str(action.metavar).startswith(("FILE", "PATH", "DIR")):
            action.complete = "file"  # type: ignore[attr-defined]
