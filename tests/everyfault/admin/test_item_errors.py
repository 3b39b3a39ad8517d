"""By default, every-fault rejects one item of each kind of write, and so finds a client that ignores such errors."""

import uuid

import pytest
from confluent_kafka import admin as confluent

from everyfault.admin.item_errors import select_item_writes
from everyfault.cases.item_writes import ITEM_WRITES
from everyfault.report.sentences import describe_result
from kafkaproto.client import NewTopic
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from mockcontroller import every_fault, running_cluster
from mockcontroller.broker_role.replicas import LOG_DIR
from tests.everyfault.broker_clients import BROKER_OPTIONS
from tests.support.mocks.requests import send

CASE = "item-error@CreateTopics#1"


def create_topics(mock, names=("a", "b", "c"), *, checked=slice(None)):
    """Create topics in one request, with retries, and raise the errors among the ``checked`` results."""
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        results = admin.create_topics([NewTopic(name, num_partitions=1, replication_factor=1) for name in names])
    for name in names[checked]:
        if isinstance(results[name], Exception):
            raise results[name]


def list_item_results(report):
    return [(result.name, result.shown) for result in report.results if "item" in result.name]


@pytest.mark.extended
@pytest.mark.parametrize("checked", [slice(0), slice(1)], ids=["no result", "the first result"])
def test_default_trial_finds_a_client_that_ignores_the_error_of_a_topic(checked):
    report = every_fault(lambda mock: create_topics(mock, checked=checked), **BROKER_OPTIONS)

    (result,) = report.wrong
    assert (result.name, result.shown) == (CASE, "false-success 3/3")
    assert 'missing: TopicRecord name="c" topic="c"' in result.difference


@pytest.mark.extended
def test_client_that_fails_after_a_partial_change_is_right():
    names = [f"topic-{number}" for number in range(100)]

    report = every_fault(lambda mock: create_topics(mock, names), **BROKER_OPTIONS)

    assert not report.wrong, report
    assert list_item_results(report) == [(CASE, "half-done")]


def test_client_that_repeats_the_rejected_item_is_right():
    def create_twice(mock):
        try:
            create_topics(mock)
        except Exception:
            create_topics(mock, ["c"])

    assert list_item_results(every_fault(create_twice, faults=CASE, **BROKER_OPTIONS)) == [(CASE, "ok")]


def test_each_kind_of_write_gets_one_case_at_a_request_that_changes_something():
    def reconcile(mock):
        for name, validate_only in (("a", True), ("old", False), ("a", False), ("b", False)):
            topic = {"name": name, "num_partitions": 1, "replication_factor": 1}
            send(mock.bootstrap_server, "CreateTopics", version=7, topics=[topic], validate_only=validate_only)
        send(mock.bootstrap_server, "DeleteTopics", version=5, topic_names=["old"], timeout_ms=5000)

    with running_cluster(nodes="3000=4.4", topic=["old"], **BROKER_OPTIONS) as mock:
        mock.received.with_completions = True
        reconcile(mock)

        assert list(map(str, select_item_writes(list(mock.received), ""))) == ["CreateTopics#3", "DeleteTopics#1"]


def test_item_that_changes_something_is_rejected():
    def ensure(mock):
        create_topics(mock, list("abcd"), checked=slice(0))

    report = every_fault(ensure, faults=CASE, topic=list("acd"), **BROKER_OPTIONS)

    assert list_item_results(report) == [(CASE, "false-success 3/3")]


@pytest.mark.extended
def test_default_case_passes_over_a_successful_write_that_changes_nothing():
    def set_retention(mock, names="ab"):
        for name in names:
            resource = {"resource_type": 2, "resource_name": name, "configs": [{"name": "retention.ms", "value": "1"}]}
            send(mock.bootstrap_server, "IncrementalAlterConfigs", version=1, resources=[resource])

    report = every_fault(set_retention, setup=lambda mock: set_retention(mock, "a"), topic=["a", "b"], **BROKER_OPTIONS)

    assert list_item_results(report) == [("item-error@IncrementalAlterConfigs#2", "false-success 3/3")]


def test_case_is_not_met_if_no_item_changes_anything():
    report = every_fault(
        lambda mock: create_topics(mock, ["a"], checked=slice(0)),
        faults=f"elect@CreateTopics,{CASE}",
        topic=["a"],
        **BROKER_OPTIONS,
    )

    assert list_item_results(report) == [(CASE, "not-met")]
    assert "would have changed nothing" in describe_result(report.results[-1])


@pytest.mark.extended
def test_default_trial_warns_if_it_has_not_tested_the_error_of_an_item():
    report = every_fault(lambda mock: create_topics(mock, ["a"], checked=slice(0)), topic=["a"], **BROKER_OPTIONS)

    (warning,) = report.warnings

    assert "CreateTopics was not tested; --faults item-error" in warning


def test_topic_with_a_random_name_is_rejected_too():
    report = every_fault(
        lambda mock: create_topics(mock, [uuid.uuid4().hex], checked=slice(0)), faults=CASE, **BROKER_OPTIONS
    )

    assert list_item_results(report) == [(CASE, "false-success 3/3")]


