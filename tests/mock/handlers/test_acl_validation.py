"""Validation of the fields of ACL requests (S4 in docs/dev/requirements.md).

The expected errors are those of real 4.4.0 and 4.2.1 controllers. `build_acl` returns a valid ACL by default.
"""

import pytest

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import (
    CreateAclsRequest,
    DeleteAclsRequest,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.listener.connection import Closed, Connection
from tests.mock.handlers.acl_queries import build_describe_request, create_for_errors, list_acl_records
from tests.mock.handlers.acl_requests import (
    STANDARD_AUTHORIZER,
    CreationResult,
    build_acl,
    build_delete_filter,
    create_acls,
)
from tests.support.mocks.controller_harness import running_controller

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST

CREATED = CreationResult(OK, has_message=False)
INVALID_WITH_MESSAGE = CreationResult(INVALID, has_message=True)
CIDR_LEVEL = 32
"""The first metadata.version that allows a range of hosts in an ACL."""

UNDEFINED_CODE = 99
"""A number that none of the ACL enums defines, unlike their member UNKNOWN."""
TWO_PHASE_COMMIT = 15
"""The highest ACL operation of Kafka 4.4."""
ON_CLUSTER = {"resource_type": AclResourceType.CLUSTER, "resource_name": "kafka-cluster"}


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
    # A resource needs a name, and that of the cluster is fixed.
    {**ON_CLUSTER, "resource_name": "x"},
    {"resource_name": ""},
    # Each code must be defined.
    {"resource_type": UNDEFINED_CODE},
    {"resource_type": -1},
    {"resource_pattern_type": UNDEFINED_CODE},
    {"operation": UNDEFINED_CODE},
    {"operation": TWO_PHASE_COMMIT + 1},
    {"permission_type": UNDEFINED_CODE},
    # A principal has the form TYPE:NAME.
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


def closes_connection(peer, request):
    """Whether a listener closes the connection instead of passing this request to the controller."""
    controller = peer.controller
    connection = Connection(controller.schema_set, controller.gates["controller"], check_of=controller.check_of)
    connection.receive(controller.schema_set.encode_request(request, version=3))
    return isinstance(connection.next_request(), Closed)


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
    [
        pytest.param(
            CIDR_LEVEL - 1, [ErrorCode.UNSUPPORTED_VERSION, ErrorCode.UNSUPPORTED_VERSION, INVALID], id="unsupported"
        ),
        pytest.param(CIDR_LEVEL, [OK, INVALID, INVALID], id="supported"),
    ],
)
async def test_host_range_needs_a_metadata_version_that_supports_it(metadata_version, expected_errors):
    valid_range = build_acl(host="10.0.0.0/8")
    invalid_range = build_acl(host="10.0.0.0/99")
    empty_host = build_acl(host="")
    acls = [valid_range, invalid_range, empty_host]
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

        assert results == [CreationResult(ErrorCode.UNKNOWN_SERVER_ERROR, has_message=False)] * 3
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
