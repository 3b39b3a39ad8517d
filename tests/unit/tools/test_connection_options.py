"""The connection options of the tools, and the commands that ``explain-upgrade`` generates with them.

``--connect-to ADVERTISED=LOCAL`` maps an address, and ``--expect-cluster-id`` rejects any other cluster. ``--fallback``
makes the next option a default, so that a script can redirect a generated command (see
docs/reference/explain-upgrade.md).

A JSON report has commands in two lists: ``plan`` includes manual work, and ``steps`` has only the commands.
"""

import json
import shutil

import pytest

from mockcontroller import running
from tests.unit.tools.command_lines import run_line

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
    result = run_line(f"explain-upgrade --from {copied_directory} --release-version 4.4 --plan --format json")
    return json.loads(result.out)


def extract_remedy_command(obstacle):
    """Return the command in a remedy, which has the form ``if it is gone: COMMAND; ...``."""
    command, _, _ = obstacle["remedy"].removeprefix("if it is gone: ").partition(";")
    return command


def find_start_of_fallbacks(arguments):
    return arguments.index("--fallback")


def find_end_of_fallbacks(arguments):
    last_index = max(index for index, argument in enumerate(arguments) if argument == "--fallback")
    return last_index + len(["--fallback", "OPTION", "VALUE"])


@pytest.mark.parametrize("find_position", [find_start_of_fallbacks, find_end_of_fallbacks])
def test_inserted_address_overrides_that_of_a_step(original, rehearsal, report, find_position):
    remedy_command = extract_remedy_command(report["obstacles"][0])
    step_commands = [step["command"] for step in report["steps"]]
    for command in (remedy_command, *step_commands):
        arguments = command.split()
        arguments.insert(find_position(arguments), f"--bootstrap-controller {rehearsal.bootstrap}")
        assert run_line(" ".join(arguments)).code == 0
    assert STALE_ID not in rehearsal.registrations
    assert not original.received


@pytest.mark.parametrize("list_name", ["steps", "plan"])
def test_unchanged_command_goes_to_the_original_and_expects_its_cluster_id(original, rehearsal, report, list_name):
    for step in report[list_name]:
        assert original.cluster_id in step["command"]
        assert run_line(step["command"]).code == 0
    assert STALE_ID not in original.registrations
    assert not rehearsal.received


def test_script_can_replace_the_address_with_its_option(original, rehearsal, report):
    old_option = f"--bootstrap-controller {original.bootstrap}"
    new_option = f"--bootstrap-controller {rehearsal.bootstrap}"
    assert report["steps"]
    for step in report["steps"]:
        assert run_line(step["command"].replace(old_option, new_option)).code == 0
    assert not original.received


def build_command_with_fallback_mapping(*, advertised, local):
    return (
        f"kafka-cluster cluster-id --fallback --bootstrap-controller {advertised.bootstrap} "
        f"--fallback --connect-to {advertised.bootstrap}={local.bootstrap}"
    )


def test_fallback_mapping_survives_a_mapping_of_another_address():
    with running() as advertised, running() as local:
        command = build_command_with_fallback_mapping(advertised=advertised, local=local)
        assert local.cluster_id in run_line(f"{command} --connect-to a.invalid:1=b.invalid:1").out


def test_fallback_mapping_does_not_apply_to_an_explicit_address():
    with running() as advertised, running() as local:
        command = build_command_with_fallback_mapping(advertised=advertised, local=local)
        assert advertised.cluster_id in run_line(f"{command} --bootstrap-controller {advertised.bootstrap}").out


def test_explicit_address_discards_all_fallbacks_for_another_address(mock_controller):
    result = run_line(
        f"kafka-cluster cluster-id -C {mock_controller.bootstrap} --fallback --expect-cluster-id another "
        "--fallback --bootstrap-server HOST:PORT --fallback --command-config missing"
    )
    assert result.code == 0


def test_explicit_address_keeps_the_fallbacks_for_the_same_address(mock_controller):
    result = run_line(
        f"kafka-cluster cluster-id -C {mock_controller.bootstrap} --fallback --expect-cluster-id another "
        f"--fallback --bootstrap-controller {mock_controller.bootstrap}"
    )
    assert "the expected cluster another" in result.err


@pytest.mark.parametrize("list_name", ["steps", "plan"])
def test_generated_commands_carry_the_mappings(list_name):
    with running(metadata_version="4.3", advertise="controller.invalid:9090") as mock:
        connection = f"-C controller.invalid:9090 --connect-to Controller.invalid:9090=127.0.0.1:{mock.port}"
        report = json.loads(run_line(f"explain-upgrade {connection} --release-version 4.4 --plan --format json").out)
        (step,) = report[list_name]
        assert f"metadata.version was upgraded to {METADATA_LEVEL_OF_4_4}" in run_line(step["command"]).out


@pytest.fixture
def explain_copy(tmp_path):
    """The command that plans an upgrade from files in which voter 1 is registered at 0.0.0.0."""
    with running(
        data_dir=tmp_path,
        quorum="static",
        metadata_version="4.3",
        voters=[DEFAULT_NODE_ID, 1],
        register="1=4.4@0.0.0.0:9090",
    ):
        pass
    return f"explain-upgrade --from {tmp_path} --release-version 4.4 --plan"


def test_commands_for_a_copy_never_have_a_wildcard(explain_copy):
    assert "0.0.0.0" not in run_line(explain_copy).out


def test_commands_for_a_copy_use_the_address_in_the_static_voters(explain_copy):
    assert "kafka:9090" in run_line(f"{explain_copy} --static-voters 3000,1@kafka:9090").out


def test_copy_with_an_unexpected_cluster_id_is_rejected(explain_copy):
    mismatch = run_line(f"{explain_copy} --expect-cluster-id another")
    assert mismatch.code == NO_REPORT_EXIT_CODE
    assert mismatch.out == ""


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--connect-to a:1", "--connect-to: expected ADVERTISED=LOCAL"),
        ("--connect-to a=b:1", "--connect-to: 'a' has no port"),
        ("--connect-to a:1=b:0", "the port must be a number from 1"),
        ("--connect-to a:1=b:1 --connect-to A:1=c:1", "A:1 is mapped to both b:1 and c:1"),
        ("--fallback --id 1", "--fallback must be followed by"),
        ("--co missing.properties", "missing.properties: No such file"),
    ],
)
def test_invalid_option_is_named(options, reason):
    code, _, err = run_line(f"kafka-features --bootstrap-controller 127.0.0.1:1 {options} describe")
    assert code == TOOL_FAILURE_EXIT_CODE
    assert reason in err
