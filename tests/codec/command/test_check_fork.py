"""``kafkaproto check-fork`` passes servers that implement UnregisterController (API key 94), and names defects.

The fork is a patched Kafka, which the mock simulates unless its behaviour is "vanilla". Below metadata.version 4.4-IV2
(level 33) it marks a registration instead of deleting it. Encoding A only adds the marker feature. Encoding A+G, the
default, also widens the feature ranges.

The command registers a stale controller, removes it, and raises a feature by one level to see that nothing blocks it.
"""

from typing import NamedTuple

import pytest

from kafkaproto.client import observer
from kafkaproto.client.blocking import AdminClient
from kafkaproto.kraft.controller_rules import decommission
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, FeatureRange
from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.tools.inspect.kafkaproto_command import main
from mockcontroller import running, running_cluster
from mockcontroller.handlers import unregister_controller as handler
from tests.support.commands.in_process import run

FORK = {"release": "4.2", "metadata_version": "4.0"}
THREE_FORKS = {"nodes": "1=4.2,2=4.2,3=4.2", "metadata_version": "4.0"}
"""Node 1 is the active controller, and node 2 is the voter that the command tries to remove."""
LOWEST_LEVEL = 7
"""The lowest metadata.version level that release 4.2 supports."""
NEXT_LEVEL = 26
"""The metadata.version level after that of release 4.0."""
DEFAULT_NODE_ID = 3000
STALE_ID = 9990
"""The id that the command chooses for its stale controller, if no node has it."""
REMOVAL_REQUEST_COUNT = 9
"""The number of UnregisterController requests in a complete run against THREE_FORKS."""
STATUS_WIDTH = 12
"""Each line of the report but the last is a status padded to this width, a space, and ``name: detail``."""


class CheckResult(NamedTuple):
    """The result of one check. Its status is "ok", "FAILED", "not checked" or "interrupted"."""

    status: str
    detail: str


@pytest.fixture(autouse=True)
def _fetch_without_waiting(monkeypatch):
    """The checks read the log dozens of times, and the leader would hold each read that finds nothing new."""
    monkeypatch.setattr(observer, "_WAIT_MS", 0)


def check_fork(mock, *arguments):
    """Return the exit code, and the status and detail of each check by its name."""
    code, stdout, stderr = run(
        main,
        "check-fork",
        f"--bootstrap-controller={mock.bootstrap}",
        f"--disposable-cluster-id={mock.cluster_id}",
        *arguments,
    )
    assert [line for line in stderr.splitlines() if "; trying again" not in line] == []
    results = {}
    for line in stdout.splitlines()[:-1]:
        name, _, detail = line[STATUS_WIDTH + 1 :].partition(": ")
        results[name] = CheckResult(line[:STATUS_WIDTH].strip(), detail)
    return code, results


