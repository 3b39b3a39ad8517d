"""The gates of ``kafka-upgrade``: the options of ``ok-to-stop`` and ``health``, and the check that they describe."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from kafkaproto.config.node_listeners import split_list
from kafkaproto.kraft.diagnosis.leader_search import ACCEPT_BOOTSTRAP_SERVERS
from kafkaproto.tools.arguments import int32
from kafkaproto.tools.runner import ToolError, apply_connection_options, read_config
from kafkaupgrade.commands import upgrade_options
from kafkaupgrade.commands.terminal import print_message
from kafkaupgrade.facts.gate_terms import (
    DEFAULT_STATE_FILE,
    EXEMPT_TOPICS,
    KEEP_RECORDS,
    ONLY_LEVELS,
    ONLY_LISTENER,
    STATE_FILE,
    UNSEEN_DIRECTORIES,
    UNSEEN_TOPICS,
    Tolerances,
)

if TYPE_CHECKING:
    from kafkaupgrade.assessment import Assessment
    from kafkaupgrade.facts.cluster import ClusterFacts
    from kafkaupgrade.inspection.wait_clock import WaitClock

PROGRAM = "kafka-upgrade"
_UNSEEN_KINDS = (UNSEEN_TOPICS, UNSEEN_DIRECTORIES)


def add_stop_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``ok-to-stop``."""
    parser.epilog = "This check takes no lock: stop only the nodes that you asked about, and ask again before the next."
    parser.set_defaults(stable_for=0.0)
    _add_id_option(parser, "--node-id", "the broker or controller to stop; several are judged together", required=True)
    parser.add_argument(
        "--require-healthy",
        action="store_true",
        help="pass only if all other nodes pass kafka-upgrade health, except for a loss that this stop cannot spread",
    )
    parser.add_argument(
        "--accept-unavoidable",
        action="store_true",
        help="pass an outage that would occur even with every voter and replica running and in sync",
    )
    parser.add_argument(
        "--announced",
        metavar="OUTAGE",
        action="append",
        help="limit --accept-unavoidable to these: quorum, offline=TOPIC,... or under-min-isr=TOPIC,...",
    )
    parser.add_argument(
        "--accept-outage",
        metavar="TOPIC,...",
        type=split_list,
        action="extend",
        default=[],
        help="pass any outage of these topics, as when followers cannot reach the leader that you must repair",
    )
    parser.add_argument(
        "--accept-recovering",
        action="store_true",
        help="pass although the broker is still starting, or has a replica that is ending an outage",
    )
    parser.add_argument(
        ACCEPT_BOOTSTRAP_SERVERS,
        action="store_true",
        help="pass the leader although a node's controller.quorum.bootstrap.servers seems to have no other running "
        "controller, as when an entry is another name for one",
    )
    _add_record_options(parser, "pass only if the stop cannot elect a broker that has lost its oldest records")
    _add_common_options(parser)


