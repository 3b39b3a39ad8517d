"""Options that cannot work are rejected before a broker starts, and a report's commands repeat the valid ones."""

import os
import re
from pathlib import Path

import pytest

from everyfault.application.model.settings import DeliverySettings
from everyfault.application.run.run_fault import count_restarts
from everyfault.application.subject.application import Application
from everyfault.command.main import build_parser
from everyfault.entry_points import USABLE, add_real_brokers, mock_options
from everyfault.process.client_under_test import Command
from everyfault.rerun_commands import format_arguments
from kafkaproto.common.command_options import OptionError
from mockcontroller import every_fault

from .runs import build_case

CONSUMER = ["consume", "{bootstrap_server}", "{input_topic}"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"jobs": 2}, "--jobs: with --real-brokers"),
        ({"compare_output": True}, "--compare-output: with --real-brokers"),
        ({"compare": "header"}, "--compare: must be"),
        ({"compare": "key"}, "--compare: requires {output_topic}"),
        ({"compare_pattern": "("}, "--compare-pattern: invalid regular expression"),
        ({"ordered": True}, "--ordered: requires {output_topic}"),
        ({"ordered": True, "compare": "key"}, "--ordered: with --compare key"),
        ({"keys": 0}, "--keys: expected a number from 1 to 20"),
        ({"keys": "3"}, "--keys: expected a number"),
        ({"keys": 2, "input": __file__}, "with --input, use --key-separator"),
        ({"key_separator": ":"}, "--key-separator requires --input"),
        ({"key_separator": "", "input": __file__}, "--key-separator: expected at least one character"),
        ({"key_separator": '"', "input": __file__}, "line 3 lacks the --key-separator"),
        ({"faults": "crash=after delay=3"}, "crash=before delay=SECONDS"),
        ({"faults": "crash=before delay=-1"}, "delay: expected a number of seconds"),
        ({"faults": "rejected-write@Fetch"}, "applies only to Produce"),
        ({"faults": "rebalance times=2"}, "rebalance takes no parameters"),
        ({"faults": "sigterm delay=3"}, "--faults sigterm: requires --service"),
        ({"faults": "sigterm times=2", "service": True}, "expected sigterm or sigterm delay=SECONDS"),
        ({"faults": "all,move"}, "all must stand alone"),
        ({"quiet_time": 3}, "--quiet-time requires --service"),
        ({"quiet_time": float("nan"), "service": True}, "--quiet-time: expected a number"),
        ({"input_topic": "a,b"}, "--input-topic: invalid topic name"),
        ({"input_topic": [3]}, "--input-topic: expected a name"),
        ({"output_topic": "__consumer_offsets"}, "is an internal topic"),
        ({"input_topic": "a", "output_topic": "a"}, "--output-topic a: is already an --input-topic"),
        ({"output_command": ""}, "--output-command: the command is empty"),
        ({"output_command": "cat 'rows"}, "--output-command: No closing quotation"),
        ({"compare": "last", "ordered": True}, "--ordered: with --compare last"),
        ({"compare": "id", "ordered": True}, "--ordered: with --compare id"),
        ({"setup": ["prepare"]}, "--setup: the command must contain"),
        ({"restarts": -1}, "--restarts: must not be below 0"),
        ({"input": "missing.txt"}, "--input missing.txt: No such file"),
        ({"input": os.devnull}, "has no records, and no --setup fills {input_topic}"),
        ({"faults": "move"}, "--faults move: needs a second replica"),
        ({"faults": "kill@Produce"}, "broker-crash a broker"),
        ({"faults": "crash=later"}, "expected crash, crash=before, crash=after or"),
        ({"faults": "move times=2"}, "move takes no parameters"),
        ({"faults": "broker_crash"}, "did you mean broker-crash"),
        ({"default_replication_factor": 2}, "must not be above --real-brokers"),
        ({"proxy_brokers": False}, "needs the proxies"),
        ({"tls": "auto"}, "the proxy cannot read TLS"),
        ({"setup": print}, "expected a command"),
    ],
)
def test_invalid_option_is_rejected(options, message):
    with pytest.raises(OptionError, match=re.escape(message)):
        every_fault(CONSUMER, real_brokers=1, **options)


@pytest.mark.parametrize(
    ("command", "options", "message"),
    [
        (["produce", "{bootstrap_controller}"], {}, "must contain {bootstrap_server}"),
        (["produce", "{bootstrap_server}"], {"input": __file__}, "--input: the command must contain {input_topic}"),
        (["serve", "{bootstrap_servers}"], {}, "unknown placeholder {bootstrap_servers} (did you mean"),
        (["serve"], {"service": True}, "--broker-listen can give its fixed address"),
        (["serve"], {"broker_listen": "127.0.0.1:0"}, "--broker-listen can give its fixed address"),
        ("produce {bootstrap_server}", {}, "a command as a list of strings"),
    ],
)
def test_unusable_command_is_rejected(command, options, message):
    with pytest.raises(OptionError, match=re.escape(message)):
        every_fault(command, real_brokers=1, **options)


