"""Changes of topics and ACLs never report a wrong result, whichever fault is injected at whichever request."""

import pytest

from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclResourceType,
    AdminClient,
    ClientConfig,
    ErrorCode,
    NewTopic,
    OutcomeUnknownError,
)
from mockcontroller import every_fault

ACL = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)


async def change_topics(admin, through_brokers):
    new_topic = NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5})
    created = await admin.create_topics([new_topic, "old"])
    grown = await admin.create_partitions({"a": 3})
    deleted = await admin.delete_topics(["old", "none"])

    # A broker's metadata may be stale, so only a controller can prove the outcome after a lost response.
    tolerated_errors = (OutcomeUnknownError,) if through_brokers else ()

    def assert_succeeded(error):
        assert isinstance(error, tolerated_errors) or error is None

    def assert_rejected(error, code):
        assert isinstance(error, tolerated_errors) or error.code == code

    assert_succeeded(created["a"])
    assert_rejected(created["old"], ErrorCode.TOPIC_ALREADY_EXISTS)
    assert_succeeded(grown["a"])
    assert_succeeded(deleted["old"])
    assert_rejected(deleted["none"], ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)


async def change_acls(admin, through_brokers):
    assert await admin.create_acls([ACL]) == {ACL: None}
    deleted = (await admin.delete_acls([ACL]))[ACL]
    # No node can repeat a lost list of deleted ACLs.
    assert deleted == [ACL] or isinstance(deleted, OutcomeUnknownError)


@pytest.mark.parametrize("change", [change_topics, change_acls])
@pytest.mark.parametrize("through_brokers", [True, False])
def test_every_fault_is_survived(change, through_brokers):
    async def run(mock):
        if through_brokers:
            bootstrap = {"bootstrap_servers": mock.bootstrap_server}
        else:
            bootstrap = {"bootstrap_controllers": mock.bootstrap}
        async with AdminClient(**bootstrap, config=ClientConfig(retry_backoff_ms=10)) as admin:
            await change(admin, through_brokers)

    report = every_fault(
        run, broker_listen="127.0.0.1:0", topic="old:1:3", authorizer="standard", super_users="User:ANONYMOUS"
    )
    assert len(report.results) > 10
    assert not report.wrong, str(report)
