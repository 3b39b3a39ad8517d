"""``kafka-metadata-quorum`` with the options, output and exit codes of Kafka 4.4.0.

Unlike Kafka's tool, ``remove-controller`` rejects a removal that would end the quorum, would not last, or would cut
nodes off from the next leader. With ``--unregister``, it unregisters only after the removal succeeded, and reports
which step failed.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.kraft.diagnosis.leader_search import ACCEPT_BOOTSTRAP_SERVERS
from kafkaproto.tools.arguments import HelpfulToolParser, ToolParser, int32
from kafkaproto.tools.connection_options import add_bootstrap
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, print_config_warnings, run_tool

if TYPE_CHECKING:
    from kafkaproto.client import ClientConfig, ClientError
    from kafkaproto.client.router import RequestRouter

TOOL = "kafka-metadata-quorum"

_REMOVE_HELP = """\
Stop the controller first, if the quorum keeps its majority without it. One that still runs goes on as an observer, and
registers again at once after it was unregistered.

Nothing is sent in these cases, which --dry-run checks too:
  - No majority of the remaining voters is fetching and caught up.
  - The voter is running with controller.quorum.auto.join.enable=true. It would be a voter again within seconds.
  - The voter is running, and without it a node that is not a voter could not find the next leader at its
    controller.quorum.bootstrap.servers. If the voter is down, that is only a warning.
The command warns of a config that it cannot read, and goes on.

With --unregister two things are done, one after the other:
  1. The controller is removed from the voters. It has to be a voter of a dynamic quorum (kraft.version 1).
  2. Its registration is deleted. The cluster's metadata.version has to be 4.4-IV2 or later.
If the first fails, the second is not tried. If the second fails, the controller stays removed from the voters."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    command: Callable[[RequestRouter, argparse.Namespace], Awaitable[int]] = arguments.command
    check_arguments: Callable[[argparse.Namespace], None] = arguments.check_arguments

    async def run() -> int:
        from kafkaproto.client.cluster import describe_cluster
        from kafkaproto.client.router import RequestRouter

        check_arguments(arguments)
        config = _load_client_config(arguments)
        async with RequestRouter(**client_arguments(arguments, config, TOOL)) as router:
            if getattr(arguments, "dry_run", False) and arguments.expect_cluster_id is not None:
                # A dry run sends no change, but must fail on a cluster that the real run would reject.
                await describe_cluster(router)
            return await command(router, arguments)

    return run_tool(TOOL, run, changes_cluster=command is not _describe)


def _load_client_config(arguments: argparse.Namespace) -> ClientConfig:
    if arguments.command is not _add_controller:
        return load_config(arguments, TOOL)

    from kafkaproto.client import ClientConfig

    # The file is the new controller's server.properties, so settings that a client does not know get no warning.
    config = ClientConfig.from_file(arguments.command_config)
    print_config_warnings(config, arguments.command_config, TOOL)
    return config


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = HelpfulToolParser(
        prog=TOOL, description="Shows the quorum of a cluster's controllers, and changes its voters."
    )
    add_bootstrap(parser, short_names=False)
    parser.add_argument(
        "--command-config",
        metavar="FILE",
        help="client properties file; for add-controller the new controller's own "
        "file, from which its id, directory and listeners are taken too",
    )
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    describe = commands.add_parser("describe", help="show the quorum", description="Shows the quorum.")
    describe.add_argument("--status", action="store_true", help="leader, epoch, voters and observers in short")
    describe.add_argument("--replication", action="store_true", help="offset and lag of each replica")
    describe.add_argument("--human-readable", action="store_true", help="with --replication: times as ages")
    describe.set_defaults(command=_describe, check_arguments=_check_describe_arguments)

    add = commands.add_parser(
        "add-controller", help="make an observer a voter", description="Makes a running observer a voter."
    )
    add.add_argument("--dry-run", action="store_true", help="show the change without making it")
    add.set_defaults(command=_add_controller, check_arguments=_check_add_arguments)

    remove = commands.add_parser(
        "remove-controller", help="make a voter an observer", description="Removes a voter.", epilog=_REMOVE_HELP
    )
    remove.add_argument("--controller-id", "-i", type=int32, required=True, metavar="ID", help="id of the voter")
    remove.add_argument(
        "--controller-directory-id",
        "-d",
        required=True,
        metavar="ID",
        help="id of the voter's metadata directory, as describe shows it",
    )
    remove.add_argument("--dry-run", action="store_true", help="show the change without making it")
    remove.add_argument("--unregister", action="store_true", help="delete the controller's registration afterwards")
    remove.add_argument(
        ACCEPT_BOOTSTRAP_SERVERS,
        action="store_true",
        help="do not check the nodes' controller.quorum.bootstrap.servers, as when an entry is another name for a "
        "voter that stays",
    )
    remove.set_defaults(command=_remove_controller, check_arguments=_parse_remove_arguments)
    return parser


def _check_describe_arguments(arguments: argparse.Namespace) -> None:
    if arguments.status and arguments.replication:
        raise ToolError("give only one of --status and --replication to describe")
    if not arguments.status and not arguments.replication:
        raise ToolError("describe needs --status or --replication")
    if arguments.status and arguments.human_readable:
        raise ToolError("--human-readable requires --replication")


async def _describe(router: RequestRouter, arguments: argparse.Namespace) -> int:
    import time

    from kafkaproto.client.cluster import describe_cluster
    from kafkaproto.client.quorum import describe_metadata_quorum
    from kafkaproto.tools.kafka.quorum_text import replication_lines, status_lines

    if arguments.status:
        cluster = await describe_cluster(router)
        quorum = await describe_metadata_quorum(router)
        lines = status_lines(cluster.cluster_id, quorum)
    else:
        quorum = await describe_metadata_quorum(router)
        now_ms = int(time.time() * 1000) if arguments.human_readable else None
        lines = replication_lines(quorum, now_ms)

    for line in lines:
        print(line)
    return SUCCESS


