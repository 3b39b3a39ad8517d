"""The limit on the number of ACLs that one request creates or deletes.

The expected errors are those of real 4.4.0 and 4.2.1 controllers.
`delete_acls` returns each filter's error code and the resource names of the ACLs that it deleted.
"""

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.acl_queries import create_for_errors
from tests.mock.handlers.acl_requests import STANDARD_AUTHORIZER, build_acl, build_delete_filter, delete_acls
from tests.support.mocks.controller_harness import running_controller

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST


MAX_RECORDS_PER_REQUEST = 10_000


def build_distinct_acls(count):
    return [build_acl(resource_name=f"n{number}") for number in range(count)]


async def test_one_creation_too_many_fails_all_but_an_invalid_acl_keeps_its_own_error():
    too_many = build_distinct_acls(MAX_RECORDS_PER_REQUEST + 1)
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        records_before = peer.records

        errors = await create_for_errors(peer, *too_many, build_acl(resource_name=""))

        assert errors == [ErrorCode.POLICY_VIOLATION] * len(too_many) + [INVALID]
        assert peer.records == records_before


async def test_deletion_fails_every_filter_until_its_matches_are_within_the_limit():
    extra_acl, *acls_at_limit = build_distinct_acls(MAX_RECORDS_PER_REQUEST + 1)
    match_all = build_delete_filter()
    match_extra = build_delete_filter(resource_name_filter=extra_acl.resource_name)
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        assert set(await create_for_errors(peer, *acls_at_limit)) == {OK}
        assert await create_for_errors(peer, extra_acl) == [OK]
        records_before = peer.records

        assert await delete_acls(peer, match_all, match_extra) == [(INVALID, [])] * 2
        assert peer.records == records_before

        assert await delete_acls(peer, match_extra) == [(OK, [extra_acl.resource_name])]
        (result,) = await delete_acls(peer, match_all)
        assert len(result.resource_names) == MAX_RECORDS_PER_REQUEST
