"""The options and the help of ``mock-controller every-fault``."""

from __future__ import annotations

import argparse

from kafkaproto.text_files import MAX_FILE_BYTES
from kafkaproto.tools.arguments import OneLineParser
from mockcontroller.command.arguments import add_options
from mockcontroller.command.process import PROGRAM
from mockcontroller.options.table import GROUPS

COMMAND = "every-fault"
NAME = f"{PROGRAM} {COMMAND}"

_DEFAULT_TEXTS = {
    "nodes": "3000, 3001 and 3002, with --release and --behaviour",
    "broker_listen": "any free port if the command has {bootstrap_server}",
    "proxy_brokers": "on",
    "num_partitions": "1, or 2 with --real-brokers",
    "default_replication_factor": "1, or with --real-brokers their number, up to 3",
}
"""How ``--help`` describes the defaults that differ from those of a plain mock."""

_DESCRIPTION = """\
Runs an admin client against a mock of three controllers: first without faults, then once for each fault at
each of its requests, each time in a fresh cluster. The faults are a leader change, a leader crash, a connection
dropped before or after the change, and a follower's rejection; broker-errors in --faults adds errors such as
NOT_COORDINATOR. It reports where the command failed although the change was made, succeeded although it was not,
stopped halfway, or hung.

With --real-brokers it runs a producer, a consumer or an application that is both, and reports where records were
lost, duplicated or unexpected, and where it failed or hung. The faults are a lost request, a lost response, a
retriable error, a move of the leader or coordinator, a crash of the application, a rejected write, a rebalance and an
aborted transaction. The command must end by itself.

placeholders in the command:
  {bootstrap_controller}  the addresses of all controllers
  {bootstrap_server}      the broker listeners, over the same state
  {client_properties}     a file for --command-config, with --tls auto
  {directory:ID}          the directory id of that voter
  {input_topic}           with --real-brokers, a new topic with 20 numbered records, or those of --input
  {output_topic}          with --real-brokers, a new topic to judge; without it, the printed lines are judged
  {group}                 with --real-brokers, a new name for a group or a transactional id
"""

_EPILOG = """\
examples:
  mock-controller every-fault --register 9990=4.0 -- \\
      kafka-cluster unregister-controller --bootstrap-controller {bootstrap_controller} --id 9990
  mock-controller every-fault --real-brokers 2 -- \\
      python relay.py {bootstrap_server} {input_topic} {output_topic} {group}

exit codes: 0 all cases passed, 1 a case failed, 2 invalid options, or the command fails without any fault.
With --real-brokers, 2 also means that no fault triggered, or that the cluster failed.
"""


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = OneLineParser(
        prog=NAME,
        usage=f"{NAME} [options] -- COMMAND ... {{bootstrap_controller}} ...",
        description=_DESCRIPTION,
        epilog=_EPILOG,
        allow_abbrev=False,
    )
    _add_case_options(parser)
    _add_delivery_options(parser)
    _add_report_options(parser)
    _add_mock_options(parser)
    return parser


def _add_case_options(parser: argparse.ArgumentParser) -> None:
    from mockcontroller.failure_points.points import DEFAULT_DELIVERY_FAULTS, DEFAULT_FAULTS
    from mockcontroller.failure_points.settings import Settings

    defaults = Settings._field_defaults
    group = parser.add_argument_group("cases")
    group.add_argument(
        "--faults",
        metavar="FAULT,...",
        help="faults to inject, with the parameters of --fault; FAULT@REQUEST limits one to a request, "
        "as in elect@UnregisterController#1, and + combines two; with --real-brokers there are also move, "
        "crash[=before|after], 'crash=before delay=SECONDS', rejected-write, rebalance and the slow broker-crash; "
        f"default: {DEFAULT_FAULTS}, or with --real-brokers {','.join(DEFAULT_DELIVERY_FAULTS)}",
    )
    group.add_argument(
        "--setup",
        metavar="COMMAND",
        help="run this command once, without faults, and start every run with its changes; it takes "
        "the same placeholders, and is split into arguments as by a shell; if it names a topic or the group of a "
        "run, it runs before each; default: none",
    )
    group.add_argument(
        "--compare-output",
        action="store_true",
        help="also compare standard output with that of the runs without faults",
    )
    group.add_argument(
        "--pairs",
        metavar="N",
        type=int,
        default=defaults["pairs"],
        help="also run this many random pairs of these faults; --seed repeats the choice; default: %(default)s",
    )
    group.add_argument(
        "--repeat",
        metavar="N",
        type=int,
        default=defaults["repeat"],
        help="runs per case; a failing case runs three times anyway, since some clients pick a node at "
        "random; default: %(default)s",
    )
    group.add_argument(
        "--timeout",
        metavar="SECONDS",
        type=float,
        default=defaults["timeout"],
        help="seconds after which a command counts as hung; Kafka's tools time out after 60; default: %(default)g",
    )
    group.add_argument(
        "--jobs",
        metavar="N",
        type=int,
        default=defaults["jobs"],
        help="commands to run in parallel; use 1 if they interfere with each other; default: the number of CPUs",
    )


def _add_delivery_options(parser: argparse.ArgumentParser) -> None:
    from mockcontroller.failure_points.settings import RECORD_PARTS, Settings

    defaults = Settings._field_defaults
    group = parser.add_argument_group("records, with --real-brokers")
    group.add_argument(
        "--exactly-once",
        action="store_true",
        help="duplicates are wrong, unless they come from running a command again that reads no input",
    )
    group.add_argument(
        "--ordered",
        action="store_true",
        help="a changed order within a key of {output_topic} is wrong, judged by each record's first occurrence",
    )
    group.add_argument(
        "--input",
        metavar="FILE",
        help="fill {input_topic} with the lines of this file that are not blank, each with its line number as the key; "
        f"at most {MAX_FILE_BYTES // 2**20} MiB; default: the numbers 1 to 20",
    )
    group.add_argument(
        "--keys",
        metavar="N",
        type=int,
        help="give the default input the keys 1 to N in turn, and partition it by key; default: a key for each record",
    )
    group.add_argument(
        "--key-separator",
        metavar="TEXT",
        help="split each line of --input into key and value at the first such text, and partition the input by key; "
        "default: none",
    )
    group.add_argument(
        "--compare",
        choices=RECORD_PARTS,
        default=defaults["compare"],
        help="the part of each output record to compare, where record is key and value; headers, timestamps and "
        "partitions are not compared; default: %(default)s",
    )
    group.add_argument(
        "--compare-pattern",
        metavar="REGEX",
        help="compare only the first match in each value or line, or its groups; with --compare key, in each key; "
        "a line without a match is ignored, and such a record is compared whole; default: none",
    )
    group.add_argument(
        "--restarts",
        metavar="N",
        type=int,
        default=defaults["restarts"],
        help="how often a command that exits with an error runs again, as under a supervisor; default: %(default)s",
    )


def _add_report_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("reports")
    group.add_argument("--format", dest="form", choices=("text", "json"), default="text", help="default: %(default)s")
    group.add_argument("--junit-xml", metavar="FILE", help="also write a JUnit XML report")
    group.add_argument(
        "--html", metavar="FILE", help="also write an HTML report, with the requests that led to each fault"
    )


def _add_mock_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``mock-controller`` that apply to this command."""
    from mockcontroller.failure_points.every_fault import USABLE

    for heading, options in GROUPS.items():
        usable = [
            option._replace(otherwise=_DEFAULT_TEXTS.get(option.name, option.otherwise))
            for option in options
            if option.name in USABLE
        ]
        if usable:
            add_options(parser.add_argument_group(heading), usable)
