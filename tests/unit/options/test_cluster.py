"""Tests how the options of a cluster become the configs of its nodes."""

from __future__ import annotations

import pytest

from mockcontroller.options.cluster import node_configs
from mockcontroller.options.table import OptionError

MV_4_0 = 25
MV_4_4 = 33


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"nodes": "3000"}, "expected ID=RELEASE"),
        ({"nodes": "3000=4.9"}, "unknown release '4.9'"),
        ({"nodes": "3000=4.2/odd"}, "must be patched or vanilla"),
        ({"nodes": "3000=4.2/patched/port=1"}, "unknown node setting"),
        ({"nodes": "3000=4.4/patched/escalate=maybe"}, "must be on or off"),
        ({"nodes": "x=4.2"}, "invalid node id"),
        ({"nodes": "3000=4.2,3000=4.2"}, "duplicate"),
        ({"nodes": "3000=4.2", "voters": "1,2"}, "must lead"),
        ({"nodes": "3000=4.2,3001=4.2", "register": ["3001=4.0"]}, "registers itself"),
        ({"nodes": "3000=4.0,3001=4.4", "metadata_version": MV_4_4}, "node 3000"),
        ({"nodes": "3000=4.2/vanilla/encoding=A"}, "vanilla"),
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


def test_node_settings_override_shared_options() -> None:
    """Shared options go to the nodes that support them. The oldest release sets metadata.version."""
    configs = node_configs(
        nodes="3001=4.2/vanilla,3000=4.0/patched/static-voters=3000+9990/encoding=A+G/guards=none,3002=4.4",
        voters="3000,3001",
        encoding="A",
        register=["9990=4.0"],
        seed=1,
    )
    vanilla_node, customized_node, default_node = configs
    assert [config.node_id for config in configs] == [3001, 3000, 3002]
    assert customized_node.static_voters == (3000, 9990)
    assert vanilla_node.static_voters == ()
    assert customized_node.behaviour.encoding == "A+G"
    assert default_node.behaviour.encoding == "A"
    assert vanilla_node.behaviour.patched is False
    assert customized_node.behaviour.guards == frozenset()
    assert {config.metadata_version for config in configs} == {MV_4_0}
    assert {config.cluster_id for config in configs} == {vanilla_node.cluster_id}
    # Only the first leader gets the stale registration, since it writes the log that all nodes share.
    assert [len(config.registrations) for config in configs] == [1, 0, 0]
