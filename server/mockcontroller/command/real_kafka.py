"""``real-kafka`` runs the nodes and tools of Apache Kafka without an installation of Kafka.

A node joins the quorum of the given controller, which may be a mock or a real one. A controller that is given none
starts a quorum of its own. A node prints exactly one line on stdout, when it is ready. A tool keeps its own standard
streams and exit code.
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
from collections.abc import Mapping, Sequence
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
"""The roles that a node can have. Any other name in that position is taken as a tool."""

_DEFAULT_NODE_IDS = {"broker": 1, "controller": 3001}
_FIRST_CONTROLLER_ID = 3000
"""The default id of a controller that starts a quorum, so that another controller can join with its default id."""

_DROPPED_PROPERTY = re.compile(
    r".*\.class(\.name)?|(kafka\.)?metrics?\.reporters|security\.providers|remote\.log\.storage\.system\.enable"
    r"|zookeeper\..*"
)
"""Matches the properties of a real node's file that are dropped because they load classes, or name ZooKeeper.

Such a class may be missing here, or may act on the real cluster's resources, as a remote storage plugin does. An
authorizer would deny every request, because the node's listener does not authenticate clients. A controller that
migrates from ZooKeeper would take over the cluster that it finds there.
"""

_DESCRIPTION = """\
Runs a real broker, a real controller or one of Kafka's own tools, of the release that is named.
Its jars are fetched once by Maven and kept. Java 17 or later is needed.

  real-kafka 4.4.0 controller --port 9093
  real-kafka 4.4.0 broker --bootstrap-controller 127.0.0.1:9093
  real-kafka 4.4.0 kafka-cluster list-endpoints --bootstrap-controller 127.0.0.1:9093

A node joins the quorum of --bootstrap-controller, mock or real, and listens on 127.0.0.1. Without that
option, a controller starts a quorum of its own, or resumes the one that it started in --data-dir.
When a broker is unfenced, or a controller registered, one line of JSON is printed on stdout, and nothing
else ever is:
  {"event": "ready", "role": "broker", "node_id": 1, "bootstrap_server": "127.0.0.1:40123",
   "bootstrap_controller": "127.0.0.1:9093", "cluster_id": "...", "config": "...", "log": "..."}
"bootstrap_server" is the node's own address, and "config" the path of its server.properties.
It ends on SIGTERM or SIGINT. Exit codes: 0 ended by a signal; 1 it could not start, or ended by itself;
2 invalid options.
"""


def build_parser() -> argparse.ArgumentParser:
    """Build the parser for the options of a node. The arguments of a tool are not parsed."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    parser.add_argument("version", metavar="VERSION", help="a release of Kafka, from 3.7.0 on")
    parser.add_argument(
        "role",
        metavar="broker|controller|TOOL",
        help="what to run; everything after the name of a tool is for the tool",
    )
    parser.add_argument(
        "--bootstrap-controller",
        "-C",
        metavar="HOST:PORT,...",
        help="controllers to join; required for a broker; default: a controller starts a quorum of its own",
    )
    add_expect_cluster_id(parser)
    parser.add_argument(
        "--node-id",
        metavar="ID",
        type=int,
        default=None,
        help="default: that of --data-dir or --config, else 1 for a broker, 3000 for a controller that starts a "
        "quorum, and 3001 for one that joins",
    )
    parser.add_argument(
        "--port",
        metavar="PORT",
        type=int,
        default=0,
        help="port to listen on; default: that of a resumed quorum, else any free one",
    )
    parser.add_argument(
        "--data-dir",
        metavar="DIR",
        type=Path,
        action="append",
        default=[],
        help="keep the data there and reuse it, such as a copy of a broker's directory; "
        "once for each directory of a broker that has several; default: a new one, removed at the end",
    )
    parser.add_argument(
        "--config",
        metavar="FILE",
        type=Path,
        help="a server.properties; its roles, listeners, quorum and log.dirs are replaced, the "
        "directories and the ZooKeeper that it names are never used, and its classes are not loaded",
    )
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and invalid options.
    """
    arguments = sys.argv[1:] if argv is None else list(argv)
    parser = build_parser()
    options = None if _is_tool_call(arguments) else parser.parse_args(arguments)

    # The help does without these modules.
    from kafkaproto.kraft.binaries.errors import KafkaUnavailable
    from kafkaproto.tools.runner import print_error
    from mockcontroller.real_kafka.process import NodeFailedError

    try:
        if options is None:
            version, tool_name, *tool_arguments = arguments
            return _run_tool(version, tool_name, tool_arguments)
        node = _build_node(parser, options)
        return _run(node)
    except (NodeFailedError, KafkaUnavailable, OSError, EOFError) as error:
        print_error(PROGRAM, str(error))
        return EXIT_FAILED
    except ValueError as error:
        parser.error(str(error))


def _is_tool_call(arguments: Sequence[str]) -> bool:
    """Return whether the arguments start with a version and the name of a tool."""
    if len(arguments) < 2:
        return False
    version, name = arguments[:2]
    starts_with_option = version.startswith("-") or name.startswith("-")
    return name not in NODES and not starts_with_option


def _run_tool(version: str, name: str, arguments: Sequence[str]) -> int:
    """Replace this process with one of Kafka's tools. On Windows, wait for the tool and return its exit code."""
    from mockcontroller.real_kafka.main_classes import main_class
    from mockcontroller.real_kafka.tools import KafkaTools

    tool_class = main_class(name, version)
    command = KafkaTools(version).command(tool_class, *arguments)
    sys.stdout.flush()
    if sys.platform == "win32":
        # On Windows, execv exits at once with 0 and loses the tool's exit code.
        return subprocess.call(command)
    return os.execv(command[0], command)


