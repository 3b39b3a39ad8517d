"""Tests how ``--reregister`` probes the registered endpoint of its target, which may still be running.

``register="ID=RELEASE@ADDRESS"`` gives the mock the registration of a controller that it does not run.
The silence check is the last of the checks: the target must not fetch from the leader for a while.
"""

import pytest
import trustme

from kafkaproto.client import ClientConfig, GuardError, PasswordCredentials
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
)
from kafkaproto.messages.controller_registration_request import Listener
from mockcontroller import running, running_cluster
from tests.client.admin.guard_steps import assert_rejected, decommission, fetch_once, run_before_silence_check
from tests.support.certificates import Certificates
from tests.support.forwarding import forwarding

pytestmark = pytest.mark.usefixtures("short_guard_waits")

THREE_NODES = "1=4.2,2=4.2,3=4.2"
UNREACHABLE = "127.0.0.1:1"


@pytest.fixture
def paused_cluster(monkeypatch):
    """A cluster in which the endpoint of controller 9 accepts connections, but never responds."""
    monkeypatch.setattr("kafkaproto.client.endpoint_probe.PROBE_S", 0.5)
    with forwarding() as paused, running_cluster(nodes=THREE_NODES, register=f"9=4.2@{paused.address}") as mock:
        yield mock


def test_silent_endpoint_of_a_node_that_never_fetched_is_shown_as_not_checked(paused_cluster):
    assert "does not respond" in decommission(paused_cluster, target=9, dry_run=True).not_checked[0]


def test_silent_endpoint_is_rejected_once_its_node_has_fetched(paused_cluster):
    fetch_once(paused_cluster, replica_id=9)
    assert_rejected(paused_cluster, target=9, reason=r"may be paused.*last fetch was \d+ s ago")


def test_silent_endpoint_passes_if_its_node_is_assumed_to_be_stopped(paused_cluster):
    fetch_once(paused_cluster, replica_id=9)
    assert decommission(paused_cluster, target=9, assume_stopped=True, dry_run=True).api is not None


def test_silent_endpoint_is_rejected_even_if_only_the_former_leader_saw_the_fetch(paused_cluster):
    fetch_once(paused_cluster, replica_id=9)
    on_progress = run_before_silence_check(lambda: paused_cluster.elect(2))
    with pytest.raises(GuardError, match="may be paused"):
        decommission(paused_cluster, target=9, on_progress=on_progress)


def test_silent_node_with_an_unreachable_endpoint_passes():
    with running(register=f"9=4.4@{UNREACHABLE}") as mock:
        fetch_once(mock, replica_id=9)
        result = decommission(mock, target=9)
    assert f" s ago; its endpoint {UNREACHABLE} is unreachable" in result.checks[-1]
    assert result.not_checked == ()
    assert result.cluster_id == mock.cluster_id


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
def test_controller_that_responds_without_fetching_is_rejected(host):
    with (
        running(node_id=9) as cut_off,
        running(cluster_id=cut_off.cluster_id, register=f"9=4.4@{host}:{cut_off.port}") as mock,
    ):
        assert_rejected(mock, target=9, reason="it responds at", assume_stopped=True)


@pytest.mark.parametrize(
    "occupant", [{"node_id": 9}, {"node_id": 8, "cluster_id": "ours"}], ids=["another cluster id", "another node id"]
)
def test_another_node_at_the_stale_address_passes(occupant):
    with running(**occupant) as other, running(cluster_id="ours", register=f"9=4.4@{other.bootstrap}") as mock:
        fetch_once(mock, replica_id=9)
        assert "belongs to another node" in decommission(mock, target=9).checks[-1]


def test_stale_address_gets_no_credentials():
    config = ClientConfig(login=PasswordCredentials("alice", "wonderland", "PLAIN"))
    with (
        running(sasl_user="alice=wonderland") as other,
        forwarding(other.bootstrap) as stale,
        running(sasl_user="alice=wonderland", register=f"9=4.4@{stale.address}") as mock,
    ):
        fetch_once(mock, replica_id=9, config=config)
        assert_rejected(mock, target=9, reason="does not show which node it is", config=config)
    assert stale.connections == 1
    assert b"alice" not in stale.received


def test_stale_address_gets_no_client_certificate(tmp_path):
    certificates = Certificates(tmp_path, trustme.CA())
    path = certificates.write_controller_properties("127.0.0.1", client_auth="required")
    config = ClientConfig.from_properties(
        {"security.protocol": "SSL", **certificates.write_trust_store(), **certificates.write_key_store("me")}
    )
    with running(config=path) as other, running(config=path) as mock:
        listener = Listener(name="CONTROLLER", host=other.host, port=other.port, security_protocol=SecurityProtocol.SSL)
        with AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin:
            admin.request(
                ControllerRegistrationRequest(controller_id=9, listeners=[listener]), ControllerRegistrationResponse
            )
        assert other.bootstrap in decommission(mock, target=9, config=config).not_checked[0]
        assert not other.received


def test_wildcard_endpoint_is_shown_as_not_checked():
    with running(register="9=4.4@0.0.0.0:1") as mock:
        assert decommission(mock, target=9).not_checked == (
            "its endpoint 0.0.0.0:1 is a wildcard, so its host is not known",
        )
