"""The admin client keeps to the quota of topic changes that real Kafka enforces (KIP-599)."""

import pytest
import trio

from kafkaproto.client import AdminClient, ClientConfig, DeadlineError, ErrorCode, NewTopic
from tests.support.real_kafka.nodes import RealCombined

CLIENT_ID = "throttled"
PARTITIONS_PER_SECOND = 1
LARGE_TOPIC = NewTopic("large", num_partitions=25)
"""Kafka allows a burst of 11 seconds, so this topic exceeds the quota for another 14 seconds."""
IMPATIENT = ClientConfig(client_id=CLIENT_ID, request_timeout_ms=4000, default_api_timeout_ms=6000)
PATIENT = ClientConfig(client_id=CLIENT_ID)


@pytest.fixture
def node(any_release, kafka_tools, tmp_path):
    kafka_tools(any_release)  # Skips the test if this release cannot run.
    with RealCombined(any_release, folder=tmp_path) as node:
        yield node


async def set_quota(node):
    entity = {"client-id": CLIENT_ID}
    async with AdminClient(bootstrap_servers=node.bootstrap_server) as admin:
        await admin.alter_client_quotas(entity, {"controller_mutation_rate": PARTITIONS_PER_SECOND})
        with trio.fail_after(60):
            while not await admin.describe_client_quotas(entity):
                await trio.lowlevel.checkpoint()


@pytest.mark.parametrize("route", ["bootstrap_servers", "bootstrap_controllers"])
async def test_topic_that_got_a_quota_error_is_created_only_by_a_later_call(node, route):
    await set_quota(node)
    bootstrap = {route: node.bootstrap_server if route == "bootstrap_servers" else node.bootstrap}
    async with (
        AdminClient(**bootstrap, config=IMPATIENT) as impatient,
        AdminClient(**bootstrap, config=PATIENT) as patient,
    ):
        async with AdminClient(**bootstrap, config=PATIENT) as first:
            assert await first.create_topics(LARGE_TOPIC) == {"large": None}
        with pytest.raises(DeadlineError) as caught:
            await impatient.create_topics("small")
        assert caught.value.last.code == ErrorCode.THROTTLING_QUOTA_EXCEEDED
        assert not caught.value.outcome_unknown
        assert await patient.create_topics("small") == {"small": None}
