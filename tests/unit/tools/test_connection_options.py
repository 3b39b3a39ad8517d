"""``--connect-to``, ``--expect-cluster-id`` and ``--fallback``, and the commands that reports generate with them."""

import json
import shutil

import pytest

from mockcontroller import running
from tests.unit.tools.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")


@pytest.fixture
def clusters(tmp_path):
    """A mock with a stale controller 9, a second mock on a copy of its files, and the JSON report on that copy."""
    with running(
        cluster_id="original", data_dir=tmp_path / "original", metadata_version="4.0", register="9=4.0"
    ) as original:
        copy = shutil.copytree(tmp_path / "original", tmp_path / "copy")
        with running(from_=copy) as rehearsal:
            _, out, _ = run_line(f"explain-upgrade --from {copy} --release-version 4.4 --plan --format json")
            yield original, rehearsal, json.loads(out)


def find_start_of_fallbacks(arguments):
    return arguments.index("--fallback")


def find_end_of_fallbacks(arguments):
    last_index = max(index for index, argument in enumerate(arguments) if argument == "--fallback")
    return last_index + len(["--fallback", "OPTION", "VALUE"])


@pytest.mark.parametrize("find_position", [find_start_of_fallbacks, find_end_of_fallbacks])
def test_inserted_address_overrides_that_of_a_step(clusters, find_position):
    original, rehearsal, report = clusters
    remedy = report["obstacles"][0]["remedy"].removeprefix("if it is gone: ").partition(";")[0]
    for command in (remedy, *(step["command"] for step in report["steps"])):
        arguments = command.split()
        arguments.insert(find_position(arguments), f"--bootstrap-controller {rehearsal.bootstrap}")
        assert run_line(" ".join(arguments)).code == 0
    assert 9 not in rehearsal.registrations
    assert not original.received


@pytest.mark.parametrize("key", ["steps", "plan"])
def test_unchanged_command_goes_to_the_original_and_pins_it(clusters, key):
    original, rehearsal, report = clusters
    for step in report[key]:
        assert original.cluster_id in step["command"]
        assert run_line(step["command"]).code == 0
    assert 9 not in original.registrations
    assert not rehearsal.received


def test_script_can_replace_the_address_with_its_option(clusters):
    original, rehearsal, report = clusters
    old_option = f"--bootstrap-controller {original.bootstrap}"
    new_option = f"--bootstrap-controller {rehearsal.bootstrap}"
    assert report["steps"]
    for step in report["steps"]:
        assert run_line(step["command"].replace(old_option, new_option)).code == 0
    assert not original.received


def test_fallback_mapping_yields_only_to_options_for_the_same_address():
    with running() as original, running() as rehearsal:
        connection = f"--bootstrap-controller {rehearsal.bootstrap}"
        mapping = f"{rehearsal.bootstrap}={original.bootstrap}"
        command = f"kafka-cluster cluster-id --fallback {connection} --fallback --connect-to {mapping}"
        assert original.cluster_id in run_line(f"{command} --connect-to a.invalid:1=b.invalid:1").out
        assert rehearsal.cluster_id in run_line(f"{command} {connection}").out


def test_explicit_address_drops_the_rest_of_the_fallback_unless_it_is_the_same():
    with running() as mock:
        command = f"kafka-cluster cluster-id -C {mock.bootstrap} --fallback --expect-cluster-id another"
        other_address = run_line(
            f"{command} --fallback --bootstrap-server HOST:PORT --fallback --command-config missing"
        )
        same_address = run_line(f"{command} --fallback --bootstrap-controller {mock.bootstrap}")
    assert other_address.code == 0
    assert "the expected cluster another" in same_address.err


@pytest.mark.parametrize("key", ["steps", "plan"])
def test_generated_commands_carry_the_mappings(key):
    with running(metadata_version="4.3", advertise="controller.invalid:9090") as mock:
        connection = f"-C controller.invalid:9090 --connect-to Controller.invalid:9090=127.0.0.1:{mock.port}"
        report = json.loads(run_line(f"explain-upgrade {connection} --release-version 4.4 --plan --format json").out)
        (step,) = report[key]
        assert "metadata.version was upgraded to 33" in run_line(step["command"]).out


@pytest.fixture
def explain_copy(tmp_path):
    """The command that plans an upgrade from files in which voter 1 is registered at 0.0.0.0."""
    with running(
        data_dir=tmp_path, quorum="static", metadata_version="4.3", voters=[3000, 1], register="1=4.4@0.0.0.0:9090"
    ):
        pass
    return f"explain-upgrade --from {tmp_path} --release-version 4.4 --plan"


def test_commands_for_a_copy_never_have_a_wildcard(explain_copy):
    assert "0.0.0.0" not in run_line(explain_copy).out
    assert "kafka:9090" in run_line(f"{explain_copy} --static-voters 3000,1@kafka:9090").out


def test_copy_with_an_unexpected_cluster_id_is_rejected(explain_copy):
    mismatch = run_line(f"{explain_copy} --expect-cluster-id another")
    assert mismatch.code == 2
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
    assert code == 1
    assert reason in err
