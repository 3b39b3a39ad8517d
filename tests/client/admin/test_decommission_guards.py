"""Tests the evidence from the quorum that ``--reregister`` needs before it decommissions a controller.

A node that fetches with the target's id blocks the change, unless it is proven to be only a broker.
``register="ID=RELEASE@ADDRESS"`` gives the mock the registration of a controller that it does not run.
The silence check is the last of the checks: the target must not fetch from the leader for a while.
"""

import pytest

from kafkaproto.client import ClientConfig, GuardError
from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
)
from mockcontroller import running, running_cluster
from tests.client.admin.broker_registration import register_broker
from tests.client.admin.guard_steps import assert_rejected, decommission, fetch_once, run_before_silence_check
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

THREE_NODES = "1=4.2,2=4.2,3=4.2"
UNREACHABLE = "127.0.0.1:1"
COMBINED_OBSERVER = {"nodes": THREE_NODES, "voters": [1, 2], "broker_listen": "127.0.0.1:0"}
"""Three combined brokers and controllers. Node 3 is not a voter."""


def test_unreachable_combined_node_is_not_taken_for_a_broker():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        mock.fault("ApiVersions node=3 drop=before times=always")
        assert_rejected(mock, target=3, reason="may be a combined broker and controller.*--assume-stopped")
        result = decommission(mock, target=3, assume_stopped=True, dry_run=True)
    assert "assumed to be stopped" in result.not_checked[0]
    assert not any("not fetching" in check for check in result.checks)


def test_broker_listener_alone_proves_that_a_combined_node_is_running():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: UNREACHABLE})
        assert_rejected(mock, target=3, reason="is fetching", config=config, assume_stopped=True)


def test_controller_listener_alone_proves_that_a_combined_node_is_running():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap_server: UNREACHABLE})
        assert_rejected(mock, target=3, reason="it responds at", config=config, assume_stopped=True)


def test_fetcher_with_empty_roles_is_rejected():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: UNREACHABLE})
        # The client requests the configs of this broker twice.
        empty_roles_fault = mock.fault("DescribeConfigs", node=3, edit={"results": {"configs": {"value": ""}}}, times=2)
        assert_rejected(mock, target=3, reason="returns an empty value", config=config)
        assert empty_roles_fault.hits == 2


def test_fetcher_with_only_the_broker_role_passes():
    with running_cluster(**COMBINED_OBSERVER) as mock:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: UNREACHABLE})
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


def test_authentication_error_at_a_follower_prevents_the_write():
    with running_cluster(nodes=THREE_NODES, register="9=4.2") as mock, running(tls="auto") as secured:
        config = ClientConfig(connect_to={mock.node(3).bootstrap: secured.bootstrap})
        with (
            AdminClient(bootstrap_controllers=mock.active.bootstrap, config=config) as admin,
            pytest.raises(GuardError, match=r"speaks TLS.*controller 3"),
        ):
            admin.decommission_controller(9, reregister=True)
