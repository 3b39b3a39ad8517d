"""Tests configuring listeners through options, through server.properties, and through both (L2).

Requirement ids are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.listeners import listeners_of

COMBINED_NODE_PROPERTIES = """\
process.roles=broker,controller
node.id=1
log.dirs=/never/looked/at
listeners=PLAINTEXT://:9092,inner://127.0.0.1:9192,CONTROLLER://127.0.0.1:9093
advertised.listeners=PLAINTEXT://kafka.example:9092,CONTROLLER://kafka.example:19093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:SASL_SSL,PLAINTEXT:PLAINTEXT,INNER:SSL
ssl.keystore.location=/a.p12
ssl.client.auth=required
listener.name.inner.ssl.keystore.location=/b.p12
listener.name.inner.max.connections=5
listener.name.controller.scram-sha-512.connections.max.reauth.ms=5
socket.request.max.bytes=7
"""


def summarize(listeners: tuple[ListenerConfig, ...]) -> list[str]:
    """Describe each listener as ``KIND NAME=PROTOCOL BOUND_ADDRESS ADVERTISED_ADDRESS``."""
    return [
        f"{listener.kind} {listener.name}={listener.protocol} {listener.listen} {listener.advertised}"
        for listener in listeners
    ]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        pytest.param({}, ["controller CONTROLLER=PLAINTEXT 127.0.0.1:9093 127.0.0.1:9093"], id="defaults"),
        pytest.param({"tls": "auto", "listen": "h:1"}, ["controller CONTROLLER=SSL h:1 h:1"], id="TLS"),
        pytest.param(
            {"sasl_user": "a=b", "listen": "h:1"}, ["controller CONTROLLER=SASL_PLAINTEXT h:1 h:1"], id="SASL"
        ),
        pytest.param(
            {"tls": "auto", "sasl_user": ["a=b"], "broker_listen": ":1", "broker_advertise": "h:2"},
            ["controller CONTROLLER=SASL_SSL 127.0.0.1:9093 127.0.0.1:9093", "broker SASL_SSL=SASL_SSL :1 h:2"],
            id="TLS and SASL at both listeners",
        ),
        pytest.param(
            {"override": ["listener.security.protocol.map=CONTROLLER:SSL"], "listen": "h:1"},
            ["controller CONTROLLER=SSL h:1 h:1"],
            id="explicit protocol map",
        ),
        pytest.param(
            {"override": "listeners=CONTROLLER://h:1,SSL://h:2", "tls": "auto"},
            ["controller CONTROLLER=SSL h:1 h:1", "broker SSL=SSL h:2 h:2"],
            id="explicit listeners",
        ),
    ],
)
def test_security_options_select_the_protocols(options: dict[str, object], expected: list[str]) -> None:
    assert summarize(listeners_of(options)) == expected


@pytest.fixture
def config_file(tmp_path: Path) -> Path:
    path = tmp_path / "server.properties"
    path.write_text(COMBINED_NODE_PROPERTIES)
    return path


def test_listeners_are_read_from_server_properties(config_file: Path) -> None:
    listeners = listeners_of({"config": config_file})
    assert summarize(listeners) == [
        "controller CONTROLLER=SASL_SSL 127.0.0.1:9093 127.0.0.1:9093",
        "broker PLAINTEXT=PLAINTEXT :9092 127.0.0.1:9092",
        "broker INNER=SSL 127.0.0.1:9192 127.0.0.1:9192",
    ]


def test_listener_settings_override_the_general_ones(config_file: Path) -> None:
    controller, plaintext, inner = listeners_of({"config": config_file})
    # As in Kafka, a SASL_SSL listener does not inherit the general ssl.client.auth.
    assert controller.settings == {"ssl.keystore.location": "/a.p12", "scram-sha-512.connections.max.reauth.ms": "5"}
    assert plaintext.settings == {"ssl.keystore.location": "/a.p12", "ssl.client.auth": "required"}
    assert inner.settings == {"ssl.keystore.location": "/b.p12", "ssl.client.auth": "required"}


def test_c8_repr_hides_setting_values(config_file: Path) -> None:
    assert "p12" not in repr(listeners_of({"config": config_file}))


def test_address_options_override_the_file(config_file: Path) -> None:
    listeners = listeners_of({"config": config_file, "listen": "127.0.0.1:0", "broker_advertise": "localhost:5"})
    assert summarize(listeners)[:2] == [
        "controller CONTROLLER=SASL_SSL 127.0.0.1:0 127.0.0.1:0",
        "broker PLAINTEXT=PLAINTEXT :9092 localhost:5",
    ]


def test_override_replaces_the_listeners_of_the_file(config_file: Path) -> None:
    override = ["listeners=CONTROLLER://h:1", "advertised.listeners="]
    overridden = listeners_of({"config": config_file, "override": override})
    assert summarize(overridden) == ["controller CONTROLLER=SASL_SSL h:1 h:1"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"config": "/none/there"}, "--config: /none/there: No such file", id="missing file"),
        pytest.param({"override": "x"}, "--override: expected NAME=VALUE", id="override without a value"),
        pytest.param(
            {"override": "listeners=x"},
            "listeners: 'x' is not a valid listener: expected NAME://HOST:PORT",
            id="listener without an address",
        ),
        pytest.param({"override": "listeners=X://h"}, "listeners: 'h' has no port", id="listener without a port"),
        pytest.param(
            {"override": ["listeners=SSL://h:1", "advertised.listeners=SSL://0.0.0.0:1"]},
            "advertised.listeners: clients can't connect to 0.0.0.0:1; set",
            id="advertised wildcard",
        ),
        pytest.param(
            {"override": "listener.security.protocol.map=X:SSL"},
            "listener.security.protocol.map: must have one of",
            id="listener without a protocol",
        ),
        pytest.param(
            {"override": "listener.security.protocol.map=CONTROLLER:TLS"},
            "listener.security.protocol.map: must have one of",
            id="unknown protocol",
        ),
        pytest.param(
            {"override": "listener.name.controller.ssl.cient.auth=required"},
            "listener.name.controller.ssl.cient.auth: ",
            id="misspelt listener setting",
        ),
        pytest.param(
            {"broker_advertise": "h:1"}, "--broker-advertise requires", id="advertised broker without a listener"
        ),
    ],
)
def test_invalid_listener_options_are_rejected(options: dict[str, object], message: str) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(message)}"):
        listeners_of(options)
