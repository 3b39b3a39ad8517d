"""Without a token, the control port takes no option that makes the mock open a file or load a class."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.config.release_history import load_facts
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.control.file_options import describe_file_options
from mockcontroller.node.plan import Plan
from mockcontroller.options.scenario import list_scenarios, read_scenario
from mockcontroller.options.table import OPTIONS, PATH, PROPERTIES, Scope
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.control_port import ControlPortClient, HttpResponse, control_port

TEXT_OPTIONS_WITHOUT_FILES = """
absent_voters advertise api_versions authorizer behaviour broker_advertise broker_listen broker_rack cluster_id
config_validation connect_to encoding expect_cluster_id fault from_controller guards killed listen metadata_version
node_id nodes quorum register release roles sasl_user static_voters super_users tls topic voters
"""
TEXT_CONFIGS_WITHOUT_FILES = """
advertised.listeners broker.rack compression.type control.plane.listener.name controller.listener.names
controller.quorum.bootstrap.servers controller.quorum.voters delegation.token.master.key delegation.token.secret.key
early.start.listeners errors.deadletterqueue.topic.name.prefix group.consumer.migration.policy
group.coordinator.rebalance.protocols group.streams.rack.aware.assignment.tags inter.broker.listener.name
inter.broker.protocol.version listener.security.protocol.map listeners log.cleanup.policy log.message.format.version
log.message.timestamp.type max.connections.per.ip.overrides metrics.recording.level password.encoder.cipher.algorithm
password.encoder.keyfactory.algorithm password.encoder.old.secret password.encoder.secret process.roles
remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name remote.log.storage.manager.impl.prefix
sasl.enabled.mechanisms sasl.kerberos.principal.to.local.rules sasl.kerberos.service.name
sasl.mechanism.controller.protocol sasl.mechanism.inter.broker.protocol sasl.oauthbearer.assertion.algorithm
sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.sub
sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.client.credentials.client.id
sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer
sasl.oauthbearer.scope sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name security.inter.broker.protocol
ssl.cipher.suites ssl.client.auth ssl.enabled.protocols ssl.endpoint.identification.algorithm ssl.key.password
ssl.keymanager.algorithm ssl.keystore.certificate.chain ssl.keystore.key ssl.keystore.password ssl.keystore.type
ssl.principal.mapping.rules ssl.protocol ssl.provider ssl.secure.random.implementation ssl.trustmanager.algorithm
ssl.truststore.certificates ssl.truststore.password ssl.truststore.type
"""
FILE_PROPERTIES = [
    "ssl.keystore.location=keys.p12",
    " ssl.keystore.location = keys.p12",
    "1:ssl.truststore.location=keys.p12",
    "authorizer.class.name=org.example.Authorizer",
    "group.consumer.assignors=range,org.example.Assignor",
    "metric.reporters=org.example.Reporter",
    "sasl.jaas.config=org.example.Module required;",
    "listener.name.controller.plain.sasl.jaas.config=org.example.Module required;",
    "sasl.oauthbearer.jwks.endpoint.url=file:keys.json",
    "config.providers=file",
    "kafka.csv.metrics.dir=metrics",
    "broker.rack=${file:rack.properties:rack}",
]


def check_forbidden(response: HttpResponse, subject: str) -> None:
    assert response.status == 403
    assert response.body["error"].startswith(subject)
    assert response.body["error"].endswith("only with --control-token")


def test_constraints_file_runs_only_with_a_token(
    port: ControlPortClient, token_port: ControlPortClient, tmp_path: Path
) -> None:
    trace = tmp_path / "has-run"
    rules = tmp_path / "rules.py"
    rules.write_text(f"open({str(trace)!r}, 'w').close()\n")
    body = {"config_constraints": str(rules)}

    check_forbidden(port.request("POST", "/clusters", body), "config_constraints: ")
    assert not trace.exists()

    token_port.request("POST", "/clusters", body)
    assert trace.exists()


def test_directory_is_copied_only_with_a_token(
    port: ControlPortClient, token_port: ControlPortClient, tmp_path: Path
) -> None:
    body = {"from_": str(write_cluster_directory(tmp_path / "source"))}
    check_forbidden(port.request("POST", "/clusters", body), "from_: ")
    assert token_port.request("POST", "/clusters", body).status == 201


@pytest.mark.parametrize("name", [name for name, option in OPTIONS.items() if option.type is PATH])
def test_each_option_with_a_path_is_forbidden(port: ControlPortClient, tmp_path: Path, name: str) -> None:
    check_forbidden(port.request("POST", "/clusters", {name: str(tmp_path / "new")}), f"{name}: ")
    assert list(tmp_path.iterdir()) == []
    assert not OPTIONS[name].in_nodes, "an entry of nodes would bypass the check"


def test_scenario_beside_the_built_in_ones_is_a_file(port: ControlPortClient) -> None:
    check_forbidden(port.request("POST", "/clusters", {"scenario": "../scenarios/lost-majority"}), "scenario: ")


def test_file_with_the_name_of_the_built_in_constraints_is_a_file(
    port: ControlPortClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("builtin").touch()
    check_forbidden(port.request("POST", "/clusters", {"config_constraints": "builtin"}), "config_constraints: ")


@pytest.mark.parametrize("option", ["override", "real_broker_property"])
@pytest.mark.parametrize("entry", FILE_PROPERTIES)
def test_property_with_a_file_or_a_class_is_forbidden(port: ControlPortClient, option: str, entry: str) -> None:
    key, _, value = entry.partition("=")
    for entries in (entry, ["num.partitions=3", entry], {entry: None}):
        response = port.request("POST", "/clusters", {option: entries})
        check_forbidden(response, f"{option}: {key.strip().removeprefix('1:')} ")
    assert f"={value}" not in response.body["error"]


def test_property_of_a_restart_needs_a_token_only_for_a_class(port: ControlPortClient) -> None:
    path = f"/clusters/{port.start_cluster()['id']}/nodes/3000/start"
    response = port.request("POST", path, {"properties": {"metric.reporters": "org.example.Reporter"}})
    check_forbidden(response, "properties: metric.reporters ")

    harmless = {"broker.rack": "b", "log.retention.ms": 1000, "metric.reporters": None}
    assert list(describe_file_options({"properties": harmless})) == []


def test_forbidden_name_may_be_invalid_unicode(port: ControlPortClient) -> None:
    check_forbidden(port.request("POST", "/clusters", {"override": "\ud800=text"}), "override: ? ")


@pytest.mark.parametrize(
    "options",
    [
        {"scenario": "stale-controllers"},
        {"config_constraints": "builtin"},
        {"static_configs": True},
        {"tls": "auto", "sasl_user": "alice=wonderland", "override": "sasl.enabled.mechanisms=PLAIN"},
        {"override": ["num.partitions=3", "broker.rack=eu/1", "metric.reporters=", "plugin.limit=7"]},
        {"override": ["group.consumer.assignors=uniform,range", "log.dir.failure.timeout.ms=1000"]},
        {"data_dir": None},
    ],
    ids=str,
)
def test_option_without_a_file_needs_no_token(port: ControlPortClient, options: dict[str, object]) -> None:
    assert port.request("POST", "/clusters", options).status == 201


@pytest.mark.parametrize("name", list_scenarios())
def test_built_in_scenario_names_no_file(name: str) -> None:
    assert list(describe_file_options(read_scenario(name))) == []


def test_cluster_from_the_files_of_the_command_line_needs_no_token(tmp_path: Path) -> None:
    plan = Plan.of({"listen": "127.0.0.1:0", "from_": write_cluster_directory(tmp_path / "source")})
    with control_port(plan=plan) as port:
        assert port.request("POST", "/clusters/1/reset").status == 200
        assert port.request("POST", "/clusters/1/fork", {"new_cluster_id": True}).status == 201


def test_each_option_that_takes_text_is_guarded_or_known_to_name_no_file() -> None:
    unguarded = {
        name
        for name, option in OPTIONS.items()
        if "str" in option.type.annotation
        and option.scope is not Scope.PROCESS
        and option.type is not PATH
        and option.type is not PROPERTIES
    }
    assert unguarded == set(TEXT_OPTIONS_WITHOUT_FILES.split()), "give a file the type PATH, or list the option here"


def test_each_config_that_takes_text_is_guarded_or_known_to_name_no_file() -> None:
    unguarded = {
        name
        for release in RELEASES
        for name, facts in load_facts("broker", release).items()
        if facts["type"] not in ("BOOLEAN", "SHORT", "INT", "LONG", "DOUBLE")
        # A KRaft node never connects to ZooKeeper.
        and not name.startswith("zookeeper.")
        and not list(describe_file_options({"override": f"{name}=org.example.Name"}))
    }
    assert unguarded == set(TEXT_CONFIGS_WITHOUT_FILES.split()), "guard a file or a class, or list the config here"
