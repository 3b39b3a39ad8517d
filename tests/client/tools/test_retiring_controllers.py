"""``kafka-cluster`` decommissions only a controller that is not in use, and says what became of a registration.

``-C`` is --bootstrap-controller, and ``-b`` is --bootstrap-server. By default, a mock has the patch, which marks a
registration below metadata.version 4.4-IV2.
"""

import pytest

from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import running, running_cluster
from tests.client.admin.guard_steps import fetch_once
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

FORK = {"nodes": "1=4.4,2=4.4,3=4.2", "guards": "static", "register": ["9=4.2"], "metadata_version": "4.2"}
"""Three running controllers, whose leader does not reject the voters of a dynamic quorum. Controller 9 is gone."""
BROKERS = {"broker_listen": "127.0.0.1:0"}
ONLY_BROKER_ROLE = {"results": {"configs": {"value": "broker"}}}
LOG_DENIED = "Fetch error=CLUSTER_AUTHORIZATION_FAILED times=always"
LEVEL_4_3 = 30

either_bootstrap = pytest.mark.parametrize("through", ["-C", "-b"])


def run_command(mock, through, command):
    address = mock.bootstrap if through == "-C" else mock.bootstrap_server
    return run_line(f"kafka-cluster {command} {through} {address}")


def is_marked(mock, controller_id):
    return mock.registrations[controller_id].features[-1].name == DECOMMISSION_MARKER


def count_changes(mock):
    return sum(request.api_key == 94 for node in mock.nodes.values() for request in node.received)


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize("dry_run", ["", "--dry-run"])
@pytest.mark.parametrize(
    ("options", "target", "reason"),
    [
        pytest.param({}, 3, "it is a voter; first remove it with kafka-metadata-quorum", id="running voter"),
        pytest.param({}, 1, "it is the active controller", id="leader"),
        pytest.param(
            {"quorum": "static", "killed": [3]}, 3, "from controller.quorum.voters", id="stopped static voter"
        ),
        pytest.param({"voters": [1, 2]}, 3, "it is running; stop it first", id="combined observer"),
    ],
)
def test_controller_in_use_is_not_decommissioned(through, dry_run, options, target, reason):
    with running_cluster(**FORK, **BROKERS, **options) as mock:
        code, out, err = run_command(mock, through, f"decommission-controller --id {target} {dry_run}")
        assert count_changes(mock) == 0
    assert (code, out) == (1, "")
    assert reason in err


@pytest.mark.parametrize("fault", [[], [LOG_DENIED]], ids=["log is readable", "log is denied"])
def test_dedicated_observer_is_not_decommissioned(fault):
    with running_cluster(**FORK, voters=[1, 2], fault=fault) as mock:
        code, _, err = run_command(mock, "-C", "decommission-controller --id 3")
    assert code == 1
    assert "it is running" in err


@either_bootstrap
def test_stale_controller_is_decommissioned_but_not_by_a_dry_run(through):
    with running_cluster(**FORK, **BROKERS) as mock:
        code, out, err = run_command(mock, through, "decommission-controller --id 9 --dry-run")
        assert (code, err) == (0, "")
        assert out.startswith("DRY RUN")
        assert count_changes(mock) == 0

        code, _, err = run_command(mock, through, "decommission-controller --id 9")
        assert (code, err) == (0, "")
        assert is_marked(mock, 9)


def test_controller_that_has_just_stopped_is_decommissioned():
    with running_cluster(**FORK) as mock:
        fetch_once(mock, replica_id=9)
        code, _, err = run_command(mock, "-C", "decommission-controller --id 9")
    assert (code, err) == (0, "")


@either_bootstrap
def test_broker_with_the_same_id_is_no_obstacle(through):
    with running_cluster(**FORK, **BROKERS, voters=[1, 2]) as mock:
        mock.fault("DescribeConfigs", node=3, edit=ONLY_BROKER_ROLE, times="always")
        code, _, err = run_command(mock, through, "decommission-controller --id 3")
        assert is_marked(mock, 3)
    assert (code, err) == (0, "")


@pytest.mark.parametrize("dry_run", ["", "--dry-run"])
def test_unknown_id_is_reported_as_not_registered(dry_run):
    with running_cluster(**FORK) as mock:
        code, _, err = run_command(mock, "-C", f"decommission-controller --id 77 {dry_run}")
    assert code == 1
    assert "CONTROLLER_ID_NOT_REGISTERED (136)" in err


@pytest.mark.parametrize("effect", ["drop=before", "error=CLUSTER_AUTHORIZATION_FAILED"])
def test_decommission_goes_on_with_a_warning_if_the_quorum_cannot_be_read(tmp_path, effect):
    (tmp_path / "client").write_text("retries=1\nretry.backoff.ms=1")
    with running_cluster(**FORK, fault=f"DescribeQuorum {effect} times=always") as mock:
        code, _, err = run_command(mock, "-C", f"decommission-controller --id 9 -c {tmp_path}/client")
        assert is_marked(mock, 9)
    assert code == 0
    assert "warning: cannot check whether controller 9 is a voter or is running" in err


def test_unregistration_is_sent_even_for_a_voter():
    with running_cluster(nodes="1=4.4/vanilla,2=4.4/vanilla,3=4.4/vanilla", killed=[3]) as mock:
        assert run_command(mock, "-C", "unregister-controller --id 3") == (
            0,
            "Controller 3 is no longer registered.\n",
            "",
        )


@either_bootstrap
def test_marked_registration_is_reported_as_still_registered(through):
    with running_cluster(**FORK, **BROKERS) as mock:
        code, out, _ = run_command(mock, through, "unregister-controller --id 9")
        assert is_marked(mock, 9)
    assert code == 0
    assert out.startswith("Controller 9 is still registered")


@pytest.mark.parametrize("times", [3, "always"], ids=["broker catches up", "broker stays behind"])
def test_broker_that_lags_does_not_make_a_deleted_registration_look_marked(times):
    old_view = {"finalizedFeaturesEpoch": 0, "finalizedFeatures": {"maxVersionLevel": LEVEL_4_3}}
    with running(register="9=4.4", **BROKERS) as mock:
        mock.fault("ApiVersions", edit=old_view, times=times)
        assert run_command(mock, "-b", "unregister-controller --id 9") == (
            0,
            "Controller 9 is no longer registered.\n",
            "",
        )


@either_bootstrap
def test_unregistration_fails_on_stock_kafka_at_a_low_level(through):
    with running(register="9=4.2", behaviour="vanilla", metadata_version="4.3", **BROKERS) as mock:
        code, out, err = run_command(mock, through, "unregister-controller --id 9")
    assert (code, out) == (1, "")
    assert "does not support unregistering controllers: UNSUPPORTED_VERSION" in err
