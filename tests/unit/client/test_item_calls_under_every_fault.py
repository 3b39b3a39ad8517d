"""Changes of topics and ACLs report what happened, whichever fault is injected at whichever request."""

import pytest

from kafkaproto.client import AclBinding, AclOperation, AclResourceType, AdminClient, ClientConfig, ErrorCode, NewTopic
from mockcontroller import every_fault

ACL = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)


async def change_topics(admin):
    created = await admin.create_topics([NewTopic("a", 2, 1, {"retention.ms": 5}), "old"])
    assert created["a"] is None
    assert created["old"].code == ErrorCode.TOPIC_ALREADY_EXISTS
    assert await admin.create_partitions({"a": 3}) == {"a": None}
    deleted = await admin.delete_topics(["old", "none"])
    assert deleted["old"] is None
    assert deleted["none"].code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def change_acls(admin):
    assert await admin.create_acls([ACL]) == {ACL: None}
    assert await admin.delete_acls([ACL]) == {ACL: [ACL]}


@pytest.mark.parametrize("change", [change_topics, change_acls])
@pytest.mark.parametrize("through_brokers", [True, False])
def test_every_fault_is_survived(change, through_brokers):
    async def run(mock):
        if through_brokers:
            bootstrap = {"bootstrap_servers": mock.bootstrap_server}
        else:
            bootstrap = {"bootstrap_controllers": mock.bootstrap}
        async with AdminClient(**bootstrap, config=ClientConfig(retry_backoff_ms=10)) as admin:
            await change(admin)

    report = every_fault(
        run, broker_listen="127.0.0.1:0", topic="old:1:3", authorizer="standard", super_users="User:ANONYMOUS"
    )
    assert len(report.results) > 15
    assert not report.wrong, str(report)
