"""Tests the warnings and hints that the client and the tools give an operator who is retiring a controller."""

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import running, running_cluster
from tests.client.admin.guard_steps import fetch_once
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")


@pytest.mark.parametrize(("target", "warning"), [(2, "node 2 is a voter and is fetching"), (3, "node 3 is fetching")])
def test_client_only_warns_about_a_controller_in_use(target, warning):
    warnings = []
    with running_cluster(nodes="1=4.2,2=4.2,3=4.2", voters=[1, 2], guards="static") as mock:
        with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            admin.decommission_controller(target, on_warning=warnings.append)
        assert mock.registrations[target].features[-1].name == DECOMMISSION_MARKER
    assert warning in warnings[0]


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
        _, out, _ = run_line(f"kafka-upgrade check -C {mock.bootstrap} --release-version 4.4")
    assert "not fetching (last fetch 22 s ago)" in out
