"""IncrementalAlterConfigs and AlterConfigs for brokers and topics, with config validation off (C4).

The expected results are those of a real 4.4.0 controller for the same requests.
At metadata.version 3.9 there are no eligible leader replicas, so the broker defaults start empty.
Ids such as C4 refer to docs/dev/requirements.md.
"""

import pytest

from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import (
    APPEND,
    BROKER,
    BROKER_DEFAULTS_NAME,
    DELETE,
    METRICS,
    NODE_NAME,
    SET,
    SUBTRACT,
    TOPIC,
    UNKNOWN_NODE_NAME,
    UNKNOWN_OPERATION,
    alter_configs,
    alter_resources,
    build_resource,
    describe_configs,
    get_configs,
    replace_configs,
    set_config,
)
from tests.support.mocks.controller_harness import running_controller

POLICY = "log.cleanup.policy"
THREADS = "log.cleaner.threads"


def allow_only_admin(principal, _operation):
    return principal == "User:admin"


@pytest.mark.parametrize(
    ("changes", "expected_configs"),
    [
        pytest.param([(THREADS, "abc", SET)], {THREADS: "abc"}, id="set"),
        pytest.param([(THREADS, "2", SET), (THREADS, "9", DELETE)], {}, id="delete ignores its value"),
        pytest.param([(POLICY, "compact", SET), (POLICY, None, SET)], {}, id="null deletes"),
        pytest.param([(POLICY, "compact", APPEND)], {POLICY: "delete,compact"}, id="append to the default"),
        pytest.param(
            [(POLICY, "compact", APPEND), (POLICY, "compact,compact", APPEND)],
            {POLICY: "delete,compact"},
            id="append no duplicate",
        ),
        pytest.param([(POLICY, "compact", APPEND), (POLICY, "delete,", SUBTRACT)], {POLICY: "compact"}, id="subtract"),
        pytest.param([(POLICY, "compact", SET), (POLICY, "compact", SUBTRACT)], {POLICY: ""}, id="subtract the last"),
    ],
)
async def test_consecutive_operations_give_kafkas_value(changes, expected_configs):
    async with running_controller(metadata_version="3.9") as peer:
        for change in changes:
            assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, change) == ErrorCode.NONE

        assert get_configs(peer) == expected_configs


async def test_last_change_of_a_key_in_one_request_wins():
    async with running_controller(metadata_version="3.9") as peer:
        assert (
            await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, ("no.such", "1", SET), ("no.such", "2", SET))
            == ErrorCode.NONE
        )

        assert get_configs(peer) == {"no.such": "2"}


@pytest.mark.parametrize(
    ("change", "expected_error"),
    [
        pytest.param((THREADS, "2", APPEND), ErrorCode.INVALID_CONFIG, id="append to a number"),
        pytest.param((POLICY, None, APPEND), ErrorCode.UNKNOWN_SERVER_ERROR, id="append null"),
        pytest.param((POLICY, "x", UNKNOWN_OPERATION), ErrorCode.UNKNOWN_SERVER_ERROR, id="unknown operation"),
        pytest.param((POLICY, "x", -1), ErrorCode.UNKNOWN_SERVER_ERROR, id="negative operation"),
    ],
)
async def test_invalid_operation_is_rejected(change, expected_error):
    async with running_controller(metadata_version="3.9") as peer:
        assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, change) == expected_error


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "expected_error"),
    [
        pytest.param(BROKER, "x", THREADS, ErrorCode.INVALID_REQUEST, id="non-numeric id"),
        pytest.param(BROKER, "-3", THREADS, ErrorCode.INVALID_REQUEST, id="negative id"),
        pytest.param(BROKER, UNKNOWN_NODE_NAME, THREADS, ErrorCode.BROKER_ID_NOT_REGISTERED, id="unregistered id"),
        pytest.param(BROKER, NODE_NAME, THREADS, ErrorCode.NONE, id="the controller's id"),
        pytest.param(99, "", THREADS, ErrorCode.UNSUPPORTED_VERSION, id="undefined resource type"),
        pytest.param(0, "", THREADS, ErrorCode.UNSUPPORTED_VERSION, id="resource type UNKNOWN"),
        pytest.param(METRICS, "m", THREADS, ErrorCode.INVALID_REQUEST, id="unknown metrics key"),
        pytest.param(TOPIC, "missing", THREADS, ErrorCode.INVALID_CONFIG, id="unknown topic key"),
        pytest.param(TOPIC, "missing", "retention.ms", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, id="unknown topic"),
        pytest.param(TOPIC, "", THREADS, ErrorCode.INVALID_REQUEST, id="empty topic name"),
        pytest.param(TOPIC, "a b", THREADS, ErrorCode.INVALID_TOPIC_EXCEPTION, id="invalid topic name"),
    ],
)
async def test_altered_resource_must_be_valid_and_exist(resource_type, name, key, expected_error):
    """A topic's keys are checked before its existence. ``THREADS`` is a valid key only for brokers."""
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, resource_type, name, key, "2") == expected_error


