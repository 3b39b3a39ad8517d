"""The connection options of the tools, and the commands that ``kafka-upgrade plan`` generates with them.

``--connect-to ADVERTISED=LOCAL`` maps an address, and ``--expect-cluster-id`` rejects any other cluster.
"""

import json
import shutil

import pytest

from mockcontroller import running
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

STALE_ID = 9
DEFAULT_NODE_ID = 3000
METADATA_LEVEL_OF_4_4 = 33
TOOL_FAILURE_EXIT_CODE = 1
NO_REPORT_EXIT_CODE = 2


@pytest.fixture
def original(tmp_path):
    """A mock in which a stale 4.0 controller blocks any upgrade."""
    with running(
        cluster_id="original", data_dir=tmp_path / "original", metadata_version="4.0", register=f"{STALE_ID}=4.0"
    ) as mock:
        yield mock


@pytest.fixture
def copied_directory(original, tmp_path):
    return shutil.copytree(tmp_path / "original", tmp_path / "copy")


@pytest.fixture
def rehearsal(copied_directory):
    """A second mock, started from a copy of the original's files."""
    with running(from_=copied_directory) as mock:
        yield mock


@pytest.fixture
def report(copied_directory):
    """The JSON report on the copy. Its commands have the original's address, and remove the stale controller."""
    result = run_line(f"kafka-upgrade plan --from {copied_directory} --release-version 4.4 --format json")
    return json.loads(result.out)


def test_unchanged_command_goes_to_the_original_and_expects_its_cluster_id(original, rehearsal, report):
    for step in report["plan"]:
        assert original.cluster_id in step["command"]
        assert run_line(step["command"]).code == 0
    assert STALE_ID not in original.registrations
    assert not rehearsal.received


def test_script_can_replace_the_address_with_its_option(original, rehearsal, report):
    old_option = f"--bootstrap-controller {original.bootstrap}"
    new_option = f"--bootstrap-controller {rehearsal.bootstrap}"
    assert report["plan"]
    for step in report["plan"]:
        assert run_line(step["command"].replace(old_option, new_option)).code == 0
    assert not original.received


def test_generated_commands_carry_the_mappings():
    with running(metadata_version="4.3", advertise="controller.invalid:9090") as mock:
        connection = f"-C controller.invalid:9090 --connect-to Controller.invalid:9090=127.0.0.1:{mock.port}"
        report = json.loads(run_line(f"kafka-upgrade plan {connection} --release-version 4.4 --format json").out)
        (step,) = report["plan"]
        assert f"metadata.version was upgraded to {METADATA_LEVEL_OF_4_4}" in run_line(step["command"]).out


@pytest.fixture
def plan_copy(tmp_path):
    """The command that plans an upgrade from files in which voter 1 is registered at 0.0.0.0."""
    with running(
        data_dir=tmp_path,
        quorum="static",
        metadata_version="4.3",
        voters=[DEFAULT_NODE_ID, 1],
        register="1=4.4@0.0.0.0:9090",
    ):
        pass
    return f"kafka-upgrade plan --from {tmp_path} --release-version 4.4"


def test_commands_for_a_copy_never_have_a_wildcard(plan_copy):
    assert "0.0.0.0" not in run_line(plan_copy).out


def test_commands_for_a_copy_use_the_address_in_the_static_voters(plan_copy):
    assert "kafka:9090" in run_line(f"{plan_copy} --static-voters 3000,1@kafka:9090").out


def test_copy_with_an_unexpected_cluster_id_is_rejected(plan_copy):
    mismatch = run_line(f"{plan_copy} --expect-cluster-id another")
    assert mismatch.code == NO_REPORT_EXIT_CODE
    assert mismatch.out == ""


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--connect-to a:1", "--connect-to: expected ADVERTISED=LOCAL"),
        ("--connect-to a=b:1", "--connect-to: 'a' has no port"),
        ("--connect-to a:1=b:0", "the port must be a number from 1"),
        ("--connect-to a:1=b:1 --connect-to A:1=c:1", "A:1 is mapped to both b:1 and c:1"),
        ("--co missing.properties", "missing.properties: No such file"),
    ],
)
def test_invalid_option_is_named(options, reason):
    code, _, err = run_line(f"kafka-features --bootstrap-controller 127.0.0.1:1 {options} describe")
    assert code == TOOL_FAILURE_EXIT_CODE
    assert reason in err


@pytest.mark.parametrize(
    "line",
    [
        "kafka-cluster cluster-id",
        "kafka-configs --describe --entity-type topics",
        "kafka-features describe",
        "kafka-metadata-quorum describe --status",
    ],
)
def test_missing_bootstrap_option_is_named(line):
    code, _, err = run_line(line)
    assert code == TOOL_FAILURE_EXIT_CODE
    assert "one of the arguments --bootstrap-server" in err
