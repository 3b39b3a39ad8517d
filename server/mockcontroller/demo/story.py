"""What happens in the demo: its cluster, the commands of its operator, and the comments between them."""

from __future__ import annotations

import contextlib
import os
import sys
import tempfile
import textwrap
import time
from functools import partial

from rich.console import Console

from kafkaproto.tools.runner import NOBODY_READS
from kafkaupgrade.commands import kafka_upgrade
from kafkaupgrade.commands.terminal import measure_width, print_message
from kafkaupgrade.rollout.events import EXIT_CODES, EventKind
from kafkaupgrade.text.document import WIDTH
from mockcontroller.demo.restart_script import COMMAND, serve_restart_script
from mockcontroller.embedded.cluster import MockCluster
from mockcontroller.embedded.start import running_cluster

_OLD_RELEASE = "4.2"
_NEW_RELEASE = "4.4"
_NODE_IDS = (1, 2, 3)
_STALE_ID = 9990
_BROKEN_ID = 3
"""The second node to restart, so that the run has finished one node and not yet touched another."""
_READING_S = 5
"""How long a terminal shows the stop before further output scrolls it away."""
_WORK_REMAINS = 1
"""The exit code of a plan whose target cannot be finalized yet."""


class _UnexpectedExitError(Exception):
    """A command did not end as the story says."""

    def __init__(self, exit_code: int, expected_code: int) -> None:
        super().__init__(f"the demo ends here, since the last command exited with {exit_code}, not {expected_code}")


def run_demo() -> int:
    """Upgrade a mock cluster from a temporary directory, and return the exit code."""
    with (
        tempfile.TemporaryDirectory(prefix="kafka-upgrade-demo-") as directory,
        contextlib.chdir(directory),
        running_cluster(
            nodes=[f"{node_id}={_OLD_RELEASE}/vanilla" for node_id in _NODE_IDS],
            register=f"{_STALE_ID}={_OLD_RELEASE}",
            broker_listen="127.0.0.1:0",
            topic="orders:6:3",
            real_nodes=False,
            override="min.insync.replicas=2",
        ) as cluster,
        serve_restart_script(partial(_restart_node, cluster)),
    ):
        try:
            _upgrade(cluster)
        except _UnexpectedExitError as error:
            print_message(kafka_upgrade.PROGRAM, str(error))
            return 1
    _comment(
        f"The simulated cluster ran Kafka {_NEW_RELEASE}. It is now stopped, and its files are deleted. "
        "On your own cluster, begin with kafka-upgrade plan, which changes nothing."
    )
    return 0


def _upgrade(cluster: MockCluster) -> None:
    address, *_ = cluster.bootstrap.split(",")
    target = ["--bootstrap-controller", address, "--release-version", _NEW_RELEASE]
    apply = ["apply", *target, "--yes", "--stable-for", "0"]

    _comment(
        "This demo runs the real kafka-upgrade on three simulated nodes. It contacts no Kafka cluster. "
        f"The nodes run Kafka {_OLD_RELEASE}. Controller {_STALE_ID} has left, but is still registered, "
        "which would block the finalization. The plan has a step for that."
    )
    _run(["plan", *target], expected_code=_WORK_REMAINS)

    _comment(
        "apply carries out the plan, with your script to restart a node. To save time, the demo skips the confirmation "
        f"and the watch after each restart. The host of node {_BROKEN_ID} will fail to mount its data volume."
    )
    _run([*apply, "--", *COMMAND], expected_code=EXIT_CODES[EventKind.FAILED])

    _comment(
        f"Node {_BROKEN_ID} started on an empty directory. The run has stopped, and has not touched node 1. "
        f"The operator mounts the volume, restarts node {_BROKEN_ID}, and repeats the command."
    )
    if sys.stdout.isatty():
        time.sleep(_READING_S)
    cluster.stop(_BROKEN_ID)
    cluster.start(_BROKEN_ID, original_log_directory=True)
    _run([*apply, "--", *COMMAND], expected_code=EXIT_CODES[EventKind.HELD])

    _comment(
        "All nodes run the new release, and can still be rolled back. In production, you would now watch the cluster "
        "for a while. Only --finalize takes the irreversible step."
    )
    _run([*apply, "--finalize"], expected_code=EXIT_CODES[EventKind.COMPLETED])


def _restart_node(cluster: MockCluster, node_id: int, release: str) -> None:
    cluster.stop(node_id)
    cluster.start(node_id, release=release, new_log_directory=node_id == _BROKEN_ID)


def _run(arguments: list[str], *, expected_code: int) -> None:
    """Show a command as an operator would type it, and run it."""
    # No argument needs quotes.
    _print(f"$ {kafka_upgrade.PROGRAM} {' '.join(arguments)}", style="bold")
    stdout_before = os.fstat(sys.stdout.fileno())
    exit_code = kafka_upgrade.main(arguments)
    # A command replaces a closed stdout. apply even goes on without it, which would be pointless here.
    if exit_code == NOBODY_READS or not os.path.samestat(stdout_before, os.fstat(sys.stdout.fileno())):
        raise BrokenPipeError
    if exit_code == EXIT_CODES[EventKind.INTERRUPTED]:
        raise KeyboardInterrupt
    if exit_code != expected_code:
        raise _UnexpectedExitError(exit_code, expected_code)
    print(flush=True)


def _comment(text: str) -> None:
    width = measure_width(sys.stdout) or WIDTH
    lines = textwrap.wrap(text, width, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False)
    _print("\n".join(lines), style="cyan")


def _print(text: str, *, style: str) -> None:
    """Print with the style, if stdout is a terminal that shows styles."""
    console = Console(markup=False, highlight=False, soft_wrap=True)
    with console.capture() as capture:
        console.print(text, style=style)
    print(capture.get(), end="", flush=True)
