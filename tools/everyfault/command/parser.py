"""The options and the help of ``every-fault``."""

from __future__ import annotations

import argparse
import textwrap

from everyfault.cases.item_writes import ITEM_ERROR
from everyfault.cases.risks import ALL_RISKS, FAILING_BY_DEFAULT, FAILING_CONDITIONS, RiskCode
from everyfault.command.help_facts import (
    ADMIN_FAULTS,
    APPLICATION_FAULTS,
    DEFAULT_RECORDS,
    FAULTS_OF_REAL_BROKERS,
    FAULTS_OF_SERVICES,
    INPUT_FORMATS,
    LOST_ENVELOPE,
    MOCK_OPTION_NAMES,
    RECORD_PARTS,
    SERVICE_BROKER_COUNT,
    SETTING_DEFAULTS,
)
from kafkaproto.common.text_files import MAX_FILE_BYTES
from kafkaproto.tools.arguments import OneLineParser
from mockcontroller.command.arguments import add_options
from mockcontroller.command.process import PROGRAM as MOCK_PROGRAM
from mockcontroller.options.table import GROUPS, OPTIONS, Option

PROGRAM = "every-fault"

_DEFAULT_TEXTS = {
    "nodes": "3000, 3001 and 3002, with --release",
    "broker_listen": "any free port if the command has {bootstrap_server}",
    "real_brokers": f"0, or {SERVICE_BROKER_COUNT} with --service",
    "proxy_brokers": "on",
    "num_partitions": "1, or 2 with --real-brokers",
    "default_replication_factor": "1, or with --real-brokers their number, up to 3",
}
"""How ``--help`` describes the defaults that differ from those of a plain mock."""
_APPLICATION_HELP = {
    "real_brokers": "run the command on this many real brokers, which need Java, and judge its records",
    "broker_listen": "address of the first broker; if an application is configured for it, its command needs no "
    "{bootstrap_server}",
}
"""The mock's options that come first, since an application needs them, and what they mean here."""

_USAGE = "%(prog)s [OPTIONS] -- COMMAND ..."

_DESCRIPTION = """\
Tells whether an application loses or duplicates records on real Kafka.
It runs the command without faults, then once for each case, and reports where it goes wrong.

examples:
  Does a service lose or duplicate records? It runs unmodified, on real brokers:
    every-fault --service --broker-listen 127.0.0.1:9092 --input-topic orders \\
        --input orders.txt -- java -jar billing.jar
  The same for an application that ends by itself:
    every-fault --real-brokers 2 -- \\
        python relay.py {bootstrap_server} {input_topic} {output_topic} {group}
  Does an admin client survive a leader change or a lost response? It runs on a mock of three controllers:
    every-fault --register 9990=4.0 -- \\
        kafka-cluster unregister-controller --bootstrap-controller {bootstrap_controller} --id 9990
"""

_EPILOG = """\
when --setup runs:
  With real brokers, it runs before each run if:
    - the setup has a placeholder for a topic, a group or {work_dir};
    - the application has a fixed broker address or fixed topic names, or uses {work_dir}; or
    - you pass --dependency, --output-command, or --output-http with a TARGET.
  Otherwise it runs once, and each run starts with its changes.

placeholders in the command:
  {bootstrap_controller}  the addresses of all controllers
  {bootstrap_server}      the broker listeners, over the same state
  {client_properties}     a file for --command-config, with --tls auto
  {directory:ID}          the directory id of that voter
  {input_topic}           with --real-brokers, a new topic with 20 numbered records, or those of --input
  {output_topic}          with --real-brokers, a new topic to judge; without any other output, printed lines are judged
  {group}                 with --real-brokers, a new name for a group or a transactional id
  {work_dir}              with --real-brokers, a new directory, which lasts through the restarts of a run
  {instance}              with --instances, 1 or 2, for a port or an id that each process needs for itself

exit codes:
  0      all cases passed
  1      a case is wrong, or a risk fails the trial (see --fail-on)
  2      an option is invalid, the command fails without any fault, no fault triggered, or a report cannot be
         written; with --real-brokers also: the cluster failed
  128+N  signal N interrupted it; the reports have the cases until then
"""
_BRIEF_WIDTH = 110


class _Parser(OneLineParser):
    """Its help only names the mock's options, which would otherwise bury its own."""

    def format_help(self) -> str:
        lines = [f"options of the mock, which {MOCK_PROGRAM} --help describes:"]
        for heading, options in _list_mock_options().items():
            lines.append(_wrap_item(f"{heading}: {' '.join(option.flag for option in options)}"))
        return "\n".join([_build_own_parser(OneLineParser).format_help(), *lines, "", describe_mock_defaults(), ""])


def describe_mock_defaults() -> str:
    """Return the section of the help on those options of the mock that have another default here."""
    names = [name for name in _DEFAULT_TEXTS if name not in _APPLICATION_HELP]
    lines = [f"  {OPTIONS[name].flag}: {_DEFAULT_TEXTS[name]}" for name in names]
    return "\n".join(["defaults that differ from the mock's:", *lines])


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = _build_own_parser(_Parser)
    for heading, options in _list_mock_options().items():
        add_options(parser.add_argument_group(heading), options)
    return parser