@pytest.mark.parametrize(
    "options",
    [
        {"exactly_once": True},
        {"input": "a"},
        {"compare": "key"},
        {"restarts": 0},
        {"faults": "elect,crash"},
        {"ordered": True},
        {"keys": 2},
        {"service": True, "real_brokers": 0},
        {"input_topic": "a"},
        {"output_command": "ls"},
        {"faults": "all"},
        {"faults": "crash=before delay=1"},
        {"faults": "rebalance"},
    ],
)
def test_options_for_records_require_real_brokers(options):
    with pytest.raises(OptionError, match="requires --real-brokers"):
        every_fault(CONSUMER, **options)


@pytest.mark.parametrize(("given", "count"), [({}, 2), ({"real_brokers": None}, 2), ({"real_brokers": 1}, 1)])
def test_service_gets_two_brokers_by_default(given, count):
    assert add_real_brokers(given, {"service": True}) == {"real_brokers": count}


def test_service_keeps_the_brokers_of_its_scenario(tmp_path):
    scenario = tmp_path / "three.toml"
    scenario.write_text("[options]\nreal_brokers = 3")

    assert mock_options(add_real_brokers({"scenario": str(scenario)}, {"service": True}))["real_brokers"] == 3


def test_help_begins_with_examples_and_only_names_the_options_of_the_mock():
    text = build_parser().format_help()

    positions = [text.index(part) for part in ("examples:", "\n  --service", "\n  --fail-fast", "options of the mock")]
    assert positions == sorted(positions)
    assert {option.flag for option in USABLE.values()} <= set(text.split())
    assert "\n  --guards" not in text


def test_command_line_of_the_keywords_gives_the_same_options():
    keywords = {
        "real_brokers": 2,
        "exactly_once": True,
        "auto_leader_rebalance_enable": False,
        "real_broker_property": ["a=1,2", "b=3"],
        "input": Path("orders.txt"),
        "setup": ["feed", "two words"],
        "voters": [3000, 3001],
        "service": True,
        "input_topic": ["a", "b"],
        "output_command": ["cat", "a b"],
    }

    parsed = vars(build_parser().parse_args(list(format_arguments(keywords))))

    as_text = {"input": "orders.txt", "setup": "feed 'two words'", "voters": "3000,3001", "output_command": "cat 'a b'"}
    assert {name: parsed[name] for name in keywords} == keywords | as_text


@pytest.mark.parametrize(
    ("name", "is_named", "restarts"),
    [
        ("drop=before@Produce#1", False, 0),
        ("rejected-write@Produce#1", True, 1),
        ("rebalance@Produce#1", False, 1),
        ("error=ILLEGAL_GENERATION@TxnOffsetCommit#1", False, 1),
        ("error=ILLEGAL_GENERATION@TxnOffsetCommit#1", True, 0),
    ],
)
def test_fault_at_which_an_exit_is_right_gets_a_restart_in_any_case(name, is_named, restarts):
    settings = DeliverySettings(faults=name if is_named else None, restarts=0)

    assert count_restarts(settings, build_case(name)) == restarts


@pytest.mark.parametrize(
    ("argument", "is_per_run"),
    [
        ("{work_dir}/rows", True),
        ("--work_dir={work_dir}", True),
        ("cd {work_dir}; app --work_dir=.", True),
        ("for work_dir in 'ab': f'{work_dir}'", False),
        ("def show(work_dir): f'{work_dir}'", False),
        ("'{work_dir}/rows'.format(work_dir=path)", False),
        ("base = work_dir = mkdtemp(); f'{work_dir}'", False),
        ("${work_dir}/rows", False),
        ("work_dir = mkdtemp(); print(f'{work_dir}')", False),
    ],
)
def test_work_directory_makes_the_setup_run_each_time(argument, is_per_run):
    application = Application(
        Command([*CONSUMER, argument]), Command(["prepare", "{bootstrap_server}"]), DeliverySettings()
    )

    assert application.has_setup_per_run == is_per_run


@pytest.mark.parametrize(
    ("script", "warning_count"), [("def run(work_dir): pass\nrun('{work_dir}')", 1), ("ls {work_dir} ${work_dir}", 0)]
)
def test_placeholder_that_is_taken_for_a_variable_gets_a_warning(script, warning_count):
    application = Application(Command(["sh", "-c", script, "{bootstrap_server}"]), None, DeliverySettings())

    assert len(list(application.describe())) == warning_count
