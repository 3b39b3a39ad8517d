"""S4: CreateAcls, DeleteAcls and DescribeAcls. The expected errors are those of real 4.4.0 and 4.2.1 controllers."""

import uuid
from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    AccessControlEntryRecord,
    CreateAclsRequest,
    CreateAclsResponse,
    DeleteAclsRequest,
    DeleteAclsResponse,
    DescribeAclsRequest,
    DescribeAclsResponse,
    RemoveAccessControlEntryRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.listener.connection import Closed, Connection
from mockcontroller.metadata.acls import Acls
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import running_controller
from tests.unit.handlers.acl_requests import (
    ANY_CODES,
    STANDARD_AUTHORIZER,
    build_acl,
    build_delete_filter,
    create_acls,
    delete_acls,
)

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST

# Results of `create_acls`: an error code, and whether there is a message.
CREATED = (OK, False)
INVALID_WITH_MESSAGE = (INVALID, True)

MAX_RECORDS_PER_REQUEST = 10_000
UNDEFINED_CODE = 99
TWO_PHASE_COMMIT = 15
ON_CLUSTER = {"resource_type": AclResourceType.CLUSTER, "resource_name": "kafka-cluster"}

SAMPLE_ACLS = [
    build_acl(resource_pattern_type=PatternType.PREFIXED),
    build_acl(operation=AclOperation.ALL, permission_type=AclPermission.DENY, host="10.0.0.1"),
    build_acl(**ON_CLUSTER, operation=AclOperation.ALTER),
]


async def create_for_errors(peer, *acls):
    """Create ACLs, and return only their error codes."""
    return [error_code for error_code, _ in await create_acls(peer, *acls)]


def build_describe_request(**filter_fields):
    any_name = {"resource_name_filter": None, "principal_filter": None, "host_filter": None}
    return DescribeAclsRequest(**(any_name | ANY_CODES | filter_fields))


async def describe_acls(peer, version=3, **filter_fields):
    return await peer.send(DescribeAclsResponse, build_describe_request(**filter_fields), version)


async def describe_resource_names(peer, **filter_fields):
    """Return the resource name of each ACL that matches the filter."""
    response = await describe_acls(peer, **filter_fields)
    assert response.error_code == OK
    names = []
    for resource in response.resources:
        names += [resource.resource_name] * len(resource.acls)
    return names


def list_acl_records(peer):
    return [record for record in peer.records if isinstance(record, AccessControlEntryRecord)]


def closes_connection(peer, request):
    """Whether a listener closes the connection instead of passing this request to the controller."""
    controller = peer.controller
    connection = Connection(controller.schema_set, controller.gates["controller"], check_of=controller.check_of)
    connection.receive(controller.schema_set.encode_request(request, 3))
    return isinstance(connection.next_request(), Closed)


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


VALID_FIELDS = [
    {**ON_CLUSTER, "resource_pattern_type": PatternType.PREFIXED},
    {"operation": AclOperation.CREATE_TOKENS},
    {"principal": ":"},
    {"principal": "Group:x"},
    {"host": "10.0.0.0/8"},
    {"host": "fe80::/10"},
    {"host": "nowhere.example"},
]
INVALID_FIELDS = [
    {**ON_CLUSTER, "resource_name": "x"},
    {"resource_name": ""},
    {"resource_type": UNDEFINED_CODE},
    {"resource_type": -1},
    {"resource_pattern_type": UNDEFINED_CODE},
    {"operation": UNDEFINED_CODE},
    {"operation": TWO_PHASE_COMMIT + 1},
    {"permission_type": UNDEFINED_CODE},
    {"principal": "alice"},
    {"principal": ""},
]


def build_between_valid_acls(fields):
    return [build_acl(resource_name="first"), build_acl(**fields), build_acl(resource_name="last")]


async def check_accepted(fields, *, release):
    async with running_controller(STANDARD_AUTHORIZER, release=release, behaviour="vanilla") as peer:
        assert await create_acls(peer, *build_between_valid_acls(fields)) == [CREATED] * 3
        assert len(list_acl_records(peer)) == 3


