"""Tests the admin calls for topics and ACLs, through brokers and at controllers."""

import asyncio

import pytest

from kafkaproto.client import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermission,
    AclResourceType,
    AdminError,
    ClientConfig,
    ConfigError,
    ConnectionLostError,
    NewTopic,
    OutcomeUnknownError,
    PartitionDescription,
    PatternType,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client import asyncio as for_asyncio
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running

OPTIONS = {"broker_listen": "127.0.0.1:0", "authorizer": "standard", "super_users": "User:ANONYMOUS", "topic": "old:2"}
READ = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)
DENY = AclBinding(
    AclResourceType.TOPIC, "ord", "User:bob", AclOperation.ALL, AclPermission.DENY, "10.0.0.1", PatternType.PREFIXED
)


@pytest.fixture(autouse=True)
def _no_waits(monkeypatch):
    monkeypatch.setattr("kafkaproto.client.cluster._PUBLISH_DELAYS_S", (0, 0))
    monkeypatch.setattr("kafkaproto.client.observer._WAIT_MS", 0)


@pytest.fixture
def mock(request):
    with running(release=getattr(request, "param", "4.4"), **OPTIONS) as mock:
        yield mock


@pytest.fixture(params=["servers", "controllers"])
def connect(request, mock):
    address = mock.bootstrap_server if request.param == "servers" else mock.bootstrap

    def connect(on_retry=None, **settings):
        config = ClientConfig(retry_backoff_ms=0, **settings)
        return AdminClient(**{f"bootstrap_{request.param}": address}, config=config, on_retry=on_retry)

    return connect


at_controllers = pytest.mark.parametrize("connect", ["controllers"], indirect=True)
through_brokers = pytest.mark.parametrize("connect", ["servers"], indirect=True)


@pytest.fixture
def admin(connect):
    with connect() as admin:
        yield admin


@pytest.fixture
def other_admin(mock):
    """Another client, through a broker."""
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        yield admin


def name_errors(results):
    """Replace each error among the results by the name of its error code."""
    return {item: result.name if isinstance(result, AdminError) else result for item, result in results.items()}


def check_creation_results(admin, *, other_admin):
    topics = [
        NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5}),
        "old",
        "b c",
        NewTopic("d", assignments=[[3000]]),
    ]
    expected = {"a": None, "old": "TOPIC_ALREADY_EXISTS", "b c": "INVALID_TOPIC_EXCEPTION", "d": None}
    assert name_errors(admin.create_topics(topics, validate_only=True)) == expected
    assert other_admin.list_topics() == ["old"]

    created = name_errors(admin.create_topics(topics))
    assert list(created.items()) == list(expected.items())
    configs = {entry.name: entry.value for entry in other_admin.describe_configs("a")}
    assert configs["retention.ms"] == "5"


def check_partition_increase_results(admin):
    assert admin.create_partitions({"a": 9}, validate_only=True) == {"a": None}
    grown = admin.create_partitions({"a": 3, "old": 2, "none": 2})
    assert name_errors(grown) == {"a": None, "old": "INVALID_PARTITIONS", "none": "UNKNOWN_TOPIC_OR_PARTITION"}


def check_description_results(other_admin):
    described = name_errors(other_admin.describe_topics(["a", "none"]))
    assert described["a"].partitions == tuple(
        PartitionDescription(i, leader=3000, leader_epoch=0, replicas=(3000,), isr=(3000,), offline_replicas=())
        for i in range(3)
    )
    assert described["none"] == "UNKNOWN_TOPIC_OR_PARTITION"


def check_deletion_results(admin, *, other_admin):
    assert name_errors(admin.delete_topics(["a", "none", "a"])) == {"a": None, "none": "UNKNOWN_TOPIC_OR_PARTITION"}
    assert other_admin.list_topics() == ["d", "old"]


@pytest.mark.parametrize("mock", ["3.9", "4.0", "4.4"], indirect=True)
def test_each_topic_has_its_own_result_from_creation_to_deletion(admin, other_admin):
    check_creation_results(admin, other_admin=other_admin)
    check_partition_increase_results(admin)
    check_description_results(other_admin)
    check_deletion_results(admin, other_admin=other_admin)


@pytest.mark.parametrize("mock", ["3.9", "4.0", "4.4"], indirect=True)
def test_each_acl_has_its_own_result(admin):
    invalid = AclBinding(AclResourceType.TOPIC, "orders", "alice", AclOperation.READ)
    assert name_errors(admin.create_acls([READ, invalid, DENY])) == {READ: None, invalid: "INVALID_REQUEST", DENY: None}
    assert admin.describe_acls() == [DENY, READ]
    assert admin.describe_acls(AclBindingFilter(resource_name="orders")) == [READ]
    assert admin.describe_acls(AclBindingFilter(resource_name="orders", pattern_type=PatternType.MATCH)) == [DENY, READ]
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


