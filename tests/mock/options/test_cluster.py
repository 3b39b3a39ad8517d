"""Tests how the options of a cluster become the configs of its nodes."""

from __future__ import annotations

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.cluster import node_configs

METADATA_VERSION_4_0 = 25
METADATA_VERSION_4_4 = 33


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"nodes": "3000"}, "expected ID=RELEASE", id="no release"),
        pytest.param({"nodes": "3000=4.9"}, "unknown release '4.9'", id="unknown release"),
        pytest.param({"nodes": "3000=4.2/odd"}, "must be patched or vanilla", id="unknown behaviour"),
        pytest.param({"nodes": "3000=4.2/patched/port=1"}, "unknown node setting", id="unknown setting"),
        pytest.param({"nodes": "3000=4.4/patched/escalate=maybe"}, "must be on or off", id="invalid switch"),
        pytest.param({"nodes": "x=4.2"}, "invalid node id", id="invalid id"),
        pytest.param({"nodes": "3000=4.2,3000=4.2"}, "duplicate", id="duplicate id"),
        pytest.param({"nodes": "3000=4.2", "voters": "1,2"}, "must lead", id="no node is a voter"),
        pytest.param(
            {"nodes": "3000=4.2,3001=4.2", "register": ["3001=4.0"]},
            "registers itself",
            id="stale registration of a running node",
        ),
        pytest.param(
            {"nodes": "3000=4.0,3001=4.4", "metadata_version": METADATA_VERSION_4_4},
            "node 3000",
            id="level too high for one node",
        ),
        pytest.param({"nodes": "3000=4.2/vanilla/encoding=A"}, "vanilla", id="patch setting on stock Kafka"),
    ],
)
def test_invalid_cluster_options_are_rejected_in_one_line(options: dict[str, object], message: str) -> None:
    with pytest.raises(OptionError) as raised:
        node_configs(**options)  # type: ignore[arg-type]
    assert message in str(raised.value)
    assert "\n" not in str(raised.value)


def test_each_static_node_uses_its_own_voter_list() -> None:
    """The first node that is in its own list leads."""
    configs = node_configs(nodes="3000=4.2/static-voters=3001,3001=4.2", quorum="static", voters="3000,3001,9990")
    assert [(config.node_id, config.voters) for config in configs] == [(3001, (3000, 3001, 9990)), (3000, (3001,))]


@pytest.fixture
def configs():
    """The configs of a vanilla node, a node with its own settings, and a node with only the shared options."""
    return node_configs(
        nodes="3001=4.2/vanilla,3000=4.0/patched/static-voters=3000+9990/encoding=A+G/guards=none,3002=4.4",
        voters="3000,3001",
        encoding="A",
        register=["9990=4.0"],
        seed=1,
    )


def test_nodes_keep_their_order(configs) -> None:
    assert [config.node_id for config in configs] == [3001, 3000, 3002]


def test_node_settings_override_shared_options(configs) -> None:
    vanilla_node, customized_node, default_node = configs
    assert customized_node.static_voters == (3000, 9990)
    assert customized_node.behaviour.encoding == "A+G"
    assert customized_node.behaviour.guards == frozenset()
    assert vanilla_node.static_voters == ()
    assert vanilla_node.behaviour.patched is False
    assert default_node.behaviour.encoding == "A"


def test_oldest_release_sets_the_metadata_version(configs) -> None:
    assert {config.metadata_version for config in configs} == {METADATA_VERSION_4_0}


def test_nodes_share_one_cluster_id(configs) -> None:
    assert len({config.cluster_id for config in configs}) == 1


def test_only_the_first_leader_gets_the_stale_registration(configs) -> None:
    """That node writes the log that all nodes share."""
    assert {config.node_id: len(config.registrations) for config in configs} == {3001: 1, 3000: 0, 3002: 0}
