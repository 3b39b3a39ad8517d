"""A change of ACLs takes effect only when it is committed (U1 in docs/dev/requirements.md).

By default, `build_acl` returns a valid ACL for ``User:a``, and a filter matches every ACL.
"""

from contextlib import asynccontextmanager

import trio
import trio.testing

from kafkaproto.common.constants import AclOperation, AclResourceType
from kafkaproto.messages import (
    DescribeAclsResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.handlers.acl_queries import (
    build_describe_request,
    create_for_errors,
    describe_resource_names,
    list_acl_records,
)
from tests.mock.handlers.acl_requests import (
    STANDARD_AUTHORIZER,
    build_acl,
    build_delete_filter,
    create_acls,
    delete_acls,
)
from tests.support.mocks.controller_harness import running_controller

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST


ON_CLUSTER = {"resource_type": AclResourceType.CLUSTER, "resource_name": "kafka-cluster"}


@asynccontextmanager
async def hold_commit(committer, write):
    """Start the async function ``write``, and hold its commit until the block ends."""
    committer.hold()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(write)
        await committer.held()
        yield
        committer.release()


async def describe_as_user(peer):
    """Send DescribeAcls as ``User:a``, and return the error code."""
    response = await peer.send(DescribeAclsResponse, build_describe_request(), version=3, principal="User:a")
    return response.error_code


async def test_duplicate_of_an_uncommitted_acl_waits_for_that_commit():
    committer = HeldCommitter(holding=False)
    results = []

    async def create(peer):
        results.append(await create_for_errors(peer, build_acl()))

    async with running_controller(STANDARD_AUTHORIZER, committer=committer) as peer, trio.open_nursery() as nursery:
        committer.hold()
        nursery.start_soon(create, peer)
        await committer.held()
        nursery.start_soon(create, peer)
        await trio.testing.wait_all_tasks_blocked()
        assert results == []
        assert await describe_resource_names(peer) == []

        committer.release()
        await trio.testing.wait_all_tasks_blocked()

        assert results == [[OK], [OK]]
        assert len(list_acl_records(peer)) == 1


async def test_failed_commit_rolls_back_the_acls_and_keeps_the_error_of_an_invalid_name():
    committer = HeldCommitter(holding=False)
    errors = []

    async def create(peer):
        errors.extend(await create_for_errors(peer, build_acl(), build_acl(resource_name="")))

    async with running_controller(STANDARD_AUTHORIZER, committer=committer) as peer, trio.open_nursery() as nursery:
        committer.hold()
        nursery.start_soon(create, peer)
        await committer.held()

        committer.fail()
        await trio.testing.wait_all_tasks_blocked()

        assert errors == [ErrorCode.NOT_CONTROLLER, INVALID]
        assert not peer.controller.state.pending.acls


async def test_authorization_ignores_uncommitted_creations_and_deletions():
    grant = build_acl(**ON_CLUSTER, operation=AclOperation.DESCRIBE)
    committer = HeldCommitter(holding=False)
    async with running_controller(STANDARD_AUTHORIZER, committer=committer) as peer:
        async with hold_commit(committer, lambda: create_acls(peer, grant)):
            assert await describe_as_user(peer) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        assert await describe_as_user(peer) == OK

        async with hold_commit(committer, lambda: delete_acls(peer, build_delete_filter())):
            assert await describe_as_user(peer) == OK
        assert await describe_as_user(peer) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
