"""Tests the defaults, parsing and validation of a node's options.

A "patched" node simulates Kafka with the patch that decommissions controllers, and a "vanilla" node stock Kafka.
``encoding``, ``guards`` and ``escalate`` configure the patch. The default node id is 3000.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.controller_rules.behaviour import Behaviour
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.options.cluster import node_configs
from mockcontroller.options.node import NodeConfig, StaleRegistration
from mockcontroller.options.table import OF_ONE_NODE, OPTIONS, REPEATED
from mockcontroller.options.typed import NodeOptions

# Levels of metadata.version.
LEVEL_3_3_IV3 = 7
LEVEL_3_6_IV2 = 14
LEVEL_3_7_IV0 = 15
LEVEL_3_7_IV4 = 19
LEVEL_4_0 = 25
LEVEL_4_4 = 33


def test_default_is_a_patched_4_4_alone_in_a_dynamic_quorum() -> None:
    config = NodeConfig.of()
    assert config.node_id == 3000
    assert config.release == "4.4"
    assert config.metadata_version == LEVEL_4_4
    assert config.quorum == "dynamic"
    assert config.voters == (3000,)
    assert config.static_voters == ()
    assert config.registrations == ()
    assert config.behaviour == Behaviour(
        patched=True, encoding="A+G", guards=frozenset({"static", "live"}), escalate=True
    )


def test_escalation_is_on_only_where_the_release_can_delete_a_registration() -> None:
    """With escalation, decommissioning deletes instead of marking (D7 of docs/dev/requirements.md)."""
    with_escalation = tuple(release for release in RELEASES if NodeConfig.of(release=release).behaviour.escalate)
    assert with_escalation == RELEASES[RELEASES.index("4.4") :]


def test_static_quorum_fills_the_static_voter_list() -> None:
    config = NodeConfig.of(quorum="static", voters="3000, 3001,3002")
    assert config.voters == config.static_voters == (3000, 3001, 3002)


def test_static_voter_list_is_the_voter_set_of_a_static_quorum() -> None:
    config = NodeConfig.of(quorum="static", voters="3000,9990", static_voters="3000,3001")
    assert config.voters == config.static_voters == (3000, 3001)


def test_static_voter_list_of_a_static_quorum_must_include_the_node() -> None:
    with pytest.raises(OptionError, match="--static-voters 3001: this node"):
        NodeConfig.of(quorum="static", voters="3000", static_voters="3001")


def test_static_voter_list_does_not_change_the_voters_of_a_dynamic_quorum() -> None:
    config = NodeConfig.of(voters="3000,9990", static_voters="3001")
    assert config.voters == (3000, 9990)
    assert config.static_voters == (3001,)


@pytest.mark.parametrize(
    ("text", "level"),
    [
        pytest.param("15", LEVEL_3_7_IV0, id="level as text"),
        pytest.param("3.7-IV0", LEVEL_3_7_IV0, id="full name"),
        pytest.param("3.7", LEVEL_3_7_IV4, id="latest level of a release"),
        pytest.param(15, LEVEL_3_7_IV0, id="level as a number"),
    ],
)
def test_metadata_version_may_be_a_level_or_a_name(text: int | str, level: int) -> None:
    assert NodeConfig.of(release="4.0", metadata_version=text).metadata_version == level


def test_metadata_version_defaults_to_the_latest_of_the_release() -> None:
    assert NodeConfig.of(release="4.0").metadata_version == LEVEL_4_0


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
        pytest.param({"release": "3.8"}, "--release", id="release too old"),
        pytest.param({"node_id": -1}, "--node-id", id="negative id"),
        pytest.param({"node_id": "three"}, "--node-id", id="id is not a number"),
        pytest.param({"behaviour": "mended"}, "--behaviour", id="unknown behaviour"),
        pytest.param({"encoding": "G"}, "--encoding", id="unknown encoding"),
        pytest.param({"guards": "live,none"}, "--guards", id="none beside a guard"),
        pytest.param({"behaviour": "vanilla", "encoding": "A"}, "vanilla", id="encoding without the patch"),
        pytest.param({"behaviour": "vanilla", "escalate": True}, "vanilla", id="escalation without the patch"),
        pytest.param({"release": "4.2", "escalate": True}, "--escalate", id="escalation before 4.4"),
        pytest.param({"metadata_version": "4.5-IV0"}, "--metadata-version", id="unknown level name"),
        pytest.param({"metadata_version": LEVEL_3_3_IV3 - 1}, "--metadata-version", id="level below the minimum"),
        pytest.param(
            {"release": "4.0", "metadata_version": LEVEL_4_4}, "--metadata-version", id="level too high for the release"
        ),
        pytest.param({"quorum": "mixed"}, "--quorum", id="unknown kind of quorum"),
        pytest.param({"voters": "3001"}, "--voters", id="node is not a voter"),
        pytest.param({"voters": "3000,3000"}, "--voters", id="duplicate voter"),
        pytest.param({"voters": "3000,x"}, "--voters", id="voter is not a number"),
        pytest.param({"quorum": "static", "static_voters": ""}, "--static-voters", id="empty static quorum"),
        pytest.param({"cluster_id": ""}, "--cluster-id", id="empty cluster id"),
        pytest.param({"register": ["9990"]}, "--register", id="registration without a release"),
        pytest.param({"register": ["9990=3.6"]}, "--register", id="release without registrations"),
        pytest.param({"register": ["9990=4.0@host"]}, "--register", id="registration without a port"),
        pytest.param({"register": ["9990=4.0@host:0"]}, "--register", id="registration with port 0"),
        pytest.param({"register": ["9990=4.0", "9990=4.1"]}, "--register", id="duplicate registration"),
        pytest.param({"register": ["3000=4.0"]}, "--register", id="registration of the node itself"),
        pytest.param(
            {"register": ["9990=4.0"], "metadata_version": LEVEL_3_6_IV2},
            "--register",
            id="level without registrations",
        ),
    ],
)
def test_invalid_option_is_named_in_one_line(options: dict[str, object], option_name: str) -> None:
    with pytest.raises(OptionError, match=option_name) as error:
        NodeConfig.of(**options)  # type: ignore[arg-type]
    assert "\n" not in str(error.value)
