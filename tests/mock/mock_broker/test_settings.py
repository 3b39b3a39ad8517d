"""Tests building a mock broker's settings from options and server.properties.

This covers C7, C8 and S3 in docs/dev/requirements.md.
"""

from __future__ import annotations

import re
import uuid
from pathlib import Path

import pytest

from kafkaproto.client import Address
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.mock_broker.settings import BrokerSettings

from .controllers import CLUSTER_ID

BOOTSTRAP = {"bootstrap_controller": "127.0.0.1:9093"}
CANARY = "canary-5f2e"
"""A config value that may be secret, so that no error may quote it."""
METADATA_VERSIONS_OF_4_0 = (7, 25)
METADATA_VERSIONS_OF_4_4 = (7, 33)
DIRECTORY_A = uuid.UUID(int=4711)
DIRECTORY_B = uuid.UUID(int=4712)


def write_and_load(tmp_path: Path, text: str, **options: object) -> BrokerSettings:
    """Write ``text`` to server.properties, and build the settings from that file and the options."""
    path = tmp_path / "server.properties"
    path.write_text(text, encoding="iso-8859-1")
    return BrokerSettings.of(config=path, **options)


def format_directory(directory: Path, meta: MetaProperties) -> None:
    directory.mkdir()
    write_meta_properties(directory / "meta.properties", meta)


def test_minimal_options_give_the_defaults() -> None:
    """The timeouts are Kafka's defaults. ``max_version`` is that of BrokerRegistration, whose v6 has static configs."""
    settings = BrokerSettings.of(**BOOTSTRAP, broker_id=1)
    assert settings.broker_id == 1
    assert settings.controllers == (Address("127.0.0.1", 9093),)
    assert settings.listeners == (Endpoint("PLAINTEXT", "127.0.0.1", 9092, SecurityProtocol.PLAINTEXT),)
    assert settings.cluster_id is None
    assert settings.rack is None
    assert settings.max_version == 6
    assert settings.stay_fenced is False
    assert settings.heartbeat_interval_ms == 2000
    assert settings.session_timeout_ms == 9000
    assert settings.registration_timeout_ms == 60000
    assert ("node.id", "1") in settings.static_configs
    assert settings.features["metadata.version"] == METADATA_VERSIONS_OF_4_4


def test_settings_are_read_from_server_properties(tmp_path: Path) -> None:
    settings = write_and_load(
        tmp_path,
        "process.roles=broker\n"
        "node.id=7\n"
        "broker.rack=a\n"
        "controller.listener.names=CONTROLLER\n"
        "listeners=INSIDE://:9092,CONTROLLER://:9093,OUTSIDE://0.0.0.0:9094\n"
        "advertised.listeners=INSIDE://h1:9092,OUTSIDE://[::1]:9094\n"
        "listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL,CONTROLLER:PLAINTEXT\n"
        "broker.heartbeat.interval.ms=500\n",
        **BOOTSTRAP,
    )
    assert settings.broker_id == 7
    assert settings.rack == "a"
    assert settings.heartbeat_interval_ms == 500
    assert settings.controllers == (Address("127.0.0.1", 9093),)
    assert settings.listeners == (
        Endpoint("INSIDE", "127.0.0.1", 1, SecurityProtocol.PLAINTEXT),
        Endpoint("OUTSIDE", "127.0.0.1", 1, SecurityProtocol.SASL_SSL),
    )


@pytest.mark.parametrize(
    "entry", ["controller.quorum.bootstrap.servers=c1:9093,c2:9093", "controller.quorum.voters=3000@c1:9093"]
)
def test_remote_controllers_of_a_file_are_not_used(tmp_path: Path, entry: str) -> None:
    """With a real broker's server.properties, the mock would otherwise register in the real cluster."""
    with pytest.raises(ValueError, match=r"is required: controller c1:9093 is not on loopback"):
        write_and_load(tmp_path, f"node.id=7\n{entry}\n")


def test_listeners_are_advertised_if_advertised_listeners_is_unset(tmp_path: Path) -> None:
    settings = write_and_load(
        tmp_path, "node.id=1\ncontroller.listener.names=C\nlisteners=C://:1,SSL://:9092\n", **BOOTSTRAP
    )
    assert settings.listeners == (Endpoint("SSL", "127.0.0.1", 1, SecurityProtocol.SSL),)


def test_advertised_address_of_the_file_is_not_among_the_static_configs(tmp_path: Path) -> None:
    settings = write_and_load(tmp_path, "node.id=1\nadvertised.listeners=PLAINTEXT://kafka.example:9092\n", **BOOTSTRAP)
    assert "kafka.example" not in str(settings.static_configs)


@pytest.mark.parametrize("name", ["listeners", "advertised.listeners"])
def test_overridden_address_is_registered(tmp_path: Path, name: str) -> None:
    text = "node.id=1\nlisteners=PLAINTEXT://prod:9092\n"
    settings = write_and_load(tmp_path, text, **BOOTSTRAP, override=[f"{name}=PLAINTEXT://test:5"])
    assert settings.listeners == (Endpoint("PLAINTEXT", "test", 5, SecurityProtocol.PLAINTEXT),)


