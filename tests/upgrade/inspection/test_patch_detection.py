"""Tests the detection of the decommission patch.

The patch adds UnregisterController (API key 94) to older releases. Stock Kafka has that API from 4.4 on.
``declared`` is whether ``--behaviour`` says that the cluster is patched, or ``None`` without the option.
"""

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.inspection.patch_detection import add_patch_state
from tests.support.client.scripted_cluster import LEADER_ID
from tests.support.upgrade.clusters import build_cluster, change_controller
from tests.support.upgrade.descriptions import build_probe


@pytest.mark.parametrize(
    ("apis", "is_patched", "evidence"),
    [
        pytest.param([ApiKey.UNREGISTER_CONTROLLER], True, "has API key 94", id="patched"),
        pytest.param([], False, "does not have API key 94", id="stock"),
    ],
)
def test_apis_of_the_leader_reveal_the_patch_for_all_controllers(apis, is_patched, evidence):
    facts = add_patch_state(build_cluster(), declared=None, probes={LEADER_ID: build_probe("4.1", apis=apis)})
    assert {controller.patched for controller in facts.controllers.values()} == {is_patched}
    assert evidence in facts.assumptions[0]


@pytest.mark.parametrize(
    "release",
    [
        pytest.param("4.4", id="release with the API"),
        pytest.param(None, id="unknown release"),
    ],
)
def test_api_does_not_prove_the_patch_if_stock_kafka_may_have_it(release):
    probe = build_probe(release, apis=[ApiKey.UNREGISTER_CONTROLLER])
    facts = add_patch_state(build_cluster(), declared=None, probes={LEADER_ID: probe})
    assert not facts.controllers[LEADER_ID].patched
    assert "without the decommission patch" in facts.assumptions[0]


def test_declared_behaviour_overrides_the_detection():
    facts = add_patch_state(build_cluster(), declared=True, probes={LEADER_ID: build_probe(apis=[])})
    assert facts.controllers[LEADER_ID].patched
    assert "as --behaviour says" in facts.assumptions[0]


@pytest.mark.parametrize("declared", [None, True])
def test_controller_of_4_4_beside_a_patched_leader_has_the_patch_only_if_declared(declared):
    facts = change_controller(build_cluster("4.0"), 2, ranges=find_release_ranges("4.4"))
    probes = {LEADER_ID: build_probe("4.0", apis=[ApiKey.UNREGISTER_CONTROLLER])}

    controllers = add_patch_state(facts, declared, probes).controllers

    assert (controllers[LEADER_ID].patched, controllers[2].patched) == (True, bool(declared))
