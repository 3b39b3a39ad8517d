"""Tests the results of the admin calls for topics and ACLs.

The mock starts with the topic "old", which has two partitions. Unless a mark selects one route, ``admin`` and
``connect`` run a test both through the broker and at the controller. A result of None means success.
"""

import asyncio

import pytest

from kafkaproto.client import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigError,
    NewTopic,
    PartitionDescription,
    PatternType,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client import asyncio as for_asyncio
from kafkaproto.client.blocking import AdminClient
from tests.client.admin import combined_node
from tests.client.admin.combined_node import NODE_ID, on_several_releases, with_error_names

# Fixtures.
skip_waits = combined_node.skip_waits
mock = combined_node.mock
connect = combined_node.connect
admin = combined_node.admin
other_admin = combined_node.other_admin


CONFIGURED_TOPIC = NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5})
READ = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)
DENY = AclBinding(
    AclResourceType.TOPIC,
    "ord",
    "User:bob",
    AclOperation.ALL,
    permission=AclPermission.DENY,
    host="10.0.0.1",
    pattern_type=PatternType.PREFIXED,
)


@on_several_releases
def test_dry_run_predicts_the_result_of_each_topic_and_only_the_real_creation_takes_effect(admin, other_admin):
    topics = [CONFIGURED_TOPIC, "old", "b c", NewTopic("d", assignments=[[NODE_ID]])]
    expected = [("a", None), ("old", "TOPIC_ALREADY_EXISTS"), ("b c", "INVALID_TOPIC_EXCEPTION"), ("d", None)]

    predicted = with_error_names(admin.create_topics(topics, validate_only=True))
    assert list(predicted.items()) == expected
    assert other_admin.list_topics() == ["old"]

    created = with_error_names(admin.create_topics(topics))
    assert list(created.items()) == expected
    assert other_admin.list_topics() == ["a", "d", "old"]
    configs = {entry.name: entry.value for entry in other_admin.describe_configs("a")}
    assert configs["retention.ms"] == "5"


@on_several_releases
def test_only_valid_partition_increases_outside_a_dry_run_take_effect(admin, other_admin):
    admin.create_topics([CONFIGURED_TOPIC])

    assert admin.create_partitions({"a": 9}, validate_only=True) == {"a": None}
    grown = admin.create_partitions({"a": 3, "old": 2, "missing": 2})

    assert with_error_names(grown) == {"a": None, "old": "INVALID_PARTITIONS", "missing": "UNKNOWN_TOPIC_OR_PARTITION"}
    described = with_error_names(other_admin.describe_topics(["a", "missing"]))
    assert described["a"].partitions == tuple(
        PartitionDescription(
            index, leader=NODE_ID, leader_epoch=0, replicas=(NODE_ID,), isr=(NODE_ID,), offline_replicas=()
        )
        for index in range(3)
    )
    assert described["missing"] == "UNKNOWN_TOPIC_OR_PARTITION"


@on_several_releases
def test_deletion_reports_each_distinct_topic(admin, other_admin):
    admin.create_topics(["a", "d"])
    assert with_error_names(admin.delete_topics(["a", "missing", "a"])) == {
        "a": None,
        "missing": "UNKNOWN_TOPIC_OR_PARTITION",
    }
    assert other_admin.list_topics() == ["d", "old"]


@on_several_releases
def test_each_acl_has_its_own_result(admin):
    # The principal lacks its type, "User:".
    invalid = AclBinding(AclResourceType.TOPIC, "orders", "alice", AclOperation.READ)
    assert with_error_names(admin.create_acls([READ, invalid, DENY])) == {
        READ: None,
        invalid: "INVALID_REQUEST",
        DENY: None,
    }
    assert admin.describe_acls() == [DENY, READ]


@on_several_releases
def test_acl_filter_includes_prefixes_only_with_the_match_pattern(admin):
    admin.create_acls([READ, DENY])
    assert admin.describe_acls(AclBindingFilter(resource_name="orders")) == [READ]
    assert admin.describe_acls(AclBindingFilter(resource_name="orders", pattern_type=PatternType.MATCH)) == [DENY, READ]


@on_several_releases
def test_acl_deletion_reports_the_matches_of_each_filter(admin):
    admin.create_acls([READ, DENY])
    carol_filter = AclBindingFilter(principal="User:carol")
    assert admin.delete_acls([DENY, carol_filter]) == {DENY: [DENY], carol_filter: []}
    assert admin.describe_acls() == [READ]


