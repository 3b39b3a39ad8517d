"""Tests that a command that changes the cluster reports after Ctrl-C whether its request was sent.

Each command line begins with the tool's module name without ``kafka_``. Controller 9 is registered but not running.
"""

import signal
import subprocess
import sys
from contextlib import contextmanager

import pytest

from mockcontroller import running

# The program restores the SIGINT handler, since a shell's background jobs and their children ignore that signal.
# SILENCE_S = 0 skips the wait that verifies that a controller has stopped fetching.
PROGRAM = """\
import signal, sys
from kafkaproto.client import decommission
from kafkaproto.tools.kafka.kafka_{tool} import main
signal.signal(signal.SIGINT, signal.default_int_handler)
decommission.SILENCE_S = 0
sys.exit(main())
"""
REMOVE = "metadata_quorum {connection} remove-controller -i 9 -d MvDxzVmcRsaTz33bUuRU6A"
REREGISTER = "cluster decommission-controller {connection} --id 9 --reregister"
ALTER = "configs {connection} --alter --broker-defaults --add-config log.retention.ms=1"
LEVEL_4_2 = 29
NOT_SENT = "the request was not sent"
LINES_THROUGH_FIRST_CHECK = 4


@pytest.fixture
def mock():
    with running(release="4.2", behaviour="vanilla", register="9=4.2") as controller:
        yield controller


@contextmanager
def start_until_held(mock, command, *, held_api):
    """Start the command, and yield its process once the mock holds its request of this API."""
    fault = mock.fault(f"{held_api} hold")
    tool, *arguments = command.format(connection=f"--bootstrap-controller {mock.bootstrap}").split()
    argv = [sys.executable, "-c", PROGRAM.format(tool=tool), *arguments]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        fault.wait(timeout=60)
        yield process


def interrupt_and_expect(process, message):
    """Send SIGINT, and check that the process exits with this message."""
    process.send_signal(signal.SIGINT)
    _, err = process.communicate()
    assert process.returncode == 128 + signal.SIGINT
    assert message in err


@pytest.mark.extended
@pytest.mark.parametrize(
    ("command", "held_api"),
    [
        ("cluster unregister {connection} --id 1", "UnregisterBroker"),
        (f"features {{connection}} upgrade --feature metadata.version={LEVEL_4_2}", "UpdateFeatures"),
        (REMOVE, "RemoveRaftVoter"),
        (ALTER, "IncrementalAlterConfigs"),
    ],
)
def test_command_interrupted_during_its_change_reports_it_as_sent(mock, command, held_api):
    with start_until_held(mock, command, held_api=held_api) as process:
        interrupt_and_expect(process, f"the request was sent ({held_api})")


@pytest.mark.parametrize(
    ("command", "held_api"),
    [
        # With kraft.version, the first request only validates.
        ("features {connection} upgrade --release-version 4.2", "UpdateFeatures"),
        (REMOVE, "DescribeQuorum"),
    ],
)
def test_command_interrupted_before_its_change_reports_it_as_not_sent(mock, command, held_api):
    with start_until_held(mock, command, held_api=held_api) as process:
        interrupt_and_expect(process, NOT_SENT)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("held_api", "message"),
    [("DescribeConfigs", NOT_SENT), ("ControllerRegistration", "the request was sent (ControllerRegistration)")],
)
def test_interrupted_reregistration_has_already_printed_its_checks(mock, held_api, message):
    with start_until_held(mock, REREGISTER, held_api=held_api) as process:
        printed_lines = [process.stdout.readline() for _ in range(LINES_THROUGH_FIRST_CHECK)]
        assert printed_lines[0] == f"Cluster ID: {mock.cluster_id}\n"
        assert printed_lines[-1] == "  ok: registered\n"
        interrupt_and_expect(process, message)
