"""Runs ``kafka-upgrade`` in this process, and prepares the clusters that it inspects."""

import contextlib
import json
from pathlib import Path
from typing import NamedTuple

import trio

from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import CreateAclsRequest, CreateAclsResponse, CreateTopicsRequest, CreateTopicsResponse
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.commands import kafka_upgrade
from kafkaupgrade.inspection.live import ClusterInspector
from mockcontroller import running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.commands.in_process import run

NODES = "1=4.2,2=4.2,3=4.2"
ALLOW_BY_DEFAULT = {"authorizer": "standard", "allow_everyone_if_no_acl_found": True}

# Exit codes.
PASSED = 0
BLOCKED = 1
ERROR = 2
INCOMPLETE = 3


class JsonResult(NamedTuple):
    code: int
    report: dict[str, object]


def shorten_waits(monkeypatch):
    """Shorten the planner's waits for fetches, controllers and a leader."""
    monkeypatch.setattr("kafkaproto.client.fetch_activity.WATCH_S", 0.05)
    monkeypatch.setattr("kafkaupgrade.inspection.live._CONTROLLER_WAIT_S", 0)
    monkeypatch.setattr("kafkaupgrade.inspection.waiting.ROUND_PAUSE_S", 0)
    monkeypatch.setattr("kafkaupgrade.facts.gate_terms.LEADER_WAIT_S", 2)


def act_before_rounds(monkeypatch, actions):
    """Call ``actions[N]`` before round N of a gate, counted from 1. Returns the list of the rounds that have begun."""
    rounds = []
    inspect = ClusterInspector.inspect

    async def act_and_inspect(inspector):
        rounds.append(len(rounds) + 1)
        if len(rounds) in actions:
            await trio.to_thread.run_sync(actions[len(rounds)])
        return await inspect(inspector)

    monkeypatch.setattr(ClusterInspector, "inspect", act_and_inspect)
    return rounds


@contextlib.contextmanager
def running_combined_cluster():
    """Run three nodes that are both voters and brokers, with a topic that tolerates the loss of one."""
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


def deny_log(cluster):
    """Withhold CLUSTER_ACTION from the anonymous user, who then cannot fetch the metadata log."""
    restrict_cluster(cluster, AclOperation.ALTER, AclOperation.DESCRIBE_CONFIGS)


def restrict_cluster(cluster, *operations):
    """Leave the anonymous user only these operations on the cluster resource."""
    restrict(cluster, AclResourceType.CLUSTER, "kafka-cluster", *operations)


def get_first_stop_check(report):
    """Return the ``ok-to-stop`` command of a plan's first restart."""
    return report["plan"][0]["restarts"][0]["okToStop"]


def run_json(line):
    """Run ``kafka-upgrade`` with these arguments, and return its exit code and JSON report."""
    code, out, err = run_line(f"kafka-upgrade {line} --format json")
    assert out, err
    return JsonResult(code, json.loads(out))


def run_on(command, source, *options, version="4.2"):
    """Run ``check`` or ``plan`` on a directory, or on the controllers at an address."""
    source_option = "--from" if isinstance(source, Path) else "--bootstrap-controller"
    return run(kafka_upgrade.main, command, source_option, source, "--release-version", version, *options)


def check(source, *options, version="4.2"):
    """Run ``check`` as `run_on` does, and return its exit code, stdout and stderr."""
    return run_on("check", source, *options, version=version)


def plan_as_json(source, *options, version="4.2"):
    """Run ``plan`` as `run_on` does, check that its exit code agrees with its JSON report, and return the report."""
    code, out, err = run_on("plan", source, "--format", "json", *options, version=version)
    assert out, err
    report = json.loads(out)
    assert code == {"passed": PASSED, "blocked": BLOCKED, "incomplete": INCOMPLETE}[report["outcome"]]
    return report


def list_updates(mock):
    """Return the UpdateFeatures requests that the mock has received."""
    return [request for request in mock.received if request.body.NAME == "UpdateFeaturesRequest"]
