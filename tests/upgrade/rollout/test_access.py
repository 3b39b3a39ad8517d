"""A run reaches only its cluster, and through other nodes than the one that restarts."""

from dataclasses import replace
from pathlib import Path

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.cluster.access import ClusterAccess, list_spare_addresses
from kafkaupgrade.rollout.state.state_file import read_state
from tests.support.upgrade.clusters import build_cluster, change_controller


@pytest.mark.parametrize(("role", "expected"), [("controllers", ["c2:9093"]), ("servers", ["b4:9092"])])
def test_spare_addresses_have_the_role_of_the_bootstrap_list(role, expected):
    facts = change_controller(build_cluster(brokers=(4,)), 2, address=Address("c2", 9093))
    facts = facts.with_brokers(replace(facts.brokers[4], address=Address("b4", 9092)))

    assert list_spare_addresses(facts, Inputs(**{f"bootstrap_{role}": "a:1"})) == expected


async def test_the_settings_of_each_role_expect_the_approved_cluster():
    approval = read_state(Path(__file__).with_name("state-version-1.json")).approval
    inputs = Inputs(bootstrap_controllers="c1:9093", broker_config=ClientConfig(), controller_config=ClientConfig())

    pinned = ClusterAccess(inputs, "q1Sh-9_ISia_zwGINzRvyQ", approval)._inputs

    for config in (pinned.config, pinned.for_brokers, pinned.for_controllers):
        assert config.expect_cluster_id == "q1Sh-9_ISia_zwGINzRvyQ"
