"""The evidence that ``--reregister`` needs, and the warning of plain ``decommission-controller``."""

import pytest
import trustme

from kafkaproto.client import ClientConfig, GuardError, PasswordCredentials
from kafkaproto.client.blocking import AdminClient
from kafkaproto.constants import METADATA_TOPIC_ID, SecurityProtocol
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    FetchRequest,
    FetchResponse,
)
from kafkaproto.messages.controller_registration_request import Listener
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic, ReplicaState
from mockcontroller import running, running_cluster
from tests.certificates import Certificates
from tests.forwarding import forwarding
from tests.unit.client.broker_registration import register_broker
from tests.unit.tools.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

THREE_NODES = "1=4.2,2=4.2,3=4.2"
COMBINED_OBSERVER = {"nodes": THREE_NODES, "voters": [1, 2], "broker_listen": "127.0.0.1:0"}
MIXED_QUORUM = {"nodes": THREE_NODES, "voters": [1, 2, 8], "register": ["8=4.2", "9=4.2"], "guards": "static"}
"""Voters 1 and 2 and observer 3 are running. Voter 8 and observer 9 are stopped."""


def decommission(mock, target, config=None, **options):
    with AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin:
        return admin.decommission_controller(target, reregister=True, **options)


def assert_rejected(mock, target, reason, **options):
    record_count = len(mock.records)
    with pytest.raises(GuardError, match=reason):
        decommission(mock, target, **options)
    assert len(mock.records) == record_count


def assert_decommissioned(mock, target):
    assert mock.registrations[target].features[-1].name == "__decommissioned_controller"


def fetch_once(mock, replica_id, config=None):
    with AdminClient(bootstrap_controllers=mock.bootstrap, config=config) as admin:
        quorum = admin.describe_metadata_quorum()
        epoch = quorum.leader_epoch
        partition = FetchPartition(
            current_leader_epoch=epoch, last_fetched_epoch=epoch, fetch_offset=quorum.high_watermark
        )
        topic = FetchTopic(topic_id=METADATA_TOPIC_ID, partitions=[partition])
        admin.request(FetchRequest(replica_state=ReplicaState(replica_id=replica_id), topics=[topic]), FetchResponse)


def run_before_silence_check(*actions):
    """Return an ``on_progress`` callback that runs one action in each round of checks."""
    remaining = list(actions)

    def on_progress(line):
        if "ok: not in controller.quorum.voters" in line and remaining:
            action = remaining.pop(0)
            action()

    return on_progress


def test_unreachable_combined_node_is_not_taken_for_a_broker():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        mock.fault("ApiVersions node=3 drop=before times=always")
        assert_rejected(mock, target=3, reason="may be a combined broker and controller.*--assume-stopped")
        result = decommission(mock, target=3, assume_stopped=True, dry_run=True)
    assert "assumed to be stopped" in result.not_checked[0]
    assert not any("not fetching" in check for check in result.checks)


@pytest.mark.parametrize(
    ("unreachable", "reason"), [("bootstrap", "is fetching"), ("bootstrap_server", "it responds at")]
)
def test_either_listener_proves_that_a_combined_node_is_running(unreachable, reason):
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={getattr(mock.node(3), unreachable): "127.0.0.1:1"})
        assert_rejected(mock, target=3, reason=reason, config=config, assume_stopped=True)


def test_fetcher_with_empty_roles_is_rejected():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: "127.0.0.1:1"})
        empty_roles_fault = mock.fault("DescribeConfigs", node=3, edit={"results": {"configs": {"value": ""}}}, times=2)
        assert_rejected(mock, target=3, reason="returns an empty value", config=config)
        assert empty_roles_fault.hits == 2


def test_fetcher_with_only_the_broker_role_passes():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: "127.0.0.1:1"})
        mock.fault("DescribeConfigs", node=3, edit={"results": {"configs": {"value": "broker"}}}, times="always")
        assert "fetches as 3 is a broker" in decommission(mock, target=3, config=config, dry_run=True).checks[-1]


