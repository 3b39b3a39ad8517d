"""The APIs and features that a controller advertises in ApiVersions. The default release is 4.4.

The expected responses are those of real controllers: docs/dev/kafka-behaviour.md, §3 and §4.
"""

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    KRaftVersionRecord,
    VotersRecord,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES, is_since, release_facts
from tests.support.mocks.controller_harness import dispatch_request, running_controller

# As real controllers advertise them. Metadata (3) is not among them.
API_KEYS_OF_EVERY_RELEASE = [
    1, 17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49, 50, 51, 52, 53, 54, 55, 56, 57,
    58, 59, 60, 62, 63, 64, 67, 70, 73, 80, 81, 82,
]  # fmt: skip
ADDITIONAL_API_KEYS = {release: [ApiKey.UNREGISTER_CONTROLLER] for release in RELEASES if is_since(release, "4.4")}

LEADER_ID = 3000
"""The default id of the controller under test."""
OTHER_VOTER_ID = 3001


@pytest.mark.parametrize("release", RELEASES)
async def test_api_versions_lists_the_keys_of_the_release(release):
    """A controller advertises the same keys in every release, except that 4.4 adds UnregisterController."""
    expected_keys = API_KEYS_OF_EVERY_RELEASE + ADDITIONAL_API_KEYS.get(release, [])
    async with running_controller(release=release, behaviour="vanilla") as peer:
        response = await peer.api_versions()

    assert [api.api_key for api in response.api_keys] == expected_keys


@pytest.mark.parametrize("version", [0, 1, 2])
async def test_api_versions_has_no_features_below_version_3(version):
    async with running_controller() as peer:
        response = await peer.api_versions(version)

    assert response.supported_features == []
    assert response.finalized_features == []
    assert response.finalized_features_epoch == -1


async def test_api_versions_3_omits_features_whose_range_starts_at_0():
    async with running_controller() as peer:
        response = await peer.api_versions(version=3)

    assert [feature.name for feature in response.supported_features] == ["metadata.version"]


async def test_api_versions_4_has_every_supported_range():
    async with running_controller() as peer:
        response = await peer.api_versions(version=4)

    ranges = {feature.name: (feature.min_version, feature.max_version) for feature in response.supported_features}
    assert ranges == release_facts("4.4").feature_ranges()


@pytest.mark.parametrize("version", [99, 6, -1])
async def test_unsupported_api_versions_request_gets_a_version_0_response_with_its_own_range(version):
    """Kafka 4.4 supports versions 0 to 5."""
    async with running_controller() as peer:
        context = peer.context(ApiVersionsRequest(), version=0, unsupported_version=True)
        context.request.header.request_api_version = version

        reply = await dispatch_request(peer.controller, context)

    own_range = ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)
    assert reply.version == 0
    assert reply.outcome == "UNSUPPORTED_VERSION"
    assert reply.body == ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION, api_keys=[own_range])


@pytest.mark.parametrize("version", [3, 4, 5])
@pytest.mark.parametrize(
    ("software_name", "software_version"), [("", "1"), ("a", ""), ("-a", "1"), ("a b", "1"), ("a", "1."), ("ä", "1")]
)
async def test_invalid_client_software_gets_an_error_and_no_apis(version, software_name, software_version):
    """Both must consist of ASCII letters, digits, dots and hyphens, and begin and end with a letter or digit."""
    request = ApiVersionsRequest(client_software_name=software_name, client_software_version=software_version)
    async with running_controller() as peer:
        response = await peer.send(ApiVersionsResponse, request, version)

    assert response == ApiVersionsResponse(error_code=ErrorCode.INVALID_REQUEST)


@pytest.mark.parametrize(
    ("cluster_id", "node_id", "expected_error"),
    [
        pytest.param(None, -1, ErrorCode.NONE, id="neither"),
        pytest.param("c", 5, ErrorCode.NONE, id="both"),
        pytest.param("c", 0, ErrorCode.NONE, id="node 0 is an id"),
        pytest.param("c", -1, ErrorCode.INVALID_REQUEST, id="only the cluster"),
        pytest.param(None, 5, ErrorCode.INVALID_REQUEST, id="only the node"),
    ],
)
async def test_api_versions_5_needs_both_ids_or_neither_and_does_not_compare_them(cluster_id, node_id, expected_error):
    request = ApiVersionsRequest(
        client_software_name="a", client_software_version="1", cluster_id=cluster_id, node_id=node_id
    )
    async with running_controller() as peer:
        response = await peer.send(ApiVersionsResponse, request, version=5)

    assert response.error_code == expected_error


async def test_raising_kraft_version_finalizes_it_without_moving_the_features_epoch():
    """As recorded on a static quorum that was converted to a dynamic one."""
    conversion = PendingBatch.control_batch(
        KRaftVersionRecord(kraft_version=1), VotersRecord(voters=[Voter(voter_id=LEADER_ID)])
    )
    async with running_controller(quorum="static", voters=[LEADER_ID, OTHER_VOTER_ID]) as peer:
        await peer.controller.append(conversion)

        response = await peer.api_versions()

    # This is the offset at which the cluster's first features were written.
    assert response.finalized_features_epoch == 9
    assert "kraft.version" in {feature.name for feature in response.finalized_features}
