"""Tests what all programs share: ``--version``, hints for misspelled options, and the handling of a closed pipe."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Sequence
from importlib.metadata import version
from pathlib import Path

import pytest

from everyfault.command import main as every_fault
from kafkaproto.backends.native import backend
from kafkaproto.tools.inspect import kafkaproto_command
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from kafkaupgrade.commands import kafka_upgrade
from mockcontroller import running
from mockcontroller.command import main as mock_controller
from mockcontroller.command import mock_broker, real_kafka
from tests.support.releases import NEWEST, NEWEST_LEVEL, NEWEST_RELEASE, NEXT_RELEASE

pytestmark = pytest.mark.debian


Capture = pytest.CaptureFixture[str]
Main = Callable[[Sequence[str]], int]

KAFKA_TOOLS: dict[str, Main] = {
    "kafka-cluster": kafka_cluster.main,
    "kafka-configs": kafka_configs.main,
    "kafka-features": kafka_features.main,
    "kafka-metadata-quorum": kafka_metadata_quorum.main,
    "kafka-storage": kafka_storage.main,
}
OWN_PROGRAMS: dict[str, Main] = {
    "every-fault": every_fault.main,
    "kafkaproto": kafkaproto_command.main,
    "kafka-upgrade": kafka_upgrade.main,
    "mock-broker": mock_broker.main,
    "mock-controller": mock_controller.main,
    "real-kafka": real_kafka.main,
}
PROGRAMS = {**KAFKA_TOOLS, **OWN_PROGRAMS}
SIGPIPE_EXIT_CODE = 141
USAGE_EXIT_CODES = dict.fromkeys(KAFKA_TOOLS, 1) | dict.fromkeys(OWN_PROGRAMS, 2)
VERSION_LINES = {
    **{program: f"{program} {version('kafkaproto')}" for program in PROGRAMS},
    "kafka-configs": NEWEST,  # as in Kafka's own tool
    "kafkaproto": f"kafkaproto {version('kafkaproto')} ({backend})",
}


def run(program: str, *arguments: str) -> int:
    try:
        return PROGRAMS[program]([*arguments])
    except SystemExit as exit_request:
        return int(str(exit_request.code))


@pytest.mark.parametrize("program", PROGRAMS)
def test_every_program_prints_its_version(program: str, capsys: Capture) -> None:
    assert run(program, "--version") == 0
    assert capsys.readouterr() == (f"{VERSION_LINES[program]}\n", "")


@pytest.mark.parametrize("tool", KAFKA_TOOLS)
def test_kafka_tool_is_also_a_subcommand_that_its_help_mentions(tool: str, capsys: Capture) -> None:
    assert run("kafkaproto", tool, "--help") == run(tool, "--help")
    help_text = capsys.readouterr().out
    assert help_text.startswith(f"usage: {tool} ")
    # Each of the two runs prints the note once.
    assert help_text.count(f"not Kafka's own. It is also there as: kafkaproto {tool}\n") == 2


@pytest.mark.parametrize(
    ("command", "hint"),
    [
        ("kafka-cluster cluster-id --bootstrap-controler x:1", "--bootstrap-controler (did you mean --bootstrap-c"),
        ("kafka-features --bootstrap-controler x:1 describe", "--bootstrap-controler (did you mean --bootstrap-c"),
        ("kafka-features --bootstrap-server x:1 upgrade --dry-rn", "--dry-rn (did you mean --dry-run?)"),
        ("kafka-metadata-quorum --bootstrap-server x:1 remove-controller --controler-id 1", "mean --controller-id?"),
        ("kafka-configs --bootstrap-server x:1 --descrieb", "--descrieb (did you mean --describe?)"),
        ("kafka-storage info --confg x", "--confg (did you mean --config?)"),
        ("kafka-upgrade check --frm x --release-version 4.2", "--frm (did you mean --from?)"),
        ("every-fault --servce -- java", "--servce (did you mean --service?)"),
        ("mock-controller --listn x", "--listn (did you mean --listen?)"),
        ("mock-broker --bootstrap-contoller x:1", "(did you mean --bootstrap-controller?)"),
        ("real-kafka 4.4.0 broker --bootstrap-contoller x:1", "(did you mean --bootstrap-controller?)"),
        ("kafkaproto schemas list --fromat", "--fromat (did you mean --format?)"),
        ("kafkaproto --shcemas x schemas list", "--shcemas (did you mean --schemas?)"),
        ("kafka-upgrade plan -C x:1 --release 4.0", "--release (did you mean --release-version?)"),
        ("kafka-upgrade plan --release 4.0", "--release (did you mean --release-version?)"),
        ("kafka-upgrade apply -C x:1 --dry", "--dry (did you mean --dry-run?)"),
        ("kafka-upgrade ok-to-stop -C x:1 --id 1", "--id (did you mean --node-id?)"),
        ("kafka-upgrade --verbose plan -C x:1", "--verbose must come after the command"),
        ("kafka-upgrade --format=json plan -C x:1", "--format must come after the command"),
        ("mock-controller --metadata 3.9", "--metadata (did you mean --metadata-version?)"),
        ("kafka-features describe --bootstrap-server x:1", "--bootstrap-server must come before the command"),
        ("kafka-cluster --bootstrap-server x:1 cluster-id", "--bootstrap-server must come after the command"),
    ],
)
def test_misspelled_option_is_reported_instead_of_the_missing_one(command: str, hint: str, capsys: Capture) -> None:
    program, *arguments = command.split()
    assert run(program, *arguments) == USAGE_EXIT_CODES[program]
    out, err = capsys.readouterr()
    assert out == ""
    assert hint in err
    assert "required" not in err


def test_placeholders_within_an_option_are_no_restart_command(capsys: Capture) -> None:
    assert run("kafka-upgrade", "apply", "-C", "x:1", "--verify", "{roles}-check {host}") == 2
    assert "needs --release-version" in capsys.readouterr().err


def test_unknown_option_gets_only_the_options_and_help_of_its_subcommand(capsys: Capture) -> None:
    assert run("kafka-upgrade", "plan", "-C", "x:1", "--finalise") == 2
    error = capsys.readouterr().err
    assert error == "kafka-upgrade: unrecognized arguments: --finalise (see kafka-upgrade plan --help)\n"


@pytest.mark.parametrize(
    "command",
    [
        "./restart hunter2",
        "./restart {host} --password hunter2",
        "./restart hunter2 --host {host}",
        "--server-properties server.properties ./restart hunter2 {host}",
        "sh -c hunter2",
    ],
)
def test_restart_command_without_dashes_is_explained_but_not_quoted(command: str, capsys: Capture) -> None:
    assert run("kafka-upgrade", "apply", "-C", "x:1", *command.split()) == 2
    error = capsys.readouterr().err
    assert "put COMMAND after --" in error
    assert "hunter2" not in error


@pytest.mark.parametrize(
    ("command", "hint"),
    [
        (
            f"kafka-upgrade plan -C x:1 --release-version {NEXT_RELEASE}",
            f"the newest supported release is {NEWEST_RELEASE}",
        ),
        (
            f"kafka-upgrade plan -C x:1 --release-version {NEXT_RELEASE}-IV0",
            f"the newest supported release is {NEWEST_RELEASE}",
        ),
        ("kafka-upgrade health -C x:1 --release-version 2.8", f"the levels are 3.3-IV3 to {NEWEST_LEVEL.version}"),
        ("kafka-upgrade plan -C x:1 --release-version 4.2-IV7", "release 4.2 has 4.2-IV0, 4.2-IV1"),
        (
            f"kafka-features version-mapping --release-version {NEXT_RELEASE}",
            f"the newest supported release is {NEWEST_RELEASE}",
        ),
        (f"mock-controller --metadata-version {NEXT_RELEASE}", "name (4.4-IV2) or release (4.4)"),
    ],
)
def test_unsupported_version_is_reported_with_versions_that_work(command: str, hint: str, capsys: Capture) -> None:
    program, *arguments = command.split()
    assert run(program, *arguments) == USAGE_EXIT_CODES[program]
    _, _, advice = capsys.readouterr().err.partition(";")
    assert hint in advice
    assert NEXT_RELEASE not in advice


@pytest.fixture(params=[(), ("-u",)], ids=["buffered", "unbuffered"])
def python(request: pytest.FixtureRequest) -> list[str]:
    return [sys.executable, *request.param]


def run_with_closed_stdout(*command: str) -> tuple[int, str]:
    """Return the command's exit code and stderr."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        err = process.stderr.read()
    return process.returncode, err