def test_options_override_the_file(tmp_path: Path) -> None:
    settings = write_and_load(
        tmp_path,
        "node.id=7\nlisteners=PLAINTEXT://h:1\nbroker.rack=a\nlog.segment.bytes=5\n",
        **BOOTSTRAP,
        broker_id=8,
        override=["broker.rack=b", "node.id = 9", "log.segment.bytes=6"],
        listener=["x:2", "SSL://y:3"],
        release="4.0",
    )
    assert settings.broker_id == 8
    assert settings.rack == "b"
    assert settings.features["metadata.version"] == METADATA_VERSIONS_OF_4_0
    assert [(listener.name, listener.host, listener.port) for listener in settings.listeners] == [
        ("PLAINTEXT", "x", 2),
        ("SSL", "y", 3),
    ]
    # The static configs are those of the broker that registers.
    reported = dict(settings.static_configs)
    assert reported["node.id"] == "8"
    assert reported["log.segment.bytes"] == "6"
    assert reported["advertised.listeners"] == "PLAINTEXT://x:2,SSL://y:3"


def test_static_configs_are_not_collected_below_version_6() -> None:
    """Collecting them would reject the invalid value."""
    settings = BrokerSettings.of(**BOOTSTRAP, broker_id=1, max_version=5, override=["log.segment.bytes=x"])
    assert settings.static_configs == ()


def test_formatted_directories_supply_their_ids(tmp_path: Path) -> None:
    format_directory(tmp_path / "a", MetaProperties(CLUSTER_ID, node_id=1, directory_id=DIRECTORY_A))
    format_directory(tmp_path / "b", MetaProperties(CLUSTER_ID, node_id=1, directory_id=DIRECTORY_B))
    settings = write_and_load(tmp_path, f"node.id=1\nlog.dirs={tmp_path}/a, {tmp_path}/b,{tmp_path}/c\n", **BOOTSTRAP)
    assert settings.cluster_id == CLUSTER_ID
    id_of_a, id_of_b, _id_of_unformatted_c = settings.log_dirs
    assert (id_of_a, id_of_b) == (DIRECTORY_A, DIRECTORY_B)


@pytest.mark.parametrize(
    ("node_id", "cluster_id", "text"),
    [
        pytest.param(2, CLUSTER_ID, "node.id is 2, and not 1", id="another node"),
        pytest.param(
            1, "another", f"cluster.id is another, and {CLUSTER_ID} in another of log.dirs", id="another cluster"
        ),
    ],
)
def test_directory_of_another_node_or_cluster_is_rejected(
    tmp_path: Path, node_id: int, cluster_id: str, text: str
) -> None:
    format_directory(tmp_path / "a", MetaProperties(CLUSTER_ID, node_id=1, directory_id=DIRECTORY_A))
    format_directory(tmp_path / "b", MetaProperties(cluster_id, node_id=node_id, directory_id=DIRECTORY_B))
    with pytest.raises(ValueError, match=f"^{tmp_path}/b/meta.properties: {text}$"):
        write_and_load(tmp_path, f"node.id=1\nlog.dirs={tmp_path}/a,{tmp_path}/b\n", **BOOTSTRAP)


@pytest.mark.parametrize(
    ("text", "names"),
    [
        pytest.param("", [], id="none"),
        pytest.param("/n/b", ["b"], id="one"),
        pytest.param("/n/c, /n/a", ["c", "a"], id="order is kept"),
        pytest.param("/n/a,/n/a", ["a"], id="duplicate"),
        pytest.param("*", ["a", "b", "c"], id="wildcard"),
        pytest.param("*,*", ["a", "b", "c"], id="duplicate wildcard"),
    ],
)
def test_cordoned_directories_are_resolved_as_in_kafka_4_4(tmp_path: Path, text: str, names: list[str]) -> None:
    settings = write_and_load(tmp_path, f"node.id=1\nlog.dirs=/n/a,/n/b, /n/c\ncordoned.log.dirs={text}\n", **BOOTSTRAP)
    ids_by_name = dict(zip(["a", "b", "c"], settings.log_dirs, strict=True))
    assert settings.cordoned_log_dirs == tuple(ids_by_name[name] for name in names)


@pytest.mark.parametrize(
    "text", ["/n/z", "/n/a/", "*,/n/a", CANARY], ids=["unknown", "trailing slash", "wildcard in a list", "secret"]
)
def test_cordoned_directories_must_be_log_directories(tmp_path: Path, text: str) -> None:
    """They are compared as text, as in a real 4.4.0 broker. The error does not quote the value."""
    with pytest.raises(ValueError, match=r"cordoned\.log\.dirs: expected entries of log\.dirs") as raised:
        write_and_load(tmp_path, f"node.id=1\nlog.dirs=/n/a\ncordoned.log.dirs={text}\n", **BOOTSTRAP)
    assert CANARY not in str(raised.value)


