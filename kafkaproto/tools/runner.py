"""What all tools need to run: a client, errors on stderr, and exit codes.

An error is one line on stderr, whatever a server put into it. trio and the client are imported only when a command
runs, so that help and wrong arguments are answered at once.
"""

from __future__ import annotations

import argparse
import io
import sys
from collections.abc import Awaitable, Callable
from contextlib import redirect_stdout, suppress
from typing import TYPE_CHECKING, Any, TextIO, cast

from kafkaproto.tools.arguments import FAILURE, flush_output

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig

SUCCESS = 0
INTERRUPTED, NOBODY_READS = 130, 141
"""128 plus the number of SIGINT or SIGPIPE, as in shells."""


class ToolError(Exception):
    """A tool can't do what it was asked to do. The text is the line for stderr."""


def one_line(text: str) -> str:
    """The text without line breaks, and without anything that a terminal would obey. It may come from a server."""
    return " ".join("".join(char if char.isprintable() else " " for char in text).split())


def visible(text: str) -> str:
    """The text, with escapes such as ``\\x1b`` in place of what a terminal would obey."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else char.encode("unicode_escape").decode("ascii") for char in text)


def json_text(value: object, indent: int | None = None) -> str:
    """JSON for people and programs. It is limited to ASCII only if a terminal would obey something in it."""
    import json

    text = json.dumps(value, ensure_ascii=False, indent=indent)
    return text if text.replace("\n", "").isprintable() else json.dumps(value, indent=indent)


def print_error(tool: str, text: str) -> None:
    print(f"{tool}: {one_line(text)}", file=sys.stderr)


def load_config(arguments: argparse.Namespace, tool: str) -> ClientConfig:
    """The settings in the file of ``--command-config``, or of its old name ``--config`` if the tool has that.

    A warning names the settings that are not known. Raises ``ToolError`` if both options are given, and ``ConfigError``
    for mistakes in the file.
    """
    from kafkaproto.client import ClientConfig

    path: str | None = arguments.command_config
    old: str | None = getattr(arguments, "config", None)
    if old is not None:
        if path is not None:
            raise ToolError("--config and --command-config are two names of one option; give only the second")
        # On stdout, as Kafka's tools have it.
        print("The option --config is deprecated and will go away; its new name is --command-config.")
        path = old
    return ClientConfig() if path is None else read_config(path, tool)


def read_config(path: str, tool: str) -> ClientConfig:
    """The settings in a file. A warning names those that are not known. Raises ``ConfigError`` for mistakes."""
    from kafkaproto.client import ClientConfig

    config = ClientConfig.from_file(path)
    if config.unknown_settings:
        print_error(tool, f"warning: {path}: settings that have no effect: {', '.join(config.unknown_settings)}")
    return config


def client_arguments(arguments: argparse.Namespace, config: ClientConfig, tool: str) -> dict[str, Any]:
    """The arguments of the client that the bootstrap options ask for. If it has to wait, it says on stderr why."""
    from kafkaproto.client.cluster import report_retries

    return {
        "bootstrap_controllers": arguments.bootstrap_controller,
        "bootstrap_servers": arguments.bootstrap_server,
        "config": config,
        "on_retry": report_retries(lambda text: print_error(tool, text), config),
    }


class _Output(io.TextIOBase):
    """stdout for Kafka's tools, which print lines.

    What a terminal would obey is escaped, since it may come from a server. If the reader goes away, as ``head`` does,
    the tool still does all its work, and the exit code is the same. Java's programs behave like this.
    """

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def write(self, text: str) -> int:
        with suppress(BrokenPipeError):
            # ``print`` writes the end of a line separately. Tabs are kept, since they stand between columns.
            self._stream.write(text if text == "\n" else "\t".join(map(visible, text.split("\t"))))
        return len(text)


def run_printing(command: Callable[[], int]) -> int:
    """Run a program that is not one of Kafka's, and return its exit code.

    If its reader goes away, or the user interrupts it, it ends at once, with the exit code that shells have for this.
    """
    try:
        code = command()
        sys.stdout.flush()
    except KeyboardInterrupt:
        return INTERRUPTED
    except BrokenPipeError:
        flush_output()
        return NOBODY_READS
    return code


def run_tool(tool: str, command: Callable[[], Awaitable[int]]) -> int:
    """Run a tool to its end, and return its exit code.

    Errors of the tool and of the client are printed, and the exit code is then ``FAILURE``.
    """
    import trio

    from kafkaproto.client import ClientError

    if isinstance(sys.stdout, io.TextIOWrapper):
        # Characters that the terminal can't show are escaped, as on stderr. They may come from a server.
        sys.stdout.reconfigure(errors="backslashreplace")
    try:
        with redirect_stdout(cast("TextIO", _Output(sys.stdout))):
            code = trio.run(command)
    except (ToolError, ClientError) as error:
        print_error(tool, str(error))
        return FAILURE
    except KeyboardInterrupt:
        return INTERRUPTED
    finally:
        flush_output()
    return code
