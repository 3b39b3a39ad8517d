"""Runs a tool: client settings, one-line errors on stderr, and exit codes.

trio and the client are imported lazily, so that help and usage errors are fast.
"""

from __future__ import annotations

import argparse
import codecs
import io
import sys
from collections.abc import Awaitable, Callable
from contextlib import redirect_stdout, suppress
from typing import TYPE_CHECKING, Any, TextIO, cast

from kafkaproto.tools.arguments import FAILURE, one_line
from kafkaproto.tools.output_errors import exit_if_output_is_full, flush_output

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig

SUCCESS = 0
INTERRUPTED, NOBODY_READS = 130, 141
"""128 plus the number of SIGINT or SIGPIPE, as in shells."""


class ToolError(Exception):
    """A tool failed. The message is printed on stderr."""


def visible(text: str) -> str:
    """The text with control characters escaped."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else char.encode("unicode_escape").decode("ascii") for char in text)


def json_text(value: object, indent: int | None = None) -> str:
    """JSON, restricted to ASCII only if ``needs_json_escapes`` says so."""
    import json

    text = json.dumps(value, ensure_ascii=False, indent=indent)
    return json.dumps(value, indent=indent) if needs_json_escapes(text) else text


def needs_json_escapes(text: str) -> bool:
    """Whether JSON text must be restricted to ASCII on stdout.

    A terminal might obey unprintable characters. Readers of JSON expect UTF-8, and the escapes that Python writes for
    what another encoding lacks are not JSON.
    """
    if not text.replace("\n", "").isprintable():
        return True
    encoding = getattr(sys.stdout, "encoding", None) or "utf-8"
    return not text.isascii() and codecs.lookup(encoding).name != "utf-8"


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
        print("The option --config is deprecated; use --command-config.")
        path = old
    return ClientConfig() if path is None else read_config(path, tool)


def read_config(path: str, tool: str) -> ClientConfig:
    """The settings in a file. A warning names those that are not known. Raises ``ConfigError`` for mistakes."""
    from kafkaproto.client import ClientConfig

    config = ClientConfig.from_file(path)
    if config.unknown_settings:
        print_error(tool, f"warning: {path}: settings that have no effect: {', '.join(config.unknown_settings)}")
    print_config_warnings(config, path, tool)
    return config


def print_config_warnings(config: ClientConfig, path: str, tool: str) -> None:
    """Name the settings with which Kafka's Java client may behave differently."""
    for warning in config.warnings:
        print_error(tool, f"warning: {path}: {warning}")


def apply_connection_options(config: ClientConfig, arguments: argparse.Namespace) -> ClientConfig:
    """The config with ``--connect-to`` and ``--expect-cluster-id``, where they were given."""
    from dataclasses import replace

    if getattr(arguments, "connect_to", None):
        config = replace(config, connect_to=arguments.connect_to)
    if getattr(arguments, "expect_cluster_id", None) is not None:
        config = replace(config, expect_cluster_id=arguments.expect_cluster_id)
    return config


def client_arguments(arguments: argparse.Namespace, config: ClientConfig, tool: str) -> dict[str, Any]:
    """The admin client's arguments for the bootstrap options. Retries are reported on stderr."""
    from kafkaproto.client.router import report_retries

    return {
        "bootstrap_controllers": arguments.bootstrap_controller,
        "bootstrap_servers": arguments.bootstrap_server,
        "config": apply_connection_options(config, arguments),
        "on_retry": report_retries(lambda text: print_error(tool, text), config),
    }


class _Output(io.TextIOBase):
    """stdout for Kafka's tools. Escapes control characters and, like Java, ignores a closed pipe."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._stream.encoding

    def write(self, text: str) -> int:
        with suppress(BrokenPipeError):
            # ``print`` writes the end of a line separately. Tabs are kept, since they stand between columns.
            self._stream.write(text if text == "\n" else "\t".join(map(visible, text.split("\t"))))
        return len(text)

    def flush(self) -> None:
        # The finalizer flushes too, possibly after the stream was closed.
        if not self._stream.closed:
            with suppress(BrokenPipeError):
                self._stream.flush()


def _escape_unencodable_output() -> None:
    """Characters that the terminal can't show are escaped, as on stderr. They may come from a server or a file."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")


@exit_if_output_is_full()
def run_printing(command: Callable[[], int]) -> int:
    """Run one of our own programs. A closed pipe or an interrupt ends it with the shell's usual exit code."""
    _escape_unencodable_output()
    try:
        code = command()
        sys.stdout.flush()
    except KeyboardInterrupt:
        return INTERRUPTED
    except BaseExceptionGroup as group:
        # trio wraps an interrupt that arrives while several nodes are being asked.
        if group.subgroup(KeyboardInterrupt) is None:
            raise
        return INTERRUPTED
    except BrokenPipeError:
        flush_output()
        return NOBODY_READS
    return code


@exit_if_output_is_full()
def run_tool(tool: str, command: Callable[[], Awaitable[int]], *, changes_cluster: bool = False) -> int:
    """Run a tool to its end, and return its exit code.

    Errors of the tool and of the client are printed, and the exit code is then ``FAILURE``. If a command that
    ``changes_cluster`` is interrupted, it says whether its request was sent.
    """
    _escape_unencodable_output()
    sent_apis: list[str] = []
    code = INTERRUPTED
    try:
        code = _run_reporting_errors(tool, command, sent_apis)
    except* KeyboardInterrupt:
        if changes_cluster:
            print_error(tool, _describe_interruption(sent_apis))
    finally:
        flush_output()
    return code


def _run_reporting_errors(tool: str, command: Callable[[], Awaitable[int]], sent_apis: list[str]) -> int:
    import trio

    from kafkaproto.client import ClientError
    from kafkaproto.client.write_journal import record_writes

    try:
        with redirect_stdout(cast("TextIO", _Output(sys.stdout))), record_writes(sent_apis):
            return trio.run(command)
    except (ToolError, ClientError) as error:
        print_error(tool, str(error))
        return FAILURE


def _describe_interruption(sent_apis: list[str]) -> str:
    if not sent_apis:
        return "interrupted: the request was not sent, and nothing was changed"
    return (
        f"interrupted: the request was sent ({', '.join(sent_apis)}), so the change may have been made; "
        "it is safe to repeat the command"
    )