def _build_node(parser: argparse.ArgumentParser, options: argparse.Namespace) -> JoiningNode:
    from kafkaproto.config.static import read_properties
    from kafkaproto.kraft.binaries.distribution import parse_version
    from mockcontroller.real_kafka.own_quorum import FirstController
    from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum

    # Reject an invalid version before any file is read or any controller is contacted.
    parse_version(options.version)
    if options.role not in NODES:
        parser.error(f"{options.role}: the name of a tool comes right after the version, and its options after that")
    if options.bootstrap_controller is None and options.role == "broker":
        parser.error(
            "--bootstrap-controller must be given for a broker: the controllers that --config names are not used"
        )

    file_properties = {} if options.config is None else read_properties(options.config)
    properties = {name: value for name, value in file_properties.items() if not _DROPPED_PROPERTY.fullmatch(name)}
    node_id = _choose_node_id(options, file_properties)
    if options.bootstrap_controller is None:
        return FirstController(
            options.version,
            node_id,
            properties=properties,
            data_dirs=options.data_dir,
            port=options.port,
            expect_cluster_id=options.expect_cluster_id,
        )
    quorum = find_quorum(options.bootstrap_controller, expect_cluster_id=options.expect_cluster_id)
    return JoiningNode(
        options.version,
        options.role,
        quorum,
        node_id,
        properties=properties,
        data_dirs=options.data_dir,
        port=options.port,
    )


def _choose_node_id(options: argparse.Namespace, file_properties: Mapping[str, str]) -> int:
    """Return the first id found in ``--node-id``, the data directories or ``--config``, or else the role's default."""
    from kafkaproto.config import ServerProperties
    from kafkaproto.config.providers import ResolvedProperties
    from kafkaproto.records.state_files import META_PROPERTIES_FILE, read_meta_properties

    candidates: list[int | None] = [options.node_id]
    for directory in options.data_dir:
        path = directory / META_PROPERTIES_FILE
        if path.exists():
            candidates.append(read_meta_properties(path).node_id)
    for candidate in candidates:
        if candidate is not None:
            return candidate

    configured_id = ServerProperties(ResolvedProperties(file_properties)).node_id
    if configured_id is not None:
        return configured_id
    if options.bootstrap_controller is None:
        return _FIRST_CONTROLLER_ID
    return _DEFAULT_NODE_IDS[options.role]


def _run(node: JoiningNode) -> int:
    """Start the node, print the ready line, wait until the node ends, and return the exit code."""
    signalled = threading.Event()

    def handle_signal(_signal_number: int, _frame: FrameType | None) -> None:
        signalled.set()
        # This also aborts a startup that is in progress.
        node.terminate()

    for signal_number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(signal_number, handle_signal)

    try:
        with node:
            ready = {
                "event": "ready",
                "role": node.role,
                "node_id": node.node_id,
                "bootstrap_server": node.bootstrap,
                "bootstrap_controller": node.bootstrap if node.role == "controller" else str(node.quorum.active),
                "cluster_id": node.cluster_id,
                "config": str(node.config_file),
                "log": str(node.log_file),
            }
            print_line(json.dumps(ready))
            node.wait()
    except Exception:
        # A startup that a signal aborted is not a failure.
        if signalled.is_set():
            return 0
        raise
    return 0 if signalled.is_set() else EXIT_FAILED


if __name__ == "__main__":
    sys.exit(main())
