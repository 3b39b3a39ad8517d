"""Tests the static configs that a broker collects from its properties for its registration.

Covers C7 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import random
from pathlib import Path

import pytest

from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.definitions import ConfigDef, ConfigType
from kafkaproto.config.static import collect_static_configs, read_properties
from kafkaproto.config.values import ConfigError
from kafkaproto.schema.directories import data_directory
from tests.support.releases import NEWEST

MINIMAL_PROPERTIES = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
FACTS = json.loads((data_directory() / "releases" / f"configs-{NEWEST}.json").read_text("utf-8"))["broker"]
"""The description of each broker config, as recorded from Kafka."""
SAMPLE_BY_TYPE = {"BOOLEAN": "TRUE", "LIST": "a, b", "DOUBLE": "12345678", "STRING": "other", "CLASS": "o.x.Y"}
INTEGER_SAMPLE = "1111"


def test_minimal_properties_report_every_default() -> None:
    """Internal configs and those without a value are omitted."""
    expected = {fact["name"]: fact["default"] for fact in FACTS if not fact["internal"] and fact["default"] is not None}
    configs = collect_static_configs(MINIMAL_PROPERTIES)
    expected |= {"process.roles": "broker", "node.id": "1", "controller.listener.names": "CONTROLLER"}
    assert configs == sorted(expected.items())


def get_sample(fact) -> str:
    return SAMPLE_BY_TYPE.get(fact["type"], INTEGER_SAMPLE)


def collect_with_override(fact) -> dict[str, str | None]:
    return dict(collect_static_configs(f"{MINIMAL_PROPERTIES}{fact['name']}={get_sample(fact)}\n"))


def test_internal_override_is_not_reported() -> None:
    defaults = dict(collect_static_configs(MINIMAL_PROPERTIES))
    internal_facts = [fact for fact in FACTS if fact["internal"]]
    for fact in internal_facts:
        assert collect_with_override(fact) == defaults


def test_sensitive_override_is_reported_without_its_value() -> None:
    defaults = dict(collect_static_configs(MINIMAL_PROPERTIES))
    sensitive_facts = [fact for fact in FACTS if fact["sensitive"] and not fact["internal"]]
    for fact in sensitive_facts:
        assert fact["name"] not in defaults
        assert collect_with_override(fact) == defaults | {fact["name"]: None}


def test_ordinary_override_is_reported_with_its_normalized_value() -> None:
    defaults = dict(collect_static_configs(MINIMAL_PROPERTIES))
    normalized = {"TRUE": "true", "a, b": "a,b", "12345678": "1.2345678E7"}
    ordinary_facts = [fact for fact in FACTS if not fact["sensitive"] and not fact["internal"]]
    for fact in ordinary_facts:
        text = get_sample(fact)
        assert collect_with_override(fact) == defaults | {fact["name"]: normalized.get(text, text)}


def test_listener_overrides_are_reported_only_for_known_configs() -> None:
    overrides = [
        "listener.name.a.ssl.keystore.location=/k",
        "listener.name.a.ssl.keystore.password=canary",
        "listener.name.a.scram-sha-256.sasl.jaas.config=canary",
        "listener.name.a.plain.connections.max.reauth.ms=\\u0031",  # an escaped "1"
        # The rest is not reported.
        "listener.name.a.unclean.leader.election.interval.ms=1",  # internal config
        "listener.name.a.my.own=canary",  # unknown config
        "listener.name.a=canary",  # prefix alone
        "ssl.keystore.password.=canary",  # trailing dot
        "my.own.password=canary",  # unknown config without a prefix
    ]
    configs = dict(collect_static_configs(MINIMAL_PROPERTIES + "\n".join(overrides)))
    for name, default in collect_static_configs(MINIMAL_PROPERTIES):
        assert configs.pop(name) == default
    assert configs == {
        "listener.name.a.ssl.keystore.location": "/k",
        "listener.name.a.ssl.keystore.password": None,
        "listener.name.a.scram-sha-256.sasl.jaas.config": None,
        "listener.name.a.plain.connections.max.reauth.ms": "1",
    }


def test_file_is_read_as_java_properties(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    entries = [
        "# rack=no\n",  # a comment
        "broker.rack : b\\\n   \u00e9\\u00e8\n",  # a colon, a continued line, a Latin-1 character and an escape
        "log.dirs=/a\n",
        "log.dirs=/b,\\\n /c\n",  # replaces the previous value
    ]
    path.write_bytes("".join(entries).encode("latin-1"))
    assert read_properties(path) == {"broker.rack": "b\u00e9\u00e8", "log.dirs": "/b,/c"}
    configs = dict(collect_static_configs(path))
    assert configs["broker.rack"] == "b\u00e9\u00e8"
    assert configs["log.dirs"] == "/b,/c"


def test_missing_file_raises_file_not_found(tmp_path: Path) -> None:
    for missing in (tmp_path / "none", str(tmp_path / "none")):
        with pytest.raises(FileNotFoundError):
            collect_static_configs(missing)


def test_path_text_and_mapping_give_the_same_configs(tmp_path: Path) -> None:
    path = tmp_path / "a = b.properties"
    path.write_text(MINIMAL_PROPERTIES)
    expected = collect_static_configs(path)
    entries = dict(line.split("=") for line in MINIMAL_PROPERTIES.splitlines())
    assert collect_static_configs(str(path)) == collect_static_configs(MINIMAL_PROPERTIES) == expected
    assert collect_static_configs(entries) == expected


def test_single_line_of_properties_is_not_mistaken_for_a_path() -> None:
    assert read_properties("") == {}
    assert read_properties("node.id 1") == {"node.id": "1"}
    assert read_properties("x=" + "y" * 5000) == {"x": "y" * 5000}


def test_defaults_of_added_definitions_are_reported() -> None:
    definitions = (
        broker_configs()
        .define("acme.tier", ConfigType.STRING, default_value="gold")
        .define("acme.key", ConfigType.PASSWORD, default_value="k")
    )
    configs = dict(collect_static_configs(MINIMAL_PROPERTIES, definitions))
    assert configs["acme.tier"] == "gold"
    assert configs["acme.key"] is None


def test_custom_definitions_replace_the_built_in_ones() -> None:
    assert collect_static_configs("a=1\nb=2", ConfigDef().define("a", ConfigType.LONG)) == [("a", "1")]


def test_value_of_the_wrong_type_names_the_config() -> None:
    with pytest.raises(ConfigError, match=r"^num.io.threads: must be a whole number of 32 bits$"):
        collect_static_configs("num.io.threads=canary")


def test_random_overrides_change_only_their_own_entries(seed: int) -> None:
    rng = random.Random(seed)
    defaults = dict(collect_static_configs(MINIMAL_PROPERTIES))
    string_configs = [fact["name"] for fact in FACTS if fact["type"] in ("STRING", "CLASS") and not fact["internal"]]
    for _ in range(20):
        overrides = {name: f"v{rng.randrange(99)}" for name in rng.sample(string_configs, rng.randrange(9))}
        lines = [f"{name}={value}" for name, value in overrides.items()]
        assert dict(collect_static_configs(MINIMAL_PROPERTIES + "\n".join(lines))) == defaults | overrides
