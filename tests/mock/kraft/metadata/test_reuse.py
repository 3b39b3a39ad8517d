"""Tests that cached and shared results of an image equal those of a fresh replay, under random histories."""

import random

import pytest

from kafkaproto import messages
from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from mockcontroller.handlers import describe_configs
from tests.mock.handlers import acl_requests
from tests.mock.handlers.history_steps import BROKERS, list_directories, take_step
from tests.mock.handlers.partitions import Cluster
from tests.mock.handlers.topic_requests import build_topic, create_topics
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.config_requests import BROKER, SET, TOPIC, alter_configs
from tests.support.mocks.controller_harness import running_controller
from tests.support.seeding import SEED

TOPIC_NAMES = ["a.b", "a_b", *"cdefghijkl"]
"""The topics that are created and deleted. The first two collide, since Kafka treats "." and "_" alike."""
REPLICATED_TOPIC = "t"
"""The topic that `Cluster.create` creates, and whose partitions `take_step` changes."""
RESOURCES = [
    DescribeConfigsResource(resource_type=TOPIC, resource_name=name) for name in (REPLICATED_TOPIC, *TOPIC_NAMES)
]
READS = [
    (messages.MetadataRequest(topics=None, include_topic_authorized_operations=True), 12),
    (messages.MetadataRequest(topics=None), 12),
    (messages.MetadataRequest(topics=[]), 0),
    (messages.DescribeTopicPartitionsRequest(response_partition_limit=15), 0),
    (messages.DescribeConfigsRequest(resources=RESOURCES, include_synonyms=True), 4),
    (messages.ListPartitionReassignmentsRequest(), 0),
]
"""Requests whose responses use cached results, each with its version."""

# A change that is listed several times is that much more likely.
CHANGES = (
    ["create topic"] * 2
    + ["delete topic", "create ACL", "delete ACLs", "set config"]
    + ["change a broker or partition"] * 4
)
CHANGE_COUNT = 80
CLONE_PROBABILITY = 0.2


async def send_reads(peer, principal):
    replies = [await peer.reply(request, version, kind="broker", principal=principal) for request, version in READS]
    return [reply.body for reply in replies]


def replay(peer, end_offset):
    image = Image()
    for batch in peer.controller.log.between(0, end_offset):
        image.replay(batch)
    return image


async def make_random_change(cluster, rng, running_ids):
    peer = cluster.peer
    name = rng.choice(TOPIC_NAMES)
    match rng.choice(CHANGES):
        case "create topic":
            await create_topics(peer, build_topic(name, partitions=rng.randint(1, 3)))
        case "delete topic":
            await peer.reply(messages.DeleteTopicsRequest(topic_names=[name], timeout_ms=1000), version=5)
        case "create ACL":
            operation = rng.choice([AclOperation.READ, AclOperation.WRITE, AclOperation.DESCRIBE_CONFIGS])
            await acl_requests.create_acls(peer, acl_requests.build_acl(resource_name=name, operation=operation))
        case "delete ACLs":
            await acl_requests.delete_acls(peer, acl_requests.build_delete_filter(resource_name_filter=name))
        case "set config":
            resource_type, resource_name, config = rng.choice(
                [(TOPIC, name, "retention.ms"), (BROKER, "", "log.retention.ms")]
            )
            await alter_configs(peer, resource_type, resource_name, (config, str(rng.randrange(1000)), SET))
        case "change a broker or partition":
            await take_step(cluster, rng, running_ids)


async def send_uncached_reads(peer, principal):
    """Send the reads to a freshly replayed image, with every cache disabled."""
    state = peer.controller.state
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(state, "committed", replay(peer, state.committed.end_offset))
        patch.setattr("kafkaproto.kraft.metadata.topics.Topic.derive", lambda self, make, key: make(self, key))
        patch.setattr(describe_configs, "_build_topic_defaults", describe_configs._build_topic_defaults.__wrapped__)
        return await send_reads(peer, principal)


async def start_cluster_with_topics(peer):
    cluster = Cluster(peer)
    for broker_id in BROKERS:
        await cluster.start(broker_id, log_dirs=list_directories(broker_id))
    replicas_by_partition = [[1, 2, 3], [2, 3, 4], [4, 1, 2]]
    await cluster.create(*replicas_by_partition)
    await create_topics(peer, *map(build_topic, TOPIC_NAMES))
    return cluster


def check_clone_is_unaffected_by_later_changes(peer, clone):
    fresh = replay(peer, clone.end_offset)
    assert clone == fresh
    for name in TOPIC_NAMES:
        assert clone.acls.list_for_resource(TOPIC, name) == fresh.acls.list_for_resource(TOPIC, name)


@pytest.mark.parametrize("options", [{}, acl_requests.STANDARD_AUTHORIZER], ids=["no authorizer", "authorizer"])
async def test_cached_responses_and_clones_equal_those_of_a_fresh_replay(options, autojump_clock):
    """A clone shares data with its original, so clones are taken while the caches are in use."""
    rng = random.Random(SEED)
    clones = []
    async with running_controller({**CLUSTER_OPTIONS, **options}) as peer:
        cluster = await start_cluster_with_topics(peer)
        running_ids = set(BROKERS)

        for _ in range(CHANGE_COUNT):
            await make_random_change(cluster, rng, running_ids)
            if rng.random() < CLONE_PROBABILITY:
                clones.append(peer.controller.state.committed.clone())
            principal = rng.choice(["User:a", "User:ANONYMOUS"])
            assert await send_reads(peer, principal) == await send_uncached_reads(peer, principal)

        for clone in clones:
            check_clone_is_unaffected_by_later_changes(peer, clone)
