"""Tests what the calls for topics and ACLs report after a lost connection.

The mock starts with the topic "old", which has two partitions. Unless a mark selects one route, ``admin`` and
``connect`` run a test both through the broker and at the controller. A result of None means success.
The fault ``drop`` closes the connection before or after the request is applied, and ``lag`` keeps a broker stale.
"""

import pytest

from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclResourceType,
    ConnectionLostError,
    NewTopic,
    OutcomeUnknownError,
)
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running
from tests.client.admin import combined_node
from tests.client.admin.combined_node import NODE_ID, OPTIONS, at_controllers, through_brokers, with_error_names

# Fixtures.
skip_waits = combined_node.skip_waits
mock = combined_node.mock
connect = combined_node.connect
admin = combined_node.admin
other_admin = combined_node.other_admin


CONFIGURED_TOPIC = NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5})
READ = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)


def test_call_without_any_result_raises(mock, connect):
    mock.fault("DeleteTopics", drop="after")
    with connect(retries=0) as admin, pytest.raises(ConnectionLostError) as caught:
        admin.delete_topics(["old"])
    assert caught.value.outcome_unknown


def assert_rejected_after_lost_connection(error):
    assert error.after_lost_connection
    assert not error.outcome_unknown


@at_controllers
@pytest.mark.parametrize("drop", ["before", "after"])
def test_results_stay_correct_when_each_call_of_one_client_loses_its_connection(mock, admin, drop):
    for api in ("CreateTopics", "CreatePartitions", "DeleteTopics", "CreateAcls"):
        mock.fault(api, drop=drop)

    created = admin.create_topics([CONFIGURED_TOPIC, NewTopic("old", num_partitions=2)])
    grown = admin.create_partitions({"a": 3, "old": 2})
    deleted = admin.delete_topics(["a", "missing"])
    created_acls = admin.create_acls([READ])

    assert with_error_names(created) == {"a": None, "old": "TOPIC_ALREADY_EXISTS"}
    assert with_error_names(grown) == {"a": None, "old": "INVALID_PARTITIONS"}
    assert with_error_names(deleted) == {"a": None, "missing": "UNKNOWN_TOPIC_OR_PARTITION"}
    assert created_acls == {READ: None}
    for error in (created["old"], grown["old"], deleted["missing"]):
        assert_rejected_after_lost_connection(error)


@at_controllers
def test_creation_is_verified_with_configs_that_kafka_normalizes(mock, admin):
    configs = {"cleanup.policy": "compact, delete", "preallocate": "TRUE", "min.cleanable.dirty.ratio": 1}
    mock.fault("CreateTopics", drop="after")
    assert admin.create_topics([NewTopic("a", configs=configs)]) == {"a": None}


@through_brokers
def test_stale_broker_does_not_make_another_clients_topic_ours(mock, connect, other_admin):
    lag = mock.fault(lag=True, node=NODE_ID)
    other_admin.create_topics(["a"])
    mock.fault("CreateTopics", drop="before")
    with connect(on_retry=lambda _: lag.release()) as admin:
        error = admin.create_topics(["a"])["a"]
    assert isinstance(error, OutcomeUnknownError)
    assert error.__cause__.name == "TOPIC_ALREADY_EXISTS"
    assert "or it would have got the same error" in str(error)


@through_brokers
def test_stale_broker_does_not_make_our_change_a_certain_failure(mock, admin):
    mock.fault(lag=True, node=NODE_ID)
    admin.delete_topics(["old"])
    admin.create_topics(["a"])
    for api in ("CreateTopics", "CreatePartitions", "DeleteTopics"):
        mock.fault(api, drop="after")
    for results in (admin.create_topics(["old"]), admin.create_partitions({"old": 2}), admin.delete_topics(["a"])):
        (error,) = results.values()
        assert isinstance(error, OutcomeUnknownError)
        assert "a broker's metadata may be stale" in str(error)


