"""Tests the move of a quorum from the listener CONTROLLER, on port 9093, to the listener SECURE, on port 9094."""

import pytest

from kafkaupgrade.checks.rules.addresses import voter_addresses_match_configs
from tests.support.upgrade.clusters import VOTERS, build_cluster, configure
from tests.upgrade.situations import apply_rule, change_quorum

OLD = "CONTROLLER"
NEW = "SECURE"
PORTS = {OLD: 9093, NEW: 9094}
ALL_IDS = (1, 2, 3)


def write_listeners(facts, node_ids, *names, only_in_file=True):
    for node_id in node_ids:
        values = {
            "controller.listener.names": ",".join(names),
            "listeners": ",".join(f"{name}://c{node_id}:{PORTS[name]}" for name in names),
        }
        if not facts.quorum.is_dynamic:
            values[VOTERS] = ",".join(f"{voter_id}@c{voter_id}:{PORTS[names[0]]}" for voter_id in ALL_IDS)
        facts = configure(facts, node_id, values, only_in_file=only_in_file)
    return facts


def restart_with_both(facts, node_ids):
    """Let these voters run with the new listener in second place, and record it in a dynamic quorum."""
    facts = write_listeners(facts, node_ids, OLD, NEW, only_in_file=False)
    voters = []
    for voter in facts.quorum.voters:
        is_updated = facts.quorum.is_dynamic and voter.voter_id in node_ids
        added = [(NEW, f"c{voter.voter_id}", PORTS[NEW])] if is_updated else []
        voters.append(voter._replace(endpoints=(*voter.endpoints, *added)))
    return change_quorum(facts, voters=tuple(voters))


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("node_ids", [(2,), ALL_IDS])
def test_direct_move_gets_the_advice_for_two_rolls(dynamic, node_ids):
    facts = write_listeners(build_cluster(dynamic=dynamic), node_ids, NEW)

    finding, *_ = apply_rule(voter_addresses_match_configs, facts)

    assert (finding.is_violation, finding.node_ids) == (True, node_ids)
    assert finding.advice.text.startswith("restore the listeners, and move in two rolling restarts")


@pytest.mark.parametrize("dynamic", [False, True])
def test_second_roll_is_blocked_until_the_first_has_reached_every_voter(dynamic):
    facts = restart_with_both(build_cluster(dynamic=dynamic), (1, 2))

    finding, *_ = apply_rule(voter_addresses_match_configs, write_listeners(facts, ALL_IDS, NEW, OLD))

    assert "SECURE, which is missing on voter 3." in finding.text


@pytest.mark.parametrize("dynamic", [False, True])
def test_no_stage_of_the_advised_move_has_a_finding(dynamic):
    healthy = build_cluster(dynamic=dynamic)
    with_both = restart_with_both(healthy, ALL_IDS)
    stages = [
        write_listeners(healthy, ALL_IDS, OLD, NEW),
        restart_with_both(healthy, (2,)),
        write_listeners(with_both, ALL_IDS, NEW, OLD),
        write_listeners(with_both, (2,), NEW, OLD, only_in_file=False),
    ]

    assert [apply_rule(voter_addresses_match_configs, facts) for facts in stages] == [()] * len(stages)


def test_broker_must_not_use_a_listener_that_the_voter_set_lacks():
    facts = configure(build_cluster(brokers=(4,)), 4, {"controller.listener.names": NEW}, only_in_file=True)

    (finding,) = apply_rule(voter_addresses_match_configs, facts)

    assert finding.node_ids == (4,)


@pytest.mark.parametrize("dynamic", [False, True])
def test_only_node_may_move_directly(dynamic):
    facts = write_listeners(build_cluster(voters=(1,), dynamic=dynamic), (1,), NEW)

    assert not any(finding.is_violation for finding in apply_rule(voter_addresses_match_configs, facts))
