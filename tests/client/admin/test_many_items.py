"""Tests calls with many items: their growth, and that each item gets its own result and redaction."""

import pytest
import trio

from kafkaproto.client import AclBinding, ConfigError, ErrorCode, NewTopic
from kafkaproto.messages import CreateTopicsResponse
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.secrets import HIDDEN
from tests.support.client.scripted_cluster import BROKER_ADDRESS, ScriptedCluster
from tests.support.growth import grows_in_proportion


def build_topics(count):
    """Build topics that each have a secret of their own."""
    return [
        NewTopic(f"topic-{number}", configs={"retention.ms": 1000, "plugin.key": f"secret-{number}"})
        for number in range(count)
    ]


async def create_and_fail(cluster, topics, write_message):
    """Return the errors of topics that the broker rejects in reverse order, each with the message for its request."""

    def reject(request):
        results = [
            CreatableTopicResult(
                name=topic.name, error_code=ErrorCode.INVALID_CONFIG, error_message=write_message(topic)
            )
            for topic in reversed(request.body.topics)
        ]
        return CreateTopicsResponse(topics=results)

    cluster.script(BROKER_ADDRESS, ApiKey.CREATE_TOPICS, reject)
    async with cluster.make_client(BROKER_ADDRESS) as admin:
        return await admin.create_topics(topics)


def quote_own_configs(topic):
    return f"{topic.name} has {' and '.join(config.value for config in topic.configs)}"


def quote_second_topic(topic):
    return "a topic has secret-1"


async def test_each_topic_gets_its_own_error_without_its_secret_in_the_callers_order(cluster):
    errors = await create_and_fail(cluster, build_topics(3), quote_own_configs)
    assert [error.server_message for error in errors.values()] == [
        f"topic-{number} has 1000 and {HIDDEN}" for number in range(3)
    ]


async def test_error_of_the_whole_request_hides_the_secret_of_any_topic(cluster):
    errors = await create_and_fail(cluster, build_topics(3), quote_second_topic)
    assert {error.server_message for error in errors.values()} == {f"a topic has {HIDDEN}"}


@pytest.mark.extended
@pytest.mark.parametrize("write_message", [quote_own_configs, quote_second_topic])
def test_time_for_rejected_topics_grows_linearly(write_message):
    async def create(topics):
        async with trio.open_nursery() as nursery:
            errors = await create_and_fail(ScriptedCluster(nursery), topics, write_message)
        assert len(errors) == len(topics)

    assert grows_in_proportion(build_topics, lambda topics: trio.run(create, topics), size=200)


async def test_invalid_member_in_a_late_acl_is_rejected(cluster):
    acls = [AclBinding("TOPIC", "orders", "User:alice", operation) for operation in ("READ", "WRITE", "ANY")]
    with pytest.raises(ConfigError, match="the operation of an AclBinding can't be ANY"):
        await cluster.make_client(BROKER_ADDRESS).create_acls(acls)


async def test_conversion_leaves_the_callers_topic_unchanged(cluster):
    topic = NewTopic("orders", num_partitions=3.0, assignments=[[1, 2]])
    await create_and_fail(cluster, [topic], quote_own_configs)
    assert type(topic.num_partitions) is float
    assert topic.assignments == [[1, 2]]
