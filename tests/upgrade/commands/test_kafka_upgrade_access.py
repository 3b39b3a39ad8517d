"""Tests ``kafka-upgrade`` when it lacks a permission, credentials or a route to the controllers.

A plan's stop check is the ``ok-to-stop`` command that precedes a restart.
"""

import pytest

from kafkaproto.common.constants import AclOperation
from mockcontroller import running
from tests.support.closed_address import reserve_address
from tests.support.commands.command_lines import run_line
from tests.support.upgrade.kafka_upgrade_runs import (
    ALLOW_BY_DEFAULT,
    BLOCKED,
    INCOMPLETE,
    PASSED,
    deny_log,
    get_first_stop_check,
    list_updates,
    restrict_cluster,
    run_json,
    shorten_waits,
)

each_bootstrap_role = pytest.mark.parametrize(
    ("bootstrap", "first_role", "other_role"),
    [("-b {mock.bootstrap_server}", "broker", "controller"), ("-C {mock.bootstrap}", "controller", "broker")],
)


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    shorten_waits(monkeypatch)


def use_broker_with_unreachable_controller(mock, closed_address):
    return f"-b {mock.bootstrap_server} --connect-to {mock.bootstrap}={closed_address}"


def deny_log_and_use_broker(mock, _closed_address):
    deny_log(mock)
    return f"-b {mock.bootstrap_server}"


def deny_log_and_use_controller(mock, _closed_address):
    deny_log(mock)
    return f"-C {mock.bootstrap}"


def check_only_dry_runs_were_sent(mock):
    requests = list_updates(mock)
    assert requests
    for request in requests:
        assert request.body.validate_only
        assert [update.feature for update in request.body.feature_updates] == ["metadata.version"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("stale_ids", "expected_code"),
    [
        pytest.param([], INCOMPLETE, id="accepted dry run is no proof"),
        pytest.param([9990], BLOCKED, id="rejected dry run blocks"),
    ],
)
@pytest.mark.parametrize(
    "bootstrap", [use_broker_with_unreachable_controller, deny_log_and_use_broker, deny_log_and_use_controller]
)
def test_without_the_log_kafka_is_asked_in_a_dry_run(stale_ids, expected_code, bootstrap):
    """``bootstrap`` makes the log inaccessible, and returns the tool's connection options."""
    options = {"release": "4.2", "metadata_version": "4.1", "behaviour": "vanilla", "broker_listen": "127.0.0.1:0"}
    stale = [f"{node_id}=4.1" for node_id in stale_ids]
    with running(**options, **ALLOW_BY_DEFAULT, register=stale) as mock, reserve_address() as closed_address:
        source = bootstrap(mock, closed_address)
        record_count = len(mock.records)
        code, report = run_json(f"plan {source} --release-version 4.2")

        assert code == expected_code
        assert report["complete"] is False
        assert len(mock.records) == record_count
        assert [obstacle["nodeId"] for obstacle in report["obstacles"]] == stale_ids
        assert not any(step["safe"] for step in report["plan"])
        check_only_dry_runs_were_sent(mock)


def test_server_with_only_version_0_gets_no_dry_run():
    """UpdateFeatures v0 has no ``validate_only``, so the request would perform the upgrade."""
    options = {"metadata_version": "4.1", "broker_listen": "127.0.0.1:0", "api_versions": "UpdateFeatures=0"}
    with running(**options, **ALLOW_BY_DEFAULT) as mock:
        deny_log(mock)
        code, _ = run_json(f"check -b {mock.bootstrap_server} --release-version 4.2")
        assert code == INCOMPLETE
        assert list_updates(mock) == []


@pytest.fixture
def mock_with_separate_users(tmp_path):
    """A node with one user per listener. Their client properties are ``broker`` and ``controller`` in ``tmp_path``."""
    jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    lines = [
        "listeners=CONTROLLER://127.0.0.1:0,CLIENT://127.0.0.1:0",
        "controller.listener.names=CONTROLLER",
        "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
    ]
    for role, listener in (("broker", "client"), ("controller", "controller")):
        lines.append(f'listener.name.{listener}.plain.sasl.jaas.config={jaas} user_{role}="{role}-secret";')
        client = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
        client += f'sasl.jaas.config={jaas} username="{role}" password="{role}-secret";'
        (tmp_path / role).write_text(client)
    (tmp_path / "server.properties").write_text("\n".join(lines))

    with running(config=tmp_path / "server.properties", release="4.2") as mock:
        yield mock


@pytest.mark.extended
@each_bootstrap_role
def test_check_is_incomplete_with_credentials_for_only_one_role(
    mock_with_separate_users, tmp_path, bootstrap, first_role, other_role
):
    source = f"{bootstrap.format(mock=mock_with_separate_users)} --command-config {tmp_path / first_role}"
    missing_option = f"--{other_role}-command-config"
    code, report = run_json(f"check {source}")
    assert code == INCOMPLETE
    assert any(f"a {other_role} rejected" in line and missing_option in line for line in report["notChecked"])


@pytest.mark.extended
@each_bootstrap_role
def test_credentials_for_both_roles_serve_the_check_and_its_plan(
    mock_with_separate_users, tmp_path, bootstrap, first_role, other_role
):
    source = f"{bootstrap.format(mock=mock_with_separate_users)} --command-config {tmp_path / first_role}"
    source += f" --{other_role}-command-config {tmp_path / other_role}"
    assert run_json(f"check {source}").code == PASSED
    # The commands of a plan inherit both files.
    _, report = run_json(f"plan {source} --release-version 4.4")
    assert run_line(get_first_stop_check(report)).code == PASSED


@pytest.mark.extended
def test_stop_check_inherits_the_server_properties_of_its_plan(tmp_path):
    """Without DESCRIBE_CONFIGS, the node's configs must come from the file."""
    with running(node_id=3000, release="4.2", quorum="static", **ALLOW_BY_DEFAULT) as mock:
        restrict_cluster(mock, AclOperation.CLUSTER_ACTION, AclOperation.DESCRIBE)
        path = tmp_path / "server.properties"
        path.write_text(f"node.id=3000\nprocess.roles=controller\ncontroller.quorum.voters=3000@{mock.bootstrap}")
        _, report = run_json(f"plan -C {mock.bootstrap} --release-version 4.4 --server-properties {path}")
        # Drop the plan's wait, so that a failure is immediate.
        stop_check = get_first_stop_check(report).replace("--wait 600", "")
        assert run_line(stop_check).code == PASSED