def find_metadata_version(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        return admin.describe_features().finalized_features["metadata.version"]


def list_checks(results, status):
    return [name for name, result in results.items() if result.status == status]


@pytest.mark.parametrize(
    ("options", "record"),
    [
        (FORK, "encoding A+G"),
        ({**FORK, "encoding": "A"}, "(encoding A)"),
        ({"release": "3.9", "metadata_version": "3.7"}, "encoding A+G"),
        ({"release": "4.4", "metadata_version": "32"}, "encoding A+G"),
    ],
)
def test_fork_passes_and_its_encoding_is_named(options, record):
    with running(**options) as mock:
        level = find_metadata_version(mock)
        code, results = check_fork(mock)
        assert find_metadata_version(mock) == level + 1
    assert code == 0
    assert list_checks(results, "FAILED") == []
    assert record in results["record"].detail
    assert list_checks(results, "not checked") == ["not the active controller", "authorization", "voter"]


def test_upgrade_is_not_checked_where_no_feature_can_be_raised():
    """The mock starts at the latest levels. The existing registration of STALE_ID must survive the run."""
    with running(behaviour="vanilla", register=f"{STALE_ID}=4.0") as mock:
        code, results = check_fork(mock)
        assert sorted(mock.registrations) == [DEFAULT_NODE_ID, STALE_ID]
    assert code == 0
    assert "UnregisterControllerRecord" in results["record"].detail
    assert {"upgrade is blocked", "upgrade is unblocked"} <= set(list_checks(results, "not checked"))


@pytest.mark.extended
@pytest.mark.parametrize(
    ("quorum", "guards", "detail"),
    [
        pytest.param("static", "static", "INVALID_REQUEST (42) for 2", id="static voter is protected"),
        pytest.param("dynamic", "live", "INVALID_REQUEST (42) for 2", id="dynamic voter is protected"),
        pytest.param(
            "dynamic", "static", "2 was accepted, as in the fork's published change", id="dynamic voter is unprotected"
        ),
    ],
)
def test_server_that_guards_at_least_its_static_voters_passes(quorum, guards, detail):
    """``guards`` selects the voters that the mock protects: those in controller.quorum.voters, or the current ones."""
    with running_cluster(**THREE_FORKS, quorum=quorum, guards=guards) as cluster:
        code, results = check_fork(cluster)
    assert results["not the active controller"] == ("ok", f"NOT_CONTROLLER (41) for {STALE_ID} and 1")
    assert results["voter"].status == "ok"
    assert detail in results["voter"].detail
    assert code == 0


def test_server_that_removes_a_static_voter_fails():
    with running_cluster(**THREE_FORKS, quorum="static", guards="none") as cluster:
        code, results = check_fork(cluster)
    assert results["not the active controller"] == ("ok", f"NOT_CONTROLLER (41) for {STALE_ID} and 1")
    assert results["voter"].status == "FAILED"
    assert "although it is in controller.quorum.voters" in results["voter"].detail
    assert code == 1


@pytest.mark.parametrize(
    ("super_users", "status"),
    [
        pytest.param("User:admin", "ok", id="guest is rejected"),
        pytest.param("User:admin;User:guest", "FAILED", id="guest is accepted"),
    ],
)
def test_authorization_check_passes_only_if_the_guest_is_rejected(tmp_path, super_users, status):
    for user in ("admin", "guest"):
        (tmp_path / user).write_text(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
            f'org.apache.kafka.common.security.plain.PlainLoginModule required username="{user}" password="secret";\n'
        )
    security = {"sasl_user": ["admin=secret", "guest=secret"], "authorizer": "standard", "super_users": super_users}
    with running_cluster(**THREE_FORKS, **security) as cluster:
        _, results = check_fork(
            cluster, "--command-config", tmp_path / "admin", "--unauthorized-config", tmp_path / "guest"
        )
    assert results["authorization"].status == status
    assert list_checks(results, "not checked") == []


@pytest.mark.parametrize("times", [1, "always"])
def test_server_that_acknowledges_an_unknown_id_fails(times):
    with running(**FORK) as mock:
        # The injected error keeps the request from being handled, and the edit turns the response into a success.
        mock.fault("UnregisterController", error="INVALID_REQUEST", edit={"errorCode": 0}, times=times)
        code, results = check_fork(mock)
        assert list(mock.registrations) == [DEFAULT_NODE_ID]
    assert code == 1
    assert results["unknown id"] == (
        "FAILED",
        f"removing {STALE_ID} gave NONE (0) instead of CONTROLLER_ID_NOT_REGISTERED (136)",
    )
    assert results["record"] == ("not checked", "it depends on the check 'unknown id'")


def test_voter_removal_that_is_only_acknowledged_fails():
    with running_cluster(**THREE_FORKS) as cluster:
        cluster.fault("UnregisterController", where={"controllerId": 2}, edit={"errorCode": 0})
        code, results = check_fork(cluster)
    assert code == 1
    assert results["voter"] == ("FAILED", "removing 2 succeeded, but nothing was written")


def test_second_run_accepts_a_voter_that_the_first_one_marked():
    with running_cluster(**THREE_FORKS, guards="static") as cluster:
        first_code, _ = check_fork(cluster)
        second_code, _ = check_fork(cluster)
    assert first_code == 0
    assert second_code == 0


@pytest.mark.extended
@pytest.mark.parametrize("skip", range(REMOVAL_REQUEST_COUNT))
@pytest.mark.parametrize("disturbance", [{"elect": True}, {"drop": "before"}, {"drop": "after"}], ids=str)
def test_election_or_lost_response_interrupts_without_failing_a_check(disturbance, skip):
    with running_cluster(**THREE_FORKS) as cluster:
        cluster.fault("UnregisterController", skip=skip, **disturbance)
        code, results = check_fork(cluster)
    assert code == 1
    assert list_checks(results, "FAILED") == []
    assert len(list_checks(results, "interrupted")) == 1


@pytest.mark.extended
@pytest.mark.parametrize("api", ["Fetch", "DescribeQuorum"])
def test_lost_read_is_retried_and_does_not_interrupt(api):
    with running(**FORK) as mock:
        # The first reads succeed, so that the response is lost in the middle of the run.
        fault = mock.fault(api, drop="after", skip=4)
        code, _ = check_fork(mock)
    assert code == 0
    assert fault.hits == 1


@pytest.mark.parametrize("api", ["UpdateFeatures", "ControllerRegistration", "UnregisterController"])
def test_timeout_interrupts_the_run(api):
    with running(**FORK) as mock:
        mock.fault(api, error="REQUEST_TIMED_OUT")
        code, results = check_fork(mock)
    assert code == 1
    assert list_checks(results, "FAILED") == []
    assert len(list_checks(results, "interrupted")) == 1


def test_unexpected_error_of_update_features_fails():
    with running(**FORK) as mock:
        mock.fault("UpdateFeatures", error="CLUSTER_AUTHORIZATION_FAILED")
        code, results = check_fork(mock)
    assert code == 1
    assert (
        f"metadata.version={NEXT_LEVEL} gave CLUSTER_AUTHORIZATION_FAILED (31)" in results["stale registration"].detail
    )


def test_unusable_unauthorized_config_stops_before_any_change(tmp_path):
    (tmp_path / "tls").write_text("security.protocol=SSL\n")
    with running(**FORK) as mock:
        connection = ["--bootstrap-controller", mock.bootstrap, f"--disposable-cluster-id={mock.cluster_id}"]
        code, stdout, stderr = run(main, "check-fork", *connection, "--unauthorized-config", tmp_path / "tls")
        assert list(mock.registrations) == [DEFAULT_NODE_ID]
    assert code == 1
    assert stdout == ""
    assert stderr.startswith("kafkaproto: --unauthorized-config: ")


def use_removal_record(monkeypatch, build_record):
    """Make the mock write ``build_record(registration, facts)`` when it removes a controller."""

    def build_removal_record(registration, _behaviour, _metadata_version, facts):
        return build_record(registration, facts)

    monkeypatch.setattr(handler, "build_removal_record", build_removal_record)


def build_marked_record(registration, facts):
    return decommission.mark_decommissioned(registration, "A+G", facts).record()


def build_no_record(_registration, _facts):
    return None


def build_unmarked_record(registration, _facts):
    return registration.record()


def build_record_without_endpoints(registration, facts):
    return build_marked_record(registration._replace(endpoints=()), facts)


def build_deletion_record(registration, _facts):
    return UnregisterControllerRecord(controller_id=registration.controller_id)


def build_record_widened_by_one_level(registration, _facts):
    features = [FeatureRange(name, lowest, highest + 1) for name, lowest, highest in registration.features]
    return registration._replace(features=(*features, decommission.MARKER)).record()


def build_record_with_only_the_marker(registration, _facts):
    return registration._replace(features=(decommission.MARKER,)).record()


@pytest.mark.parametrize(
    ("build_record", "detail"),
    [
        (build_no_record, "nothing was written"),
        (build_unmarked_record, "without __decommissioned_controller"),
        (build_record_without_endpoints, "another incarnation id or other endpoints"),
        (build_deletion_record, "below 4.4-IV2"),
        (build_record_widened_by_one_level, f"metadata.version is {LOWEST_LEVEL}-{NEXT_LEVEL}"),
        (build_record_with_only_the_marker, "metadata.version is 0-0"),
    ],
)
def test_defective_record_fails(monkeypatch, build_record, detail):
    use_removal_record(monkeypatch, build_record)
    with running(**FORK) as mock:
        code, results = check_fork(mock)
    assert code == 1
    assert list_checks(results, "FAILED") == ["record"]
    assert detail in results["record"].detail


def test_repeat_that_writes_the_same_record_fails(monkeypatch):
    use_removal_record(monkeypatch, build_marked_record)
    with running(**FORK) as mock:
        code, results = check_fork(mock)
    assert code == 1
    assert list_checks(results, "FAILED") == ["repeat"]


def test_marker_that_does_not_unblock_the_upgrade_fails(monkeypatch):
    monkeypatch.setattr(ControllerRegistration, "decommissioned", property(lambda registration: False))
    with running(**FORK, encoding="A") as mock:
        code, results = check_fork(mock)
    assert code == 1
    assert "INVALID_UPDATE_VERSION (95) instead of NONE" in results["upgrade is unblocked"].detail


@pytest.mark.parametrize(
    ("options", "check", "detail"),
    [
        ({"release": "4.3"}, "API key 94", "does not advertise"),
        ({"metadata_version": "4.3"}, "unknown id", "stock Kafka needs 4.4-IV2"),
    ],
)
def test_cluster_that_cannot_serve_key_94_fails_unchanged(options, check, detail):
    with running(behaviour="vanilla", **options) as mock:
        code, results = check_fork(mock)
        assert list(mock.registrations) == [DEFAULT_NODE_ID]
    assert code == 1
    assert list_checks(results, "FAILED") == [check]
    assert detail in results[check].detail


def test_cluster_with_another_id_gets_no_change():
    with running(**FORK) as mock:
        code, stdout, stderr = run(
            main, "check-fork", "--bootstrap-controller", mock.bootstrap, "--disposable-cluster-id", "another"
        )
        assert list(mock.registrations) == [DEFAULT_NODE_ID]
    assert code == 1
    assert stdout == ""
    assert f"belongs to cluster {mock.cluster_id}" in stderr
