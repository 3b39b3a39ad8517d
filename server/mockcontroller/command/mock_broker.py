"""``mock-broker``: a mock broker as a process.

It prints exactly one line on stdout, when it is ready. Everything else goes to stderr. These are its exit codes:

* 0 after SIGTERM or SIGINT, if the controlled shutdown completed or the broker was no longer registered.
* 1 if registration failed or the controlled shutdown timed out.
* 2 for invalid options.

Exit codes 1 and 2 come with a one-line reason. A property value may be a secret, so the reason quotes only addresses,
directories and ids.
"""

from __future__ import annotations

import argparse
import os
import signal
from collections.abc import AsyncIterator, Sequence
from typing import TYPE_CHECKING, NoReturn

from kafkaproto.protocol.releases import RELEASES
from kafkaproto.schema.directories import BUNDLED_RELEASE
from kafkaproto.tools.arguments import OneLineParser
from kafkaproto.tools.connection_options import add_connection_options
from mockcontroller.logs import stdio
from mockcontroller.options.table import DEFAULT_RELEASE

if TYPE_CHECKING:
    from mockcontroller.mock_broker.lifecycle import MockBroker, ReadyInfo
    from mockcontroller.mock_broker.settings import BrokerSettings

PROGRAM = "mock-broker"
EXIT_FAILED = 1

_INT32_MAX = 2**31 - 1
_HIGHEST_REGISTRATION_VERSION = 6

_COMMAND_OPTIONS = frozenset(
    {"shutdown_timeout", "log_format", "log_level", "command_config", "connect_to", "expect_cluster_id"}
)
"""The options that this module handles itself. All other options are arguments of ``BrokerSettings.of``."""

_DESCRIPTION = """\
Simulates a KRaft broker for mock or real controllers: it registers, is unfenced, sends heartbeats,
and performs a controlled shutdown on SIGTERM or SIGINT. It has no
partitions and reads no metadata, and nothing listens at the addresses that it registers.

When it is unfenced, one line of JSON is printed on stdout, and nothing else ever is:
  {"event": "ready", "state": "unfenced", "broker_id": 1, "broker_epoch": 5, "cluster_id": "...",
   "registration_version": 4, "static_configs": null}
With --stay-fenced it is printed at the first heartbeat response, and "state" is "registered".
The log goes to stderr. Exit codes: 0 after a controlled shutdown, or if it was no longer registered;
1 if registration failed or the shutdown timed out; 2 for invalid options.
"""

_EPILOG = f"""\
examples:
  mock-broker --bootstrap-controller 127.0.0.1:9093 --id 1
      a broker of {DEFAULT_RELEASE} that any client of the mock sees
  mock-broker -C 127.0.0.1:9093 --config server.properties
      id, listener names, rack, directories and static configs of a real broker's file
  mock-broker -C 127.0.0.1:9093 --config server.properties --override log.segment.bytes=1000
      the same with one config changed, to see what is checked
  mock-broker -C 127.0.0.1:9093 --id 2 --max-version 4
      as the brokers of Kafka 4.4.0 register: without static configs

static configs:
  From BrokerRegistration version 6 on, a broker reports the effective value of each config, so that a
  controller can check them against a metadata.version. Sensitive configs are reported without values,
  and undefined ones not at all. The definitions are those of {BUNDLED_RELEASE}, whatever --release is, and those
  of --config-constraints. Kafka 4.4.0 and earlier, and mock-controller without --static-configs,
  negotiate version 4 or lower, which has no static configs.

cordoned log directories (KIP-1066):
  cordoned.log.dirs, in --config or --override, names entries of log.dirs, or * for all. Heartbeats report
  their ids, even an empty list, from metadata.version 30 (4.3-IV0) on in releases that support them.
  BrokerRegistration reports them from version 5 on.

broker lifecycle:
  A broker registers fenced, is unfenced once it has caught up, and is fenced 9 s after its last heartbeat.
  A restart gets a new broker epoch once the previous session has expired, from 4.0 even after a controlled
  shutdown: the controller responds with DUPLICATE_BROKER_REGISTRATION for up to 9 s, and the broker retries
  for 60 s. Like a real one, a broker that is unregistered while it runs gets STALE_BROKER_EPOCH and does
  not register again.
"""


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser. Options that ``--config`` can supply have no default."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, epilog=_EPILOG, allow_abbrev=False)
    parser.add_argument(
        "--bootstrap-controller",
        "-C",
        metavar="HOST:PORT,...",
        help="bootstrap controllers; default: those in --config, if they are on loopback and "
        "identify themselves as mock-controller",
    )
    parser.add_argument(
        "--id",
        metavar="ID",
        dest="broker_id",
        type=_parse_non_negative_int32,
        help="broker id; default: node.id of --config",
    )
    parser.add_argument(
        "--config",
        metavar="FILE",
        help="a broker's server.properties; formatted log.dirs supply the cluster id and directory ids; default: none",
    )
    parser.add_argument(
        "--override",
        metavar="NAME=VALUE",
        action="append",
        default=[],
        help="override a property of --config; may be repeated",
    )
    parser.add_argument(
        "--command-config",
        "-c",
        metavar="FILE",
        help="client properties, as for Kafka's tools, for controllers with TLS or SASL",
    )
    add_connection_options(parser)
    _add_registration_options(parser)
    _add_process_options(parser)
    return parser


