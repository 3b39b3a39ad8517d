"""After Ctrl-C, a changing command says whether its request was sent."""

import signal
import subprocess
import sys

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


@pytest.mark.parametrize(
    ("command", "held_api", "was_sent"),
    [
        (REREGISTER, "DescribeConfigs", False),
        (REREGISTER, "ControllerRegistration", True),
        ("cluster unregister {connection} --id 1", "UnregisterBroker", True),
        ("features {connection} upgrade --feature metadata.version=29", "UpdateFeatures", True),
        # With kraft.version, the first request only validates.
        ("features {connection} upgrade --release-version 4.2", "UpdateFeatures", False),
        (REMOVE, "DescribeQuorum", False),
        (REMOVE, "RemoveRaftVoter", True),
        (
            "configs {connection} --alter --broker-defaults --add-config log.retention.ms=1",
            "IncrementalAlterConfigs",
            True,
        ),
    ],
)
def test_interrupted_command_says_whether_it_sent_its_request(command, held_api, was_sent):
    with running(release="4.2", behaviour="vanilla", register="9=4.2") as mock:
        fault = mock.fault(f"{held_api} hold")
        tool, *arguments = command.format(connection=f"--bootstrap-controller {mock.bootstrap}").split()
        argv = [sys.executable, "-c", PROGRAM.format(tool=tool), *arguments]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            fault.wait(timeout=60)
            if command == REREGISTER:
                # The checks reach a pipe while the command is still running.
                lines = [process.stdout.readline() for _ in range(4)]
                assert lines[0] == f"Cluster ID: {mock.cluster_id}\n"
                assert lines[3] == "  ok: registered\n"
            process.send_signal(signal.SIGINT)
            _, err = process.communicate()
    assert process.returncode == 128 + signal.SIGINT
    expected = f"the request was sent ({held_api})" if was_sent else "the request was not sent"
    assert expected in err
