"""Tests ``decommission-controller --reregister`` against the mock, with its waits shortened.

The command replaces a stale registration by one that supports every feature level. A "vanilla" mock behaves like Apache
Kafka, and a "patched" one like the fork that can decommission a controller with UnregisterController.
"""

import pytest

from kafkaproto.client import GuardError, OutcomeUnknownError, decommission
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.tools.kafka import kafka_cluster, kafka_features
from mockcontroller import running, running_cluster
from tests.support.commands.in_process import run

pytestmark = pytest.mark.usefixtures("short_guard_waits")

STALE_ID = 9990
VANILLA_OPTIONS = {"release": "4.2", "behaviour": "vanilla", "metadata_version": "4.0", "register": [f"{STALE_ID}=4.0"]}
"""A cluster whose upgrade is blocked by the registration of a stopped 4.0 controller."""
THREE_NODES = "1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla"
MAX_FEATURE_LEVEL = 2**15 - 1
GUARDS = ("not the active controller", "registered", "not a voter", "not in controller.quorum.voters", "not fetching")
WRITE_API_BY_CLUSTER = {
    ("4.2", "vanilla"): "ControllerRegistration",
    ("4.4", "vanilla"): "ControllerRegistration",
    ("4.2", "patched"): "UnregisterController",
}


def running_blocked_cluster(release, behaviour):
    return running(**VANILLA_OPTIONS | {"release": release, "behaviour": behaviour})


def reregister(mock, *arguments):
    return run(
        kafka_cluster.main, "decommission-controller", "-C", mock.bootstrap, "-i", STALE_ID, "--reregister", *arguments
    )


@pytest.mark.parametrize(("release", "behaviour"), list(WRITE_API_BY_CLUSTER))
def test_dry_run_reports_the_guards_and_ranges_without_writing(release, behaviour):
    with running_blocked_cluster(release, behaviour) as mock:
        record_count = len(mock.records)
        code, out, _ = reregister(mock, "--dry-run")
        assert len(mock.records) == record_count
    assert code == 0
    assert out.count("  ok: ") == len(GUARDS)
    assert f"metadata.version: 1-{MAX_FEATURE_LEVEL}" in out


@pytest.mark.parametrize(("release", "behaviour"), list(WRITE_API_BY_CLUSTER))
def test_reregistering_twice_writes_one_record_that_unblocks_the_upgrade(release, behaviour):
    with running_blocked_cluster(release, behaviour) as mock:
        record_count = len(mock.records)
        first_run = reregister(mock)
        second_run = reregister(mock)
        assert f"Written with {WRITE_API_BY_CLUSTER[release, behaviour]}" in first_run.out
        assert "Nothing to write" in second_run.out
        assert len(mock.records) == record_count + 1

        upgrade = ("--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", release)
        assert run(kafka_features.main, *upgrade).code == 0


def test_decommissioned_registration_gains_a_missing_feature_and_keeps_its_other_fields():
    """Only a leader of 3.9 stores ZkMigrationReady."""
    request = ControllerRegistrationRequest(
        controller_id=7,
        zk_migration_ready=True,
        listeners=[Listener(name="OTHER", host="127.0.0.1", port=1, security_protocol=SecurityProtocol.SASL_SSL)],
        features=[
            Feature(name=name, min_supported_version=1, max_supported_version=1)
            for name in ("vendor.version", DECOMMISSION_MARKER)
        ],
    )
    with (
        running(release="3.9", behaviour="vanilla") as mock,
        AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        admin.request(request, ControllerRegistrationResponse)
        old = mock.registrations[7]
        new = admin.decommission_controller(7, reregister=True).record
        assert new == mock.registrations[7]
    assert new.end_points == old.end_points
    assert new.zk_migration_ready is True
    assert new.incarnation_id != old.incarnation_id
    maxima = {feature.name: feature.max_supported_version for feature in new.features}
    assert maxima["vendor.version"] == 1
    assert maxima["share.version"] == MAX_FEATURE_LEVEL


@pytest.mark.parametrize(
    ("target", "options", "reason"),
    [
        pytest.param(1, {}, "is the active controller", id="leader"),
        pytest.param(8, {}, "is not registered", id="unknown id"),
        pytest.param(2, {}, "is a voter; first remove it with", id="dynamic voter"),
        pytest.param(2, {"quorum": "static"}, "is a voter; first remove it from", id="static voter"),
        pytest.param(
            STALE_ID,
            {"fault": ["DescribeConfigs node=2 error=CLUSTER_AUTHORIZATION_FAILED"]},
            "without DESCRIBE_CONFIGS",
            id="voter list of a follower is denied",
        ),
        pytest.param(
            STALE_ID,
            {"nodes": f"{THREE_NODES}/static-voters=3+{STALE_ID}"},
            "controller.quorum.voters of controller 3",
            id="in the voter list of a follower",
        ),
        pytest.param(3, {"voters": [1, 2]}, "is fetching", id="running observer"),
        pytest.param(3, {"voters": [1, 2], "broker_listen": "127.0.0.1:0"}, "is fetching", id="running combined node"),
        pytest.param(
            STALE_ID,
            {"fault": ["DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED"]},
            "without DESCRIBE_CONFIGS",
            id="first voter list is denied",
        ),
        pytest.param(
            STALE_ID,
            {"fault": ["DescribeQuorum error=CLUSTER_AUTHORIZATION_FAILED"]},
            "cannot check the voters",
            id="quorum description is denied",
        ),
    ],
)
@pytest.mark.parametrize("assume_stopped", [False, True])
def test_guard_rejects_and_nothing_is_written(target, options, reason, assume_stopped):
    """Node 1 leads a dynamic quorum with nodes 2 and 3. ``options`` change that cluster."""
    default_options = {"nodes": THREE_NODES, "register": [f"{STALE_ID}=4.2"]}
    with (
        running_cluster(**default_options | options) as mock,
        AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        before = dict(mock.registrations)
        with pytest.raises(GuardError, match=reason):
            admin.decommission_controller(target, reregister=True, assume_stopped=assume_stopped)
        assert mock.registrations == before


@pytest.mark.parametrize("behaviour", ["vanilla", "patched"])
def test_target_that_registers_again_is_a_failure(monkeypatch, behaviour):
    read_back = decommission._read_back

    async def register_first(observer, target, state):
        await observer.router.request(
            ControllerRegistrationRequest(controller_id=target), ControllerRegistrationResponse
        )
        return await read_back(observer, target, state)

    monkeypatch.setattr(decommission, "_read_back", register_first)
    with running(**VANILLA_OPTIONS | {"behaviour": behaviour}) as mock:
        code, out, err = reregister(mock)
    assert code == 1
    assert "no longer counts" not in out
    assert "registered again" in err


def test_failed_read_back_is_an_unknown_outcome():
    with running(**VANILLA_OPTIONS) as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        # The first three fetches find the leader, and read the log before and after the checks.
        mock.fault("Fetch", skip=3, error="CLUSTER_AUTHORIZATION_FAILED")
        with pytest.raises(OutcomeUnknownError, match="read the registration back"):
            admin.decommission_controller(STALE_ID, reregister=True)


def test_mark_with_ranges_that_would_block_without_the_patch_is_replaced():
    with running(**VANILLA_OPTIONS | {"behaviour": "patched", "encoding": "A"}) as mock:
        result = reregister(mock)
        maxima = {feature.name: feature.max_supported_version for feature in mock.registrations[STALE_ID].features}

    assert "Written with ControllerRegistration" in result.out
    assert (maxima["metadata.version"], maxima[DECOMMISSION_MARKER]) == (MAX_FEATURE_LEVEL, 1)
