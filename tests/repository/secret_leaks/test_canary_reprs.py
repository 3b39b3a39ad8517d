"""Tests that the repr of an object that holds configs hides the secret ones.

A canary stands in for the secret. An unknown config, such as "my.own", counts as secret.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.client.config_views import ConfigChange, ConfigEntry, Synonym
from kafkaproto.common.constants import ConfigSource
from kafkaproto.tools.kafka.node_properties import NodeProperties
from tests.support.codec.canary import CANARY, SECRET_NAMES, leaks

pytestmark = pytest.mark.extended


def test_repr_of_client_properties_hides_secrets() -> None:
    config = ClientConfig.from_properties({"sasl.jaas.config": CANARY, "my.own": CANARY})
    assert not leaks(repr(config))
    assert config.unknown_settings == ("my.own",)


def test_repr_of_node_properties_hides_secrets(tmp_path: Path) -> None:
    lines = [
        "process.roles=broker,controller",
        "node.id=1",
        "controller.listener.names=C",
        f"log.dirs={tmp_path / 'data'}",
        "listeners=C://localhost:9093",
        "controller.quorum.bootstrap.servers=localhost:9093",
    ]
    lines += [f"{name}={CANARY}" for name in SECRET_NAMES]
    path = tmp_path / "server.properties"
    path.write_text("\n".join(lines))
    assert not leaks(repr(NodeProperties.from_file(str(path))))


def test_repr_of_config_entries_and_changes_hides_secrets() -> None:
    for name in SECRET_NAMES:
        synonym = Synonym(name, CANARY, ConfigSource.STATIC_BROKER_CONFIG)
        entry = ConfigEntry(
            name, CANARY, ConfigSource.STATIC_BROKER_CONFIG, is_sensitive=False, is_read_only=False, synonyms=(synonym,)
        )
        assert not leaks(f"{entry!r} {synonym!r} {ConfigChange(name, CANARY)!r}")
        assert repr(ConfigChange(name, CANARY)).startswith(f"ConfigChange(name={name!r}, value='[hidden]', ")


def test_repr_shows_an_ordinary_config_unless_it_is_marked_sensitive() -> None:
    assert leaks(repr(ConfigChange("broker.rack", CANARY)))
    sensitive = ConfigEntry(
        "broker.rack", CANARY, ConfigSource.STATIC_BROKER_CONFIG, is_sensitive=True, is_read_only=False, synonyms=()
    )
    assert not leaks(repr(sensitive))