async def test_duplicate_resource_gets_a_single_error():
    resource = build_resource(BROKER, BROKER_DEFAULTS_NAME, (THREADS, "2", SET))
    async with running_controller() as peer:
        results = await alter_resources(peer, resource, resource)

    assert [error_code for error_code, _ in results] == [ErrorCode.INVALID_REQUEST]


async def test_rejected_resource_does_not_prevent_the_others():
    resources = [build_resource(BROKER, name, (THREADS, "2", SET)) for name in (UNKNOWN_NODE_NAME, "")]
    async with running_controller() as peer:
        results = await alter_resources(peer, *resources)

        assert [error_code for error_code, _ in results] == [ErrorCode.BROKER_ID_NOT_REGISTERED, ErrorCode.NONE]
        assert get_configs(peer)[THREADS] == "2"


async def test_eligible_leader_replicas_forbid_a_min_isr_for_one_broker():
    """Kafka 4.4 enables them by default, and KIP-966 then allows only the cluster's and the topics' values."""
    async with running_controller() as peer:
        assert await set_config(peer, BROKER, NODE_NAME, "min.insync.replicas", "2") == ErrorCode.INVALID_CONFIG


async def test_eligible_leader_replicas_forbid_removing_the_default_min_isr():
    """With KIP-966 the controller needs this value. The legacy API removes it by omission."""
    other_config = ("num.io.threads", "9")
    async with running_controller() as peer:
        assert (
            await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, ("min.insync.replicas", None, DELETE))
            == ErrorCode.INVALID_CONFIG
        )
        assert await replace_configs(peer, BROKER, BROKER_DEFAULTS_NAME, [other_config]) == ErrorCode.INVALID_CONFIG
        assert (
            await replace_configs(peer, BROKER, BROKER_DEFAULTS_NAME, [other_config, ("min.insync.replicas", "1")])
            == ErrorCode.NONE
        )


@pytest.mark.parametrize(
    ("new_configs", "expected_configs"),
    [([("retention.ms", "7")], {"retention.ms": "7"}), ([("retention.ms", None)], {})],
)
async def test_legacy_alter_configs_removes_the_configs_that_it_does_not_set(new_configs, expected_configs):
    topic = Resource(TOPIC, "t")
    old_configs = {"retention.ms": "5", "cleanup.policy": "compact"}
    async with running_controller(topic="t") as peer:
        assert await replace_configs(peer, TOPIC, "t", old_configs.items()) == ErrorCode.NONE
        assert get_configs(peer, topic) == old_configs

        assert await replace_configs(peer, TOPIC, "t", new_configs) == ErrorCode.NONE

        assert get_configs(peer, topic) == expected_configs


async def test_legacy_alter_configs_rejects_an_unknown_topic():
    async with running_controller() as peer:
        assert await replace_configs(peer, TOPIC, "missing", []) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "new_record_count"),
    [(BROKER, BROKER_DEFAULTS_NAME, "num.io.threads", 1), (TOPIC, "t", "retention.ms", 0)],
)
async def test_unchanged_value_is_written_again_only_for_brokers(resource_type, name, key, new_record_count):
    """The record makes brokers reload a file, such as a keystore, whose path has not changed (KAFKA-14136)."""
    async with running_controller(topic="t") as peer:
        await set_config(peer, resource_type, name, key, "5")
        record_count = len(peer.records)

        assert await set_config(peer, resource_type, name, key, "5") == ErrorCode.NONE

        assert len(peer.records) == record_count + new_record_count


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (BROKER, UNKNOWN_NODE_NAME, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (TOPIC, "missing", ErrorCode.TOPIC_AUTHORIZATION_FAILED),
    ],
)
async def test_permission_is_checked_before_existence(resource_type, name, expected_error):
    async with running_controller(authorizer=allow_only_admin) as peer:
        assert await set_config(peer, resource_type, name, "x", "5") == expected_error

        result = await describe_configs(peer, resource_type, name)
        assert result.error_code == expected_error


async def test_permission_is_checked_before_leadership():
    async with running_controller(authorizer=allow_only_admin) as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "x", "5", principal="User:admin") == ErrorCode.NONE

        peer.controller.resign()

        assert (
            await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "x", "5", principal="User:admin")
            == ErrorCode.NOT_CONTROLLER
        )
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "x", "5") == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
