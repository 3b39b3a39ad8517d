"""Tests ``kafka-upgrade`` against running mocks: each kind of access, a missing leader, and ``ok-to-stop``."""

import json
import shlex
from typing import NamedTuple

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import CreateAclsRequest, CreateAclsResponse, CreateTopicsRequest, CreateTopicsResponse
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from mockcontroller.command import kafka_upgrade
from mockcontroller.planner import inspect_cluster
from tests.compatibility.commands import reserve_address
from tests.forwarding import forwarding
from tests.unit.tools.command_lines import run_line

NODES = "1=4.2,2=4.2,3=4.2"
ALLOW_BY_DEFAULT = {"authorizer": "standard", "allow_everyone_if_no_acl_found": True}

# Exit codes.
PASSED = 0
BLOCKED = 1
ERROR = 2
INCOMPLETE = 3


class JsonResult(NamedTuple):
    code: int
    report: dict


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr("mockcontroller.planner.liveness.WATCH_S", 0.05)
    monkeypatch.setattr("mockcontroller.planner.live._CONTROLLER_WAIT_S", 0)
    monkeypatch.setattr(kafka_upgrade, "LEADER_WAIT_S", 2)


@pytest.fixture
def cluster():
    with running_cluster(
        nodes=NODES, broker_listen="127.0.0.1:0", metadata_version="4.1", **ALLOW_BY_DEFAULT
    ) as cluster:
        create_topic(cluster, "orders", min_isr=2)
        yield cluster


def create_topic(cluster, name, *, replicas=3, min_isr=None):
    configs = [] if min_isr is None else [CreatableTopicConfig(name="min.insync.replicas", value=str(min_isr))]
    topic = CreatableTopic(name=name, num_partitions=3, replication_factor=replicas, configs=configs)
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        (result,) = admin.request(CreateTopicsRequest(topics=[topic]), CreateTopicsResponse).topics
    assert result.error_code == ErrorCode.NONE


def restrict(cluster, resource_type, name, *operations):
    """Leave the anonymous user only these operations on a resource."""
    principals = [("User:ANONYMOUS", operation) for operation in operations]
    if not principals:
        # Any ACL on the resource ends the access by default.
        principals = [("User:other", AclOperation.ALL)]
    creations = [
        AclCreation(
            resource_type=resource_type,
            resource_name=name,
            resource_pattern_type=PatternType.LITERAL,
            principal=principal,
            host="*",
            operation=operation,
            permission_type=AclPermission.ALLOW,
        )
        for principal, operation in principals
    ]
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        results = admin.request(CreateAclsRequest(creations=creations), CreateAclsResponse).results
    assert not any(result.error_code for result in results)


def deny_log(cluster, *operations):
    """Leave the anonymous user only these operations on the cluster. By default it cannot fetch the log."""
    operations = operations or (AclOperation.ALTER, AclOperation.DESCRIBE_CONFIGS)
    restrict(cluster, AclResourceType.CLUSTER, "kafka-cluster", *operations)


def get_first_gate(report):
    """Return the ``ok-to-stop`` command of a plan's first restart."""
    return report["plan"][0]["restarts"][0]["okToStop"]


def run_json(line):
    code, out, err = run_line(f"kafka-upgrade {line} --format json")
    assert out, err
    return JsonResult(code, json.loads(out))


def list_updates(mock):
    return [request for request in mock.received if request.body.NAME == "UpdateFeaturesRequest"]


@pytest.mark.parametrize("bootstrap", ["-C {cluster.bootstrap}", "-b {cluster.bootstrap_server}"])
def test_healthy_cluster_passes_without_any_write_or_dry_run(cluster, bootstrap):
    record_count = len(cluster.records)
    code, report = run_json(f"plan {bootstrap.format(cluster=cluster)} --release-version 4.2")
    assert code == PASSED
    assert report["outcome"] == "passed"
    assert report["notChecked"] == []
    assert report["warnings"] == []
    assert {rule["status"] for rule in report["rules"]} == {"passed"}
    assert len(cluster.records) == record_count
    assert list_updates(cluster) == []
    (step,) = report["plan"]
    assert f"--expect-cluster-id {cluster.cluster_id}" in step["command"]
    assert run_line(step["command"]).code == 0


