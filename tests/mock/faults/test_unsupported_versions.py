"""Simulating a broker that does not support an API version."""

import pytest

from kafkaproto import messages
from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import running
from tests.mock.faults.json_requests import run_two_brokers, send_request
from tests.mock.faults.raw_exchange import exchange


@pytest.fixture
async def cluster():
    """The nodes 3000 and 3001, with the topics a (3 partitions) and b (1). Requests go to node 3000."""
    async with run_two_brokers() as running_cluster:
        yield running_cluster


async def test_narrowed_versions_are_advertised_and_enforced(cluster):
    """Node 3000 runs with ``api-versions=Metadata=4-8+DescribeAcls=none``."""
    response = await send_request(cluster, "ApiVersions", version=0)
    ranges = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
    assert ranges[ApiKey.METADATA] == (4, 8)
    assert ApiKey.DESCRIBE_ACLS not in ranges
    # The connection closes without a response.
    assert await exchange(cluster, messages.MetadataRequest(), version=9) == b""
    assert await exchange(cluster, messages.DescribeAclsRequest(), version=3) == b""


async def test_injected_unsupported_version_error_is_encoded_in_version_0(cluster):
    cluster.fault("ApiVersions error=UNSUPPORTED_VERSION")
    response = await exchange(cluster, messages.ApiVersionsRequest(), version=3)
    # The length, the correlation id, the error, and one range: ApiVersions 0 to 5.
    assert response == bytes.fromhex("00000010 00000000 0023 00000001 0012 0000 0005")


@pytest.mark.parametrize(
    ("api_versions", "reason"),
    [
        pytest.param("Metdata=1", "unknown API.*Metadata", id="unknown API"),
        pytest.param("Metadata=20-30", "no version remains; this node supports 0-13", id="unsupported range"),
        pytest.param("Metadata", "expected API=MIN-MAX", id="no range"),
    ],
)
def test_invalid_api_versions_option_reports_reason(api_versions, reason):
    with pytest.raises(OptionError, match=reason), running(api_versions=api_versions):
        pytest.fail("the mock started")