def add_health_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``health``."""
    parser.add_argument(
        "--release-version", metavar="VERSION", help="the minor release, such as 4.2, that nodes must run at least"
    )
    summary = "the nodes that must run, with that release; default: all; those named must also have free space and "
    _add_id_option(parser, "--node-id", f"{summary}working coordinators")
    parser.add_argument(
        "--accept-impaired",
        action="store_true",
        help="do not require free space or working coordinators, as in a rollback",
    )
    single_subjects = parser.add_mutually_exclusive_group()
    single_subjects.add_argument(
        ONLY_LISTENER,
        metavar="NAME=FILE",
        type=_parse_listener,
        action="append",
        default=[],
        help="check only that a client with these properties can use this listener of each --node-id, as a --verify "
        "of apply; a node without the listener passes; may be repeated",
    )
    single_subjects.add_argument(
        ONLY_LEVELS,
        metavar="VERSION",
        help="check only that this minor release, such as 4.2, supports the finalized levels, as before a rollback",
    )
    parser.add_argument(
        "--stable-for",
        metavar="DURATION",
        type=upgrade_options.parse_duration,
        default=0.0,
        help="pass only after being healthy for this long; a failure within --wait starts that time again",
    )
    _add_record_options(parser, "pass only if no broker has lost its oldest records")
    _add_common_options(parser)


def _add_record_options(parser: argparse.ArgumentParser, summary: str) -> None:
    parser.add_argument(
        KEEP_RECORDS,
        action=argparse.BooleanOptionalAction,
        help=f"{summary}, since all replicas delete those records once that broker leads; default: on",
    )
    parser.add_argument(
        EXEMPT_TOPICS,
        metavar="TOPIC,...",
        type=split_list,
        action="extend",
        default=[],
        help="do not compare the first offsets of these topics, whose oldest records all replicas may then delete",
    )
    parser.add_argument(
        STATE_FILE,
        metavar="FILE",
        help="a state file of apply, which has the losses that were found or accepted; "
        f"default: {DEFAULT_STATE_FILE}, if it exists and is this cluster's",
    )


def _add_common_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--wait",
        metavar="DURATION",
        type=upgrade_options.parse_duration,
        default=0.0,
        help="ask again until it passes, for at most this long, in seconds or with units, such as 10m; default: once",
    )
    upgrade_options.add_source_options(parser, directory=False)

    terms = parser.add_argument_group("what counts as healthy; a plan sets these for its gates")
    upgrade_options.add_gone_option(terms)
    _add_id_option(terms, "--awaiting-repair", "nodes whose defects a later step repairs")
    _add_id_option(terms, "--expect-nodes", "further nodes that must run, such as controllers that are not voters")
    terms.add_argument(
        "--accept-unseen",
        metavar="ID,...",
        type=_parse_unseen,
        action="extend",
        default=[],
        help=f"nodes that cannot be asked from here, and {' or '.join(_UNSEEN_KINDS)} if ACLs hide those; "
        "what is not seen is listed as assumed",
    )


def _add_id_option(parser: argparse._ActionsContainer, name: str, summary: str, *, required: bool = False) -> None:
    parser.add_argument(
        name, metavar="ID,...", type=_parse_ids, action="extend", default=[], required=required, help=summary
    )


def _parse_ids(text: str) -> list[int]:
    return [int32(entry.strip()) for entry in text.split(",")]


def _parse_listener(text: str) -> tuple[str, str]:
    name, _, path = text.partition("=")
    if not name or not path:
        raise argparse.ArgumentTypeError(f"expected a listener's name and a client's properties, not {text!r}")
    # Kafka compares the names of listeners in upper case.
    return name.upper(), path


def _parse_unseen(text: str) -> list[int | str]:
    entries = [entry.strip() for entry in text.split(",")]
    try:
        return [entry if entry in _UNSEEN_KINDS else int32(entry) for entry in entries]
    except argparse.ArgumentTypeError:
        raise argparse.ArgumentTypeError(f"expected node ids, {' or '.join(_UNSEEN_KINDS)}, not {text!r}") from None


async def run_gate(options: argparse.Namespace) -> Assessment:
    """Run the gate, and print each distinct reason to wait. Raises ``ClientError``, ``GoalError`` or ``ToolError``."""
    from kafkaproto.tools.status_line import StatusLine
    from kafkaupgrade.inspection.wait_clock import WaitClock, WaitStatus

    wait = _build_wait(options)
    inputs = upgrade_options.build_inputs(options, PROGRAM)
    if options.command == "health" and options.only_listener:
        inputs["listener_node_ids"] = options.node_id
        inputs["listener_clients"] = {
            name: apply_connection_options(read_config(path, PROGRAM, warn=print_message), options)
            for name, path in options.only_listener
        }
    elif options.command == "health" and not options.accept_impaired:
        inputs["coordinator_ids"] = options.node_id
    with upgrade_options.show_inspection(None, inputs, PROGRAM) as callbacks:
        if not options.wait and not options.stable_for:
            return await wait(inputs | callbacks, WaitClock(""), lambda _: None)

        # Each round would repeat the notices, and the status line takes the place of the log's progress.
        notify = callbacks.pop("on_notice")
        del callbacks["on_progress"]
        status_line = StatusLine()
        printed_reasons: set[str] = set()

        def print_line(text: str) -> None:
            status_line.erase()
            notify(f"waiting: {text}")
            clock.note_output()

        def print_reason(reason: str) -> None:
            if reason not in printed_reasons:
                printed_reasons.add(reason)
                print_line(reason)

        def remind(status: WaitStatus) -> None:
            if not status_line.is_shown:
                print_line(status.describe())

        def show_wait(status: WaitStatus) -> None:
            status_line.show(status.format_line())

        clock = WaitClock("reading the cluster", remind, show_wait if status_line.is_terminal else None)
        try:
            async with clock.running():
                return await wait(inputs | callbacks, clock, print_reason)
        finally:
            status_line.erase()


def _build_wait(
    options: argparse.Namespace,
) -> Callable[[Mapping[str, Any], WaitClock, Callable[[str], object]], Awaitable[Assessment]]:
    """Return the function that runs the gate's rounds. It takes the inputs, a clock, and the receiver of reasons."""
    from kafkaupgrade.rollout.errors import RolloutError
    from kafkaupgrade.rollout.gate_rounds import wait_for_gate

    check = build_check(options)
    has_one_subject = options.command == "health" and bool(options.only_listener or options.only_levels)

    async def wait(inputs: Mapping[str, Any], clock: WaitClock, on_wait: Callable[[str], object]) -> Assessment:
        try:
            return await wait_for_gate(
                check,
                inputs,
                clock,
                wait_s=options.wait,
                stable_for_s=options.stable_for,
                keep_records=options.keep_records is not False and not has_one_subject,
                exempt_topics=options.exempt_topics,
                state_file=options.state_file,
                on_wait=on_wait,
            )
        except RolloutError as error:
            raise ToolError(str(error)) from None

    return wait


