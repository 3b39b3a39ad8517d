"""Tests that the mock takes its listeners and their security from a server.properties.

data/bitnami.properties has the SASL_PLAINTEXT listeners CLIENT, INTERNAL and CONTROLLER, the standard authorizer, and
the super user admin. The secured samples accept bob with the password "builder", which bob-client.properties sends. A
"prefix" is the ``NAME://`` of an address in ``listen`` or ``broker_listen``.
"""

import pytest

from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller import running
from mockcontroller.node.plan import Plan
from tests.support.user_files.samples import ANY_PORT, DATA

CONTROLLER_LISTENER = f"CONTROLLER://{ANY_PORT}"
ALL_LISTENERS = f"{CONTROLLER_LISTENER},CLIENT://127.0.0.1:1,INTERNAL://{ANY_PORT}"


def list_listener_protocols(**options):
    return [(listener.name, listener.protocol) for listener in Plan.of(options).listeners]


@pytest.mark.parametrize(
    ("name", "listeners"),
    [
        pytest.param("bitnami", ALL_LISTENERS, id="all listeners use SASL"),
        pytest.param("broker-listen", ALL_LISTENERS, id="protocol map also has PLAINTEXT"),
        pytest.param("env-password-server", CONTROLLER_LISTENER, id="only a SASL controller listener"),
    ],
)
def test_broker_listener_of_a_secured_config_requires_authentication(name, listeners, monkeypatch):
    monkeypatch.setenv("PW", "builder")
    config = DATA / f"{name}.properties"
    with running(config=config, override=f"listeners={listeners}", broker_listen=ANY_PORT) as mock:
        command = ["cluster-id", "-b", mock.bootstrap_server]
        assert kafka_cluster.main([*command, "--command-config", str(DATA / "bob-client.properties")]) == 0
        assert kafka_cluster.main(command) == 1


def test_prefix_selects_a_configured_listener():
    protocols = list_listener_protocols(config=DATA / "bitnami.properties", broker_listen=f"INTERNAL://{ANY_PORT}")
    assert protocols == [(name, "SASL_PLAINTEXT") for name in ("CONTROLLER", "INTERNAL", "CLIENT")]


def test_prefix_may_name_a_default_listener():
    protocols = list_listener_protocols(listen=f"CONTROLLER://{ANY_PORT}", broker_listen=f"PLAINTEXT://{ANY_PORT}")
    assert protocols == [("CONTROLLER", "PLAINTEXT"), ("PLAINTEXT", "PLAINTEXT")]


def test_prefix_with_another_protocol_is_rejected():
    with pytest.raises(ValueError, match="the prefix is SASL_SSL://, but it uses PLAINTEXT"):
        list_listener_protocols(broker_listen=f"SASL_SSL://{ANY_PORT}")


def test_client_properties_are_rejected_as_a_server_config():
    with pytest.raises(ValueError, match=r"expected a server\.properties"):
        list_listener_protocols(config=DATA / "bob-client.properties")


def test_listener_without_host_advertises_loopback():
    (listener,) = Plan.of({"override": "listeners=CONTROLLER://:9093"}).listeners
    assert str(listener.advertised) == "127.0.0.1:9093"


@pytest.mark.parametrize(
    ("name", "options", "warning"),
    [
        pytest.param("bitnami", {}, "add --authorizer standard --super-users User:admin", id="authorizer in the file"),
        pytest.param(
            "bitnami", {"authorizer": "standard"}, "add --super-users User:admin", id="super users in the file"
        ),
        pytest.param("stray-client-key", {}, "ignoring sasl.mechanism", id="client setting in a server's file"),
        pytest.param("leftover-listener", {}, "there is no listener EXTERNAL", id="setting of an undefined listener"),
    ],
)
def test_ignored_security_settings_get_a_warning(name, options, warning, caplog):
    Plan.of({"config": DATA / f"{name}.properties", **options})
    assert warning in caplog.text


def test_explicit_authorizer_and_super_users_get_no_warning(caplog):
    Plan.of({"config": DATA / "bitnami.properties", "authorizer": "standard", "super_users": "User:bob"})
    (message,) = caplog.messages
    assert message.endswith("would change responses: controller.quorum.voters, node.id")
