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

from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.output_errors import exit_if_output_is_full, flush_output
from kafkaproto.tools.output_format import one_line

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig

SUCCESS = 0

INTERRUPTED = 130
"""The exit code after an interrupt: 128 plus the number of SIGINT, as in shells."""

NOBODY_READS = 141
"""The exit code if the output pipe is closed: 128 plus the number of SIGPIPE, as in shells."""


class ToolError(Exception):
    """A tool failed. The message is printed on stderr."""


def visible(text: str) -> str:
    """Return the text with its unprintable characters escaped."""
    if text.isprintable():
        return text

    pieces = []
    for char in text:
        if char.isprintable():
            pieces.append(char)
        else:
            pieces.append(char.encode("unicode_escape").decode("ascii"))
    return "".join(pieces)


def json_text(value: object, indent: int | None = None) -> str:
    """Return the value as JSON text, which is restricted to ASCII only if ``needs_json_escapes`` requires that."""
    import json

    text = json.dumps(value, ensure_ascii=False, indent=indent)
    if needs_json_escapes(text):
        return json.dumps(value, indent=indent)
    return text


def needs_json_escapes(text: str) -> bool:
    """Return whether JSON text must be restricted to ASCII on stdout.

    A terminal might interpret unprintable characters as commands. JSON parsers expect UTF-8, and if stdout has another
    encoding, the escapes that Python writes for unencodable characters are not valid JSON.
    """
    if not text.replace("\n", "").isprintable():
        return True
    encoding = getattr(sys.stdout, "encoding", None) or "utf-8"
    return not text.isascii() and codecs.lookup(encoding).name != "utf-8"


def print_error(tool: str, text: str) -> None:
    """Print the text on stderr as one line, prefixed with the tool's name."""
    print(f"{tool}: {one_line(text)}", file=sys.stderr)


def load_config(arguments: argparse.Namespace, tool: str) -> ClientConfig:
    """Return the client settings from ``--command-config``, or from ``--config`` if the tool has that old name.

    Prints a warning that names unknown settings. Raises ``ToolError`` if both options are given, and ``ConfigError``
    if the file is invalid.
    """
    from kafkaproto.client import ClientConfig

    path: str | None = arguments.command_config
    deprecated_path: str | None = getattr(arguments, "config", None)
    if deprecated_path is not None:
        if path is not None:
            raise ToolError("--config and --command-config are two names of one option; give only the second")
        # Kafka's tools print this warning on stdout too.
        print("The option --config is deprecated; use --command-config.")
        path = deprecated_path
    return ClientConfig() if path is None else read_config(path, tool)


def read_config(path: str, tool: str, *, warn: Callable[[str, str], None] = print_error) -> ClientConfig:
    """Read client settings from a file, and warn about unused ones. Raises ``ConfigError`` if it is invalid."""
    from kafkaproto.client import ClientConfig
    from kafkaproto.client.librdkafka_names import add_java_names

    config = ClientConfig.from_file(path)
    if names := config.unknown_settings + config.unused_settings:
        warn(tool, add_java_names(f"warning: {path}: settings that have no effect: {', '.join(names)}", names))
    print_config_warnings(config, path, tool, warn=warn)
    return config


def print_config_warnings(
    config: ClientConfig, path: str, tool: str, *, warn: Callable[[str, str], None] = print_error
) -> None:
    """Warn about the settings with which Kafka's Java client may behave differently."""
    for warning in config.warnings:
        warn(tool, f"warning: {path}: {warning}")


def apply_connection_options(config: ClientConfig, arguments: argparse.Namespace) -> ClientConfig:
    """Return the config with the values of ``--connect-to`` and ``--expect-cluster-id``, if they were given."""
    from dataclasses import replace

    if getattr(arguments, "connect_to", None):
        config = replace(config, connect_to=arguments.connect_to)
    if getattr(arguments, "expect_cluster_id", None) is not None:
        config = replace(config, expect_cluster_id=arguments.expect_cluster_id)
    return config


def client_arguments(arguments: argparse.Namespace, config: ClientConfig, tool: str) -> dict[str, Any]:
    """Return the keyword arguments of an admin client for the bootstrap options. It reports retries on stderr."""
    from kafkaproto.client.router import report_retries

    return {
        "bootstrap_controllers": arguments.bootstrap_controller,
        "bootstrap_servers": arguments.bootstrap_server,
        "config": apply_connection_options(config, arguments),
        "on_retry": report_retries(lambda text: print_error(tool, text), config),
    }


class _ToolOutput(io.TextIOBase):
    """Wraps stdout for Kafka's tools: escapes control characters and, like Java, ignores a closed pipe."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._stream.encoding

    def write(self, text: str) -> int:
        # ``print`` writes the end of a line separately. Tabs are kept, since they separate columns.
        escaped = text
        if text != "\n":
            escaped = "\t".join(map(visible, text.split("\t")))
        with suppress(BrokenPipeError):
            self._stream.write(escaped)
        return len(text)

    def flush(self) -> None:
        with suppress(BrokenPipeError):
            self._stream.flush()

    def close(self) -> None:
        """Do nothing, since `run_tool` flushes. From Python 3.13 on, the finalizer would print this call's error."""


def _escape_unencodable_output() -> None:
    """Make stdout escape the characters that it cannot encode, as stderr does. A server or a file may supply any."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")


@exit_if_output_is_full()
def run_printing(command: Callable[[], int]) -> int:
    """Run a synchronous command, and return its exit code.

    An interrupt or a closed pipe ends the command with the exit code that a shell would report for the signal.
    """
    _escape_unencodable_output()
    try:
        exit_code = command()
        sys.stdout.flush()
    except KeyboardInterrupt:
        return INTERRUPTED
    except BaseExceptionGroup as group:
        # trio wraps an interrupt that arrives during concurrent requests to several nodes.
        if group.subgroup(KeyboardInterrupt) is None:
            raise
        return INTERRUPTED
    except BrokenPipeError:
        flush_output()
        return NOBODY_READS
    return exit_code


@exit_if_output_is_full()
def run_tool(tool: str, command: Callable[[], Awaitable[int]], *, changes_cluster: bool = False) -> int:
    """Run an asynchronous command, and return its exit code.

    Errors of the tool and of the client are printed, and the exit code is then ``FAILURE``. If a command that
    ``changes_cluster`` is interrupted, a message says whether its request was sent.
    """
    _escape_unencodable_output()
    sent_apis: list[str] = []
    exit_code = INTERRUPTED
    try:
        exit_code = _run_reporting_errors(tool, command, sent_apis)
    except* KeyboardInterrupt:
        if changes_cluster:
            print_error(tool, _describe_interruption(sent_apis))
    finally:
        flush_output()
    return exit_code


def _run_reporting_errors(tool: str, command: Callable[[], Awaitable[int]], sent_apis: list[str]) -> int:
    """Run the command under trio. The API name of each write request that it sends is appended to ``sent_apis``."""
    import trio

    from kafkaproto.client import ClientError
    from kafkaproto.client.write_journal import record_writes

    try:
        with redirect_stdout(cast("TextIO", _ToolOutput(sys.stdout))), record_writes(sent_apis):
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
