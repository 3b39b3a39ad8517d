"""An address that a production server.properties advertises never reaches a client of the mock."""

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import MetadataRequest
from mockcontroller import running
from mockcontroller.node.plan import Plan
from mockcontroller.options.listeners import listeners_of
from tests.support.mocks.blocking_client import Client

ANY_PORT = "127.0.0.1:0"


def write_config(tmp_path, advertised, bound=ANY_PORT):
    path = tmp_path / "server.properties"
    path.write_text(
        f"listeners=CONTROLLER://{ANY_PORT},PLAINTEXT://{bound}\n"
        "controller.listener.names=CONTROLLER\n"
        f"advertised.listeners=PLAINTEXT://{advertised},CONTROLLER://controller.example:9093\n"
    )
    return path


def list_topic_names(mock):
    with Client(int(mock.bootstrap_server.rpartition(":")[2])) as client:
        return [topic.name for topic in client.send(MetadataRequest(topics=None), version=12).topics]


def test_client_of_the_mock_does_not_change_the_cluster_that_the_file_advertises(tmp_path, caplog):
    with running(broker_listen=ANY_PORT, topic=["orders"]) as production:
        config = write_config(tmp_path, production.bootstrap_server)
        with running(config=config, topic=["orders"]) as mock:
            with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
                admin.delete_topics(["orders"])
            with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
                assert [str(node.address) for node in admin.describe_cluster().nodes] == [mock.bootstrap]
            assert (list_topic_names(production), list_topic_names(mock)) == (["orders"], [])
    assert "ignoring advertised.listeners of --config" in caplog.text


@pytest.mark.parametrize(
    ("bound", "advertised", "expected"),
    [
        (":9092", "kafka.example:9092", "127.0.0.1:9092"),
        ("[::]:9092", "10.0.0.7:9092", "[::1]:9092"),
        (":9092", "localhost:19092", "127.0.0.1:9092"),
        ("127.0.0.2:9092", "localhost:9092", "127.0.0.2:9092"),
        (":9092", "localhost:9092", "localhost:9092"),
    ],
)
def test_address_of_the_file_is_kept_only_if_it_is_the_listeners_own(tmp_path, bound, advertised, expected):
    _, broker = listeners_of({"config": write_config(tmp_path, advertised, bound)})
    assert str(broker.advertised) == expected


@pytest.mark.parametrize(
    "options", [{"override": ["advertised.listeners=PLAINTEXT://test:5"]}, {"broker_advertise": "test:5"}]
)
def test_explicit_address_is_advertised_without_a_warning(tmp_path, caplog, options):
    _, broker = listeners_of({"config": write_config(tmp_path, "kafka.example:9092"), **options})
    assert (str(broker.advertised), caplog.text) == ("test:5", "")


@pytest.mark.parametrize("is_proxied", [False, True])
def test_real_brokers_and_their_proxies_get_no_address_of_the_file(tmp_path, is_proxied):
    plan = Plan.of(
        {"config": write_config(tmp_path, "kafka.example:9092"), "real_brokers": 1, "proxy_brokers": is_proxied}
    )
    (node_id,) = plan.real_brokers.node_ids
    addresses = [listener.advertised for listener in (*plan.listeners, *plan.real_brokers.proxies)]
    assert ".example" not in str([*addresses, *plan.real_brokers.build_properties(node_id, {}).values()])