def test_fenced_broker_does_not_explain_fetches_from_another_directory():
    with running(register="9=4.4") as mock:
        register_broker(mock, broker_id=9)
        on_progress = run_before_silence_check(lambda: fetch_once(mock, replica_id=9))
        assert_rejected(mock, target=9, reason="so it is running", on_progress=on_progress, assume_stopped=True)


def test_broker_does_not_explain_two_fetchers():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        mock.fault("ApiVersions node=3 drop=before times=always optional")
        on_progress = run_before_silence_check(lambda: fetch_once(mock, replica_id=3))
        assert_rejected(mock, target=3, reason="so it is running", on_progress=on_progress, assume_stopped=True)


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
    with running(register="9=4.4") as mock:
        fetch_once(mock, replica_id=9)
        result = decommission(mock, target=9)
    assert " s ago; its endpoint 127.0.0.1:1 is unreachable" in result.checks[-1]
    assert result.not_checked == ()
    assert result.cluster_id == mock.cluster_id


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
def test_controller_that_responds_without_fetching_is_rejected(host):
    with (
        running(node_id=9) as cut_off,
        running(cluster_id=cut_off.cluster_id, register=f"9=4.4@{host}:{cut_off.port}") as mock,
    ):
        assert_rejected(mock, target=9, reason="it responds at", assume_stopped=True)


@pytest.mark.parametrize("occupant", [{"node_id": 9}, {"node_id": 8, "cluster_id": "ours"}])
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


def test_leader_change_restarts_the_silence_check():
    with running_cluster(nodes=THREE_NODES, register="9=4.2") as mock:
        result = decommission(mock, target=9, dry_run=True, on_progress=run_before_silence_check(lambda: mock.elect(2)))
        assert "under leader 2" in result.checks[-1]


def test_checks_fail_if_the_leader_keeps_changing():
    with running_cluster(nodes=THREE_NODES, register="9=4.2") as mock:
        elections = [lambda: mock.elect(2), lambda: mock.elect(1)] * 2
        with pytest.raises(GuardError, match="the leader keeps changing"):
            decommission(mock, target=9, on_progress=run_before_silence_check(*elections))


def test_registration_that_changes_during_the_checks_is_rejected():
    with running(register="9=4.4") as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        request = ControllerRegistrationRequest(controller_id=9)
        on_progress = run_before_silence_check(lambda: admin.request(request, ControllerRegistrationResponse))
        with pytest.raises(GuardError, match="changed during the checks"):
            decommission(mock, target=9, on_progress=on_progress, assume_stopped=True)


def test_unreachable_followers_voter_list_is_shown_as_not_checked():
    with running_cluster(nodes=THREE_NODES, register="9=4.2") as mock:
        mock.kill(3)
        code, out, _ = run_line(f"kafka-cluster decommission-controller -C {mock.bootstrap} --id 9 --reregister")
    assert code == 0
    assert "of controller 1, 2\n  not checked: controller.quorum.voters of controller 3: can't reach" in out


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


def test_wildcard_endpoint_is_shown_as_not_checked():
    with running(register="9=4.4@0.0.0.0:1") as mock:
        assert decommission(mock, target=9).not_checked == (
            "its endpoint 0.0.0.0:1 is a wildcard, so its host is not known",
        )


def test_report_shows_the_age_of_a_silent_nodes_last_fetch():
    with running(register="9=4.4") as mock:
        fetch_once(mock, replica_id=9)
        times = {"currentVoters": {"lastFetchTimestamp": 23_000}, "observers": {"lastFetchTimestamp": 1_000}}
        mock.fault("DescribeQuorum", times=None, edit={"topics": {"partitions": times}})
        _, out, _ = run_line(f"explain-upgrade -C {mock.bootstrap} --release-version 4.4")
    assert "not fetching (last fetch 22 s ago)" in out


def test_authentication_error_at_a_follower_prevents_the_write():
    with running_cluster(nodes=THREE_NODES, register="9=4.2") as mock, running(tls="auto") as secured:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: secured.bootstrap})
        with (
            AdminClient(bootstrap_controllers=mock.active.bootstrap, config=config) as admin,
            pytest.raises(GuardError, match=r"speaks TLS.*controller 3"),
        ):
            admin.decommission_controller(9, reregister=True)
