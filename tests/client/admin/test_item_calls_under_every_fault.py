"""Changes of topics and ACLs never report a wrong result, whichever fault is injected at whichever request."""

from functools import partial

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

pytestmark = pytest.mark.extended


ACL = AclBinding(AclResourceType.TOPIC, "orders", "User:alice", AclOperation.READ)
EXISTING_TOPIC = "old"
MISSING_TOPIC = "none"
MOCK_OPTIONS = {
    "broker_listen": "127.0.0.1:0",
    "topic": f"{EXISTING_TOPIC}:1:3",  # One partition with three replicas.
    "authorizer": "standard",
    "super_users": "User:ANONYMOUS",
}


async def change_topics(admin, tolerated_errors):
    """Create, grow and delete topics, and assert that each result is either correct or a tolerated error."""
    new_topic = NewTopic("a", num_partitions=2, replication_factor=1, configs={"retention.ms": 5})
    created = await admin.create_topics([new_topic, EXISTING_TOPIC])
    grown = await admin.create_partitions({"a": 3})
    deleted = await admin.delete_topics([EXISTING_TOPIC, MISSING_TOPIC])

    def assert_succeeded(error):
        assert isinstance(error, tolerated_errors) or error is None

    def assert_rejected(error, code):
        assert isinstance(error, tolerated_errors) or error.code == code

    assert_succeeded(created["a"])
    assert_rejected(created[EXISTING_TOPIC], ErrorCode.TOPIC_ALREADY_EXISTS)
    assert_succeeded(grown["a"])
    assert_succeeded(deleted[EXISTING_TOPIC])
    assert_rejected(deleted[MISSING_TOPIC], ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)


async def change_acls(admin):
    assert await admin.create_acls([ACL]) == {ACL: None}
    deleted = (await admin.delete_acls([ACL]))[ACL]
    # No node can repeat a lost list of deleted ACLs.
    assert deleted == [ACL] or isinstance(deleted, OutcomeUnknownError)


def assert_survives_every_fault(change, connect):
    async def run(mock):
        async with connect(mock) as admin:
            await change(admin)

    report = every_fault(run, **MOCK_OPTIONS)
    assert len(report.results) > 10, "too few faults were injected to prove anything"
    assert not report.wrong, str(report)
    return report


def connect_to_brokers(mock):
    return AdminClient(bootstrap_servers=mock.bootstrap_server, config=ClientConfig(retry_backoff_ms=10))


def connect_to_controllers(mock):
    return AdminClient(bootstrap_controllers=mock.bootstrap, config=ClientConfig(retry_backoff_ms=10))


def test_topic_results_from_controllers_are_correct():
    assert_survives_every_fault(partial(change_topics, tolerated_errors=()), connect_to_controllers)


def test_topic_results_from_brokers_are_correct_or_unknown():
    """A broker's metadata may be stale, so only a controller can prove the outcome after a lost response."""
    assert_survives_every_fault(partial(change_topics, tolerated_errors=(OutcomeUnknownError,)), connect_to_brokers)


@pytest.mark.parametrize("connect", [connect_to_brokers, connect_to_controllers])
def test_acl_results_are_correct_or_unknown(connect):
    report = assert_survives_every_fault(change_acls, connect)

    # If a broker repeats the deletion, its client gets an empty list, and no sign of the repeat.
    warned_cases = [result.name for result in report.advisories if not result.right]
    assert warned_cases == (["drop=after@Envelope#2"] if connect is connect_to_brokers else [])
