"""The options that the commands of ``kafka-upgrade`` share, and the inspection and goal that they describe."""

from __future__ import annotations

import argparse
import json
import math
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.kraft.controller_rules import options as rule_options
from kafkaproto.protocol.addresses import parse_voter, parse_voter_id
from kafkaproto.tools.arguments import USAGE
from kafkaproto.tools.connection_options import add_bootstrap, add_command_config
from kafkaproto.tools.runner import ToolError, apply_connection_options, read_config
from kafkaupgrade.commands.terminal import measure_width, print_message
from kafkaupgrade.facts import gate_terms

if TYPE_CHECKING:
    from kafkaupgrade.assessment import Assessment
    from kafkaupgrade.facts.client_evidence import ClientEvidence
    from kafkaupgrade.facts.cluster import ClusterFacts
    from kafkaupgrade.facts.goal import Goal

EVIDENCE_HELP = "brokers' request logs or packet captures, plain, compressed or in an archive"

_DURATION = re.compile("".join(rf"(?:([0-9]{{1,9}}(?:\.[0-9]+)?){unit})?" for unit in "hms"))


def add_source_options(parser: argparse.ArgumentParser, *, directory: bool = True) -> None:
    """Add the options that select the cluster, its client settings, and the report's format.

    With ``directory``, ``--from`` can replace the bootstrap options.
    """
    _add_cluster_options(parser, directory=directory)
    add_supplementary_options(parser)
    add_format_option(parser)


def add_format_option(parser: argparse._ActionsContainer, *, has_events: bool = False) -> None:
    """Add ``--format``. ``has_events`` is for a command that reports its progress instead of one result."""
    formats = ("text", "json") if has_events else ("text", "json", "markdown")
    summary = "json has one event per line" if has_events else "markdown is for a ticket"
    parser.add_argument("--format", choices=formats, default="text", help=f"{summary}; default: %(default)s")


def _add_cluster_options(parser: argparse.ArgumentParser, *, directory: bool) -> None:
    sources = add_bootstrap(parser)
    if directory:
        sources.add_argument(
            "--from",
            dest="source",
            metavar="DIR",
            type=Path,
            help="instead of a running cluster, the metadata directory of a controller: the one that holds "
            "__cluster_metadata-0, a copy of it, an archive that includes its meta.properties, or a snapshot",
        )
    parser.set_defaults(source=None)
    add_client_options(parser)


def add_client_options(parser: argparse._ActionsContainer) -> None:
    """Add the options that name client properties files."""
    add_command_config(parser)
    for role in ("broker", "controller"):
        parser.add_argument(
            f"--{role}-command-config", metavar="FILE", help=f"client properties for {role}s; default: --command-config"
        )


def add_supplementary_options(parser: argparse._ActionsContainer) -> None:
    """Add the options that supply facts which an inspection may be unable to read."""
    parser.add_argument(
        "--static-voters",
        metavar="ID,...",
        help="controller.quorum.voters of the active controller, which in a static quorum is the voter set; default: "
        "read from the cluster, or from the last election in the log",
    )
    parser.add_argument(
        "--server-properties",
        metavar="[ID=]FILE",
        action="extend",
        nargs="+",
        default=[],
        help="nodes' server.properties, environment files (KAFKA_* or KAFKA_CFG_*) or meta.properties; default: ask "
        "the running nodes",
    )
    parser.add_argument(
        "--schemas",
        metavar="PATH",
        type=Path,
        action="append",
        default=[],
        help="a vendor's record definitions, in a directory or jar; default: count and skip unknown records",
    )
    parser.add_argument(
        "--behaviour",
        choices=("patched", "vanilla"),
        help="whether the controllers have the decommission patch, both now and with the target; the fork has none "
        "from 4.4 on; default: patched before 4.4 if they show that they have it, and otherwise vanilla",
    )


def add_target_option(parser: argparse._ActionsContainer, *, needs_target: bool) -> None:
    """Add ``--release-version``."""
    target_help = "the target version: 4.2, or 4.2-IV1"
    if not needs_target:
        target_help += "; without it, the cluster is judged as it is, and apply needs --restart-all"
    parser.add_argument("--release-version", metavar="VERSION", required=needs_target, help=target_help)


def add_membership_options(parser: argparse._ActionsContainer) -> None:
    """Add the options that let a plan remove nodes, or change the kind of the quorum."""
    add_gone_option(parser)
    parser.add_argument(
        "--dynamic-quorum",
        action="store_true",
        help="make a static quorum dynamic, which cannot be undone, if each voter's endpoint is verified",
    )


def add_validation_options(parser: argparse._ActionsContainer) -> None:
    """Add the options that validate configs against metadata.version."""
    parser.add_argument(
        "--config-validation",
        metavar="on|off",
        help=f"{rule_options.VALIDATION_HELP}; default: {rule_options.VALIDATION_DEFAULT}",
    )
    parser.add_argument(
        "--config-constraints",
        metavar="FILE",
        help=f"{rule_options.CONSTRAINTS_HELP}; default: {rule_options.CONSTRAINTS_DEFAULT}",
    )


