"""Tests that a mock broker's Describe responses reflect the options that it was started with."""

import pytest

from kafkaproto.common.constants import AclOperation, ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running, running_cluster
from tests.mock.embedded.broker_metadata import ANY_PORT
from tests.support.mocks.requests import create_assigned_topic, send

# The bit fields of all operations on a group.
GROUP_OPERATIONS_3_9 = 1 << AclOperation.READ | 1 << AclOperation.DELETE | 1 << AclOperation.DESCRIBE
GROUP_OPERATIONS_4_4 = GROUP_OPERATIONS_3_9 | 1 << AclOperation.DESCRIBE_CONFIGS | 1 << AclOperation.ALTER_CONFIGS


@pytest.fixture
def mock():
    """A cluster whose only broker, 1, has the single partition of the topic ``t``."""
    with running_cluster(nodes="1=4.4", broker_listen=ANY_PORT) as mock:
        create_assigned_topic(mock.bootstrap_server, replicas=[1])
        yield mock


@pytest.mark.parametrize(
    ("release", "code", "operations"),
    [
        ("3.9", ErrorCode.UNSUPPORTED_VERSION, GROUP_OPERATIONS_3_9),
        ("4.4", ErrorCode.GROUP_ID_NOT_FOUND, GROUP_OPERATIONS_4_4),
    ],
)
def test_group_descriptions_depend_on_the_release(release, code, operations):
    with running(release=release, broker_listen=ANY_PORT) as mock:
        response = send(mock.bootstrap_server, "ConsumerGroupDescribe", version=0, group_ids=["g"])
        assert response.groups[0].error_code == code
        response = send(
            mock.bootstrap_server, "DescribeGroups", version=5, groups=["g"], include_authorized_operations=True
        )
        assert response.groups[0].authorized_operations == operations


@pytest.mark.parametrize(
    ("options", "advertised"), [({}, None), ({"broker_advertise": "localhost:1"}, "PLAINTEXT://localhost:1")]
)
def test_broker_configs_report_the_actual_listeners_and_log_directory(options, advertised):
    with running(node_id=3000, broker_listen=ANY_PORT, **options) as mock:
        server = mock.bootstrap_server
        response = send(
            server,
            "DescribeConfigs",
            version=4,
            resources=[{"resource_type": ConfigResourceType.BROKER, "resource_name": "3000"}],
        )
        configs = {config.name: config.value for config in response.results[0].configs}
        assert configs["advertised.listeners"] == advertised
        assert configs["listeners"].endswith(f"PLAINTEXT://{server}")
        assert configs["log.dir"] == send(server, "DescribeLogDirs", version=4).results[0].log_dir