def test_acl_rejects_an_invalid_operation():
    for operation in ("REED", 99):
        with pytest.raises(ConfigError, match="operation: expected one of UNKNOWN, ANY, ALL, READ"):
            AclBindingFilter(operation=operation)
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
    assert name_errors(results) == {"a": None, "b": code, "old": "TOPIC_ALREADY_EXISTS"}
    assert results["b"].outcome_unknown == unknown
    assert results["old"].outcome_unknown is False


def test_call_without_any_result_raises(mock, connect):
    mock.fault("DeleteTopics", drop="after")
    with connect(retries=0) as admin, pytest.raises(ConnectionLostError) as caught:
        admin.delete_topics(["old"])
    assert caught.value.outcome_unknown


def test_item_that_the_response_omits_is_not_a_success(mock, admin):
    mock.fault("CreateTopics", edit=lambda response: response.topics.clear())
    error = admin.create_topics(["a"])["a"]
    assert isinstance(error, ProtocolError)
    assert error.outcome_unknown


def test_response_with_too_few_acl_results_is_a_protocol_error(mock, admin):
    mock.fault("CreateAcls", edit=lambda response: response.results.clear())
    with pytest.raises(ProtocolError, match="0 results for 1 items; the outcome is unknown"):
        admin.create_acls([READ])


@at_controllers
@pytest.mark.parametrize("drop", ["before", "after"])
def test_lost_response_does_not_change_the_results(mock, admin, drop):
    for api in ("CreateTopics", "CreatePartitions", "DeleteTopics", "CreateAcls"):
        mock.fault(api, drop=drop)
    created = admin.create_topics(
        [
            NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5}),
            NewTopic("old", num_partitions=2),
        ]
    )
    assert name_errors(created) == {"a": None, "old": "TOPIC_ALREADY_EXISTS"}
    grown = admin.create_partitions({"a": 3, "old": 2})
    assert name_errors(grown) == {"a": None, "old": "INVALID_PARTITIONS"}
    deleted = admin.delete_topics(["a", "none"])
    assert name_errors(deleted) == {"a": None, "none": "UNKNOWN_TOPIC_OR_PARTITION"}
    for error in (created["old"], grown["old"], deleted["none"]):
        assert error.after_lost_connection
        assert not error.outcome_unknown
    assert admin.create_acls([READ]) == {READ: None}


@at_controllers
def test_creation_is_verified_with_configs_that_kafka_normalizes(mock, admin):
    configs = {"cleanup.policy": "compact, delete", "preallocate": "TRUE", "min.cleanable.dirty.ratio": 1}
    mock.fault("CreateTopics", drop="after")
    assert admin.create_topics([NewTopic("a", configs=configs)]) == {"a": None}


@through_brokers
def test_stale_broker_does_not_make_another_clients_topic_ours(mock, connect, other_admin):
    lag = mock.fault(lag=True, node=3000)
    other_admin.create_topics(["a"])
    mock.fault("CreateTopics", drop="before")
    with connect(on_retry=lambda _: lag.release()) as admin:
        error = admin.create_topics(["a"])["a"]
    assert isinstance(error, OutcomeUnknownError)
    assert error.__cause__.name == "TOPIC_ALREADY_EXISTS"
    assert "or it would have got the same error" in str(error)


@through_brokers
def test_stale_broker_does_not_make_our_change_a_certain_failure(mock, admin):
    mock.fault(lag=True, node=3000)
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
    "other_topic", [NewTopic("a", num_partitions=1, configs={"retention.ms": 5}), NewTopic("a", num_partitions=2)]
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


def test_deletion_is_retried_after_a_leader_change(mock, admin, other_admin):
    mock.fault("DeleteTopics", error="NOT_CONTROLLER")
    assert admin.delete_topics(["old"]) == {"old": None}
    assert other_admin.list_topics() == []


@pytest.fixture
def short_log_mock(tmp_path):
    """A mock that retains very little of its log, with a topic for `replace_log_by_snapshot` to alter."""
    storage = {"data_dir": tmp_path, "metadata_log_segment_bytes": 1500, "metadata_max_retention_bytes": 3000}
    options = OPTIONS | storage | {"topic": ["old:2", "filler"]}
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