async def check_rejected_alone(fields, *, release):
    async with running_controller(STANDARD_AUTHORIZER, release=release, behaviour="vanilla") as peer:
        assert await create_acls(peer, *build_between_valid_acls(fields)) == [CREATED, INVALID_WITH_MESSAGE, CREATED]
        assert len(list_acl_records(peer)) == 2


@pytest.mark.parametrize("release", ["4.0", "4.4"])
@pytest.mark.parametrize("fields", VALID_FIELDS, ids=str)
async def test_unusual_acl_is_accepted(fields, release):
    await check_accepted(fields, release=release)


@pytest.mark.parametrize("release", ["4.0", "4.4"])
@pytest.mark.parametrize("fields", INVALID_FIELDS, ids=str)
async def test_invalid_acl_does_not_affect_the_others_in_its_request(fields, release):
    await check_rejected_alone(fields, release=release)


@pytest.mark.parametrize("host", ["", "10.0.0.0/40", "a/b"])
async def test_host_is_validated_by_4_4_but_not_by_4_0(host):
    await check_rejected_alone({"host": host}, release="4.4")
    await check_accepted({"host": host}, release="4.0")


async def test_two_phase_commit_is_known_to_4_4_but_not_to_4_0():
    await check_accepted({"operation": TWO_PHASE_COMMIT}, release="4.4")
    await check_rejected_alone({"operation": TWO_PHASE_COMMIT}, release="4.0")


@pytest.mark.parametrize(
    ("metadata_version", "expected_errors"),
    [(31, [ErrorCode.UNSUPPORTED_VERSION, ErrorCode.UNSUPPORTED_VERSION, INVALID]), (32, [OK, INVALID, INVALID])],
)
async def test_host_range_needs_metadata_version_32(metadata_version, expected_errors):
    acls = [build_acl(host="10.0.0.0/8"), build_acl(host="10.0.0.0/99"), build_acl(host="")]
    async with running_controller(STANDARD_AUTHORIZER, metadata_version=metadata_version) as peer:
        assert await create_for_errors(peer, *acls) == expected_errors
        assert len(list_acl_records(peer)) == expected_errors.count(OK)


@pytest.mark.parametrize(
    "fields",
    [
        {"resource_type": AclResourceType.ANY},
        {"resource_pattern_type": PatternType.ANY},
        {"resource_pattern_type": PatternType.MATCH},
        {"operation": AclOperation.ANY},
        {"permission_type": AclPermission.ANY},
    ],
)
async def test_filter_code_in_a_creation_fails_the_whole_request_without_a_message(fields):
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        records_before = peer.records

        results = await create_acls(peer, build_acl(), build_acl(**fields), build_acl(resource_name=""))

        assert results == [(ErrorCode.UNKNOWN_SERVER_ERROR, False)] * 3
        assert peer.records == records_before


@pytest.mark.parametrize(
    ("acl_field", "filter_field", "unknown"),
    [
        ("resource_type", "resource_type_filter", AclResourceType.UNKNOWN),
        ("resource_pattern_type", "pattern_type_filter", PatternType.UNKNOWN),
        ("operation", "operation", AclOperation.UNKNOWN),
        ("permission_type", "permission_type", AclPermission.UNKNOWN),
    ],
)
async def test_code_unknown_closes_the_connection(acl_field, filter_field, unknown):
    acls = [build_acl(), build_acl(**{acl_field: unknown})]
    filters = [build_delete_filter(), build_delete_filter(**{filter_field: unknown})]
    async with running_controller() as peer:
        assert closes_connection(peer, CreateAclsRequest(creations=acls))
        assert closes_connection(peer, DeleteAclsRequest(filters=filters))
        assert closes_connection(peer, build_describe_request(**{filter_field: unknown}))


