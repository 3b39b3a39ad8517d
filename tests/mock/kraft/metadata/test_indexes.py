"""Tests that searches with an index find what a scan of the image finds, under random histories."""

import random
import uuid
from contextlib import suppress

import trio

from kafkaproto import messages
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages.client_quota_record import EntityData
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NotLeaderError, Raft
from tests.support.codec.random_acls import random_acl
from tests.support.mocks.controller_harness import running_controller
from tests.support.seeding import SEED

NAMES = [f"n{number}" for number in range(12)]
ENTITY_TYPES = ("user", "client-id")
RESOURCE_TYPES = (ConfigResourceType.GROUP, ConfigResourceType.CLIENT_METRICS)
ACL_POSITIONS = ((), (3,), (0, 1), (1, 2, 4), (5, 6))
STARTS = ("fork", "snapshot", "fork", "reset", "snapshot", "fork")
"""How each controller gets its image from the one before it."""
STEP_COUNT = 30


def draw_record(rng, removal_share):
    """Draw a record that sets or removes an ACL, a credential, a quota or a config. Its item may not exist."""
    removes = rng.random() < removal_share
    name = rng.choice(NAMES)
    match rng.choice(["ACL", "credential", "quota", "config"]):
        case "ACL":
            acl_id = uuid.UUID(int=rng.randrange(30))
            return messages.RemoveAccessControlEntryRecord(id=acl_id) if removes else random_acl(rng).record(acl_id)
        case "credential":
            record_class = messages.RemoveUserScramCredentialRecord if removes else messages.UserScramCredentialRecord
            return record_class(name=name, mechanism=rng.choice([1, 2]))
        case "quota":
            entity_types = rng.sample(ENTITY_TYPES, rng.randint(1, 2))
            entity = [EntityData(entity_type=each, entity_name=rng.choice([None, *NAMES[:4]])) for each in entity_types]
            return messages.ClientQuotaRecord(entity=entity, key="producer_byte_rate", value=1.0, remove=removes)
    return messages.ConfigRecord(
        resource_type=rng.choice(RESOURCE_TYPES), resource_name=name, name="a", value=None if removes else "1"
    )


def draw_batch(rng):
    """Draw a batch. Some mostly remove items, so that the hash map of the quotas also shrinks."""
    removal_share = rng.choice([0.1, 0.5, 0.95])
    records = [draw_record(rng, removal_share) for _ in range(rng.choice([1, 10, 200]))]
    if rng.random() < 0.1:
        records = [messages.BeginTransactionRecord(), *records, messages.AbortTransactionRecord()]
    return PendingBatch.data(*records)


def select_fields(acl, positions):
    fields = (*acl.pattern, acl.principal, acl.host, acl.operation, acl.permission)
    return tuple(fields[position] for position in positions)


def check_searches(image, rng):
    for positions in ACL_POSITIONS:
        for wanted in (random_acl(rng), *image.acls.values()):
            values = select_fields(wanted, positions)
            scanned = [(acl_id, acl) for acl_id, acl in image.acls.items() if select_fields(acl, positions) == values]
            assert sorted(image.acls.find(positions, values)) == scanned

    for name in NAMES:
        scanned = [record for record in image.credentials.values() if record.name == name]
        assert image.credentials.list_of_user(name) == scanned

    for resource_type in RESOURCE_TYPES:
        scanned = [resource for resource in image.configs if resource.type == resource_type]
        assert image.configs.list_resources(resource_type) == scanned

    order = image.quotas.order
    entities = order.list_entities()
    assert set(entities) == {entity for entity, _ in image.quotas}
    for entity_type in ENTITY_TYPES:
        assert order.list_entities(labels=[entity_type]) == [each for each in entities if entity_type in dict(each)]
        for name in (None, *NAMES):
            component = (entity_type, name)
            assert order.list_entities(labels=[component]) == [each for each in entities if component in each]


async def roll_back_batch(controller, committer, rng):
    """Search the pending image while it has an uncommitted batch, and then let that commit fail."""

    async def append():
        with suppress(NotLeaderError):
            await controller.append(draw_batch(rng))

    committer.hold()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(append)
        await committer.held()
        check_searches(controller.state.pending, rng)
        committer.fail()
    await controller.lead()


async def take_step(controller, committer, rng):
    match rng.choices(["write", "rollback", "election"], weights=[8, 1, 1]):
        case ["write"]:
            await controller.append(draw_batch(rng))
        case ["rollback"]:
            await roll_back_batch(controller, committer, rng)
        case ["election"]:
            controller.resign()
            await controller.lead()


def restore_snapshot(image):
    restored = Image()
    restored.replay(InMemoryLog().append(PendingBatch.data(*image.records()), epoch=0, timestamp=0))
    return restored


async def test_searches_equal_scans_across_rollbacks_elections_forks_snapshots_and_resets(autojump_clock):
    rng = random.Random(SEED)
    async with running_controller(quorum="static") as peer:
        images = [peer.controller.state.committed]

    for start in STARTS:
        image = {"fork": images[-1], "snapshot": restore_snapshot(images[-1]), "reset": images[0]}[start]
        check_searches(image, rng)
        raft = Raft(InMemoryLog(image.end_offset), image=image, high_watermark=image.end_offset)
        committer = HeldCommitter(holding=False)
        async with running_controller(quorum="static", raft=raft, committer=committer) as peer:
            state = peer.controller.state
            for _ in range(STEP_COUNT):
                await take_step(peer.controller, committer, rng)
                # Without a search after each step, an index is also built from an image that has changed.
                if rng.random() < 0.7:
                    check_searches(state.committed, rng)
                    check_searches(state.pending, rng)
            images.append(state.committed)

    # No image was affected by the changes of its clones.
    for image in images:
        check_searches(image, rng)