def _add_registration_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--listener",
        metavar="[NAME://]HOST:PORT",
        action="append",
        default=[],
        help="listener to register, named PLAINTEXT by default; may be repeated; default: "
        "PLAINTEXT://127.0.0.1:9092, or with --config the file's listeners at 127.0.0.1:1, "
        "so that no client reaches a production broker",
    )
    parser.add_argument(
        "--cluster-id",
        metavar="TEXT",
        help="id of the cluster; default: from log.dirs, or from the controllers, which report it "
        "from metadata.version 15 (3.7-IV0) on",
    )
    parser.add_argument(
        "--release",
        metavar="RELEASE",
        default=DEFAULT_RELEASE,
        help=f"release whose feature ranges it registers, and whose heartbeats it sends: 4.0 to {RELEASES[-1]}; "
        "default: %(default)s",
    )
    parser.add_argument(
        "--max-version",
        metavar="N",
        type=_parse_non_negative_int32,
        default=_HIGHEST_REGISTRATION_VERSION,
        help="highest version of BrokerRegistration, 0 to 6; default: %(default)s, or the highest "
        "that the controller has",
    )
    parser.add_argument(
        "--config-constraints",
        metavar="FILE",
        help="also report the configs that this constraints file defines; its rules are not checked; "
        "default: Kafka's own configs",
    )
    parser.add_argument("--stay-fenced", action="store_true", help="never ask to be unfenced")


def _add_process_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--shutdown-timeout",
        metavar="SECONDS",
        type=_parse_seconds,
        default=10.0,
        help="how long to wait for a controlled shutdown; a second signal exits at once; default: %(default)g",
    )
    parser.add_argument("--log-format", choices=("text", "json"), default="text", help="default: %(default)s")
    parser.add_argument(
        "--log-level", choices=("debug", "info", "warning", "error"), default="info", help="default: %(default)s"
    )


def _parse_non_negative_int32(text: str) -> int:
    is_decimal = text.isascii() and text.isdigit()
    if not is_decimal or int(text) > _INT32_MAX:
        raise argparse.ArgumentTypeError(f"expected a non-negative integer, got {text!r}")
    return int(text)


def _parse_seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = float("nan")
    # NaN fails every comparison, so this also rejects text that is not a number.
    if not 0 <= seconds < float("inf"):
        raise argparse.ArgumentTypeError(f"expected a number of seconds, got {text!r}")
    return seconds


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and invalid options.
    """
    import logging

    stdio.open_missing()
    if argv is None:
        # Nothing else runs in this process. Until the event loop handles signals, there is nothing to shut down.
        for signal_number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(signal_number, _exit_immediately)

    parser = build_parser()
    options = parser.parse_args(argv)

    import trio

    from mockcontroller.logs import formatters

    # The log is set up first, since reading the settings may log a warning.
    formatters.configure(options.log_format, level=getattr(logging, options.log_level.upper()))
    settings = _build_settings(parser, options)
    try:
        return trio.run(_run, settings, options.shutdown_timeout)
    except Exception:
        logging.getLogger("mockcontroller.broker").exception("the mock broker failed")
        return EXIT_FAILED


def _build_settings(parser: argparse.ArgumentParser, options: argparse.Namespace) -> BrokerSettings:
    from kafkaproto.client import ClientConfig, ClientError
    from kafkaproto.tools.runner import apply_connection_options, read_config
    from mockcontroller.mock_broker.settings import BrokerSettings

    broker_options = {name: value for name, value in vars(options).items() if name not in _COMMAND_OPTIONS}
    try:
        client = ClientConfig() if options.command_config is None else read_config(options.command_config, PROGRAM)
        return BrokerSettings.of(**broker_options, client=apply_connection_options(client, options))
    except (ValueError, ClientError) as error:
        parser.error(str(error))


async def _run(settings: BrokerSettings, shutdown_timeout_s: float) -> int:
    """Run the broker until it shuts down or fails to register, and return the exit code."""
    import logging

    import trio

    from kafkaproto.tools.runner import print_error
    from mockcontroller.mock_broker.lifecycle import MockBroker, RegistrationError, ShutdownResult
    from mockcontroller.mock_broker.mock_check import NotAMockError

    broker = MockBroker(settings, on_ready=_print_ready)
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(_stop_on_signal, signals, broker, shutdown_timeout_s)
            try:
                outcome: ShutdownResult | Exception = await broker.run()
            except (RegistrationError, NotAMockError) as error:
                outcome = error
            nursery.cancel_scope.cancel()

    if isinstance(outcome, Exception):
        print_error(PROGRAM, str(outcome))
        return EXIT_FAILED
    logging.getLogger("mockcontroller.broker").info("stopped: %s", outcome.value)
    timed_out = outcome is ShutdownResult.NOT_LET_GO
    return EXIT_FAILED if timed_out else 0


async def _stop_on_signal(signals: AsyncIterator[int], broker: MockBroker, timeout_s: float) -> None:
    # The first signal begins a shutdown, and the second one ends it at once.
    async for _ in signals:
        broker.stop(timeout_s)
        timeout_s = 0


def _print_ready(ready: ReadyInfo) -> None:
    import json
    from dataclasses import asdict

    stdio.print_line(json.dumps({"event": "ready", **asdict(ready)}))


def _exit_immediately(*_: object) -> NoReturn:
    os._exit(0)
