"""CreateAcls, DeleteAcls and DescribeAcls (S4 in docs/dev/requirements.md).

The expected errors are those of real 4.4.0 and 4.2.1 controllers.
By default, `build_acl` allows ``User:a`` to read the literal topic ``t`` from the host ``*``, and a filter matches
every ACL. `delete_acls` returns each filter's error code and the resource names of the ACLs that it deleted.
"""

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    CreateAclsRequest,
    CreateAclsResponse,
    DeleteAclsRequest,
    DeleteAclsResponse,
    RemoveAccessControlEntryRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.acl_queries import create_for_errors, describe_acls, describe_resource_names, list_acl_records
from tests.mock.handlers.acl_requests import (
    STANDARD_AUTHORIZER,
    CreationResult,
    build_acl,
    build_delete_filter,
    create_acls,
    delete_acls,
)
from tests.support.mocks.controller_harness import running_controller

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST

CREATED = CreationResult(OK, has_message=False)
OTHER_VOTER_ID = 3001

UNDEFINED_CODE = 99
"""A number that none of the ACL enums defines, unlike their member UNKNOWN."""
ON_CLUSTER = {"resource_type": AclResourceType.CLUSTER, "resource_name": "kafka-cluster"}

SAMPLE_ACLS = [
    build_acl(resource_pattern_type=PatternType.PREFIXED),
    build_acl(operation=AclOperation.ALL, permission_type=AclPermission.DENY, host="10.0.0.1"),
    build_acl(**ON_CLUSTER, operation=AclOperation.ALTER),
]


async def check_security_disabled(peer):
    disabled = ErrorCode.SECURITY_DISABLED
    assert await create_acls(peer, build_acl(), build_acl()) == [CreationResult(disabled, has_message=True)] * 2
    assert await delete_acls(peer, build_delete_filter(), build_delete_filter()) == [(disabled, [])] * 2
    assert (await describe_acls(peer)).error_code == disabled


@pytest.mark.parametrize("version", [1, 2, 3])
async def test_each_created_acl_gets_a_record_with_its_own_id(version):
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        assert await create_acls(peer, *SAMPLE_ACLS, version=version) == [CREATED] * 3

        records = list_acl_records(peer)

    assert len({record.id for record in records}) == 3
    codes = [(acl.resource_type, acl.pattern_type, acl.operation, acl.permission_type) for acl in records]
    assert codes == [
        (AclResourceType.TOPIC, PatternType.PREFIXED, AclOperation.READ, AclPermission.ALLOW),
        (AclResourceType.TOPIC, PatternType.LITERAL, AclOperation.ALL, AclPermission.DENY),
        (AclResourceType.CLUSTER, PatternType.LITERAL, AclOperation.ALTER, AclPermission.ALLOW),
    ]


@pytest.mark.parametrize("version", [1, 2, 3])
async def test_acls_are_described_by_sorted_pattern(version):
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, *SAMPLE_ACLS)

        response = await describe_acls(peer, version)

    described = []
    for resource in response.resources:
        hosts = [acl.host for acl in resource.acls]
        described.append((resource.resource_type, resource.resource_name, resource.pattern_type, hosts))
    assert response.error_message == ""
    assert described == [
        (AclResourceType.TOPIC, "t", PatternType.LITERAL, ["10.0.0.1"]),
        (AclResourceType.TOPIC, "t", PatternType.PREFIXED, ["*"]),
        (AclResourceType.CLUSTER, "kafka-cluster", PatternType.LITERAL, ["*"]),
    ]


@pytest.mark.parametrize("version", [1, 2, 3])
async def test_acl_that_two_filters_match_is_reported_twice_and_removed_once(version):
    filters = [build_delete_filter(resource_type_filter=AclResourceType.CLUSTER), build_delete_filter()]
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, *SAMPLE_ACLS)

        results = await delete_acls(peer, *filters, version=version)

        assert results == [(OK, ["kafka-cluster"]), (OK, ["kafka-cluster", "t", "t"])]
        removed_ids = [record.id for record in peer.records if isinstance(record, RemoveAccessControlEntryRecord)]
        assert sorted(removed_ids) == sorted(record.id for record in list_acl_records(peer))
        assert (await describe_acls(peer)).resources == []


async def test_success_message_is_empty_for_create_and_null_for_delete():
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        created = await peer.send(CreateAclsResponse, CreateAclsRequest(creations=[build_acl()]), version=3)
        deleted = await peer.send(DeleteAclsResponse, DeleteAclsRequest(filters=[build_delete_filter()]), version=3)

    assert created.results[0].error_message == ""
    assert deleted.filter_results[0].error_message is None
    assert deleted.filter_results[0].matching_acls[0].error_message is None


