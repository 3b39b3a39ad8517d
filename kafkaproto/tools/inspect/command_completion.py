"""``kafkaproto completion``: shell completion scripts for all commands of this project.

The scripts are generated from the argument parsers and are static, so they add no startup time.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from importlib import import_module

from kafkaproto.sets import SchemaSet
from kafkaproto.tools.runner import SUCCESS

_KAFKA_TOOLS_PACKAGE = "kafkaproto.tools.kafka."
"""The package of the programs that are also subcommands of ``kafkaproto``."""


def add_completion(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``completion``."""
    parser.add_argument("shell", choices=("bash", "zsh", "fish"))
    parser.set_defaults(command=_print_scripts)


def _print_scripts(arguments: argparse.Namespace, _: SchemaSet) -> int:
    from shtab import complete

    for parser in build_parsers().values():
        _mark_path_options(parser)
        print(complete(parser, arguments.shell))
    return SUCCESS


def build_parsers() -> dict[str, argparse.ArgumentParser]:
    """Return the parser of each installed program by its name, with all of its subcommands."""
    from importlib.metadata import distribution

    from kafkaproto.tools.inspect import dump_log

    scripts = distribution("kafkaproto").entry_points.select(group="console_scripts")
    modules = {script.name: import_module(script.module) for script in scripts}
    parsers: dict[str, argparse.ArgumentParser] = {name: module.build_parser() for name, module in modules.items()}

    kafkaproto_commands = {"dump-log": dump_log.build_parser()}
    for name, module in modules.items():
        # A program may list in COMMANDS the modules of the subcommands that it loads on demand.
        command_modules = getattr(module, "COMMANDS", {})
        commands = {command: import_module(path).build_parser() for command, path in command_modules.items()}
        _add_subcommands(parsers[name], commands)
        if module.__name__.startswith(_KAFKA_TOOLS_PACKAGE):
            kafkaproto_commands[name] = parsers[name]
    _add_subcommands(parsers["kafkaproto"], kafkaproto_commands)
    return parsers


def _add_subcommands(parser: argparse.ArgumentParser, commands: Mapping[str, argparse.ArgumentParser]) -> None:
    """Add the subcommands that parse their own arguments, and whose options the main parser therefore lacks."""
    if not commands:
        return
    subparsers = find_subparsers(parser) or parser.add_subparsers()
    for name, command in commands.items():
        if name not in subparsers.choices:
            summary, _, _ = (command.description or "").partition("\n")
            subparsers.add_parser(name, help=summary)
        subparsers.choices[name] = command


def find_subparsers(parser: argparse.ArgumentParser) -> argparse._SubParsersAction[argparse.ArgumentParser] | None:
    """Return the action that holds the parser's subcommands, if it has any."""
    for action in parser._actions:  # noqa: SLF001
        if isinstance(action, argparse._SubParsersAction):  # noqa: SLF001
            return action
    return None


def _mark_path_options(parser: argparse.ArgumentParser) -> None:
    """Mark the options that take a file or directory, so that shtab completes paths for them."""
    for action in parser._actions:  # noqa: SLF001
        if isinstance(action, argparse._SubParsersAction):  # noqa: SLF001
            for command in action.choices.values():
                _mark_path_options(command)
        elif str(action.metavar).startswith(("FILE", "PATH", "DIR")):
            action.complete = "file"  # type: ignore[attr-defined]