def build_check(options: argparse.Namespace) -> Callable[[ClusterFacts], Assessment]:
    """Return the check that a gate applies in each round. Raises ``GoalError`` or ``ToolError``."""
    if options.command != "health":
        return _build_stop_check(options)
    if options.only_levels:
        return _build_level_check(options)
    return _build_listener_check(options) if options.only_listener else _build_health_check(options)


def _reject_unchecked_options(options: argparse.Namespace, only_option: str) -> None:
    """Raise ``ToolError`` for an option whose condition a check of a single subject would silently leave out."""
    unchecked = {
        "--release-version": options.release_version,
        "--expect-nodes": options.expect_nodes,
        KEEP_RECORDS: options.keep_records,
    }
    if only_option == ONLY_LEVELS:
        unchecked["--node-id"] = options.node_id
    for option, value in unchecked.items():
        if value:
            raise ToolError(f"{only_option} would not check {option}, so run health again for that")


def _build_level_check(options: argparse.Namespace) -> Callable[[ClusterFacts], Assessment]:
    from kafkaproto.tools.kafka.feature_levels import metadata_version
    from kafkaupgrade.gates import check_levels

    _reject_unchecked_options(options, ONLY_LEVELS)
    try:
        version = metadata_version(options.only_levels)
    except ToolError as error:
        raise ToolError(f"{ONLY_LEVELS}: {error}") from None
    return partial(check_levels, release=version.release)


def _build_listener_check(options: argparse.Namespace) -> Callable[[ClusterFacts], Assessment]:
    from kafkaupgrade.gates import check_listeners

    if not options.node_id:
        raise ToolError(f"{ONLY_LISTENER} needs --node-id")
    _reject_unchecked_options(options, ONLY_LISTENER)
    names = [name for name, _ in options.only_listener]
    if len(set(names)) < len(names):
        raise ToolError(f"{ONLY_LISTENER} takes one file for each listener, so run health again for a further client")
    return partial(check_listeners, node_ids=options.node_id, names=names)


def _build_health_check(options: argparse.Namespace) -> Callable[[ClusterFacts], Assessment]:
    from kafkaupgrade.facts.goal import Goal
    from kafkaupgrade.gates import check_health

    # An invalid version must not be reported only after waiting for the cluster.
    goal = Goal(release_version=options.release_version)
    return partial(
        check_health,
        release_version=goal.release_version,
        node_ids=options.node_id,
        accept_impaired=options.accept_impaired,
        expected_ids=options.expect_nodes,
        tolerances=_build_tolerances(options),
    )


def _build_stop_check(options: argparse.Namespace) -> Callable[[ClusterFacts], Assessment]:
    from kafkaupgrade.gates import check_stop

    for name, value in (("--expect-nodes", options.expect_nodes), ("--accept-unseen", options.accept_unseen)):
        if value and not options.require_healthy:
            raise ToolError(f"{name} needs --require-healthy")
    return partial(
        check_stop,
        node_id=options.node_id,
        accept_unavoidable=options.accept_unavoidable,
        announced=options.announced,
        accept_outage=options.accept_outage,
        accept_recovering=options.accept_recovering,
        accept_bootstrap_servers=options.accept_bootstrap_servers,
        require_healthy=options.require_healthy,
        expected_ids=options.expect_nodes,
        tolerances=_build_tolerances(options),
    )


def _build_tolerances(options: argparse.Namespace) -> Tolerances:
    return Tolerances(
        gone=upgrade_options.read_gone_ids(options),
        awaiting_repair=frozenset(options.awaiting_repair),
        unseen_nodes=frozenset(options.accept_unseen).difference(_UNSEEN_KINDS),
        unseen_directories=UNSEEN_DIRECTORIES in options.accept_unseen,
        unseen_topics=UNSEEN_TOPICS in options.accept_unseen,
    )