@pytest.mark.extended
@pytest.mark.parametrize(("checks_results", "shown"), [(True, "half-done"), (False, "false-success 3/3")])
def test_confluent_client_must_wait_for_each_future(checks_results, shown):
    def create(mock):
        admin = confluent.AdminClient({"bootstrap.servers": mock.bootstrap_server})
        for future in admin.create_topics([confluent.NewTopic(name, 1) for name in "ab"]).values():
            if future.exception() and checks_results:
                raise future.exception()

    assert list_item_results(every_fault(create, faults="item-error", **BROKER_OPTIONS)) == [(CASE, shown)]


def list_topics(**fields):
    return [{"name": name, **fields} for name in "tu"]


ACL = {
    "resource_type": 2,
    "host": "*",
    "operation": 3,
    "permission_type": 3,
    "principal": "User:a",
    "resource_pattern_type": 3,
}
ACL_FILTER = {
    "resource_type_filter": 2,
    "pattern_type_filter": 1,
    "operation": 1,
    "permission_type": 1,
    "principal_filter": None,
    "host_filter": None,
}
CONFIG = {"name": "retention.ms", "value": "1"}
RESOURCES = [{"resource_type": 2, "resource_name": name, "configs": [CONFIG]} for name in "tu"]
CREDENTIAL = {"mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": b"password"}
PARTITIONS = [{"partition_index": index} for index in range(2)]
QUOTA = {"key": "producer_byte_rate", "value": 1.0}
# The version and the fields of a request with two items. A mock broker has only one log directory.
REQUESTS = {
    "CreateTopics": (7, {"topics": [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in "ab"]}),
    "DeleteTopics": (5, {"topic_names": ["t", "u"], "timeout_ms": 5000}),
    "CreatePartitions": (3, {"topics": list_topics(count=3, assignments=None), "timeout_ms": 5000}),
    "AlterPartitionReassignments": (
        0,
        {"topics": [{"name": "t", "partitions": [{**partition, "replicas": [3002]} for partition in PARTITIONS]}]},
    ),
    "ElectLeaders": (2, {"topic_partitions": [{"topic": "t", "partitions": [0, 1]}]}),
    "AlterReplicaLogDirs": (
        2,
        {"dirs": [{"path": LOG_DIR, "topics": [{"name": "t", "partitions": [0]}]}]},
    ),
    "DeleteRecords": (2, {"topics": [{"name": "t", "partitions": PARTITIONS}]}),
    "AlterConfigs": (2, {"resources": RESOURCES}),
    "IncrementalAlterConfigs": (1, {"resources": RESOURCES}),
    "CreateAcls": (3, {"creations": [{**ACL, "resource_name": name} for name in "tu"]}),
    "DeleteAcls": (3, {"filters": [{**ACL_FILTER, "resource_name_filter": name} for name in "tu"]}),
    "AlterClientQuotas": (
        1,
        {"entries": [{"entity": [{"entity_type": "user", "entity_name": name}], "ops": [QUOTA]} for name in "ab"]},
    ),
    "AlterUserScramCredentials": (0, {"upsertions": list_topics(**CREDENTIAL)}),
    "UpdateFeatures": (
        2,
        {
            "feature_updates": [
                {"feature": name, "upgrade_type": 2} for name in ("group.version", "transaction.version")
            ]
        },
    ),
    "OffsetCommit": (8, {"group_id": "g", "topics": [{"name": "t", "partitions": PARTITIONS}]}),
    "OffsetDelete": (0, {"group_id": "g", "topics": list_topics(partitions=PARTITIONS[:1])}),
    "DeleteGroups": (2, {"groups_names": ["g", "h"]}),
}


@pytest.mark.parametrize("api", ITEM_WRITES)
def test_exactly_one_item_gets_a_permanent_error(api):
    version, fields = REQUESTS[api]
    code = ErrorCode[ITEM_WRITES[api].error]
    responses = []

    def write(mock):
        responses.append(send(mock.bootstrap_server, api, version=version, **fields))
        assert code not in errors_of(responses[-1])

    def commit_offsets(mock):
        send(mock.bootstrap_server, "OffsetCommit", version=8, **REQUESTS["OffsetCommit"][1])

    options = {"nodes": "3002=4.4", "topic": ["t:2", "u"], "authorizer": "standard", "super_users": "User:ANONYMOUS"}
    report = every_fault(write, faults="item-error", setup=commit_offsets, **options, **BROKER_OPTIONS)

    assert not report.wrong, report
    assert not code.retriable
    assert list(errors_of(responses[-1])).count(code) == 1
    assert getattr(responses[-1], "error_code", 0) == (code if ITEM_WRITES[api].is_atomic else 0)


@pytest.mark.extended
def test_pairs_have_the_error_only_at_writes():
    report = every_fault(create_topics, faults="item-error,drop=before", pairs=100, **BROKER_OPTIONS)

    assert {part.point.api for result in report.results for part in result.case if part.rejects_item} == {
        "CreateTopics"
    }
    assert not report.wrong, report


def test_application_cannot_get_the_fault():
    with pytest.raises(OptionError, match="only to an admin client"):
        every_fault(["true", "{bootstrap_server}"], faults="item-error@OffsetCommit", real_brokers=1)