def _check_add_arguments(arguments: argparse.Namespace) -> None:
    if arguments.command_config is None:
        raise ToolError("add-controller needs the new controller's own properties file: --command-config FILE")


async def _add_controller(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.quorum import add_raft_voter
    from kafkaproto.common.uuids import uuid_to_text
    from kafkaproto.tools.kafka.controller_properties import NewController

    controller = NewController.from_file(arguments.command_config)
    directory_id = uuid_to_text(controller.directory_id)
    endpoints = ", ".join(map(str, controller.endpoints))
    description = f"controller {controller.node_id} with directory id {directory_id} and endpoints: {endpoints}"
    if arguments.dry_run:
        print(f"DRY RUN of adding {description}")
        return SUCCESS

    await add_raft_voter(router, controller.node_id, controller.directory_id, controller.endpoints)
    print(f"Added {description}")
    return SUCCESS


def _parse_remove_arguments(arguments: argparse.Namespace) -> None:
    """Validate the ids, and store the parsed directory id in ``arguments.directory_id``."""
    from kafkaproto.common.uuids import uuid_from_text

    if arguments.controller_id < 0:
        raise ToolError(f"--controller-id can't be negative: {arguments.controller_id}")
    try:
        arguments.directory_id = uuid_from_text(arguments.controller_directory_id)
    except ValueError as error:
        raise ToolError(f"--controller-directory-id: {error}") from None


async def _remove_controller(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client import ClientError
    from kafkaproto.client.quorum import remove_raft_voter
    from kafkaproto.common.uuids import uuid_to_text
    from kafkaproto.tools.kafka.voter_checks import check_voter_removal

    controller_id: int = arguments.controller_id
    description = f"KRaft controller {controller_id} with directory id {uuid_to_text(arguments.directory_id)}"
    try:
        await check_voter_removal(
            router, controller_id, arguments.directory_id, TOOL, accepts_lists=arguments.accept_bootstrap_servers
        )
    except ClientError as error:
        raise ToolError(f"controller {controller_id} is not removed from the voters: {error}") from None
    if arguments.dry_run:
        print(f"DRY RUN of removing {description}")
        if arguments.unregister:
            print(f"DRY RUN of unregistering KRaft controller {controller_id}")
        return SUCCESS

    try:
        await remove_raft_voter(router, controller_id, arguments.directory_id)
    except ClientError as error:
        if not arguments.unregister:
            raise
        advice = await _advise_after_failed_removal(router, controller_id, error)
        raise ToolError(
            f"controller {controller_id} {_describe_outcome(error)} removed from the voters, and was not unregistered: "
            f"{_format_reason(error)}{advice}"
        ) from None
    print(f"Removed {description}")

    if arguments.unregister:
        await _unregister_removed_controller(router, controller_id)
    return SUCCESS


async def _unregister_removed_controller(router: RequestRouter, controller_id: int) -> None:
    from kafkaproto.client import ClientError
    from kafkaproto.client.unregistration import unregister_controller
    from kafkaproto.tools.kafka.controller_checks import confirm_unregistration

    try:
        await unregister_controller(router, controller_id)
    except ClientError as error:
        raise ToolError(
            f"controller {controller_id} is removed from the voters and stays so, "
            f"but {_describe_outcome(error)} unregistered: "
            f"{_format_reason(error)}{_format_unregister_hint(controller_id)}"
        ) from None
    await confirm_unregistration(router, controller_id, f"Unregistered KRaft controller {controller_id}")


def _describe_outcome(error: ClientError) -> str:
    return "may or may not be" if error.outcome_unknown else "is not"


def _format_reason(error: ClientError) -> str:
    """Return the error's text without a final period, since advice may be appended."""
    return str(error).rstrip(". ")


async def _advise_after_failed_removal(router: RequestRouter, controller_id: int, error: ClientError) -> str:
    """Return the sentences to append to the error of a failed removal, or an empty string if there is no advice.

    Unregistering is safe only for an id that is not a voter, so the advice depends on the current voters.
    """
    from kafkaproto.client import AdminError, ClientError
    from kafkaproto.client.quorum import describe_metadata_quorum
    from kafkaproto.common.uuids import uuid_to_text
    from kafkaproto.protocol.error_codes import ErrorCode

    # The all-zero directory id of a static voter gets INVALID_REQUEST.
    rejection_codes = (ErrorCode.INVALID_REQUEST, ErrorCode.UNSUPPORTED_VERSION, ErrorCode.VOTER_NOT_FOUND)
    if error.outcome_unknown or not isinstance(error, AdminError) or error.code not in rejection_codes:
        return ""

    hint = _format_unregister_hint(controller_id)
    try:
        quorum = await describe_metadata_quorum(router)
    except ClientError:
        return f". Make sure that it is not a voter{hint}"

    directory_ids = {voter.replica_id: voter.directory_id for voter in quorum.voters}
    if controller_id not in directory_ids:
        return hint
    directory_id = directory_ids[controller_id]
    is_static_voter = directory_id.int == 0
    if is_static_voter:
        return f". First remove it from controller.quorum.voters on every node{hint}"
    return f". It is still a voter, with directory id {uuid_to_text(directory_id)}"


def _format_unregister_hint(controller_id: int) -> str:
    return f'. To unregister it, use "kafka-cluster unregister-controller --id {controller_id}"'


if __name__ == "__main__":
    sys.exit(main())
