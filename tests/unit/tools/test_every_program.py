"""What all programs have in common: a version, how wrong options are told, and readers that go away."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Sequence
from importlib.metadata import version
from pathlib import Path

import pytest

from kafkaproto.native import backend
from kafkaproto.tools.inspect import kafkaproto_command
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from mockcontroller import running
from mockcontroller.command import kafka_upgrade, mock_broker, real_kafka
from mockcontroller.command import main as mock_controller

Capture = pytest.CaptureFixture[str]
Main = Callable[[Sequence[str]], int]

KAFKAS: dict[str, Main] = {
    "kafka-cluster": kafka_cluster.main,
    "kafka-configs": kafka_configs.main,
    "kafka-features": kafka_features.main,
    "kafka-metadata-quorum": kafka_metadata_quorum.main,
    "kafka-storage": kafka_storage.main,
}
OWN: dict[str, Main] = {
    "kafkaproto": kafkaproto_command.main,
    "kafka-upgrade": kafka_upgrade.main,
    "mock-broker": mock_broker.main,
    "mock-controller": mock_controller.main,
    "real-kafka": real_kafka.main,
}
PROGRAMS = {**KAFKAS, **OWN}


def run(program: str, *words: str) -> int:
    try:
        return PROGRAMS[program]([*words])
    except SystemExit as end:
        return int(str(end.code))


@pytest.mark.parametrize("program", PROGRAMS)
def test_every_program_tells_its_version(program: str, capsys: Capture) -> None:
    """``kafka-configs`` tells the release of Kafka, as Kafka's own does, and the others tell that of this project.

    ``kafkaproto`` tells the codec that is used as well.
    """
    told = "4.4.0" if program == "kafka-configs" else f"{program} {version('kafkaproto')}"
    told += f" ({backend})" if program == "kafkaproto" else ""
    assert (run(program, "--version"), *capsys.readouterr()) == (0, f"{told}\n", "")


@pytest.mark.parametrize("tool", KAFKAS)
def test_kafkas_tools_have_a_second_name_that_kafka_lacks_and_their_help_tells_it(tool: str, capsys: Capture) -> None:
    assert run("kafkaproto", tool, "--help") == run(tool, "--help")
    told = capsys.readouterr().out
    assert told.startswith(f"usage: {tool} ")
    assert told.count(f"not Kafka's own. It is also there as: kafkaproto {tool}\n") == 2


@pytest.mark.parametrize(
    ("command", "told"),
    [
        ("kafka-cluster cluster-id --bootstrap-controler x:1", "--bootstrap-controler (did you mean --bootstrap-c"),
        ("kafka-features --bootstrap-controler x:1 describe", "--bootstrap-controler (did you mean --bootstrap-c"),
        ("kafka-features --bootstrap-server x:1 upgrade --dry-rn", "--dry-rn (did you mean --dry-run?)"),
        ("kafka-metadata-quorum --bootstrap-server x:1 remove-controller --controler-id 1", "mean --controller-id?"),
        ("kafka-configs --bootstrap-server x:1 --descrieb", "--descrieb (did you mean --describe?)"),
        ("kafka-storage info --confg x", "--confg (did you mean --config?)"),
        ("mock-controller explain-upgrade --frm x --release-version 4.2", "--frm (did you mean --from?)"),
        ("mock-controller --listn x", "--listn (did you mean --listen?)"),
        ("mock-broker --bootstrap-contoller x:1", "(did you mean --bootstrap-controller?)"),
        ("real-kafka 4.4.0 broker --bootstrap-contoller x:1", "(did you mean --bootstrap-controller?)"),
        ("kafkaproto schemas list --fromat", "--fromat (did you mean --format?)"),
        ("kafkaproto --shcemas x schemas list", "--shcemas (did you mean --schemas?)"),
        ("kafka-features describe --bootstrap-server x:1", "--bootstrap-server must come before the command"),
        ("kafka-cluster --bootstrap-server x:1 cluster-id", "--bootstrap-server must come after the command"),
    ],
)
def test_a_misspelt_option_is_named_and_not_the_one_that_is_missing_then(
    command: str, told: str, capsys: Capture
) -> None:
    program, *words = command.split()
    assert run(program, *words) == (1 if program in KAFKAS else 2)
    out, err = capsys.readouterr()
    assert out == ""
    assert told in err
    assert "required" not in err


@pytest.mark.parametrize("unbuffered", [(), ("-u",)])
@pytest.mark.parametrize(
    ("module", "arguments", "code"),
    [
        ("kafkaproto.tools.kafka.kafka_features", "--version", 0),
        ("kafkaproto.tools.kafka.kafka_features", "--help", 0),
        ("kafkaproto.tools.kafka.kafka_features", "version-mapping", 0),
        ("kafkaproto.tools.kafka.kafka_features", "feature-dependencies --feature share.version=1 --feature no=1", 1),
        ("kafkaproto.tools.inspect.kafkaproto_command", "schemas list", 141),
        ("mockcontroller", "--help", 0),
        ("mockcontroller", "explain-upgrade --from DIRECTORY --release-version 4.2", 141),
    ],
)
def test_a_reader_that_goes_away_as_head_does_is_no_traceback(
    tmp_path: Path, unbuffered: tuple[str, ...], module: str, arguments: str, code: int
) -> None:
    """Of Kafka's tools the exit code is the same as ever, of others that of a shell for SIGPIPE."""
    if "DIRECTORY" in arguments:
        with running(data_dir=tmp_path, metadata_version="3.9", register="9990=4.0"):
            pass
    words = arguments.replace("DIRECTORY", str(tmp_path)).split()
    with subprocess.Popen(
        [sys.executable, *unbuffered, "-m", module, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        err = process.stderr.read()
    assert process.returncode == code
    assert err == ("kafka-features: unknown feature 'no'\n" if code == 1 else "")
