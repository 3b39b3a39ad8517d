"""``real-kafka``: real Kafka's nodes and tools from the command line, without an installation of Kafka.

A node joins the quorum that a controller's address leads to, a mock's or another.  It prints exactly one line on
stdout, when it is ready.  A tool has the streams and the exit code of Kafka's own.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import threading
from collections.abc import Sequence
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import OneLineParser
from kafkaproto.tools.connection_options import add_expect_cluster_id
from mockcontroller.logs.stdio import print_line

if TYPE_CHECKING:
    from mockcontroller.real_kafka.quorum_member import JoiningNode

PROGRAM = "real-kafka"
EXIT_FAILED = 1
NODES = ("broker", "controller")

_LEFT_OUT = re.compile(
    r".*\.class(\.name)?|(kafka\.)?metrics?\.reporters|security\.providers|remote\.log\.storage\.system\.enable"
)
"""Properties of a real node's file that are dropped because they load classes.

They may be missing here, or work on what belongs to the real cluster, as those of a remote storage do.  An authorizer
would deny everything to the clients here, since the listener knows no users.
"""

_DESCRIPTION = """\
Runs a real broker, a real controller or one of Kafka's own tools, of the release that is named.
Its jars are fetched once by Maven and kept. Java 17 or later is needed.

  real-kafka 4.4.0 broker --bootstrap-controller 127.0.0.1:9093
  real-kafka 4.4.0 kafka-cluster list-endpoints --bootstrap-controller 127.0.0.1:9093

A node joins the quorum of that controller, mock or real, and listens on 127.0.0.1. When a broker is
unfenced, or a controller registered, one line of JSON is printed on stdout, and nothing else ever is:
  {"event": "ready", "role": "broker", "node_id": 1, "bootstrap_server": "127.0.0.1:40123", "log": "..."}
It ends on SIGTERM or SIGINT. Exit codes: 0 ended by a signal; 1 it could not start, or ended by itself;
2 invalid options.
"""


def build_parser() -> argparse.ArgumentParser:
    """The options of a node."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    parser.add_argument("version", metavar="VERSION", help="a release of Kafka, from 3.7.0 on")
    parser.add_argument("role", metavar="broker|controller|TOOL",
                        help="what to run; everything after the name of a tool is for the tool")  # fmt: skip
    parser.add_argument("--bootstrap-controller", "-C", metavar="HOST:PORT,...", help="controllers to join")
    add_expect_cluster_id(parser)
    parser.add_argument("--node-id", metavar="ID", type=int, default=None,
                        help="default: that of --data-dir or --config, else 1 for a broker and 3001 for a "
                        "controller")  # fmt: skip
    parser.add_argument("--port", metavar="PORT", type=int, default=0, help="port to listen on; default: any free one")
    parser.add_argument("--data-dir", metavar="DIR", type=Path, action="append", default=[],
                        help="keep the data there and reuse it, such as a copy of a broker's directory; "
                        "once for each directory of a broker that has several; default: a new one, removed at "
                        "the end")  # fmt: skip
    parser.add_argument("--config", metavar="FILE", type=Path,
                        help="a server.properties; its roles, listeners, quorum and log.dirs are replaced, the "
                        "directories that it names are never opened, and its classes are not loaded")  # fmt: skip
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code. Raises SystemExit for --help and invalid options."""
    from kafkaproto.tools.runner import print_error
    from mockcontroller.real_kafka.errors import KafkaUnavailable
    from mockcontroller.real_kafka.main_classes import main_class
    from mockcontroller.real_kafka.process import NodeFailedError
    from mockcontroller.real_kafka.tools import KafkaTools

    words = list(sys.argv[1:] if argv is None else argv)
    parser = build_parser()
    try:
        if len(words) > 1 and words[1] not in NODES and not words[0].startswith("-") and not words[1].startswith("-"):
            tool = main_class(words[1], words[0])
            command = KafkaTools(words[0]).command(tool, *words[2:])
            sys.stdout.flush()
            if sys.platform == "win32":
                # There execv exits at once with 0, and loses the tool's exit code.
                return subprocess.call(command)
            os.execv(command[0], command)
        node = _node(parser, parser.parse_args(words))
        return _run(node)
    except (NodeFailedError, KafkaUnavailable, OSError, EOFError) as error:
        print_error(PROGRAM, str(error))
        return EXIT_FAILED
    except ValueError as error:
        parser.error(str(error))


def _node(parser: argparse.ArgumentParser, options: argparse.Namespace) -> JoiningNode:
    from kafkaproto.config import ServerProperties
    from kafkaproto.config.providers import ResolvedProperties
    from kafkaproto.config.static import read_properties
    from kafkaproto.records.state_files import META_PROPERTIES_FILE, read_meta_properties
    from mockcontroller.real_kafka.distribution import parse_version
    from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum

    parse_version(options.version)
    if options.role not in NODES:
        parser.error(f"{options.role}: the name of a tool comes right after the version, and its options after that")
    if options.bootstrap_controller is None:
        parser.error("--bootstrap-controller must be given: the controllers that --config names are not used")
    found = {} if options.config is None else read_properties(options.config)
    properties = {name: value for name, value in found.items() if not _LEFT_OUT.fullmatch(name)}
    kept = [directory / META_PROPERTIES_FILE for directory in options.data_dir]
    given = [options.node_id, *(read_meta_properties(path).node_id for path in kept if path.exists())]
    node_id = next((candidate for candidate in given if candidate is not None), None)
    if node_id is None:
        node_id = ServerProperties(ResolvedProperties(found)).node_id
    if node_id is None:
        node_id = 1 if options.role == "broker" else 3001
    return JoiningNode(
        options.version,
        options.role,
        find_quorum(options.bootstrap_controller, expect_cluster_id=options.expect_cluster_id),
        node_id,
        properties=properties,
        data_dirs=options.data_dir,
        port=options.port,
    )


def _run(node: JoiningNode) -> int:
    reported = threading.Event()

    def end(_number: int, _frame: FrameType | None) -> None:
        reported.set()
        # This ends a start that is under way too.
        node.terminate()

    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, end)
    try:
        with node:
            ready = {
                "event": "ready",
                "role": node.role,
                "node_id": node.node_id,
                "bootstrap_server": node.bootstrap,
                "log": str(node.log_file),
            }
            print_line(json.dumps(ready))
            node.wait()
    except Exception:
        if reported.is_set():
            return 0
        raise
    return 0 if reported.is_set() else EXIT_FAILED


if __name__ == "__main__":
    sys.exit(main())
