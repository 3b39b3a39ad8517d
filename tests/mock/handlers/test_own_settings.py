"""The settings that a mock node reports as its own, as if it had read them from server.properties."""

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from mockcontroller.decisions.configs.static_configs import list_static_configs
from tests.mock.handlers.combined_node import NODE_ID, OTHER_NODE_ID

SINGLE_NODE = f"{NODE_ID}=4.4"


def list_settings(cluster):
    return list_static_configs(cluster.cluster.state)


async def test_controller_reports_its_role_listener_and_quorum(make_mock_cluster):
    cluster = await make_mock_cluster(nodes=SINGLE_NODE)

    settings = list_settings(cluster)

    assert settings["process.roles"] == "controller"
    assert settings["listeners"] == f"CONTROLLER://{cluster.bootstrap}"
    assert settings["controller.quorum.bootstrap.servers"] == cluster.bootstrap
    assert "advertised.listeners" not in settings


async def test_advertised_address_is_reported_apart_from_the_bound_one(make_mock_cluster):
    cluster = await make_mock_cluster(nodes=SINGLE_NODE, advertise="mock.example:0", broker_listen="127.0.0.1:0")

    settings = list_settings(cluster)

    port = cluster.active.port
    assert "mock.example" not in settings["listeners"]
    assert (
        settings["advertised.listeners"] == f"CONTROLLER://mock.example:{port},PLAINTEXT://{cluster.bootstrap_server}"
    )


async def test_authorizer_options_are_reported(make_mock_cluster):
    cluster = await make_mock_cluster(
        nodes=SINGLE_NODE, authorizer="standard", super_users="User:admin", allow_everyone_if_no_acl_found=True
    )

    settings = list_settings(cluster)

    assert settings["super.users"] == "User:admin"
    assert settings["allow.everyone.if.no.acl.found"] == "true"


async def test_node_does_not_describe_another_broker(node_with_peer):
    resource = {"resource_type": ConfigResourceType.BROKER, "resource_name": str(OTHER_NODE_ID)}

    response = await node_with_peer.send("DescribeConfigs", version=4, resources=[resource])

    assert errors_of(response) == [ErrorCode.INVALID_REQUEST]