async def test_equal_acls_are_written_once():
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        record_count = len(peer.records)

        assert await create_for_errors(peer, build_acl(), build_acl()) == [OK, OK]
        assert await create_for_errors(peer, build_acl()) == [OK]

        assert len(peer.records) == record_count + 1


@pytest.mark.parametrize(
    ("filter_fields", "expected_names"),
    [
        # A name must be equal, except that MATCH also finds wildcards and prefixes.
        ({"resource_name_filter": "orders"}, ["orders"]),
        ({"resource_name_filter": "orders", "pattern_type_filter": PatternType.MATCH}, ["*", "ord", "orders"]),
        ({"resource_name_filter": "orders", "pattern_type_filter": PatternType.PREFIXED}, []),
        ({"pattern_type_filter": PatternType.PREFIXED}, ["ord"]),
        # A field that is set must be equal. An empty string is not a wildcard.
        ({"resource_name_filter": ""}, []),
        ({"principal_filter": "User:b"}, []),
        (
            {"host_filter": "*", "operation": AclOperation.READ, "permission_type": AclPermission.ALLOW},
            ["*", "ord", "orders", "other"],
        ),
        # An undefined code matches nothing.
        ({"resource_type_filter": UNDEFINED_CODE}, []),
        ({"pattern_type_filter": UNDEFINED_CODE}, []),
        ({"operation": UNDEFINED_CODE}, []),
        ({"permission_type": UNDEFINED_CODE}, []),
    ],
)
async def test_describe_returns_the_acls_that_match_the_filter(filter_fields, expected_names):
    acls = [build_acl(resource_name=name) for name in ("orders", "*", "other")]
    acls.append(build_acl(resource_name="ord", resource_pattern_type=PatternType.PREFIXED))
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        assert await create_for_errors(peer, *acls) == [OK] * 4

        assert await describe_resource_names(peer, **filter_fields) == expected_names


async def test_deletion_that_matches_nothing_writes_nothing():
    filters = [build_delete_filter(resource_name_filter="missing"), build_delete_filter(operation=UNDEFINED_CODE)]
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        records_before = peer.records

        assert await delete_acls(peer, *filters) == [(OK, []), (INVALID, [])]
        assert await delete_acls(peer) == []

        assert peer.records == records_before


async def test_invalid_filter_does_not_affect_the_others_in_its_request():
    valid_filter = build_delete_filter(resource_name_filter="deleted")
    invalid_filter = build_delete_filter(pattern_type_filter=UNDEFINED_CODE)
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl(resource_name="deleted"), build_acl(resource_name="kept"))

        results = await delete_acls(peer, valid_filter, invalid_filter, valid_filter)

        assert results == [(OK, ["deleted"]), (INVALID, []), (OK, ["deleted"])]
        assert await describe_resource_names(peer) == ["kept"]


@pytest.mark.parametrize(
    ("acls", "expected_errors"),
    [
        ([build_acl(), build_acl()], [ErrorCode.NOT_CONTROLLER] * 2),
        ([build_acl(), build_acl(resource_name="")], [ErrorCode.NOT_CONTROLLER, INVALID]),
        ([build_acl(), build_acl(resource_type=AclResourceType.ANY)], [ErrorCode.UNKNOWN_SERVER_ERROR] * 2),
        ([], []),
    ],
    ids=["valid ACLs", "empty name", "code that only filters allow", "no ACLs"],
)
async def test_follower_checks_names_and_codes_before_it_rejects_a_creation(acls, expected_errors):
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        peer.controller.resign(OTHER_VOTER_ID)

        assert await create_for_errors(peer, *acls) == expected_errors


async def test_follower_rejects_every_deletion_and_still_describes():
    filters = [build_delete_filter(), build_delete_filter(resource_type_filter=UNDEFINED_CODE)]
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        peer.controller.resign(OTHER_VOTER_ID)

        assert await delete_acls(peer, *filters) == [(ErrorCode.NOT_CONTROLLER, [])] * 2
        assert await describe_resource_names(peer) == ["t"]


async def test_leader_without_an_authorizer_rejects_every_acl_request():
    async with running_controller() as peer:
        await check_security_disabled(peer)


async def test_follower_without_an_authorizer_rejects_every_acl_request():
    async with running_controller() as peer:
        peer.controller.resign(OTHER_VOTER_ID)
        await check_security_disabled(peer)