def _build_own_parser(parser_class: type[OneLineParser]) -> OneLineParser:
    epilog = f"{_describe_faults()}\n\n{_EPILOG}"
    parser = parser_class(prog=PROGRAM, usage=_USAGE, description=_DESCRIPTION, epilog=epilog, allow_abbrev=False)
    _add_application_options(parser)
    _add_input_options(parser)
    _add_output_options(parser)
    _add_admin_options(parser)
    _add_case_options(parser)
    _add_report_options(parser)
    return parser


def _describe_faults() -> str:
    """Return the sections of the help that list the values of ``--faults``, and its defaults."""
    sections = {
        "values of --faults": (
            f"The actions of {MOCK_PROGRAM} --fault are faults here too, such as drop=after.",
            "broker-errors injects errors that clients should retry, such as NOT_COORDINATOR.",
            f"{ITEM_ERROR} rejects one item of an admin client's write, such as a topic, with a permanent error.",
            f"These need real brokers: {FAULTS_OF_REAL_BROKERS}.",
            f"These need --service: {FAULTS_OF_SERVICES}.",
            "backlog, leader-churn and group-churn invent records, so they run only by name or with --invent-records.",
        ),
        "default faults": (
            f"An admin client gets {ADMIN_FAULTS.replace(',', ', ')}.",
            f"It also gets {ITEM_ERROR} once for each kind of write with items.",
            f"A write through a broker gets {LOST_ENVELOPE}, where a false failure only warns unless --faults is set.",
            "At a broker it also gets stale-read, which only warns unless --faults names it.",
            f"An application gets {APPLICATION_FAULTS.replace(',', ', ')}.",
            "It also gets rejected-batch at each topic that it writes, and faults at --dependency and --output-http.",
            "A service gets only some of those cases, and others that need --service. --faults all adds the rest.",
        ),
    }
    return "\n\n".join("\n".join([f"{heading}:", *map(_wrap_item, items)]) for heading, items in sections.items())


def _wrap_item(text: str) -> str:
    return textwrap.fill(text, _BRIEF_WIDTH, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False)


def _add_application_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("run an application")
    group.add_argument(
        "--service",
        action="store_true",
        help="the command does not exit by itself; stop it with SIGTERM once it has processed its input; "
        f"implies --real-brokers {SERVICE_BROKER_COUNT}",
    )
    add_options(group, [_adapt(OPTIONS[name])._replace(help=text) for name, text in _APPLICATION_HELP.items()])
    group.add_argument(
        "--dependency",
        metavar="LISTEN=TARGET",
        action="append",
        help="forward TCP to a throwaway database or other server, and inject faults there; point only the "
        "application at LISTEN; both are HOST:PORT on loopback; repeatable; default: none",
    )
    group.add_argument(
        "--instances",
        metavar="N",
        type=int,
        help="with 2, add cases in which a second process of the service joins its group, and leaves or crashes; "
        "default: one process",
    )
    group.add_argument(
        "--quiet-time",
        metavar="SECONDS",
        type=float,
        help="how long a service must have read and written nothing before it is stopped; default: derived from the "
        "pauses of its first run",
    )
    group.add_argument(
        "--restarts",
        metavar="N",
        type=int,
        default=SETTING_DEFAULTS["restarts"],
        help="how often a command that exits with an error runs again, as under a supervisor; default: %(default)s",
    )


