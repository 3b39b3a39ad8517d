"""``kafkaproto tap``: proxy between clients and a cluster, and print each request with its response."""

from __future__ import annotations

import argparse
import signal
import sys
import time
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from pathlib import Path
from typing import BinaryIO

from kafkaproto.captures.capture import CapturedConnection
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.protocol.addresses import Address
from kafkaproto.records.files import open_private
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import add_format
from kafkaproto.tools.connection_options import add_connection_options
from kafkaproto.tools.inspect.capture_text import OutdatedClients, exchange_line, exchange_object
from kafkaproto.tools.inspect.colours import print_lines, terminal_width
from kafkaproto.tools.inspect.command_input import TOOL, InputError, UsageError
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.runner import apply_connection_options, json_text, print_error

_EXAMPLES = """\
  kafkaproto tap --listen 127.0.0.1:19092 --to 127.0.0.1:9092
  kafkaproto tap --listen 127.0.0.1:19092 --to 127.0.0.1:9092 --save tap.pcap
  kafkaproto explain --file tap.pcap --open 17          what was number 17?

Clients connect to --listen. The tap replaces node addresses in responses by its own, so that clients
keep using it; each node gets the next free port. Stop it with Ctrl+C."""


def add_tap(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``tap``."""
    parser.epilog = _EXAMPLES
    parser.add_argument("--listen", required=True, metavar="HOST:PORT", help="where clients connect to; port 0: any")
    parser.add_argument("--to", required=True, metavar="HOST:PORT", help="a broker or controller of the cluster")
    add_connection_options(parser)
    parser.add_argument("--save", type=Path, metavar="FILE.pcap", help="save all traffic as a capture")
    add_format(parser, "an object per line, with the complete messages")
    add_show_secrets(parser)
    parser.set_defaults(command=_tap)


def _tap(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    import trio

    # Freeing one large block makes glibc reuse memory for large frames, instead of mapping new pages for each.
    bytes(16 * 2**20)
    listen, node = _address(arguments, "listen"), _address(arguments, "to")
    with _saving(arguments.save) as file:
        save = None if file is None else CaptureWriter(file)
        trio.run(_run, arguments, schemas, listen, node, save)
    return 0


def _saving(path: Path | None) -> AbstractContextManager[BinaryIO | None]:
    """The file to write. Passwords that are sent will be in it, so others may not read it."""
    if path is None:
        return nullcontext()
    try:
        return open(path, "wb", opener=open_private)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror}") from None


def _address(arguments: argparse.Namespace, option: str) -> Address:
    try:
        return Address.parse(getattr(arguments, option), remote=option == "to")
    except ValueError as error:
        raise UsageError(f"--{option}: {error}") from None


async def _run(
    arguments: argparse.Namespace, schemas: SchemaSet, listen: Address, node: Address, save: CaptureWriter | None
) -> None:
    import trio

    from kafkaproto.client import ClientConfig
    from kafkaproto.tools.inspect.proxy import Tap
    from kafkaproto.tools.inspect.tap_connector import connect_to_node, verify_node

    config = apply_connection_options(ClientConfig(), arguments)
    try:
        await verify_node(config, node)
    except OSError as error:
        raise InputError(str(error)) from None
    output = _Output(arguments, schemas)
    failure = None
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as nursery:
            tap = Tap(
                schemas,
                nursery,
                output.exchanged,
                lambda text: print_error(TOOL, text),
                save,
                connect=partial(connect_to_node, config),
            )
            try:
                address = await tap.listen(listen, node)
            except OSError as error:
                failure = error
            else:
                output.ready(address)
                await anext(aiter(signals))
            nursery.cancel_scope.cancel()
    if failure is not None:
        raise InputError(f"--listen {listen}: {failure.strerror or failure}")
    output.end()


class _Output:
    def __init__(self, arguments: argparse.Namespace, schemas: SchemaSet) -> None:
        self._is_json = arguments.format == "json"
        self._formatter = ExchangeFormatter(schemas, show_secrets=arguments.show_secrets)
        self._outdated = OutdatedClients(self._formatter)
        self._begin = time.time()

    def ready(self, door: Address) -> None:
        print(
            json_text({"event": "ready", "listen": str(door)}) if self._is_json else f"listening on {door}", flush=True
        )

    def exchanged(self, number: int, dialogue: CapturedConnection, exchange: Exchange) -> None:
        self._outdated.add(dialogue, exchange)
        if self._is_json:
            print(json_text(exchange_object(number, dialogue, exchange, self._formatter)))
        else:
            line = exchange_line(number, self._begin, dialogue, exchange, self._formatter, terminal_width())
            print_lines([line], in_pages=False)
        sys.stdout.flush()

    def end(self) -> None:
        for line in self._outdated.summary():
            print_error(TOOL, line)
        report_hidden(TOOL, self._formatter.hidden)
