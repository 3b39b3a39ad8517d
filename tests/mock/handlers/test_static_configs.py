"""The static configs that a node describes agree with its listeners, its registration and the other nodes."""

from kafkaproto.common.constants import ConfigResourceType, ConfigSource
from mockcontroller import running, running_cluster
from tests.support.mocks.requests import send

ANY_PORT = "127.0.0.1:0"


def describe_static_configs(server, node_id):
    """Return the static broker configs that the listener at ``server`` describes, by name."""
    resource = {"resource_type": ConfigResourceType.BROKER, "resource_name": str(node_id)}
    response = send(server, "DescribeConfigs", version=4, resources=[resource], include_synonyms=True)
    static_configs = {}
    for config in response.results[0].configs:
        for synonym in config.synonyms:
            if synonym.source == ConfigSource.STATIC_BROKER_CONFIG:
                static_configs[synonym.name] = synonym.value
    return static_configs


def test_both_listeners_describe_the_real_addresses():
    with running_cluster(nodes="1=4.4,2=4.0", quorum="static", broker_listen=ANY_PORT) as mock:
        for node_id, node in mock.nodes.items():
            configs = describe_static_configs(node.bootstrap, node_id)
            assert configs == describe_static_configs(node.bootstrap_server, node_id)
            assert configs["process.roles"] == "broker,controller"
            assert configs["controller.listener.names"] == "CONTROLLER"
            assert configs["listeners"] == f"CONTROLLER://{node.bootstrap},PLAINTEXT://{node.bootstrap_server}"
            assert configs["controller.quorum.voters"] == f"1@{mock.node(1).bootstrap},2@{mock.node(2).bootstrap}"


def test_every_node_lists_an_absent_voter_at_its_registered_address():
    options = {"quorum": "static", "voters": "1,2,9", "register": "9=4.0@old.example:9093"}
    with running_cluster(nodes="1=4.4,2=4.4", **options) as mock:
        for node_id, node in mock.nodes.items():
            configs = describe_static_configs(node.bootstrap, node_id)
            assert configs["controller.quorum.voters"].endswith(",9@old.example:9093")


def test_leftover_voter_list_has_the_address_of_a_node_that_is_not_a_voter():
    with running_cluster(nodes="1=4.4/static-voters=1+2,2=4.4", voters="1") as mock:
        configs = describe_static_configs(mock.node(1).bootstrap, node_id=1)
        assert configs["controller.quorum.voters"] == f"1@{mock.node(1).bootstrap},2@{mock.node(2).bootstrap}"


def test_all_controller_listeners_are_described():
    override = [f"listeners=FIRST://{ANY_PORT},SECOND://{ANY_PORT}", "controller.listener.names=FIRST,SECOND"]
    with running(override=override) as mock:
        configs = describe_static_configs(mock.bootstrap, node_id=3000)
        endpoints = mock.registrations[3000].end_points
        assert configs["controller.listener.names"] == "FIRST,SECOND"
        assert configs["listeners"] == ",".join(f"{point.name}://{point.host}:{point.port}" for point in endpoints)
