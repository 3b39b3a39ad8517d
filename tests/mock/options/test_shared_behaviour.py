"""Tests that ``--behaviour`` applies to each node that names no behaviour of its own."""

import pytest

from everyfault.entry_points import mock_options
from kafkaproto.common.command_options import OptionError
from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller.node.plan import Plan


def list_patched_ids(options):
    return [node.node_id for node in Plan.of(options).nodes if node.behaviour.patched]


@pytest.mark.parametrize(("behaviour", "patched_ids"), [(None, [1, 2]), ("patched", [1, 2]), ("vanilla", [2])])
def test_a_node_has_the_shared_behaviour_unless_it_names_its_own(behaviour, patched_ids):
    assert list_patched_ids({"nodes": "1=4.4,2=4.4/patched,3=4.4/vanilla", "behaviour": behaviour}) == patched_ids


@pytest.mark.parametrize(("scenario", "patched_ids"), [("scaling-down", []), ("mixed-patches", [3000])])
def test_the_nodes_of_a_scenario_have_the_shared_behaviour(scenario, patched_ids):
    assert list_patched_ids({"scenario": scenario, "behaviour": "vanilla"}) == patched_ids


@pytest.mark.parametrize("nodes", [None, "1=4.4,2=4.4"])
def test_every_fault_passes_the_behaviour_to_its_nodes(nodes):
    assert list_patched_ids(mock_options({"nodes": nodes, "behaviour": "vanilla"})) == []


def test_an_unknown_behaviour_is_rejected_even_if_no_node_takes_it():
    with pytest.raises(OptionError, match="--behaviour: must be patched or vanilla"):
        Plan.of({"nodes": "1=4.4/vanilla", "behaviour": "odd"})


def test_vanilla_nodes_reject_an_option_of_the_patch_as_a_single_node_does():
    with pytest.raises(OptionError, match=r"node 1 of --nodes: .* need a patched node"):
        Plan.of({"nodes": "1=4.4,2=4.4", "behaviour": "vanilla", "encoding": "A"})


@pytest.mark.parametrize(
    ("options", "exit_code"),
    [
        pytest.param({}, 1, id="the fork"),
        pytest.param({"behaviour": "vanilla"}, 0, id="Kafka 4.4"),
        pytest.param({"behaviour": "vanilla", "guards": "live"}, 1, id="Kafka after 4.4"),
    ],
)
def test_only_a_quorum_without_guards_unregisters_a_voter(make_mock_cluster, options, exit_code):
    cluster = make_mock_cluster(nodes="1=4.4,2=4.4,3=4.4", **options)
    assert kafka_cluster.main(["unregister-controller", "-C", cluster.bootstrap, "--id", "3"]) == exit_code


def list_guards(options):
    return [sorted(node.behaviour.guards) for node in Plan.of(options).nodes]


@pytest.mark.parametrize(
    ("options", "guards"),
    [
        ({}, [["live", "static"]]),
        ({"behaviour": "vanilla"}, [[]]),
        ({"behaviour": "vanilla", "guards": "none"}, [[]]),
        ({"behaviour": "vanilla", "guards": "live"}, [["live"]]),
        ({"nodes": "1=4.4,2=4.4/vanilla", "guards": "static,live"}, [["live", "static"], []]),
        ({"nodes": "1=4.4,2=4.4/vanilla,3=4.4/vanilla/guards=live", "guards": "live"}, [["live"], [], ["live"]]),
        ({"nodes": "1=4.4,2=4.4/patched", "behaviour": "vanilla"}, [[], ["live", "static"]]),
        ({"nodes": "1=4.4,2=4.3", "behaviour": "vanilla", "guards": "live"}, [["live"], []]),
    ],
)
def test_a_node_has_the_guards_that_are_named_or_those_of_its_behaviour(options, guards):
    assert list_guards(options) == guards


@pytest.mark.parametrize(
    "options",
    [
        {"behaviour": "vanilla", "guards": "static"},
        {"behaviour": "vanilla", "guards": "static,live"},
        {"behaviour": "vanilla", "guards": ["live", "static"], "nodes": "1=4.4,2=4.4"},
        {"nodes": "1=4.4,2=4.4/vanilla/guards=static+live"},
    ],
)
def test_the_static_guard_is_an_option_error_on_a_vanilla_node(options):
    with pytest.raises(OptionError, match="--guards static needs a patched node"):
        Plan.of(options)
