"""``kafka-cluster`` with the options, output and exit codes of Kafka 4.4.0, plus ``decommission-controller``.

Unlike in Kafka's tool, a command fails if the cluster does not support it, so that a script does not go on as if the
change had been made.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import ToolParser, int32
from kafkaproto.tools.connection_options import add_bootstrap, add_command_config
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, run_tool

if TYPE_CHECKING:
    from kafkaproto.client import ClientError
    from kafkaproto.client.router import RequestRouter

    _Command = Callable[[RequestRouter, argparse.Namespace], Awaitable[int]]

TOOL = "kafka-cluster"

_UNREGISTER_HELP = """\
Nothing is sent if the broker is still fetching the metadata log. It would leave every ISR, and the partitions that only
it has would go offline. The command watches for a few seconds, and warns if it cannot check."""

_LIFECYCLE_HELP = """\
the life of a controller's registration:
  active          It counts: features and metadata.version go no higher than it can run.
  decommissioned  It no longer counts, and may still be listed.
  unregistered    It is gone.

which command when:
  decommission-controller  Where metadata.version is below 4.4-IV2 and the controllers have this command.
  unregister-controller    Where metadata.version is 4.4-IV2 or later. Both delete the registration there.

Only for a controller whose process is stopped and not coming back:
  - One that starts again registers again, and counts again.
  - One that still runs while it is decommissioned does not count until it restarts, and meanwhile the cluster may be
    upgraded to what it can't run. One that still runs while it is unregistered registers again at once.
  - Remove a voter from the quorum first, by "kafka-metadata-quorum remove-controller". An id that stays in
    controller.quorum.voters after its registration is gone blocks every upgrade: take it out of that setting on every
    node first.
decommission-controller rejects a voter, and a controller that still fetches. unregister-controller sends its request
for any id, and Kafka rejects only the active controller."""

_REREGISTER_HELP = """

--reregister, for stock Kafka from 3.7 on:
  Where the cluster can't serve API key 94, this replaces the registration by one that supports every feature level.
  That records ranges the node never had, and Apache Kafka does not endorse it. Starting the node undoes it, but only
  until higher levels are finalized: after that the node can't run on its old release.
  The id must be registered, not active, not a voter, not in controller.quorum.voters, and not fetch for 10 s.
  A node that may be paused, or may be a combined broker and controller, is rejected unless --assume-stopped is given.
  It needs --bootstrap-controller, and the permissions ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the cluster.