@pytest.mark.parametrize(("release", "version"), [("4.0", 1), ("4.1", 1), ("4.2", 1), ("4.3", 2), ("4.4", 2)])
def test_heartbeat_version_follows_the_release(release: str, version: int) -> None:
    assert BrokerSettings.of(**BOOTSTRAP, broker_id=1, release=release).max_heartbeat_version == version


def test_every_start_is_another_incarnation() -> None:
    first = BrokerSettings.of(**BOOTSTRAP, broker_id=1)
    second = BrokerSettings.of(**BOOTSTRAP, broker_id=1)
    assert first.incarnation_id != second.incarnation_id


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (BOOTSTRAP, "a broker id is required: pass --id"),
        ({"broker_id": 1}, "--bootstrap-controller (-C) is required"),
        ({"broker_id": 1, "bootstrap_controller": "x"}, "--bootstrap-controller: 'x' has no port"),
        (BOOTSTRAP | {"broker_id": 1, "listener": ["x"]}, "--listener: 'x' has no port"),
        (BOOTSTRAP | {"broker_id": 1, "max_version": 7}, "--max-version: expected 0 to 6, got 7"),
        (BOOTSTRAP | {"broker_id": 1, "release": "3.8"}, "--release: '3.8' is not one of 3.9"),
        (BOOTSTRAP | {"broker_id": 1, "config": "/none/there"}, "--config: /none/there: No such file"),
        (BOOTSTRAP | {"override": [f"node.id={CANARY}"]}, "node.id: expected an integer from 0"),
        (BOOTSTRAP | {"broker_id": 1, "override": [CANARY]}, "--override: expected NAME=VALUE"),
        (
            BOOTSTRAP | {"broker_id": 1, "max_version": 4, "override": [f"broker.heartbeat.interval.ms={CANARY}"]},
            "broker.heartbeat.interval.ms: expected an integer from 1",
        ),
        (BOOTSTRAP | {"broker_id": 1, "override": [f"log.segment.bytes={CANARY}"]}, "log.segment.bytes: "),
        (
            BOOTSTRAP | {"broker_id": 1, "override": [f"broker.rack={CANARY}", "listeners=x"]},
            "listeners: 'x'",
        ),
    ],
)
def test_c8_invalid_options_are_reported_without_config_values(options: dict[str, object], text: str) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(text)}") as raised:
        BrokerSettings.of(**options)
    assert CANARY not in str(raised.value)


def test_invalid_unicode_escape_is_reported_without_quoting_it(tmp_path: Path) -> None:
    invalid_digits = "ca.r"
    with pytest.raises(ValueError, match=r"server\.properties: has a \\u without") as raised:
        write_and_load(tmp_path, f"ssl.key.password={CANARY}\\u{invalid_digits}y\n", **BOOTSTRAP)
    assert invalid_digits not in str(raised.value)
    assert raised.value.__context__ is None


def test_c7_configs_from_a_definitions_file_are_reported(tmp_path: Path) -> None:
    """Defaults are included, and sensitive configs have no value."""
    definitions_file = tmp_path / "own.toml"
    definitions_file.write_text(
        '[[config]]\nname = "acme.tier"\ntype = "STRING"\ndefault = "gold"\n'
        '[[config]]\nname = "acme.zones"\ntype = "LIST"\ndefault = "north"\n'
        '[[config]]\nname = "acme.key"\ntype = "PASSWORD"\ndefault = ""\n'
    )
    text = f"node.id=1\nacme.zones=north, south\nacme.key={CANARY}\n"
    plain = write_and_load(tmp_path, text, **BOOTSTRAP).static_configs
    reported = write_and_load(tmp_path, text, **BOOTSTRAP, config_constraints=definitions_file).static_configs
    assert set(reported) - set(plain) == {("acme.tier", "gold"), ("acme.zones", "north,south"), ("acme.key", None)}
    assert set(plain) <= set(reported)


@pytest.mark.parametrize(
    ("name", "message"),
    [("none.toml", "No such file"), ("server.properties", "server.properties")],
    ids=["missing", "not TOML"],
)
def test_unreadable_definitions_file_is_rejected(tmp_path: Path, name: str, message: str) -> None:
    with pytest.raises(ValueError, match=f"--config-constraints: .*{message}"):
        write_and_load(
            tmp_path, "node.id=1\nacme.zones=north, south\n", **BOOTSTRAP, config_constraints=tmp_path / name
        )


@pytest.mark.parametrize("value", [CANARY, f"{CANARY},second-entry"])
def test_invalid_voter_from_a_config_provider_is_not_quoted(tmp_path, monkeypatch, value):
    monkeypatch.setenv("VOTERS", value)
    text = (
        "config.providers=env\n"
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
        "controller.quorum.voters=${env:VOTERS}\n"
    )
    with pytest.raises(ValueError, match=re.escape("${env:VOTERS}")) as caught:
        write_and_load(tmp_path, text, broker_id=1)
    assert CANARY not in str(caught.value)