def test_acl_accepts_enum_names_and_remains_a_valid_result_key(admin):
    acl = AclBinding("topic", "orders", "User:alice", "READ", "ALLOW", pattern_type="LITERAL")
    assert acl.operation is AclOperation.READ
    assert admin.create_acls([acl])[acl] is None
    assert acl in admin.describe_acls()
    read_filter = AclBindingFilter(operation="READ")
    assert admin.delete_acls([read_filter])[read_filter] == [acl]


@pytest.mark.parametrize("operation", ["REED", 99])
def test_acl_filter_rejects_an_unknown_operation(operation):
    with pytest.raises(ConfigError, match="operation: expected one of UNKNOWN, ANY, ALL, READ"):
        AclBindingFilter(operation=operation)


def test_acl_rejects_a_permission_as_its_operation():
    with pytest.raises(TypeError, match=r"operation: expected AclOperation .+ or str, got AclPermission"):
        AclBinding("TOPIC", "orders", "User:alice", AclPermission.ALLOW)


def test_calls_work_on_asyncio(mock):
    async def main():
        async with for_asyncio.AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            return await asyncio.gather(admin.create_topics(["a"]), admin.create_acls([READ]))

    assert asyncio.run(main()) == [{"a": None}, {READ: None}]


def test_controllers_do_not_describe_topics(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        for call in (admin.list_topics, lambda: admin.describe_topics(["old"])):
            with pytest.raises(UnsupportedByServerError, match="only brokers list and describe topics"):
                call()


def test_empty_arguments_send_nothing(mock, admin):
    for call in (admin.create_topics, admin.describe_topics, admin.delete_topics, admin.create_acls, admin.delete_acls):
        assert call([]) == {}
    assert not mock.received


def test_invalid_arguments_send_nothing(mock, admin):
    with pytest.raises(ConfigError, match="topics: 'a' is given twice"):
        admin.create_topics([NewTopic("a", num_partitions=1), NewTopic("a", num_partitions=2)])
    with pytest.raises(ConfigError, match="acls: the operation of an AclBinding can't be ANY"):
        admin.create_acls([AclBinding(AclResourceType.TOPIC, "a", "User:a", AclOperation.ANY)])
    with pytest.raises(ConfigError, match="filters: the permission of an AclBindingFilter can't be UNKNOWN"):
        admin.delete_acls([AclBindingFilter(permission=AclPermission.UNKNOWN)])
    assert not mock.received


def test_error_does_not_repeat_a_secret_config(mock, admin):
    mock.fault("CreateTopics", error="INVALID_CONFIG", message="hunter2 is too short")
    topic = NewTopic("a", configs={"plugin.password": "hunter2"})
    errors = admin.create_topics([topic, "b"])
    assert [error.server_message for error in errors.values()] == ["[hidden] is too short"] * 2
    assert "hunter2" not in repr(topic)


def test_only_items_with_a_retriable_error_are_sent_again(mock, admin, other_admin):
    mock.fault("CreateTopics", item="b", error="THROTTLING_QUOTA_EXCEEDED")
    assert admin.create_topics(["a", "b"]) == {"a": None, "b": None}
    assert other_admin.list_topics() == ["a", "b", "old"]


@pytest.mark.parametrize(("code", "unknown"), [("THROTTLING_QUOTA_EXCEEDED", False), ("REQUEST_TIMED_OUT", True)])
def test_results_survive_when_the_retries_run_out(mock, connect, code, unknown):
    mock.fault("CreateTopics", item="b", error=code, times=None)
    with connect(retries=2) as admin:
        results = admin.create_topics(["a", "b", "old"])
    assert with_error_names(results) == {"a": None, "b": code, "old": "TOPIC_ALREADY_EXISTS"}
    assert results["b"].outcome_unknown == unknown
    assert results["old"].outcome_unknown is False


def test_deletion_is_retried_after_a_leader_change(mock, admin, other_admin):
    mock.fault("DeleteTopics", error="NOT_CONTROLLER")
    assert admin.delete_topics(["old"]) == {"old": None}
    assert other_admin.list_topics() == []


def test_item_that_the_response_omits_is_not_a_success(mock, admin):
    mock.fault("CreateTopics", edit=lambda response: response.topics.clear())
    error = admin.create_topics(["a"])["a"]
    assert isinstance(error, ProtocolError)
    assert error.outcome_unknown


def test_response_with_too_few_acl_results_is_a_protocol_error(mock, admin):
    mock.fault("CreateAcls", edit=lambda response: response.results.clear())
    with pytest.raises(ProtocolError, match="0 results for 1 items; the outcome is unknown"):
        admin.create_acls([READ])