with Kafka's own software alone, in a dynamic quorum (docs/reference/decommissioning.md covers static ones):
  Format an empty directory for the id with --no-initial-controllers, start a controller of the new release on it, and
  stop it once it has registered. Repeat that before each later upgrade.
  Give it controller.quorum.auto.join.enable=false, or it may become a voter that the quorum depends on."""

_REREGISTER_ADVICE = "on stock Kafka, add --reregister (see --help)"

_ADVICE_BY_ERROR_NAME = {
    "CLUSTER_AUTHORIZATION_FAILED": "run it as a super user, or as a user with the permission ALTER on the cluster",
    "UNSUPPORTED_VERSION": f"it needs metadata.version 3.7-IV0, and stock 4.4 needs 4.4-IV2; {_REREGISTER_ADVICE}",
    "NOT_CONTROLLER": "try again when the quorum has elected a leader",
    "INVALID_REQUEST": (
        "make sure that it is neither active nor a voter of the quorum, and stopped, then try again. Stopping a voter "
        "can cost the majority, so first run kafka-upgrade plan with --gone and that id"
    ),
    "CONTROLLER_ID_NOT_REGISTERED": (
        'nothing counts under this id; "kafka-cluster list-endpoints" at the controllers shows which ids there are'
    ),
}

_VOTER_ADVICE_KEYWORDS = ("controller.quorum.voters", "remove-controller")
"""If the server's message names this setting or this command, it already says what to do about a voter."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    command: _Command = arguments.command

    async def run() -> int:
        from kafkaproto.client.router import RequestRouter

        config = load_config(arguments, TOOL)
        if getattr(arguments, "include_fenced_brokers", False) and arguments.bootstrap_controller is not None:
            raise ToolError("--include-fenced-brokers requires --bootstrap-server: controllers are never fenced")
        async with RequestRouter(**client_arguments(arguments, config, TOOL)) as router:
            return await command(router, arguments)

    changes_cluster = command in (_unregister_broker, _unregister_controller, _decommission_controller)
    return run_tool(TOOL, run, changes_cluster=changes_cluster)


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = ToolParser(prog=TOOL, description="Describes a cluster, and unregisters its nodes.")
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add_command(name: str, command: _Command, summary: str, epilog: str | None = None) -> ToolParser:
        subparser: ToolParser = commands.add_parser(name, help=summary, description=summary, epilog=epilog)
        add_bootstrap(subparser)
        add_command_config(subparser, deprecated=True)
        subparser.set_defaults(command=command)
        return subparser

    add_command("cluster-id", _print_cluster_id, "Prints the cluster's id.")

    unregister_broker = add_command(
        "unregister", _unregister_broker, "Deletes the registration of a stopped broker.", epilog=_UNREGISTER_HELP
    )
    unregister_broker.add_argument("--id", "-i", type=int32, required=True, help="id of the broker")

    unregister_controller = add_command(
        "unregister-controller",
        _unregister_controller,
        "Deletes the registration of a controller that is stopped and not coming back.",
        epilog=_LIFECYCLE_HELP,
    )
    unregister_controller.add_argument("--id", "-i", type=int32, required=True, help="id of the controller")

    decommission = add_command(
        "decommission-controller",
        _decommission_controller,
        "Takes a controller that is stopped and not coming back out of upgrade decisions.",
        epilog=_LIFECYCLE_HELP + _REREGISTER_HELP,
    )
    decommission.add_argument(
        "--controller-id", "--id", "-i", dest="id", type=int32, required=True, help="id of the controller"
    )
    decommission.add_argument("--reregister", action="store_true", help="also work on stock Kafka; see below")
    decommission.add_argument(
        "--dry-run", action="store_true", help="only run the checks; with --reregister, also show the record"
    )
    decommission.add_argument(
        "--assume-stopped",
        action="store_true",
        help="with --reregister: continue if the checks can't tell whether it is stopped",
    )

    list_endpoints = add_command(
        "list-endpoints", _list_endpoints, "Lists the brokers, or the controllers, with their addresses."
    )
    list_endpoints.add_argument("--include-fenced-brokers", action="store_true", help="list fenced brokers as well")

    add_command("api-versions", _print_api_versions, "Shows the API versions of each broker or controller.")
    return parser


