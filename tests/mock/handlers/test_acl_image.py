"""The ACLs of a metadata image, in snapshots and clones."""

import uuid

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.kraft.metadata.acls import Acls
from kafkaproto.messages import (
    AccessControlEntryRecord,
    RemoveAccessControlEntryRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.acl_queries import create_for_errors
from tests.mock.handlers.acl_requests import STANDARD_AUTHORIZER, build_acl, create_acls
from tests.support.mocks.controller_harness import running_controller

OK = ErrorCode.NONE


ON_CLUSTER = {"resource_type": AclResourceType.CLUSTER, "resource_name": "kafka-cluster"}

SAMPLE_ACLS = [
    build_acl(resource_pattern_type=PatternType.PREFIXED),
    build_acl(operation=AclOperation.ALL, permission_type=AclPermission.DENY, host="10.0.0.1"),
    build_acl(**ON_CLUSTER, operation=AclOperation.ALTER),
]


async def test_snapshot_records_restore_the_acls_in_id_order():
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        assert await create_for_errors(peer, *SAMPLE_ACLS, build_acl(host="10.0.0.0/8")) == [OK] * 4
        image = peer.controller.state.committed

    restored = Acls()
    for record in image.records():
        if isinstance(record, AccessControlEntryRecord):
            restored.add(record)

    assert len(restored) == 4
    assert dict(restored) == dict(image.acls)
    assert list(restored) == sorted(restored)


async def test_removal_changes_a_cloned_image_only_if_the_acl_exists():
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        image = peer.controller.state.committed
    (acl_id,) = image.acls
    clone = image.clone()

    clone.acls.remove(RemoveAccessControlEntryRecord(id=uuid.UUID(int=1)))
    assert clone.same_content(image)

    clone.acls.remove(RemoveAccessControlEntryRecord(id=acl_id))
    assert not clone.same_content(image)
