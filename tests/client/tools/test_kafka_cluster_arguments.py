"""The usage errors, options and help of ``kafka-cluster``. Ids such as D18 refer to docs/dev/requirements.md."""

from __future__ import annotations

import subprocess
import sys

import pytest

from kafkaproto.tools.kafka.kafka_cluster import main

Capture = pytest.CaptureFixture[str]

UPSTREAM_COMMON_OPTIONS = {
    "-h",
    "--help",
    "--bootstrap-server",
    "-b",
    "--bootstrap-controller",
    "-C",
    "--command-config",
    "-c",
    "--config",
}
ADDED_CONNECTION_OPTIONS = {"--connect-to", "--expect-cluster-id"}


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ([], "required: COMMAND"),
        (["nosuch"], "invalid choice: 'nosuch'"),
        (["cluster-id"], "one of the arguments --bootstrap-server/-b --bootstrap-controller/-C is required"),
        (["cluster-id", "-b", "x:1", "-C", "x:1"], "not allowed with argument"),
        (["cluster-id", "-b", "x:1", "rest"], "unrecognized arguments: 1 argument"),
        (["cluster-id", "--bootstrap", "x:1"], "ambiguous option"),
        (["--bootstrap-server", "x:1", "cluster-id"], "--bootstrap-server must come after the command"),
        (["unregister", "-b", "x:1"], "required: --id/-i"),
        (["unregister-controller", "-b", "x:1"], "required: --id/-i"),
        (["unregister-controller", "-b", "x:1", "--controller-id", "1"], "unrecognized arguments: --controller-id"),
        (["decommission-controller", "-b", "x:1"], "required: --controller-id/--id/-i"),
        (["unregister", "-b", "x:1", "--id"], "expected one argument"),
        (["unregister", "-b", "x:1", "--id", "abc"], "not a 32-bit integer: 'abc'"),
        (["unregister", "-b", "x:1", "--id", "2147483648"], "not a 32-bit integer"),
        (["unregister", "-b", "x:1", "--id", "1_0"], "not a 32-bit integer"),
    ],
)
def test_usage_error_exits_with_1(capsys: Capture, arguments: list[str], text: str) -> None:
    """Kafka's tool exits with 1, whereas most Python programs exit with 2."""
    with pytest.raises(SystemExit) as caught:
        main(arguments)
    out, err = capsys.readouterr()
    assert caught.value.code == 1
    assert out == ""
    assert err.startswith("usage: kafka-cluster")
    assert "\nkafka-cluster: error: " in err
    assert text in err


def read_help(capsys: Capture, *arguments: str) -> str:
    """Return the help that the arguments request, and check that the tool exits with 1, as Kafka's does."""
    with pytest.raises(SystemExit) as caught:
        main(arguments)
    out, err = capsys.readouterr()
    assert caught.value.code == 1
    assert err == ""
    return out


@pytest.mark.parametrize("command", ["unregister-controller", "decommission-controller"])
def test_help_lists_the_states_of_a_controller_in_order(capsys: Capture, command: str) -> None:
    text = " ".join(read_help(capsys, command, "--help").split())
    # Each state is followed by its description, which begins with "It".
    positions = [text.index(f"{state} It ") for state in ("active", "decommissioned", "unregistered")]
    assert positions == sorted(positions)


@pytest.mark.parametrize("command", ["unregister-controller", "decommission-controller"])
def test_help_says_when_to_use_each_command(capsys: Capture, command: str) -> None:
    """The help promises only what happens (D18)."""
    text = " ".join(read_help(capsys, command, "--help").split())
    assert "stopped and not coming back" in text
    assert "may still be listed" in text
    assert "unregister-controller Where metadata.version is 4.4-IV2 or later" in text
    assert "decommission-controller Where metadata.version is below 4.4-IV2" in text


def parse_options(help_text: str) -> set[str]:
    """Return the flags in the options section of a help text."""
    section, _, _ = help_text[help_text.index("options:") :].partition("\n\n")
    flags = set()
    for line in section.splitlines():
        if line.startswith("  -"):
            flags.update(token.rstrip(",") for token in line.split() if token.startswith("-"))
    return flags


@pytest.mark.parametrize(
    ("command", "specific_options"),
    [
        ("cluster-id", set()),
        ("api-versions", set()),
        ("list-endpoints", {"--include-fenced-brokers"}),
        ("unregister", {"--id", "-i"}),
        ("unregister-controller", {"--id", "-i"}),
    ],
)
def test_upstream_command_gains_only_the_connection_options(capsys, command, specific_options):
    """Kafka's own commands are otherwise unchanged (D15)."""
    options = parse_options(read_help(capsys, command, "-h"))
    assert options == UPSTREAM_COMMON_OPTIONS | specific_options | ADDED_CONNECTION_OPTIONS


def test_help_imports_neither_trio_nor_the_codec() -> None:
    code = (
        "import sys\n"
        "from kafkaproto.tools.kafka.kafka_cluster import main\n"
        "try: main(['unregister-controller', '--help'])\n"
        "except SystemExit: pass\n"
        "heavy = ('trio', 'construct', 'javaproperties', 'kafkaproto.client', 'kafkaproto.messages', 'json')\n"
        "print([name for name in heavy if name in sys.modules], file=sys.stderr)\n"
    )
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert process.stderr == "[]\n"
