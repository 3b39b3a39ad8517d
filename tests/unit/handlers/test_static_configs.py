"""The static configs that a node describes agree with its listeners, its registration and the other nodes."""

from kafkaproto.constants import ConfigResourceType, ConfigSource
from mockcontroller import running, running_cluster
from tests.unit.broker_role.requests import send

ANYWHERE = "127.0.0.1:0"


def describe_static(server, node_id):
    resource = {"resource_type": ConfigResourceType.BROKER, "resource_name": str(node_id)}
    response = send(server, "DescribeConfigs", 4, resources=[resource], include_synonyms=True)
    synonyms = [synonym for config in response.results[0].configs for synonym in config.synonyms]
    return {entry.name: entry.value for entry in synonyms if entry.source == ConfigSource.STATIC_BROKER_CONFIG}


def test_both_listeners_describe_the_real_addresses():
    with running_cluster(nodes="1=4.4,2=4.0", quorum="static", broker_listen=ANYWHERE) as mock:
        for node_id, node in mock.nodes.items():
            configs = describe_static(node.bootstrap, node_id)
            assert configs == describe_static(node.bootstrap_server, node_id)
            assert configs["process.roles"] == "broker,controller"
            assert configs["controller.listener.names"] == "CONTROLLER"
            assert configs["listeners"] == f"CONTROLLER://{node.bootstrap},PLAINTEXT://{node.bootstrap_server}"
            assert configs["controller.quorum.voters"] == f"1@{mock.node(1).bootstrap},2@{mock.node(2).bootstrap}"


def test_every_node_lists_an_absent_voter_at_its_registered_address():
    options = {"quorum": "static", "voters": "1,2,9", "register": "9=4.0@old.example:9093"}
    with running_cluster(nodes="1=4.4,2=4.4", **options) as mock:
        for node_id, node in mock.nodes.items():
            assert describe_static(node.bootstrap, node_id)["controller.quorum.voters"].endswith(",9@old.example:9093")


def test_a_leftover_list_has_the_address_of_a_node_that_is_no_voter():
    with running_cluster(nodes="1=4.4/static-voters=1+2,2=4.4", voters="1") as mock:
        configs = describe_static(mock.node(1).bootstrap, 1)
        assert configs["controller.quorum.voters"] == f"1@{mock.node(1).bootstrap},2@{mock.node(2).bootstrap}"


def test_all_controller_listeners_are_described():
    override = [f"listeners=FIRST://{ANYWHERE},SECOND://{ANYWHERE}", "controller.listener.names=FIRST,SECOND"]
    with running(override=override) as mock:
        configs = describe_static(mock.bootstrap, 3000)
        endpoints = mock.registrations[3000].end_points
        assert configs["controller.listener.names"] == "FIRST,SECOND"
        assert configs["listeners"] == ",".join(f"{point.name}://{point.host}:{point.port}" for point in endpoints)
