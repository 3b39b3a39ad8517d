"""After Ctrl-C, a changing command says whether its request was sent."""

import signal
import subprocess
import sys
from contextlib import contextmanager

import pytest

from mockcontroller import running

# A shell starts background jobs with SIGINT ignored, and children inherit that.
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
NOT_SENT = "the request was not sent"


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


def check_interruption(process, message):
    """Send SIGINT, and check that the process exits with this message."""
    process.send_signal(signal.SIGINT)
    _, err = process.communicate()
    assert process.returncode == 128 + signal.SIGINT
    assert message in err


@pytest.mark.parametrize(
    ("command", "held_api"),
    [
        ("cluster unregister {connection} --id 1", "UnregisterBroker"),
        ("features {connection} upgrade --feature metadata.version=29", "UpdateFeatures"),
        (REMOVE, "RemoveRaftVoter"),
        (ALTER, "IncrementalAlterConfigs"),
    ],
)
def test_command_interrupted_during_its_change_reports_it_as_sent(mock, command, held_api):
    with start_until_held(mock, command, held_api=held_api) as process:
        check_interruption(process, f"the request was sent ({held_api})")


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
        check_interruption(process, NOT_SENT)


@pytest.mark.parametrize(
    ("held_api", "message"),
    [("DescribeConfigs", NOT_SENT), ("ControllerRegistration", "the request was sent (ControllerRegistration)")],
)
def test_interrupted_reregistration_has_already_printed_its_checks(mock, held_api, message):
    with start_until_held(mock, REREGISTER, held_api=held_api) as process:
        heading, _, _, check_line = (process.stdout.readline() for _ in range(4))
        assert heading == f"Cluster ID: {mock.cluster_id}\n"
        assert check_line == "  ok: registered\n"
        check_interruption(process, message)
