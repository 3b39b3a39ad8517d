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
from kafkaproto.records.files import overwrite_private
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.connection_options import add_connection_options
from kafkaproto.tools.inspect.capture_text import OutdatedClients, exchange_line, exchange_object
from kafkaproto.tools.inspect.colours import print_lines, terminal_width
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.inspect.usage import TOOL, InputError, UsageError
from kafkaproto.tools.output_errors import find_first_error
from kafkaproto.tools.output_format import add_format
from kafkaproto.tools.runner import SUCCESS, apply_connection_options, json_text, print_error

_EXAMPLES = """\
  kafkaproto tap --listen 127.0.0.1:19092 --to 127.0.0.1:9092
  kafkaproto tap --listen 127.0.0.1:19092 --to 127.0.0.1:9092 --save tap.pcap
  kafkaproto explain --file tap.pcap --open 17          what was number 17?

Clients connect to --listen. The tap replaces node addresses in responses by its own, so that clients
keep using it; each node gets the next free port. Stop it with Ctrl+C."""

_LARGE_BLOCK_BYTES = 16 * 2**20


def add_tap(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``tap``."""
    parser.epilog = _EXAMPLES
    parser.add_argument("--listen", required=True, metavar="HOST:PORT", help="where clients connect to; port 0: any")
    parser.add_argument("--to", required=True, metavar="HOST:PORT", help="a broker or controller of the cluster")
    add_connection_options(parser)
    parser.add_argument(
        "--save", type=Path, metavar="FILE.pcap", help="save all traffic as a capture, which only its owner can read"
    )
    add_format(parser, json_is="an object per line, with the complete messages")
    add_show_secrets(parser)
    parser.set_defaults(command=_run_tap)


def _run_tap(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    import trio

    # Allocating and freeing one large block makes glibc reuse memory for large frames, instead of mapping new pages
    # for each frame.
    bytes(_LARGE_BLOCK_BYTES)

    listen_address = _parse_address("--listen", arguments.listen, remote=False)
    node_address = _parse_address("--to", arguments.to, remote=True)
    with _open_capture_file(arguments.save) as file:
        writer = None if file is None else CaptureWriter(file)
        try:
            trio.run(partial(_proxy_until_signal, arguments, schemas, listen_address, node_address, writer=writer))
        except ExceptionGroup as errors:
            # A failure of the output reaches every connection, so the group has copies of one error.
            raise find_first_error(errors) from None
    return SUCCESS


def _open_capture_file(path: Path | None) -> AbstractContextManager[BinaryIO | None]:
    """Open the file of ``--save``, if given. Only its owner may read it, since the traffic may include passwords."""
    if path is None:
        return nullcontext()
    try:
        return open(path, "wb", opener=overwrite_private)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror}") from None


def _parse_address(option: str, text: str, *, remote: bool) -> Address:
    try:
        return Address.parse(text, remote=remote)
    except ValueError as error:
        raise UsageError(f"{option}: {error}") from None


async def _proxy_until_signal(
    arguments: argparse.Namespace,
    schemas: SchemaSet,
    listen_address: Address,
    node_address: Address,
    *,
    writer: CaptureWriter | None,
) -> None:
    """Run the proxy until SIGTERM or SIGINT arrives. Raises ``InputError`` if it cannot start."""
    import trio

    from kafkaproto.client import ClientConfig
    from kafkaproto.tools.inspect.proxy import Tap
    from kafkaproto.tools.inspect.tap_connector import connect_to_node, verify_node

    config = apply_connection_options(ClientConfig(), arguments)
    try:
        await verify_node(config, node_address)
    except OSError as error:
        raise InputError(str(error)) from None

    printer = _TrafficPrinter(arguments, schemas)
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as nursery:
            tap = Tap(
                schemas,
                nursery,
                exchanged=printer.print_exchange,
                note=partial(print_error, TOOL),
                save=writer,
                connect=partial(connect_to_node, config),
            )
            try:
                bound_address = await tap.listen(listen_address, node_address)
            except OSError as error:
                raise InputError(f"--listen {listen_address}: {error.strerror or error}") from None
            printer.print_ready(bound_address)
            await anext(aiter(signals))
            nursery.cancel_scope.cancel()

    printer.print_summary()


class _TrafficPrinter:
    """Prints the events of the proxy as text or JSON, as soon as they occur."""

    def __init__(self, arguments: argparse.Namespace, schemas: SchemaSet) -> None:
        self._is_json = arguments.format == "json"
        self._formatter = ExchangeFormatter(
            schemas, show_secrets=arguments.show_secrets, note=partial(print_error, TOOL)
        )
        self._outdated = OutdatedClients(self._formatter)
        self._start_time = time.time()

    def print_ready(self, address: Address) -> None:
        if self._is_json:
            print(json_text({"event": "ready", "listen": str(address)}), flush=True)
        else:
            print(f"listening on {address}", flush=True)

    def print_exchange(self, number: int, connection: CapturedConnection, exchange: Exchange) -> None:
        """Print an exchange, and count it for `print_summary` if its API version was removed."""
        self._outdated.add(connection, exchange)
        if self._is_json:
            print(json_text(exchange_object(number, connection, exchange, self._formatter)))
        else:
            line = exchange_line(
                number,
                begin=self._start_time,
                connection=connection,
                exchange=exchange,
                formatter=self._formatter,
                width=terminal_width(),
            )
            print_lines([line], in_pages=False)
        sys.stdout.flush()

    def print_summary(self) -> None:
        """Report the outdated clients and the number of hidden values on stderr."""
        for line in self._outdated.summary():
            print_error(TOOL, line)
        report_hidden(TOOL, self._formatter.hidden)
