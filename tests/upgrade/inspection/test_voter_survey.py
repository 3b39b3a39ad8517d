"""Tests what the controllers reveal about a quorum whose leader cannot be reached.

The ``cluster`` fixture is an in-memory static quorum at 3.9-IV0. Controllers 1, 2 and 3 have the addresses LEADER,
FOLLOWER and THIRD, and broker 4 has BROKER_ADDRESS. Every node reports ``cluster.settings`` as its static configs,
and ``cluster.attempts`` lists the dialled addresses. FORWARD is an address that no node advertises, like that of a
port-forward.
"""

import pytest

from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.voter_survey import survey_voters
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    LOGIN,
    THIRD,
    THIRD_ID,
    build_fetch_response,
)
from tests.upgrade.inspection.live_cluster import LEVEL_3_9, NO_LEADER, VOTER_LIST

TIMED_OUT = Unknown("timed out")
"""Why the leader was not reached. ``has_leader`` keeps this value if the survey cannot rule out a leader."""


@pytest.fixture
def cluster(cluster):
    cluster.settings["controller.quorum.voters"] = VOTER_LIST
    return cluster


async def run_survey(cluster, bootstrap, **settings):
    discovery = cluster.make_discovery(bootstrap, **settings)
    inputs = Inputs(config=discovery.pool.config, connect=cluster.connect)
    return await survey_voters(discovery, inputs, possible_ids=(), no_leader_reason=TIMED_OUT)


async def test_voter_list_is_the_voter_set_of_a_static_quorum(cluster):
    cluster.report_levels({METADATA_VERSION: LEVEL_3_9})
    survey = await run_survey(cluster, FOLLOWER)
    assert survey.quorum.voters == (Voter(LEADER_ID), Voter(FOLLOWER_ID), Voter(THIRD_ID))
    assert survey.quorum.is_dynamic is False


async def test_voters_of_a_dynamic_quorum_are_unknown_despite_a_voter_list(cluster):
    cluster.report_levels({KRAFT_VERSION: 1})
    survey = await run_survey(cluster, FOLLOWER)
    assert isinstance(survey.quorum.voters, Unknown)


async def test_broker_does_not_count_as_a_controller(cluster):
    assert await run_survey(cluster, BROKER_ADDRESS) is None


async def test_quorum_is_leaderless_if_no_bootstrap_node_knows_a_leader(cluster):
    cluster.leader_id = NO_LEADER
    survey = await run_survey(cluster, FOLLOWER)
    assert survey.quorum.has_leader is False


@pytest.mark.parametrize(
    ("leader_id", "has_leader"),
    [
        pytest.param(NO_LEADER, False, id="no leader"),
        pytest.param(0, TIMED_OUT, id="node 0 leads"),
    ],
)
async def test_describe_cluster_reveals_a_missing_leader_if_fetch_is_denied(cluster, leader_id, has_leader):
    cluster.leader_id = leader_id
    cluster.deny(ApiKey.FETCH)
    survey = await run_survey(cluster, FOLLOWER)
    assert survey.quorum.has_leader == has_leader


@pytest.mark.parametrize(
    ("stopped", "has_leader"),
    [
        pytest.param([LEADER], TIMED_OUT, id="two of three respond"),
        pytest.param([LEADER, THIRD], False, id="one of three responds"),
    ],
)
async def test_named_leader_is_ruled_out_only_if_no_majority_responds(cluster, stopped, has_leader):
    cluster.stop(*stopped)
    survey = await run_survey(cluster, FOLLOWER)
    assert survey.quorum.has_leader == has_leader


@pytest.mark.parametrize(
    ("other_mappings", "has_leader"),
    [
        pytest.param([], TIMED_OUT, id="only the follower is forwarded"),
        pytest.param(
            [f"{LEADER}=forward.invalid:1", f"{THIRD}=forward.invalid:3"], False, id="every voter is forwarded"
        ),
    ],
)
async def test_port_forwards_prove_a_lost_majority_only_if_each_voter_has_one(cluster, other_mappings, has_leader):
    cluster.stop(LEADER, THIRD)
    cluster.add_node(FOLLOWER_ID, FORWARD)
    survey = await run_survey(cluster, FOLLOWER, connect_to=[f"{FOLLOWER}={FORWARD}", *other_mappings])
    assert survey.quorum.has_leader == has_leader


async def test_unregistered_leader_is_identified_by_its_own_node_id(cluster):
    cluster.controllers = {}
    cluster.settings = {"node.id": str(LEADER_ID)}
    survey = await run_survey(cluster, LEADER)
    assert survey.candidate_ids == {LEADER_ID}


async def test_bootstrap_node_that_cannot_be_identified_is_a_gap(cluster):
    cluster.add_node(FOLLOWER_ID, FORWARD)
    cluster.deny(ApiKey.DESCRIBE_CONFIGS)
    survey = await run_survey(cluster, FORWARD)
    assert [gap.subject for gap in survey.gaps] == [f"which controller responds at {FORWARD}"]


async def test_credentials_go_only_to_registered_addresses_that_a_config_names(cluster):
    cluster.settings = {"controller.quorum.bootstrap.servers": str(LEADER)}
    await run_survey(cluster, FOLLOWER, login=LOGIN)
    assert set(cluster.attempts) == {FOLLOWER, LEADER}


async def test_bootstrap_node_that_alone_knows_no_leader_does_not_make_the_quorum_leaderless(cluster):
    cluster.script(FOLLOWER, ApiKey.FETCH, build_fetch_response(NO_LEADER))
    survey = await run_survey(cluster, FOLLOWER)
    assert f"--bootstrap-controller {LEADER}" in survey.quorum.has_leader.reason


async def test_voter_list_does_not_prove_a_static_quorum_without_finalized_levels(cluster):
    cluster.report_levels({}, epoch=-1)
    (versions,) = cluster.endpoints[FOLLOWER].handlers[ApiKey.API_VERSIONS]
    versions.supported_features = [SupportedFeatureKey(name=KRAFT_VERSION, max_version=1)]
    survey = await run_survey(cluster, FOLLOWER)
    assert isinstance(survey.quorum.is_dynamic, Unknown)