def test_lost_list_of_deleted_acls_is_not_guessed(mock, admin):
    admin.create_acls([READ])
    mock.fault("DeleteAcls", drop="after")
    error = admin.delete_acls([READ])[READ]
    assert isinstance(error, OutcomeUnknownError)
    assert "no ACL matches any more" in str(error)
    assert admin.describe_acls() == []


@at_controllers
def test_topic_that_came_and_went_leaves_the_outcome_unknown(mock, connect, other_admin):
    def create_and_delete(_):
        other_admin.create_topics(["a"])
        other_admin.delete_topics(["a"])

    mock.fault("DeleteTopics", drop="before")
    with connect(on_retry=create_and_delete) as admin:
        assert isinstance(admin.delete_topics(["a"])["a"], OutcomeUnknownError)


@at_controllers
def test_partition_count_of_a_replaced_topic_leaves_the_outcome_unknown(mock, connect, other_admin):
    def replace_topic(_):
        other_admin.delete_topics(["old"])
        other_admin.create_topics([NewTopic("old", num_partitions=3)])

    mock.fault("CreatePartitions", drop="before")
    with connect(on_retry=replace_topic) as admin:
        assert isinstance(admin.create_partitions({"old": 3})["old"], OutcomeUnknownError)


@at_controllers
@pytest.mark.parametrize(
    "other_topic",
    [
        pytest.param(NewTopic("a", num_partitions=1, configs={"retention.ms": 5}), id="other partition count"),
        pytest.param(NewTopic("a", num_partitions=2), id="other configs"),
    ],
)
def test_topic_of_another_client_is_not_taken_for_ours(mock, connect, other_admin, other_topic):
    mock.fault("CreateTopics", drop="before")
    with connect(on_retry=lambda _: other_admin.create_topics([other_topic])) as admin:
        error = admin.create_topics([NewTopic("a", num_partitions=2, configs={"retention.ms": 5})])["a"]
    assert isinstance(error, OutcomeUnknownError)
    assert "the topic is not as requested" in str(error)


@at_controllers
def test_unreadable_state_leaves_the_outcome_unknown(mock, admin):
    mock.fault("DescribeQuorum", error="CLUSTER_AUTHORIZATION_FAILED", times=None)
    assert admin.create_topics(["a"]) == {"a": None}
    for api in ("CreateTopics", "DeleteTopics"):
        mock.fault(api, drop="after")
    for results in (admin.create_topics(["b"]), admin.delete_topics(["a"])):
        (error,) = results.values()
        assert isinstance(error, OutcomeUnknownError)
        assert "AUTHORIZATION_FAILED" in str(error)


@pytest.fixture
def short_log_mock(tmp_path):
    """A mock that retains very little of its log, with a topic for `replace_log_by_snapshot` to alter."""
    storage = {"data_dir": tmp_path, "metadata_log_segment_bytes": 1500, "metadata_max_retention_bytes": 3000}
    options = OPTIONS | storage | {"topic": [OPTIONS["topic"], "filler"]}
    with running(**options) as mock:
        yield mock


def replace_log_by_snapshot(mock):
    """Write records and snapshots until retention has deleted the current log segments."""
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        for retention in range(1, 30):
            admin.alter_configs("filler", {"retention.ms": retention})
            mock.snapshot()


def test_lost_change_is_verified_against_an_earlier_snapshot(short_log_mock):
    replace_log_by_snapshot(short_log_mock)
    short_log_mock.fault("DeleteTopics", drop="after")
    with AdminClient(bootstrap_controllers=short_log_mock.bootstrap) as admin:
        assert admin.delete_topics(["old"]) == {"old": None}


def test_snapshot_after_a_lost_change_leaves_the_outcome_unknown(short_log_mock):
    def on_retry(error):
        replace_log_by_snapshot(short_log_mock)

    short_log_mock.fault("CreateTopics", drop="after")
    with AdminClient(bootstrap_controllers=short_log_mock.bootstrap, on_retry=on_retry) as admin:
        error = admin.create_topics(["a"])["a"]
    assert isinstance(error, OutcomeUnknownError)
    assert "a snapshot has replaced that part of the log" in str(error)