@pytest.mark.extended
@pytest.mark.parametrize(
    ("module", "arguments", "code"),
    [
        ("kafkaproto.tools.kafka.kafka_features", "--version", 0),
        ("kafkaproto.tools.kafka.kafka_features", "--help", 0),
        ("kafkaproto.tools.kafka.kafka_features", "version-mapping", 0),
        ("kafkaproto.tools.inspect.kafkaproto_command", "schemas list", SIGPIPE_EXIT_CODE),
        ("mockcontroller", "--help", 0),
    ],
)
def test_closed_pipe_prints_no_traceback(python: list[str], module: str, arguments: str, code: int) -> None:
    """Kafka's tools and ``--help`` keep their usual exit code. Other commands exit as if killed by SIGPIPE."""
    assert run_with_closed_stdout(*python, "-m", module, *arguments.split()) == (code, "")


@pytest.mark.extended
def test_closed_pipe_does_not_hide_an_error(python: list[str]) -> None:
    arguments = ["feature-dependencies", "--feature", "share.version=1", "--feature", "no=1"]
    code, err = run_with_closed_stdout(*python, "-m", kafka_features.__name__, *arguments)
    assert code == 1
    assert err == "kafka-features: unknown feature 'no'\n"


@pytest.mark.extended
def test_closed_pipe_ends_an_upgrade_report_quietly(python: list[str], tmp_path: Path) -> None:
    with running(data_dir=tmp_path, metadata_version="3.9", register="9990=4.0"):
        pass
    program = str(Path(sys.executable).with_name("kafka-upgrade"))
    arguments = ["check", "--from", str(tmp_path), "--release-version", "4.2"]
    assert run_with_closed_stdout(*python, program, *arguments) == (
        SIGPIPE_EXIT_CODE,
        "",
    )
