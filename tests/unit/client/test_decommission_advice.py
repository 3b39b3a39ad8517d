"""Tests the warnings and hints that the command-line tools give an operator who is retiring a controller."""

import pytest

from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import running, running_cluster
from tests.unit.client.guard_steps import fetch_once
from tests.unit.tools.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

THREE_NODES = "1=4.2,2=4.2,3=4.2"
MIXED_QUORUM = {"nodes": THREE_NODES, "voters": [1, 2, 8], "register": ["8=4.2", "9=4.2"], "guards": "static"}
"""Voters 1 and 2 and observer 3 are running. Voter 8 and observer 9 are stopped."""


def assert_decommissioned(mock, target):
    assert mock.registrations[target].features[-1].name == DECOMMISSION_MARKER


@pytest.mark.parametrize(
    ("target", "fault", "warning"),
    [
        (2, [], "node 2 is a voter and is fetching"),
        (8, [], "node 8 is a voter. "),
        (3, [], "node 3 is fetching"),
        (2, ["DescribeQuorum drop=before times=always"], "cannot check whether"),
        (2, ["DescribeQuorum error=CLUSTER_AUTHORIZATION_FAILED"], "cannot check whether"),
    ],
    ids=["running voter", "stopped voter", "observer", "quorum response lost", "quorum request denied"],
)
def test_plain_command_warns_and_still_sends_its_request(target, fault, warning):
    with running_cluster(**MIXED_QUORUM, fault=fault) as mock:
        code, _, err = run_line(f"kafka-cluster decommission-controller -C {mock.bootstrap} --id {target}")
        assert_decommissioned(mock, target)
    assert code == 0
    assert f"warning: {warning}" in err


def test_plain_command_does_not_warn_about_a_stopped_observer():
    with running_cluster(**MIXED_QUORUM) as mock:
        code, _, err = run_line(f"kafka-cluster decommission-controller -C {mock.bootstrap} --id 9")
        assert_decommissioned(mock, target=9)
    assert code == 0
    assert err == ""


def test_removing_a_static_voter_points_to_unregistering():
    with running(quorum="static", register="9=4.4") as mock:
        removal = "remove-controller -i 9 -d AAAAAAAAAAAAAAAAAAAAAA --unregister"
        code, _, err = run_line(f"kafka-metadata-quorum --bootstrap-controller {mock.bootstrap} {removal}")
    assert code == 1
    assert "kafka-cluster unregister-controller --id 9" in err


def test_report_shows_the_age_of_a_silent_nodes_last_fetch():
    with running(register="9=4.4") as mock:
        fetch_once(mock, replica_id=9)
        times = {"currentVoters": {"lastFetchTimestamp": 23_000}, "observers": {"lastFetchTimestamp": 1_000}}
        mock.fault("DescribeQuorum", times=None, edit={"topics": {"partitions": times}})
        _, out, _ = run_line(f"explain-upgrade -C {mock.bootstrap} --release-version 4.4")
    assert "not fetching (last fetch 22 s ago)" in out