def _add_input_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("give an application its input")
    group.add_argument(
        "--input-topic",
        metavar="NAME",
        action="append",
        help="create and fill this topic for each run; repeatable; default: {input_topic}",
    )
    group.add_argument(
        "--input",
        metavar="FILE",
        help="fill each input topic with the lines of this file that are not blank, each with its line number as the "
        f"key; at most {MAX_FILE_BYTES // 2**20} MiB; give /dev/null if --setup produces the input; "
        "default: the numbers 1 to 20",
    )
    group.add_argument(
        "--input-format",
        choices=INPUT_FORMATS,
        default=SETTING_DEFAULTS["input_format"],
        help='with jsonl, each line of --input is {"key": DATA, "value": DATA, "headers": {NAME: DATA}}, where DATA '
        'is a string, {"base64": STRING} or null; default: %(default)s',
    )
    group.add_argument(
        "--input-command",
        metavar="COMMAND",
        help="run this once in each run to call a service; it prints the id of each accepted call on a line, and "
        "retries only a refused connection; default: none",
    )
    group.add_argument(
        "--invent-records",
        action="store_true",
        help=f"add the cases that each give a service up to {DEFAULT_RECORDS:,} copies of its input with new ids; the "
        "service passes them on to each database and API that it uses",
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


def _add_output_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("judge an application's output")
    group.add_argument(
        "--output-topic",
        metavar="NAME",
        action="append",
        help="create this topic for each run, and judge it; repeatable; default: {output_topic}, or else for a service "
        "or with fixed names, each written topic on which the runs without faults agree",
    )
    group.add_argument(
        "--output-command",
        metavar="COMMAND",
        help="judge what this command prints, a line for each record in a file or a database; it takes the same "
        "placeholders, and must print the same before each run; default: none",
    )
    group.add_argument(
        "--output-http",
        metavar="LISTEN[=TARGET]",
        help="serve an API at LISTEN, inject faults there, and judge the requests that change something; each response "
        "is 200 with {}, or that of your own fake API at TARGET; both are HOST:PORT on loopback; default: none",
    )
    group.add_argument(
        "--exactly-once",
        action="store_true",
        help="duplicates are wrong, unless they come from running a command again that reads no input",
    )
    group.add_argument(
        "--fail-on",
        metavar="CODE",
        action="append",
        help=f"exit with 1 if the report has this risk; one of {', '.join(RiskCode)}, or {ALL_RISKS}; repeatable, or "
        f"a list with commas; the risks {', '.join(FAILING_BY_DEFAULT)} fail without this option, and so do "
        + ", ".join(f"{code} ({condition})" for code, condition in FAILING_CONDITIONS.items()),
    )
    group.add_argument(
        "--accept-risk",
        metavar="CODE",
        action="append",
        help="do not exit with 1 for this risk; repeatable, or a list with commas; default: none",
    )
    group.add_argument(
        "--ordered",
        action="store_true",
        help="a changed order within a key of an output topic is wrong, judged by each record's first occurrence",
    )
    group.add_argument(
        "--compare",
        choices=RECORD_PARTS,
        default=SETTING_DEFAULTS["compare"],
        help="the part of each output record to compare, where record is key and value; last compares only each "
        "key's last value, as an aggregation needs; id only requires each input's id as often as without faults, "
        "and ignores all other text; headers, timestamps and partitions are not compared; "
        "default: %(default)s",
    )
    group.add_argument(
        "--compare-pattern",
        metavar="REGEX",
        help="compare only the first match in each value or line, or its groups; with --compare key, in each key; "
        "a printed line without a match is ignored; a Kafka record without a match is compared whole; default: none",
    )


def _add_admin_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("run an admin client")
    group.add_argument(
        "--compare-output",
        action=argparse.BooleanOptionalAction,
        help="in every case, require the standard output of the runs without faults, or never compare it; default: "
        "if the command changes nothing, require the stable lines of those runs after a lost request or response",
    )
    group.add_argument(
        "--jobs",
        metavar="N",
        type=int,
        default=SETTING_DEFAULTS["jobs"],
        help="commands to run in parallel; use 1 if they interfere with each other; default: the number of CPUs",
    )


def _add_case_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("choose and prepare the cases")
    group.add_argument(
        "--faults",
        metavar="FAULT,...",
        help="the faults to inject. FAULT@REQUEST limits a fault to one request, as in elect@UnregisterController#1. "
        "FAULT+FAULT injects two faults in one run. The faults and the defaults are listed below",
    )
    group.add_argument("--fail-fast", action="store_true", help="end after the first wrong case")
    group.add_argument(
        "--setup",
        metavar="COMMAND",
        help="a command that prepares the runs, for example by emptying a table. It gets no faults, and takes the same "
        "placeholders. It runs without a shell, but you quote its arguments as in one. The notes below say when it "
        "runs; default: none",
    )
    group.add_argument(
        "--pairs",
        metavar="N",
        type=int,
        default=SETTING_DEFAULTS["pairs"],
        help="also run this many random pairs of these faults; --seed repeats the choice; default: %(default)s",
    )
    group.add_argument(
        "--repeat",
        metavar="N",
        type=int,
        default=SETTING_DEFAULTS["repeat"],
        help="runs per case; a failing case runs three times anyway, since some clients pick a node at "
        "random; default: %(default)s",
    )
    group.add_argument(
        "--timeout",
        metavar="SECONDS",
        type=float,
        default=SETTING_DEFAULTS["timeout"],
        help="seconds after which a command counts as hung, or a service without progress; Kafka's tools time out "
        "after 60; default: %(default)g",
    )


def _add_report_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("write reports")
    group.add_argument("--format", dest="form", choices=("text", "json"), default="text", help="default: %(default)s")
    group.add_argument("--junit-xml", metavar="FILE", help="also write a JUnit XML report")
    group.add_argument(
        "--html", metavar="FILE", help="also write an HTML report, with the details and requests of each case"
    )


def _list_mock_options() -> dict[str, list[Option]]:
    """Return the further options of ``mock-controller`` that apply to this command, by their headings."""
    names = set(MOCK_OPTION_NAMES) - _APPLICATION_HELP.keys()
    groups = {
        heading: [_adapt(option) for option in options if option.name in names] for heading, options in GROUPS.items()
    }
    return {heading: options for heading, options in groups.items() if options}


def _adapt(option: Option) -> Option:
    return option._replace(otherwise=_DEFAULT_TEXTS.get(option.name, option.otherwise))
