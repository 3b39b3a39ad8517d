"""``kafka-cluster``: Kafka's own tool, with one more command, ``decommission-controller``.

The other commands have the options, forms of output and exit codes of 4.4.0. If the cluster does not support what is
asked (UNSUPPORTED_VERSION, or no such request), they print a line on stdout and end with 0. After other failures they
print a line on stderr and end with 1. ``decommission-controller`` does the latter after every refusal (KAFKA-20295,
D18).
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import ToolParser, add_bootstrap, add_command_config, int32
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, one_line, run_tool

if TYPE_CHECKING:
    from kafkaproto.client import AdminError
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
  - The active controller can't be taken. A voter is removed from the quorum first, by "kafka-metadata-quorum
    remove-controller". An id that stays in a setting controller.quorum.voters after its registration is gone blocks
    every upgrade: take it out of that setting on every node first."""

_RELEASES_WITH_IT = "let all controllers run a release that has it: 4.4, or 4.0 to 4.3 with this command"

_WHAT_TO_DO = {
    31: "ask for the permission ALTER on the cluster",
    35: "raise metadata.version first: a controller with this command needs 3.7-IV0, any other needs 4.4-IV2",
    41: "try again when the quorum has elected a leader",
    42: "stop that controller and make sure that it is neither active nor a voter of the quorum, then try again",
    136: 'nothing counts under this id; "kafka-cluster list-endpoints" at the controllers shows which ids there are',
}

_INSTRUCTIONS = ("controller.quorum.voters", "remove-controller")
"""If the server's text names this setting or this command, it already says what to do about a voter (D9, D10)."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for wrong arguments and for help."""
    arguments = build_parser().parse_args(argv)
    command: Callable[[ClusterAdmin, argparse.Namespace], Awaitable[int]] = arguments.command

    async def run() -> int:
        from kafkaproto.client.cluster import ClusterAdmin

        config = load_config(arguments, TOOL)
        if getattr(arguments, "include_fenced_brokers", False) and arguments.bootstrap_controller is not None:
            raise ToolError("--include-fenced-brokers goes with --bootstrap-server: controllers are never fenced")
        async with ClusterAdmin(**client_arguments(arguments, config, TOOL)) as admin:
            return await command(admin, arguments)

    return run_tool(TOOL, run)


def build_parser() -> ToolParser:
    """The parser for the words of the command."""
    parser = ToolParser(prog=TOOL, description="Looks at a cluster, and takes nodes out of its metadata.")
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add(
        name: str,
        command: Callable[[ClusterAdmin, argparse.Namespace], Awaitable[int]],
        summary: str,
        epilog: str | None = None,
    ) -> ToolParser:
        added: ToolParser = commands.add_parser(name, help=summary, description=summary, epilog=epilog)
        add_bootstrap(added)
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
        _LIFECYCLE,
    )
    retired.add_argument(
        "--controller-id", "--id", "-i", dest="id", type=int32, required=True, help="id of the controller"
    )
    endpoints = add("list-endpoints", _list_endpoints, "Lists the brokers, or the controllers, with their addresses.")
    endpoints.add_argument("--include-fenced-brokers", action="store_true", help="list fenced brokers as well")
    add("api-versions", _api_versions, "Shows which requests each broker, or controller, takes.")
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
        if isinstance(error, AdminError) and error.code != 35:
            raise
        print(one_line(f"The target cluster does not support {what}: {error}"))
    else:
        print(done)
    return SUCCESS


async def _decommission_controller(admin: ClusterAdmin, arguments: argparse.Namespace) -> int:
    from kafkaproto.client import AdminError, DeadlineError, NotReadyError, UnsupportedByServerError

    try:
        await admin.decommission_controller(arguments.id)
    except UnsupportedByServerError as error:
        # UNSUPPORTED_VERSION is also the answer of a server that has the request, but not the metadata.version for it.
        advice = "" if error.api != "UnregisterController" else f"; {_RELEASES_WITH_IT}"
        raise ToolError(
            f"controller {arguments.id} is not decommissioned: UNSUPPORTED_VERSION (35): {error}{advice}"
        ) from None
    except (AdminError, NotReadyError, DeadlineError) as error:
        refusal = error.last if isinstance(error, DeadlineError) else error
        if isinstance(refusal, NotReadyError):
            # A controller answers a change with this error while none is active.
            refusal = AdminError("UnregisterController", 41, str(refusal), refusal.address)
        if not isinstance(refusal, AdminError):
            raise
        raise ToolError(_refused(arguments.id, refusal)) from None
    print(
        f"Controller {arguments.id} no longer counts for upgrades; it may still be listed. "
        "It counts again if its process starts again."
    )
    return SUCCESS


def _refused(controller_id: int, error: AdminError) -> str:
    reason = error.server_message.rstrip(". ") or "no reason given"
    refused = f"controller {controller_id} is not decommissioned: {error.name} ({error.code}): {reason}"
    if error.code == 42 and any(instruction in reason for instruction in _INSTRUCTIONS):
        return refused
    return f"{refused}; {_WHAT_TO_DO.get(error.code, 'nothing was changed')}"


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
