"""``kafka-cluster`` with the options, output and exit codes of Kafka 4.4.0, plus ``decommission-controller``.

As in Kafka, a command that the cluster does not support prints a line on stdout and exits with 0.
``decommission-controller`` exits with 1 after every rejection.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import ToolParser, add_bootstrap, add_command_config, int32, one_line
from kafkaproto.tools.connection_options import apply_fallback
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, print_error, run_tool

if TYPE_CHECKING:
    from kafkaproto.client import ClientError
    from kafkaproto.client.cluster import ClusterAdmin

TOOL = "kafka-cluster"

_LIFECYCLE = """\
the life of a controller's registration:
  active          It counts: features and metadata.version go no higher than it can run.
  decommissioned  It no longer counts, and may still be listed.
  unregistered    It is gone.

which command when:
  decommission-controller  Where metadata.version is below 4.4-IV2 and the controllers have this command.
  unregister-controller    Where metadata.version is 4.4-IV2 or later. Both do the same there.

Only for a controller whose process is stopped and not coming back:
  - One that starts again registers again, and counts again.
  - One that still runs while it is decommissioned does not count until it restarts, and meanwhile the cluster may be
    upgraded to what it can't run. One that still runs while it is unregistered registers again at once.
  - The active controller is rejected, but a voter may not be. Remove it from the quorum first, by
    "kafka-metadata-quorum remove-controller". An id that stays in controller.quorum.voters after its registration is
    gone blocks every upgrade: take it out of that setting on every node first."""

_REREGISTER = """

--reregister, for stock Kafka from 3.7 on:
  Where the cluster can't serve API key 94, this replaces the registration by one that supports every feature level.
  That records ranges the node never had, and Apache Kafka does not endorse it. Starting the node undoes it, but only
  until higher levels are finalized: after that the node can't run on its old release.
  The id must be registered, not active, not a voter, not in controller.quorum.voters, and not fetch for 10 s.
  A node that may be paused, or may be a combined broker and controller, is rejected unless --assume-stopped is given.
  It needs --bootstrap-controller, and the permissions ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the cluster.

with Kafka's own software alone, in a dynamic quorum (docs/decommissioning.md covers static ones):
  Format an empty directory for the id with --no-initial-controllers, start a controller of the new release on it, and
  stop it once it has registered. Repeat that before each later upgrade."""

_USE_REREGISTER = "on stock Kafka, add --reregister (see --help)"

_WHAT_TO_DO = {
    31: "ask for the permission ALTER on the cluster",
    35: f"it needs metadata.version 3.7-IV0, and stock 4.4 needs 4.4-IV2; {_USE_REREGISTER}",
    41: "try again when the quorum has elected a leader",
    42: "stop that controller and make sure that it is neither active nor a voter of the quorum, then try again",
    136: 'nothing counts under this id; "kafka-cluster list-endpoints" at the controllers shows which ids there are',
}

_INSTRUCTIONS = ("controller.quorum.voters", "remove-controller")
"""If the server's text names this setting or this command, it already says what to do about a voter."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    apply_fallback(parser, arguments)
    command: Callable[[ClusterAdmin, argparse.Namespace], Awaitable[int]] = arguments.command

    async def run() -> int:
        from kafkaproto.client.cluster import ClusterAdmin

        config = load_config(arguments, TOOL)
        if getattr(arguments, "include_fenced_brokers", False) and arguments.bootstrap_controller is not None:
            raise ToolError("--include-fenced-brokers requires --bootstrap-server: controllers are never fenced")
        async with ClusterAdmin(**client_arguments(arguments, config, TOOL)) as admin:
            return await command(admin, arguments)

    changes_cluster = command in (_unregister, _unregister_controller, _decommission_controller)
    return run_tool(TOOL, run, changes_cluster=changes_cluster)


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = ToolParser(prog=TOOL, description="Describes a cluster, and unregisters its nodes.")
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add(
        name: str,
        command: Callable[[ClusterAdmin, argparse.Namespace], Awaitable[int]],
        summary: str,
        epilog: str | None = None,
    ) -> ToolParser:
        added: ToolParser = commands.add_parser(name, help=summary, description=summary, epilog=epilog)
        add_bootstrap(added, fallback=True)
        add_command_config(added, deprecated=True)
        added.set_defaults(command=command)
        return added

    add("cluster-id", _cluster_id, "Prints the cluster's id.")
    broker = add("unregister", _unregister, "Deletes the registration of a broker.")
    broker.add_argument("--id", "-i", type=int32, required=True, help="id of the broker")
    gone = add(
        "unregister-controller",
        _unregister_controller,
        "Deletes the registration of a controller that is stopped and not coming back.",
        _LIFECYCLE,
    )
    gone.add_argument("--id", "-i", type=int32, required=True, help="id of the controller")
    retired = add(
        "decommission-controller",
        _decommission_controller,
        "Takes a controller that is stopped and not coming back out of upgrade decisions.",
        _LIFECYCLE + _REREGISTER,
    )
    retired.add_argument(
        "--controller-id", "--id", "-i", dest="id", type=int32, required=True, help="id of the controller"
    )
    retired.add_argument("--reregister", action="store_true", help="also work on stock Kafka; see below")
    retired.add_argument("--dry-run", action="store_true", help="with --reregister: show the checks and the record")
    retired.add_argument(
        "--assume-stopped",
        action="store_true",
        help="with --reregister: continue if the checks can't tell whether it is stopped",
    )
    endpoints = add("list-endpoints", _list_endpoints, "Lists the brokers, or the controllers, with their addresses.")
    endpoints.add_argument("--include-fenced-brokers", action="store_true", help="list fenced brokers as well")
    add("api-versions", _api_versions, "Shows the API versions of each broker or controller.")
    return parser