def add_report_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of the report that ``check`` and ``plan`` print."""
    add_target_option(parser, needs_target=False)
    add_membership_options(parser)
    add_validation_options(parser)
    add_evidence_options(parser)
    add_verbose_option(parser)


def add_evidence_options(parser: argparse._ActionsContainer) -> None:
    """Add the options that show what the target will reject."""
    parser.add_argument(
        "--kafka-home",
        metavar="DIR",
        help="let the target's own binaries validate the configs and the metadata log, which needs a JDK: a Kafka "
        "installation, a directory of its jars, or auto to download them",
    )
    parser.add_argument(
        "--client-evidence",
        metavar="FILE",
        action="extend",
        nargs="+",
        help=f"{EVIDENCE_HELP}; a client in them that the target will reject needs a decision",
    )


def add_verbose_option(parser: argparse._ActionsContainer) -> None:
    """Add ``--verbose``."""
    parser.add_argument("--verbose", action="store_true", help="also list the assumptions and the sources")


def add_restart_all_option(parser: argparse._ActionsContainer) -> None:
    """Add ``--restart-all``."""
    parser.add_argument(
        "--restart-all",
        action="store_true",
        help="restart every node, also without an upgrade: for a patch release, a certificate or a config",
    )


def add_batch_option(parser: argparse._ActionsContainer) -> None:
    """Add ``--batch``."""
    parser.add_argument(
        "--batch",
        metavar="N",
        type=parse_count,
        default=1,
        help="restart up to N brokers at once if they share no partition; voters and the first broker go alone, "
        "and each batch is at most twice the largest before it; default: %(default)s",
    )


def parse_count(text: str) -> int:
    """Parse the value of an option that takes a number of nodes."""
    if not re.fullmatch("[0-9]{1,9}", text) or int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected a number of nodes, from 1 up, not {text!r}")
    return int(text)


def parse_duration(text: str) -> float:
    """Return the seconds of a duration, which has units, as in ``1h30m``, or is a bare number of seconds."""
    if text and (match := _DURATION.fullmatch(text)):
        hours, minutes, seconds = (float(number or 0) for number in match.groups())
        return (hours * 60 + minutes) * 60 + seconds
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    # NaN fails every comparison, so this also rejects text that is not a number.
    if not 0 <= seconds < math.inf:
        raise argparse.ArgumentTypeError(
            f"expected a number of seconds, or a duration such as 90s, 45m or 1h30m, not {text!r}"
        )
    return seconds


def add_gone_option(parser: argparse._ActionsContainer) -> None:
    """Add ``--gone``, which `read_gone_ids` reads."""
    parser.add_argument(
        "--gone",
        metavar="ID,...",
        action="append",
        default=[],
        help="nodes that will never return; a plan removes only these, and stale controllers that block the upgrade",
    )


def read_gone_ids(options: argparse.Namespace) -> frozenset[int]:
    """Return the ids of ``--gone``. Raises ``ToolError`` if one is invalid."""
    return frozenset(_parse_ids("--gone", ",".join(options.gone)))


@contextmanager
def exit_on_error(program: str) -> Iterator[None]:
    """Turn invalid input and an unreadable cluster into one line on stderr and the exit code 2."""
    try:
        yield
    except _list_user_errors() as error:
        print_message(program, str(error))
        raise SystemExit(USAGE) from None


def _list_user_errors() -> tuple[type[Exception], ...]:
    """Import the client only after an error, since a command that reads files starts twice as fast without it."""
    from kafkaproto.client import ClientError
    from kafkaupgrade.facts.goal import GoalError

    return ClientError, GoalError, ToolError


def build_goal(options: argparse.Namespace, program: str) -> Goal:
    """Build the goal that the options describe.

    Raises ``GoalError`` or ``ToolError`` if an option is invalid.
    """
    from kafkaupgrade.facts.goal import Goal

    try:
        validates, constraints = rule_options.parse_validation_options(
            vars(options), warn=lambda text: print_message(program, f"warning: {text}")
        )
    except ValueError as error:
        raise ToolError(str(error)) from None
    rules = None
    if validates:
        from kafkaproto.kraft.controller_rules.configs.rules import build_rules

        rules = build_rules(constraints)

    return Goal(
        release_version=options.release_version,
        gone=read_gone_ids(options),
        dynamic_quorum=options.dynamic_quorum,
        # Only some commands have these options.
        downgrade=getattr(options, "downgrade", False),
        restart_all=getattr(options, "restart_all", False),
        batch_size=getattr(options, "batch", 1),
        config_rules=rules,
        client_evidence=_read_evidence(getattr(options, "client_evidence", None), options.release_version),
    )


def _read_evidence(paths: list[str] | None, release_version: str | None) -> ClientEvidence | None:
    if paths is None:
        return None
    from kafkaupgrade.commands.evidence_progress import read_evidence_option

    return read_evidence_option(paths, release_version)


def build_inputs(options: argparse.Namespace, program: str) -> dict[str, Any]:
    """Build the keyword arguments of ``inspect_cluster`` or ``inspect_directory``.

    Raises ``ClientError`` or ``ToolError`` if an option or a client properties file is invalid.
    """
    from kafkaproto.client import ClientConfig

    inputs: dict[str, Any] = {"config": apply_connection_options(ClientConfig(), options)}
    files = {
        "config": options.command_config,
        "broker_config": options.broker_command_config,
        "controller_config": options.controller_command_config,
    }
    # Options that name the same file share its token or ticket.
    read_once = cache(read_config)
    for name, path in files.items():
        if path is not None:
            inputs[name] = apply_connection_options(read_once(path, program, warn=print_message), options)
            inputs[f"{name}_file"] = str(path)
    return inputs | _describe_source(options) | {"leader_wait_s": gate_terms.LEADER_WAIT_S}


def _describe_source(options: argparse.Namespace) -> dict[str, Any]:
    """Return the keyword arguments of an inspection, except for the client settings.

    Raises ``ToolError`` if ``--static-voters`` is invalid.
    """
    patched = None if options.behaviour is None else options.behaviour == "patched"
    inputs = {
        "bootstrap_controllers": options.bootstrap_controller,
        "bootstrap_servers": options.bootstrap_server,
        "server_properties": options.server_properties,
        "schemas": options.schemas,
        "patched": patched,
        # ``kafka-upgrade ok-to-stop`` has no target.
        "release_version": getattr(options, "release_version", None),
    }
    voter_list = getattr(options, "static_voters", None)
    if voter_list is not None:
        inputs["static_voters"] = _parse_ids("--static-voters", voter_list)
        # An entry is either a bare id, or ID@HOST:PORT as in controller.quorum.voters.
        inputs["voter_addresses"] = dict(parse_voter(entry) for entry in voter_list.split(",") if "@" in entry)
    return inputs


def _parse_ids(option: str, text: str) -> tuple[int, ...]:
    if not text:
        return ()
    try:
        return tuple(map(parse_voter_id, text.split(",")))
    except ValueError:
        raise ToolError(f"{option} {text}: expected node ids separated by commas") from None


def inspect_source(source: Path | None, inputs: dict[str, Any], program: str) -> ClusterFacts:
    """Inspect the directory ``source``, or the running cluster if ``source`` is ``None``, and show the progress.

    Raises ``ClientError`` or ``ToolError`` if the inspection fails.
    """
    from kafkaupgrade.inspection.directory import inspect_directory
    from kafkaupgrade.inspection.live import inspect_cluster

    with show_inspection(source, inputs, program) as callbacks:
        if source is None:
            return inspect_cluster(**inputs, **callbacks)
        return inspect_directory(source, **inputs, **callbacks)


@contextmanager
def show_inspection(source: Path | None, inputs: dict[str, Any], program: str) -> Iterator[dict[str, Any]]:
    """Yield the callbacks that show an inspection's progress and notices, and raise ``ToolError`` for invalid input."""
    from kafkaproto.errors import SchemaError
    from kafkaproto.kraft.log_reading.errors import DirectoryError
    from kafkaproto.kraft.log_reading.progress import progress_text
    from kafkaproto.tools.status_line import StatusLine

    location = source or inputs["bootstrap_controllers"] or inputs["bootstrap_servers"]
    line = StatusLine()
    progress = line.follow(partial(progress_text, f"reading {location}"))
    replay_progress = line.follow(partial(progress_text, "replaying with --kafka-home"))

    def notify(text: str) -> None:
        line.erase()
        print_message(program, text)

    try:
        yield {"on_progress": progress, "on_replay_progress": replay_progress, "on_notice": notify}
    except DirectoryError as error:
        message = str(error) if source is None else f"--from: {error}"
        raise ToolError(message) from None
    except SchemaError as error:
        raise ToolError(f"--schemas: {error}") from None
    finally:
        line.erase()


def print_assessment(assessment: Assessment, form: str, *, verbose: bool = False) -> None:
    """Print the assessment to stdout. ``form`` is the value of ``--format``."""
    from kafkaupgrade.rendering.json_report import render_json
    from kafkaupgrade.rendering.report import render_markdown, render_text

    if form == "json":
        print(json.dumps(render_json(assessment)))
    elif form == "markdown":
        print(render_markdown(assessment, verbose=verbose))
    else:
        print(render_text(assessment, verbose=verbose, width=measure_width(sys.stdout)))
