"""Tests the defaults, parsing and validation of a node's options."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kafkaproto.errors import SchemaError
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES, load_facts, release_facts
from kafkaproto.schema.directories import data_directory
from mockcontroller.options.behaviour import Behaviour
from mockcontroller.options.cluster import node_configs
from mockcontroller.options.node import NodeConfig, StaleRegistration
from mockcontroller.options.table import OF_ONE_NODE, OPTIONS, REPEATED, OptionError
from mockcontroller.options.typed import NodeOptions


def test_default_is_a_patched_4_4_alone_in_a_dynamic_quorum() -> None:
    config = NodeConfig.of()
    assert config.node_id == 3000
    assert config.release == "4.4"
    assert config.metadata_version == 33
    assert config.quorum == "dynamic"
    assert config.voters == (3000,)
    assert config.static_voters == ()
    assert config.registrations == ()
    assert config.behaviour == Behaviour(
        patched=True, encoding="A+G", guards=frozenset({"static", "live"}), escalate=True
    )


def test_escalation_is_on_where_the_release_knows_level_33() -> None:
    """D7: only 4.4 can delete a registration."""
    assert [release for release in RELEASES if NodeConfig.of(release=release).behaviour.escalate] == ["4.4"]


def test_static_quorum_fills_the_static_list() -> None:
    config = NodeConfig.of(quorum="static", voters="3000, 3001,3002")
    assert config.voters == config.static_voters == (3000, 3001, 3002)


def test_static_list_is_the_voter_set_of_a_static_quorum() -> None:
    config = NodeConfig.of(quorum="static", voters="3000,9990", static_voters="3000,3001")
    assert config.voters == config.static_voters == (3000, 3001)


def test_static_list_of_a_static_quorum_must_include_the_node() -> None:
    with pytest.raises(OptionError, match="--static-voters 3001: this node"):
        NodeConfig.of(quorum="static", voters="3000", static_voters="3001")


def test_static_list_does_not_change_the_voters_of_a_dynamic_quorum() -> None:
    config = NodeConfig.of(voters="3000,9990", static_voters="3001")
    assert config.voters == (3000, 9990)
    assert config.static_voters == (3001,)


@pytest.mark.parametrize(("text", "level"), [("15", 15), ("3.7-IV0", 15), ("3.7", 19), (15, 15)])
def test_metadata_version_may_be_a_level_or_a_name(text: int | str, level: int) -> None:
    assert NodeConfig.of(release="4.0", metadata_version=text).metadata_version == level


def test_metadata_version_defaults_to_the_latest_of_the_release() -> None:
    assert NodeConfig.of(release="4.0").metadata_version == 25


def test_register_option_gives_id_release_and_address() -> None:
    config = NodeConfig.of(register=["9990=4.0", "9991=4.2@[::1]:9095", "9992=4.3@h.example:1234"])
    assert config.registrations == (
        StaleRegistration(node_id=9990, release="4.0"),
        StaleRegistration(node_id=9991, release="4.2", host="::1", port=9095),
        StaleRegistration(node_id=9992, release="4.3", host="h.example", port=1234),
    )


def strip_raw_values(*configs: NodeConfig) -> list[NodeConfig]:
    """Return the configs without the unparsed option values, for comparison."""
    return [config._replace(values={}) for config in configs]


def test_only_register_and_topic_are_repeatable_node_options() -> None:
    repeatable = {option.name for option in OPTIONS.values() if option.type is REPEATED}
    assert repeatable.intersection(OF_ONE_NODE) == {"register", "topic"}


def test_repeatable_option_accepts_a_single_string() -> None:
    alone = NodeOptions(register="9990=4.0", topic="a:3")
    listed = NodeOptions(register=["9990=4.0"], topic=["a:3"])
    assert strip_raw_values(NodeConfig.of(**alone)) == strip_raw_values(NodeConfig.of(**listed))
    nodes = "3000=4.4,3001=4.4"
    from_strings = node_configs(nodes=nodes, seed=1, **alone)
    from_lists = node_configs(nodes=nodes, seed=1, **listed)
    assert strip_raw_values(*from_strings) == strip_raw_values(*from_lists)


def test_release_may_be_named_in_full() -> None:
    assert strip_raw_values(NodeConfig.of(release="4.2.1")) == strip_raw_values(NodeConfig.of(release="4.2"))
    assert strip_raw_values(NodeConfig.of(register=["5=3.8.1"])) == strip_raw_values(NodeConfig.of(register=["5=3.8"]))
    in_full = node_configs(nodes="3000=4.2.1/vanilla", seed=1)
    short = node_configs(nodes="3000=4.2/vanilla", seed=1)
    assert strip_raw_values(*in_full) == strip_raw_values(*short)


def test_guards_none_disables_all_guards() -> None:
    assert NodeConfig.of(guards="none").behaviour.guards == frozenset()


@pytest.mark.parametrize(
    ("options", "option_name"),
    [
        ({"release": "3.8"}, "--release"),
        ({"node_id": -1}, "--node-id"),
        ({"node_id": "three"}, "--node-id"),
        ({"behaviour": "mended"}, "--behaviour"),
        ({"encoding": "G"}, "--encoding"),
        ({"guards": "live,none"}, "--guards"),
        ({"behaviour": "vanilla", "encoding": "A"}, "vanilla"),
        ({"behaviour": "vanilla", "escalate": True}, "vanilla"),
        ({"release": "4.2", "escalate": True}, "--escalate"),
        ({"metadata_version": "4.5-IV0"}, "--metadata-version"),
        ({"metadata_version": 6}, "--metadata-version"),
        ({"release": "4.0", "metadata_version": 33}, "--metadata-version"),
        ({"quorum": "mixed"}, "--quorum"),
        ({"voters": "3001"}, "--voters"),
        ({"voters": "3000,3000"}, "--voters"),
        ({"voters": "3000,x"}, "--voters"),
        ({"quorum": "static", "static_voters": ""}, "--static-voters"),
        ({"cluster_id": ""}, "--cluster-id"),
        ({"register": ["9990"]}, "--register"),
        ({"register": ["9990=3.6"]}, "--register"),
        ({"register": ["9990=4.0@host"]}, "--register"),
        ({"register": ["9990=4.0@host:0"]}, "--register"),
        ({"register": ["9990=4.0", "9990=4.1"]}, "--register"),
        ({"register": ["3000=4.0"]}, "--register"),
        ({"register": ["9990=4.0"], "metadata_version": 14}, "--register"),
    ],
)
def test_invalid_option_is_named_in_one_line(options: dict[str, object], option_name: str) -> None:
    with pytest.raises(OptionError, match=option_name) as error:
        NodeConfig.of(**options)  # type: ignore[arg-type]
    assert "\n" not in str(error.value)


@pytest.mark.parametrize(
    ("level", "levels"),
    [
        (33, {"metadata.version": 33, "eligible.leader.replicas.version": 1, "group.version": 1, "share.version": 2,
              "streams.version": 1, "transaction.version": 2}),
        (30, {"metadata.version": 30, "eligible.leader.replicas.version": 1, "group.version": 1, "share.version": 1,
              "streams.version": 1, "transaction.version": 2}),
        (25, {"metadata.version": 25, "group.version": 1, "transaction.version": 2}),
        (21, {"metadata.version": 21}),
        (7, {"metadata.version": 7}),
    ],
)  # fmt: skip
def test_bootstrap_levels_match_kafka_4_4(level: int, levels: dict[str, int]) -> None:
    """Real 4.4.0 finalizes these features, in this order, when it is formatted at that level."""
    assert list(bootstrap_feature_levels(release_facts("4.4"), level).items()) == list(levels.items())


def test_facts_that_declare_the_marker_fail_to_load(tmp_path: Path) -> None:
    """D13: the marker can't be finalized, since no release can have it as a feature."""
    facts = json.loads((data_directory() / "releases" / "kafka-4.4.0.json").read_text(encoding="utf-8"))
    facts["features"].append({"name": DECOMMISSION_MARKER, "min": 0, "max": 1, "levels": []})
    file = tmp_path / "kafka-4.4.0.json"
    file.write_text(json.dumps(facts), encoding="utf-8")
    with pytest.raises(SchemaError, match=DECOMMISSION_MARKER):
        load_facts(file)


def test_no_bundled_release_declares_the_marker() -> None:
    assert all(DECOMMISSION_MARKER not in release_facts(release).features for release in RELEASES)
