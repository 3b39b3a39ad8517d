"""Tests racks in ``--nodes``, where a slash also separates settings."""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.cluster import node_configs


@pytest.mark.parametrize("rack", ["eu", "eu/1", "/eu/west/1", "eu//1/"])
@pytest.mark.parametrize(("following", "static_voters"), [("", ()), ("/static-voters=1", (1,))])
def test_rack_may_contain_slashes(rack, following, static_voters):
    (node,) = node_configs(nodes=f"1=4.4/broker-rack={rack}{following}")
    assert node.values["broker_rack"] == rack
    assert node.static_voters == static_voters


@pytest.mark.parametrize("settings", ["broker-rack=eu/gaurds=live", "broker-rack=eu/vanilla", "static-voters=1/2"])
def test_unknown_setting_does_not_become_part_of_a_value(settings):
    with pytest.raises(OptionError, match=r"--nodes .*: unknown node setting"):
        node_configs(nodes=f"1=4.4/{settings}")