async def _print_cluster_id(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.cluster import describe_cluster

    cluster = await describe_cluster(router)
    if cluster.cluster_id is None:
        print("The cluster has no id.")
    else:
        print(f"Cluster ID: {cluster.cluster_id}")
    return SUCCESS


async def _unregister_broker(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.unregistration import unregister_broker
    from kafkaproto.tools.kafka.controller_checks import check_broker_unregistration

    await check_broker_unregistration(router, arguments.id, TOOL)
    with _explain_missing_support("unregistering brokers"):
        await unregister_broker(router, arguments.id)
    print(f"Broker {arguments.id} is no longer registered.")
    return SUCCESS


async def _unregister_controller(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.unregistration import unregister_controller
    from kafkaproto.tools.kafka.controller_checks import confirm_unregistration

    with _explain_missing_support("unregistering controllers"):
        await unregister_controller(router, arguments.id)
    await confirm_unregistration(router, arguments.id, f"Controller {arguments.id} is no longer registered.")
    return SUCCESS


@contextmanager
def _explain_missing_support(operation: str) -> Iterator[None]:
    """Raise a ``ToolError`` that names the operation, if the cluster does not support it."""
    from kafkaproto.client import ClientError

    try:
        yield
    except ClientError as error:
        # If an earlier attempt may have taken effect, reporting only "not supported" would hide that.
        if error.outcome_unknown or not _is_unsupported(error):
            raise
        raise ToolError(f"the cluster does not support {operation}: {error}") from None


def _is_unsupported(error: ClientError) -> bool:
    """Return whether the server lacks the API or its version, or responded with UNSUPPORTED_VERSION."""
    from kafkaproto.client.errors import AdminError, UnsupportedByServerError, WrongRoleError
    from kafkaproto.protocol.error_codes import ErrorCode

    if isinstance(error, AdminError):
        return error.code == ErrorCode.UNSUPPORTED_VERSION
    return isinstance(error, UnsupportedByServerError) and not isinstance(error, WrongRoleError)


async def _decommission_controller(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client import ClientError
    from kafkaproto.client.controller_status import require_unregister_api
    from kafkaproto.client.unregistration import decommission_controller
    from kafkaproto.tools.kafka.cluster_text import format_decommission_result
    from kafkaproto.tools.kafka.controller_checks import check_decommission

    _check_decommission_options(arguments)
    try:
        if not arguments.reregister:
            await require_unregister_api(router)
            await check_decommission(router, arguments.id, TOOL)
            if arguments.dry_run:
                return await _finish_dry_run(router, arguments.id)
        result = await decommission_controller(
            router,
            arguments.id,
            reregister=arguments.reregister,
            dry_run=arguments.dry_run,
            assume_stopped=arguments.assume_stopped,
            on_progress=lambda line: print(line, flush=True),
        )
    except ClientError as error:
        if error.outcome_unknown:
            raise ToolError(f"controller {arguments.id} may or may not be decommissioned: {error}") from None
        reason = str(error) if arguments.reregister else _describe_with_advice(error)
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


async def _finish_dry_run(router: RequestRouter, controller_id: int) -> int:
    """Report a dry run without ``--reregister`` whose checks have passed. API key 94 has no way to only validate."""
    from kafkaproto.client.controller_status import is_registered

    if await is_registered(router, controller_id) is False:
        name = "CONTROLLER_ID_NOT_REGISTERED"
        raise ToolError(f"controller {controller_id} would get {name} (136); {_ADVICE_BY_ERROR_NAME[name]}")
    print(f"DRY RUN: would send API key 94 for controller {controller_id}, which the cluster may still reject.")
    return SUCCESS


def _check_decommission_options(arguments: argparse.Namespace) -> None:
    if arguments.assume_stopped and not arguments.reregister:
        raise ToolError("--assume-stopped requires --reregister")
    if arguments.reregister and arguments.bootstrap_controller is None:
        raise ToolError("--reregister requires --bootstrap-controller: its guards can't be checked through a broker")


def _describe_with_advice(error: ClientError) -> str:
    """Describe the error of a decommission, followed by the action that the operator should take."""
    from kafkaproto.client import AdminError, DeadlineError, UnsupportedByServerError
    from kafkaproto.client.errors import NoLeaderError
    from kafkaproto.protocol.error_codes import ErrorCode

    # After a timeout, the error of the last attempt determines the advice.
    cause = error.last if isinstance(error, DeadlineError) else error
    if isinstance(cause, UnsupportedByServerError) and _is_unsupported(cause):
        advice = f"; {_REREGISTER_ADVICE}" if cause.api == "UnregisterController" else ""
        return f"UNSUPPORTED_VERSION (35): {cause}{advice}"
    if isinstance(cause, NoLeaderError):
        return f"NOT_CONTROLLER (41): {cause}; {_ADVICE_BY_ERROR_NAME['NOT_CONTROLLER']}"
    if not isinstance(cause, AdminError):
        return str(error)

    reason = cause.server_message.rstrip(". ") or "no reason given"
    description = f"{cause.name} ({cause.code}): {reason}"
    has_voter_advice = any(keyword in description for keyword in _VOTER_ADVICE_KEYWORDS)
    if cause.code == ErrorCode.INVALID_REQUEST and has_voter_advice:
        return description
    advice = _ADVICE_BY_ERROR_NAME.get(cause.name, cause.note or "nothing was changed")
    return f"{description}; {advice}"


async def _list_endpoints(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.cluster import describe_cluster
    from kafkaproto.tools.kafka.cluster_text import endpoints_table

    with _explain_missing_support("listing its endpoints"):
        cluster = await describe_cluster(router, include_fenced_brokers=arguments.include_fenced_brokers)
    for line in endpoints_table(cluster.nodes, controllers=arguments.bootstrap_controller is not None):
        print(line)
    return SUCCESS


async def _print_api_versions(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.cluster import describe_cluster, read_api_versions
    from kafkaproto.client.concurrency import gather_outcomes
    from kafkaproto.tools.kafka.cluster_text import api_versions_lines

    cluster = await describe_cluster(router)
    # The requests run concurrently, so that a node that is down does not delay the others.
    outcomes = await gather_outcomes(partial(read_api_versions, router), cluster.nodes)
    for node, outcome in zip(cluster.nodes, outcomes, strict=True):
        for line in api_versions_lines(node, outcome):
            print(line)
    return SUCCESS


if __name__ == "__main__":
    sys.exit(main())