def test_combined_node_has_one_row(cluster):
    code, out, _ = run_line(f"kafka-upgrade check -C {cluster.bootstrap}")
    assert code == PASSED
    assert out.count("voter, broker") == 3
    assert out.count("broker") == 3


def test_gate_of_a_planned_restart_runs_as_printed(cluster):
    create_topic(cluster, "single", replicas=1)
    _, report = run_json(f"plan -C {cluster.bootstrap} --release-version 4.4")
    gate = get_first_gate(report)
    code, out, _ = run_line(gate)
    assert code == PASSED
    assert "stop one node at a time" in out
    assert "topic single" in out
    # Waiting cannot help a topic with one replica, so the stricter command fails at once.
    assert run_line(gate.removesuffix(" --accept-unavoidable")).code == BLOCKED


@pytest.mark.parametrize("has_log", [False, True])
def test_killed_node_does_not_count_while_it_is_still_in_the_isr(cluster, has_log):
    if not has_log:
        deny_log(cluster)
    stop = f"ok-to-stop -b {cluster.node(1).bootstrap_server} --node-id 2"
    assert run_json(stop).code == PASSED
    cluster.kill(3)
    code, report = run_json(f"{stop} --accept-unavoidable")
    assert code == BLOCKED
    assert {outage["kind"] for outage in report["outages"]} == {"quorum", "under-min-isr"}


