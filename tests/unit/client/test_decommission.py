"""``decommission-controller --reregister`` against the mock, with its waits shortened."""

import pytest

from kafkaproto.client import GuardError, OutcomeUnknownError, decommission
from kafkaproto.client.blocking import AdminClient
from kafkaproto.constants import SecurityProtocol
from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.tools.kafka import kafka_cluster, kafka_features
from mockcontroller import running, running_cluster
from tests.unit.tools.in_process import run

VANILLA_OPTIONS = {"release": "4.2", "behaviour": "vanilla", "metadata_version": "4.0", "register": ["9990=4.0"]}
THREE_NODES = "1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla"


pytestmark = pytest.mark.usefixtures("short_guard_waits")


def reregister(mock, target=9990, *arguments):
    return run(
        kafka_cluster.main, "decommission-controller", "-C", mock.bootstrap, "-i", target, "--reregister", *arguments
    )


def check_dry_run_only_reports(mock):
    record_count = len(mock.records)
    code, out, _ = reregister(mock, 9990, "--dry-run")
    assert code == 0
    assert out.count("  ok: ") == 5
    assert "metadata.version: 1-32767" in out
    assert len(mock.records) == record_count


def check_only_first_run_writes(mock, api):
    record_count = len(mock.records)
    assert f"Written with {api}" in reregister(mock).out
    assert "Nothing to write" in reregister(mock).out
    assert len(mock.records) == record_count + 1


@pytest.mark.parametrize(
    ("release", "behaviour", "api"),
    [
        ("4.2", "vanilla", "ControllerRegistration"),
        ("4.4", "vanilla", "ControllerRegistration"),
        ("4.2", "patched", "UnregisterController"),
    ],
)
def test_reregistering_unblocks_the_upgrade_and_writes_one_record(release, behaviour, api):
    with running(**VANILLA_OPTIONS | {"release": release, "behaviour": behaviour}) as mock:
        check_dry_run_only_reports(mock)
        check_only_first_run_writes(mock, api)

        upgrade = ("--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", release)
        assert run(kafka_features.main, *upgrade).code == 0


def test_marked_record_that_lacks_a_feature_is_rewritten_and_keeps_the_rest():
    request = ControllerRegistrationRequest(
        controller_id=7,
        zk_migration_ready=True,
        listeners=[Listener(name="OTHER", host="127.0.0.1", port=1, security_protocol=SecurityProtocol.SASL_SSL)],
        features=[
            Feature(name=name, min_supported_version=1, max_supported_version=1)
            for name in ("vendor.version", DECOMMISSION_MARKER)
        ],
    )
    with running(**VANILLA_OPTIONS) as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.request(request, ControllerRegistrationResponse)
        old = mock.registrations[7]
        new = admin.decommission_controller(7, reregister=True).record
        assert new == mock.registrations[7]
    assert new.end_points == old.end_points
    assert new.zk_migration_ready is True
    assert new.incarnation_id != old.incarnation_id
    maxima = {feature.name: feature.max_supported_version for feature in new.features}
    assert maxima["vendor.version"] == 1
    assert maxima["share.version"] == 32767


@pytest.mark.parametrize(
    ("target", "options", "reason"),
    [
        (1, {}, "is the active controller"),
        (8, {}, "is not registered"),
        (2, {}, "is a voter; first remove it with"),
        (2, {"quorum": "static"}, "is a voter; first remove it from"),
        (9990, {"fault": ["DescribeConfigs node=2 error=CLUSTER_AUTHORIZATION_FAILED"]}, "without DESCRIBE_CONFIGS"),
        (9990, {"nodes": f"{THREE_NODES}/static-voters=3+9990"}, "controller.quorum.voters of controller 3"),
        (3, {"voters": [1, 2]}, "is fetching"),
        (3, {"voters": [1, 2], "broker_listen": "127.0.0.1:0"}, "is fetching"),
        (9990, {"fault": ["DescribeConfigs error=CLUSTER_AUTHORIZATION_FAILED"]}, "without DESCRIBE_CONFIGS"),
        (9990, {"fault": ["DescribeQuorum error=CLUSTER_AUTHORIZATION_FAILED"]}, "cannot check the voters"),
    ],
)
@pytest.mark.parametrize("assume_stopped", [False, True])
def test_guard_rejects_and_nothing_is_written(target, options, reason, assume_stopped):
    """Node 1 leads nodes 2 and 3, and 9990 is a stale registration. ``options`` change that cluster."""
    with (
        running_cluster(**{"nodes": THREE_NODES, "register": ["9990=4.2"], **options}) as mock,
        AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        before = dict(mock.registrations)
        with pytest.raises(GuardError, match=reason):
            admin.decommission_controller(target, reregister=True, assume_stopped=assume_stopped)
        assert mock.registrations == before


@pytest.mark.parametrize("behaviour", ["vanilla", "patched"])
def test_target_that_registers_again_is_a_failure(monkeypatch, behaviour):
    read_back = decommission.Decommissioner._read_back

    async def register_first(self, target, state):
        await self._reader.request(ControllerRegistrationRequest(controller_id=target), ControllerRegistrationResponse)
        return await read_back(self, target, state)

    monkeypatch.setattr(decommission.Decommissioner, "_read_back", register_first)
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
            admin.decommission_controller(9990, reregister=True)