async def test_valid_and_undefined_codes_leave_the_connection_open():
    undefined_filter = build_delete_filter(resource_type_filter=UNDEFINED_CODE)
    async with running_controller() as peer:
        assert not closes_connection(peer, CreateAclsRequest(creations=[build_acl()]))
        assert not closes_connection(peer, DeleteAclsRequest(filters=[undefined_filter]))
        assert not closes_connection(peer, build_describe_request())


@pytest.mark.parametrize(
    ("filter_fields", "expected_names"),
    [
        ({"resource_name_filter": "orders"}, ["orders"]),
        ({"resource_name_filter": "orders", "pattern_type_filter": PatternType.MATCH}, ["*", "ord", "orders"]),
        ({"resource_name_filter": "orders", "pattern_type_filter": PatternType.PREFIXED}, []),
        ({"pattern_type_filter": PatternType.PREFIXED}, ["ord"]),
        ({"resource_name_filter": ""}, []),
        ({"principal_filter": "User:b"}, []),
        (
            {"host_filter": "*", "operation": AclOperation.READ, "permission_type": AclPermission.ALLOW},
            ["*", "ord", "orders", "other"],
        ),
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


async def test_one_request_creates_or_deletes_at_most_10000_acls():
    too_many = [build_acl(resource_name=f"n{number}") for number in range(MAX_RECORDS_PER_REQUEST + 1)]
    match_all = build_delete_filter()
    match_first = build_delete_filter(resource_name_filter="n0")
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        # One creation too many fails them all, and an invalid ACL keeps its own error.
        records_before = peer.records
        errors = await create_for_errors(peer, *too_many, build_acl(resource_name=""))
        assert errors == [ErrorCode.POLICY_VIOLATION] * len(too_many) + [INVALID]
        assert peer.records == records_before

        assert set(await create_for_errors(peer, *too_many[1:])) == {OK}
        assert await create_for_errors(peer, too_many[0]) == [OK]

        # One deletion too many fails every filter.
        records_before = peer.records
        assert await delete_acls(peer, match_all, match_first) == [(INVALID, [])] * 2
        assert peer.records == records_before

        assert await delete_acls(peer, match_first) == [(OK, ["n0"])]
        ((_, deleted_names),) = await delete_acls(peer, match_all)
        assert len(deleted_names) == MAX_RECORDS_PER_REQUEST


@pytest.mark.parametrize(
    ("acls", "expected_errors"),
    [
        ([build_acl(), build_acl()], [ErrorCode.NOT_CONTROLLER] * 2),
        ([build_acl(), build_acl(resource_name="")], [ErrorCode.NOT_CONTROLLER, INVALID]),
        ([build_acl(), build_acl(resource_type=AclResourceType.ANY)], [ErrorCode.UNKNOWN_SERVER_ERROR] * 2),
        ([], []),
    ],
)
async def test_follower_checks_names_and_codes_before_it_rejects_a_creation(acls, expected_errors):
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        peer.controller.resign(3001)

        assert await create_for_errors(peer, *acls) == expected_errors


async def test_follower_rejects_every_deletion_and_still_describes():
    filters = [build_delete_filter(), build_delete_filter(resource_type_filter=UNDEFINED_CODE)]
    async with running_controller(STANDARD_AUTHORIZER) as peer:
        await create_acls(peer, build_acl())
        peer.controller.resign(3001)

        assert await delete_acls(peer, *filters) == [(ErrorCode.NOT_CONTROLLER, [])] * 2
        assert await describe_resource_names(peer) == ["t"]


async def test_failed_commit_rolls_back_the_acls_and_keeps_the_error_of_an_invalid_name():
    """Requirement U1."""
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


@pytest.mark.parametrize("is_active", [True, False])
async def test_every_acl_request_fails_without_an_authorizer(is_active):
    disabled = ErrorCode.SECURITY_DISABLED
    async with running_controller() as peer:
        if not is_active:
            peer.controller.resign(3001)

        assert await create_acls(peer, build_acl(), build_acl()) == [(disabled, True)] * 2
        assert await delete_acls(peer, build_delete_filter(), build_delete_filter()) == [(disabled, [])] * 2
        assert (await describe_acls(peer)).error_code == disabled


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