async def _cluster_id(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    cluster_id = (await admin.describe_cluster()).cluster_id
    print("The cluster has no id." if cluster_id is None else f"Cluster ID: {cluster_id}")
    return SUCCESS


async def _unregister(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    call = admin.unregister_broker(arguments.id)
    return await _or_unsupported(call, f"Broker {arguments.id} is no longer registered.", "unregistering brokers")


async def _unregister_controller(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    call = admin.unregister_controller(arguments.id)
    done = f"Controller {arguments.id} is no longer registered."
    return await _or_unsupported(call, done, "unregistering controllers")


async def _or_unsupported(call: Awaitable[None], done: str, what: str) -> int:
    """Wait for the call, and print ``done``.

    If the cluster does not support the call, a line on stdout says so. As in Kafka's own tool, this is no failure.
    """
    from kafkaproto.client import AdminError, UnsupportedByServerError

    try:
        await call
    except (AdminError, UnsupportedByServerError) as error:
        if error.outcome_unknown or (isinstance(error, AdminError) and error.code != 35):
            raise
        print(one_line(f"The target cluster does not support {what}: {error}"))
    else:
        print(done)
    return SUCCESS


async def _decommission_controller(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    from kafkaproto.client import ClientError
    from kafkaproto.tools.kafka.cluster_text import format_decommission_result

    if arguments.dry_run and not arguments.reregister:
        raise ToolError("--dry-run requires --reregister")
    if arguments.assume_stopped and not arguments.reregister:
        raise ToolError("--assume-stopped requires --reregister")
    if arguments.reregister and arguments.bootstrap_controller is None:
        raise ToolError("--reregister requires --bootstrap-controller: its guards can't be checked through a broker")
    try:
        result = await admin.decommission_controller(
            arguments.id,
            reregister=arguments.reregister,
            dry_run=arguments.dry_run,
            assume_stopped=arguments.assume_stopped,
            on_progress=lambda line: print(line, flush=True),
            on_warning=lambda text: print_error(TOOL, f"warning: {text}"),
        )
    except ClientError as error:
        if error.outcome_unknown:
            raise ToolError(f"controller {arguments.id} may or may not be decommissioned: {error}") from None
        reason = str(error) if arguments.reregister else _explain(error)
        raise ToolError(f"controller {arguments.id} is not decommissioned: {reason}") from None
    if result is not None:
        for line in format_decommission_result(result, dry_run=arguments.dry_run):
            print(line)
    if not arguments.dry_run:
        print(
            f"Controller {arguments.id} no longer counts for upgrades; it may still be listed. "
            "It counts again if its process starts again."
        )
    return SUCCESS


def _explain(error: ClientError) -> str:
    """The error, with what to do about it."""
    from kafkaproto.client import AdminError, DeadlineError, NotReadyError, UnsupportedByServerError

    cause = error.last if isinstance(error, DeadlineError) else error
    if isinstance(cause, UnsupportedByServerError):
        advice = f"; {_USE_REREGISTER}" if cause.api == "UnregisterController" else ""
        return f"UNSUPPORTED_VERSION (35): {cause}{advice}"
    if isinstance(cause, NotReadyError):
        return f"NOT_CONTROLLER (41): {cause}; {_WHAT_TO_DO[41]}"
    if not isinstance(cause, AdminError):
        return str(error)
    text = f"{cause.name} ({cause.code}): {cause.server_message.rstrip('. ') or 'no reason given'}"
    if cause.code == 42 and any(instruction in text for instruction in _INSTRUCTIONS):
        return text
    return f"{text}; {_WHAT_TO_DO.get(cause.code, 'nothing was changed')}"


async def _list_endpoints(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    from kafkaproto.client import AdminError, UnsupportedByServerError
    from kafkaproto.tools.kafka.cluster_text import endpoints_table

    try:
        cluster = await admin.describe_cluster(include_fenced_brokers=arguments.include_fenced_brokers)
    except (AdminError, UnsupportedByServerError) as error:
        if isinstance(error, AdminError) and error.code != 35:
            raise
        print(one_line(f"The target cluster does not support listing its endpoints: {error}"))
        return SUCCESS
    for line in endpoints_table(cluster.nodes, controllers=arguments.bootstrap_controller is not None):
        print(line)
    return SUCCESS


async def _api_versions(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    import trio

    from kafkaproto.client import ClientError, Node, NodeApiVersions
    from kafkaproto.tools.kafka.cluster_text import api_versions_lines

    cluster = await admin.describe_cluster()
    found: dict[int, NodeApiVersions | ClientError] = {}

    async def ask(node: Node) -> None:
        try:
            found[node.id] = await admin.api_versions(node)
        except ClientError as error:
            found[node.id] = error

    # All are asked at the same time, so that a node that is down does not delay the others.
    async with trio.open_nursery() as nursery:
        for node in cluster.nodes:
            nursery.start_soon(ask, node)
    for node in cluster.nodes:
        for line in api_versions_lines(node, found[node.id]):
            print(line)
    return SUCCESS


if __name__ == "__main__":
    sys.exit(main())