def test_isr_is_confirmed_at_its_leader(cluster):
    deny_log(cluster)

    def shrink(response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.isr_nodes = [1, 2]

    cluster.node(2).fault("Metadata", times=None, edit=shrink)
    assert run_json(f"ok-to-stop -b {cluster.node(1).bootstrap_server} --node-id 1").code == BLOCKED


@pytest.mark.parametrize(
    ("operations", "message"),
    [((), "hidden without DESCRIBE"), ((AclOperation.DESCRIBE,), "min.insync.replicas of topic orders")],
)
def test_hidden_topic_or_minimum_makes_a_stop_incomplete(cluster, operations, message):
    restrict(cluster, AclResourceType.TOPIC, "orders", *operations)
    stop = f"ok-to-stop -b {cluster.bootstrap_server} --node-id 2"
    assert run_json(stop).code == PASSED, "the log shows everything"
    deny_log(cluster)
    code, report = run_json(stop)
    assert code == INCOMPLETE
    assert message in report["notChecked"][0]


def test_topic_shows_the_brokers_minimum_without_permission_on_the_cluster(cluster):
    create_topic(cluster, "inheriting")
    alter = "--alter --broker-defaults --add-config min.insync.replicas=3"
    assert run_line(f"kafka-configs --bootstrap-controller {cluster.bootstrap} {alter}").code == 0
    deny_log(cluster, AclOperation.DESCRIBE)
    code, report = run_json(f"ok-to-stop -b {cluster.bootstrap_server} --node-id 2")
    assert code == BLOCKED
    assert [outage["topics"] for outage in report["outages"]] == [["inheriting"]]


def test_wait_asks_again_until_the_stop_is_safe(cluster, monkeypatch):
    cluster.kill(3)
    pauses = []

    def start_instead_of_pausing(seconds):
        pauses.append(seconds)
        if len(pauses) == 2:
            cluster.start(3)

    monkeypatch.setattr(kafka_upgrade, "sleep", start_instead_of_pausing)
    code, _, err = run_line(f"kafka-upgrade ok-to-stop -C {cluster.node(1).bootstrap} --node-id 2 --wait 60")
    assert code == PASSED
    assert len(pauses) >= 2
    assert err.count("waiting: The quorum loses its majority") == 1


def bootstrap_with_unreachable_controller(mock, closed_address):
    return f"-b {mock.bootstrap_server} --connect-to {mock.bootstrap}={closed_address}"


def bootstrap_at_denying_broker(mock, _closed_address):
    deny_log(mock)
    return f"-b {mock.bootstrap_server}"


def bootstrap_at_denying_controller(mock, _closed_address):
    deny_log(mock)
    return f"-C {mock.bootstrap}"


def check_only_dry_runs_were_sent(mock):
    requests = list_updates(mock)
    assert requests
    for request in requests:
        assert request.body.validate_only
        assert [update.feature for update in request.body.feature_updates] == ["metadata.version"]


@pytest.mark.parametrize(
    ("stale_ids", "expected_plan_code", "expected_explain_code"),
    [
        pytest.param([], INCOMPLETE, ERROR, id="accepted dry run is no proof"),
        pytest.param([9990], BLOCKED, BLOCKED, id="rejected dry run blocks"),
    ],
)
@pytest.mark.parametrize(
    "bootstrap", [bootstrap_with_unreachable_controller, bootstrap_at_denying_broker, bootstrap_at_denying_controller]
)
def test_without_the_log_kafka_is_asked_in_a_dry_run(stale_ids, expected_plan_code, expected_explain_code, bootstrap):
    """``bootstrap`` makes the log inaccessible, and returns the tool's connection options."""
    options = {"release": "4.2", "metadata_version": "4.1", "behaviour": "vanilla", "broker_listen": "127.0.0.1:0"}
    stale = [f"{node_id}=4.1" for node_id in stale_ids]
    with running(**options, **ALLOW_BY_DEFAULT, register=stale) as mock, reserve_address() as closed_address:
        source = bootstrap(mock, closed_address)
        record_count = len(mock.records)
        code, report = run_json(f"plan {source} --release-version 4.2")
        explanation = run_line(f"explain-upgrade {source} --release-version 4.2")

        assert code == expected_plan_code
        assert explanation.code == expected_explain_code
        assert report["complete"] is False
        assert len(mock.records) == record_count
        assert [obstacle["nodeId"] for obstacle in report["obstacles"]] == stale_ids
        assert not any(step["safe"] for step in report["plan"])
        check_only_dry_runs_were_sent(mock)


def test_server_with_only_version_0_gets_no_dry_run():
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


@pytest.mark.parametrize(
    ("bootstrap", "first_role", "other_role"),
    [("-b {mock.bootstrap_server}", "broker", "controller"), ("-C {mock.bootstrap}", "controller", "broker")],
)
def test_check_is_incomplete_until_both_roles_have_credentials(
    mock_with_separate_users, tmp_path, bootstrap, first_role, other_role
):
    source = f"{bootstrap.format(mock=mock_with_separate_users)} --command-config {tmp_path / first_role}"
    missing_option = f"--{other_role}-command-config"
    code, report = run_json(f"check {source}")
    assert code == INCOMPLETE
    assert any(f"a {other_role} rejected" in line and missing_option in line for line in report["notChecked"])

    source += f" {missing_option} {tmp_path / other_role}"
    assert run_json(f"check {source}").code == PASSED
    # The commands of a plan inherit both files.
    _, report = run_json(f"plan {source} --release-version 4.4")
    assert run_line(get_first_gate(report)).code == PASSED


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize("survivor", [1, 3])
def test_lost_majority_is_reported_with_the_voters_that_respond(quorum, survivor, monkeypatch):
    monkeypatch.setattr(kafka_upgrade, "LEADER_WAIT_S", 0)
    with running_cluster(nodes=NODES, quorum=quorum) as cluster:
        for node_id in {1, 2, 3} - {survivor}:
            cluster.kill(node_id)
        source = f"-C {cluster.node(survivor).bootstrap}"
        code, report = run_json(f"plan {source} --release-version 4.4")
        assert code == BLOCKED
        assert [step["done"] for step in report["plan"]] == [False]
        assert f"{survivor}. Not responding" in report["blockers"][0]
        assert "majority (2 of 3) is lost" in report["blockers"][0]
        assert run_json(f"ok-to-stop {source} --node-id {survivor}").code == BLOCKED


def test_broker_whose_fetch_has_stalled_still_has_its_partitions(cluster):
    create_topic(cluster, "single", replicas=1)

    def stall(response):
        for voter in response.topics[0].partitions[0].current_voters:
            if voter.replica_id == 3:
                voter.last_fetch_timestamp -= 15_000

    cluster.fault("DescribeQuorum", times=None, edit=stall)
    code, report = run_json(f"ok-to-stop -C {cluster.bootstrap} --node-id 3")
    assert code == BLOCKED
    assert [outage["topics"] for outage in report["outages"]] == [["single"]]


def test_controllers_that_cannot_describe_their_configs_can_be_stopped():
    with running_cluster(nodes=NODES, quorum="static", api_versions="DescribeConfigs=none") as cluster:
        code, report = run_json(f"ok-to-stop -C {cluster.bootstrap} --node-id 3")
    assert code == PASSED
    assert "controllers before 3.7" in report["assumptions"][0]


def test_gate_gets_the_files_that_replace_a_permission(tmp_path):
    with running(release="4.2", quorum="static", **ALLOW_BY_DEFAULT) as mock:
        deny_log(mock, AclOperation.CLUSTER_ACTION, AclOperation.DESCRIBE)
        path = tmp_path / "server.properties"
        path.write_text(f"node.id=3000\nprocess.roles=controller\ncontroller.quorum.voters=3000@{mock.bootstrap}")
        _, report = run_json(f"plan -C {mock.bootstrap} --release-version 4.4 --server-properties {path}")
        assert run_line(get_first_gate(report).replace("--wait 600", "")).code == PASSED


def test_dry_run_fails_while_a_node_has_its_old_registration():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.2", metadata_version="4.2") as cluster:
        _, report = run_json(f"plan -C {cluster.bootstrap} --release-version 4.4")
        code, out, _ = run_line(report["plan"][-1]["dryRun"])
        assert code == 1
        assert "controller 3 supports only" in out
        assert [request.body.validate_only for request in list_updates(cluster)] == [True]


def test_static_voters_cannot_override_the_leader_for_a_stop():
    with running_cluster(nodes=NODES, quorum="static") as cluster:
        cluster.kill(3)
        code, report = run_json(f"ok-to-stop -C {cluster.node(1).bootstrap} --node-id 2 --static-voters 1")
    assert code == INCOMPLETE
    assert "unlike --static-voters" in report["notChecked"][0]


def test_library_takes_a_list_of_addresses_and_a_single_file(tmp_path):
    path = tmp_path / "server.properties"
    path.write_text("node.id=3000\nnum.replica.fetchers=0")
    with running() as mock:
        facts = inspect_cluster(bootstrap_controllers=[mock.bootstrap], server_properties=path)
    assert facts.static_configs[3000].next["num.replica.fetchers"] == "0"


@pytest.mark.parametrize("is_mapped", [False, True])
def test_forward_to_one_follower_does_not_prove_a_lost_majority(is_mapped, monkeypatch):
    monkeypatch.setattr(kafka_upgrade, "LEADER_WAIT_S", 0)
    with running_cluster(nodes=NODES, quorum="static") as cluster:
        follower = cluster.node(2).bootstrap
        with forwarding(follower) as forward:
            source = f"-C {forward.address}"
            for node_id in (1, 3):
                cluster.fault("ApiVersions", node=node_id, drop="before", times=None)
            if is_mapped:
                source += f" --connect-to {follower}={forward.address}"
            code, report = run_json(f"check {source}")
    assert code == INCOMPLETE
    assert "unless they are only unreachable from here" in report["warnings"][0]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("ok-to-stop --node-id 77", "--node-id 77"),
        ("ok-to-stop --node-id 3000 --wait -1", "--wait"),
        ("ok-to-stop --node-id 3000 --wait nan", "--wait"),
        ("ok-to-stop --node-id 3000 --from .", "--from"),
        ("check --downgrade", "--downgrade"),
        ("check --gone 3000", "--gone 3000"),
        ("plan --release-version 9.9", "--release-version"),
        ("plan --broker-command-config /nowhere", "/nowhere"),
    ],
)
def test_invalid_input_is_one_line_that_names_the_option(arguments, message):
    with running() as mock:
        code, out, err = run_line(f"kafka-upgrade {arguments} -C {shlex.quote(mock.bootstrap)}")
    assert code == ERROR
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("kafka-upgrade: ")
    assert message in err
