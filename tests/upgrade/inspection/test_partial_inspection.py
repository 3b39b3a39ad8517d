"""Tests the inspection of a cluster by a client that may not fetch the metadata log.

The ``cluster`` fixture is an in-memory static quorum at 3.9-IV0. Controllers 1, 2 and 3 have the addresses LEADER,
FOLLOWER and THIRD, and broker 4 has BROKER_ADDRESS. Every node reports ``cluster.settings`` as its static configs,
and ``cluster.attempts`` lists the dialled addresses.
"""

import pytest

from kafkaproto.messages import DescribeQuorumResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade import Unknown
from kafkaupgrade.facts.cluster import DryRun
from kafkaupgrade.inspection.observations import NEEDS_DESCRIBE
from tests.support.client.scripted import CLUSTER_ID, SILENCE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    FOLLOWER,
    FOLLOWER_ID,
    LEADER,
    LEADER_ID,
    THIRD,
    THIRD_ID,
)
from tests.upgrade.inspection.live_cluster import LEVEL_3_9, LEVEL_4_0, NO_LEADER, VOTER_LIST

NOT_LOADED_EPOCH = -1
"""The finalized features epoch of a node that has not loaded its metadata yet."""


@pytest.fixture
def cluster(cluster):
    """The shared cluster, which here denies Fetch as for a client without CLUSTER_ACTION permission."""
    cluster.deny(ApiKey.FETCH)
    return cluster


async def inspect_without_leader(cluster, **options):
    """Inspect through a broker that holds DescribeQuorum, as it does while there is no leader."""
    cluster.leader_id = NO_LEADER
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_QUORUM, SILENCE)
    return await cluster.inspect(BROKER_ADDRESS, **options)


@pytest.mark.parametrize("bootstrap", [LEADER, BROKER_ADDRESS], ids=str)
async def test_ordinary_requests_reveal_the_cluster_id_levels_and_quorum(cluster, bootstrap):
    facts = await cluster.inspect(bootstrap)
    assert facts.cluster_id == CLUSTER_ID
    assert facts.levels == {METADATA_VERSION: LEVEL_3_9}
    assert facts.quorum.is_dynamic is False
    assert facts.controllers[FOLLOWER_ID].caught_up is True


async def test_partitions_are_unknown_without_a_broker(cluster):
    facts = await cluster.inspect(LEADER)
    assert "CLUSTER_ACTION" in facts.partitions.reason


async def test_fenced_brokers_are_requested_too(cluster):
    await cluster.inspect(BROKER_ADDRESS)
    requests = cluster.list_requests(BROKER_ADDRESS, ApiKey.DESCRIBE_CLUSTER)
    assert any(request.include_fenced_brokers for request in requests)


async def test_only_fetching_voters_are_probed_at_their_registered_addresses(cluster):
    cluster.voter_addresses = {}
    cluster.silent_ids = {THIRD_ID}
    facts = await cluster.inspect(LEADER)
    assert facts.static_configs[FOLLOWER_ID].current == cluster.settings
    assert THIRD not in cluster.attempts


async def test_leader_is_found_among_the_bootstrap_nodes_without_alter_permission(cluster, autojump_clock):
    """A controller requires ALTER permission for DescribeCluster, which would name the leader."""
    cluster.deny(ApiKey.DESCRIBE_CLUSTER)
    facts = await cluster.inspect(FOLLOWER, LEADER)
    assert facts.quorum.leader_id == LEADER_ID


async def test_denied_description_leaves_the_voters_unknown_and_is_not_repeated(cluster):
    cluster.deny(ApiKey.DESCRIBE_QUORUM)
    facts = await cluster.inspect(LEADER)
    assert facts.quorum.voters == NEEDS_DESCRIBE
    assert len(cluster.list_requests(LEADER, ApiKey.DESCRIBE_QUORUM)) == 1


async def test_invalid_description_is_not_blamed_on_permissions(cluster):
    cluster.script(LEADER, ApiKey.DESCRIBE_QUORUM, DescribeQuorumResponse(topics=[]))
    facts = await cluster.inspect(LEADER)
    assert "0 partitions" in facts.quorum.has_leader.reason


async def test_rejected_description_is_reported_with_its_own_error(cluster):
    cluster.script(LEADER, ApiKey.DESCRIBE_QUORUM, DescribeQuorumResponse(error_code=ErrorCode.INVALID_REQUEST))
    facts = await cluster.inspect(LEADER, release_version="4.0")
    assert "INVALID_REQUEST" in facts.quorum.voters.reason
    assert facts.dry_run == DryRun(LEVEL_4_0, rejection=None)


async def test_levels_of_a_starting_node_are_not_trusted(cluster):
    cluster.report_levels({METADATA_VERSION: LEVEL_3_9}, epoch=NOT_LOADED_EPOCH)
    facts = await cluster.inspect(LEADER)
    assert isinstance(facts.levels, Unknown)


async def test_dry_run_validates_only_metadata_version(cluster):
    await cluster.inspect(LEADER, release_version="4.1")
    (request,) = cluster.list_requests(LEADER, ApiKey.UPDATE_FEATURES)
    assert request.validate_only
    assert [update.feature for update in request.feature_updates] == [METADATA_VERSION]


async def test_dry_run_needs_no_describe_permission(cluster):
    cluster.deny(ApiKey.DESCRIBE_QUORUM)
    facts = await cluster.inspect(LEADER, release_version="4.0")
    assert facts.dry_run == DryRun(LEVEL_4_0, rejection=None)


async def test_current_level_gets_no_dry_run(cluster):
    facts = await cluster.inspect(LEADER, release_version="3.9")
    assert facts.dry_run is None


async def test_denied_dry_run_is_unknown(cluster):
    cluster.deny(ApiKey.UPDATE_FEATURES)
    facts = await cluster.inspect(LEADER, release_version="4.0")
    assert facts.dry_run == Unknown("a dry run needs ALTER permission on the cluster")


async def test_without_a_leader_only_responding_voters_count_as_running(cluster, autojump_clock):
    cluster.settings["controller.quorum.voters"] = VOTER_LIST
    cluster.stop(THIRD)
    facts = await inspect_without_leader(cluster)
    assert facts.controllers[FOLLOWER_ID].running is True
    assert facts.controllers[THIRD_ID].running is False


async def test_voter_list_of_a_broker_identifies_unregistered_controllers(cluster, autojump_clock):
    cluster.controllers = {}
    cluster.settings["controller.quorum.voters"] = VOTER_LIST
    facts = await inspect_without_leader(cluster)
    assert facts.controllers[FOLLOWER_ID].running is True


async def test_file_identifies_an_unregistered_bootstrap_server_of_the_quorum(cluster, autojump_clock, tmp_path):
    path = tmp_path / "server.properties"
    path.write_text(f"node.id={FOLLOWER_ID}\nprocess.roles=controller\n")
    cluster.controllers = {}
    cluster.settings = {"controller.quorum.bootstrap.servers": str(FOLLOWER), "node.id": str(FOLLOWER_ID)}
    facts = await inspect_without_leader(cluster, server_properties=path)
    assert facts.controllers[FOLLOWER_ID].running is True


async def test_levels_of_a_broker_are_not_used_without_a_leader(cluster, autojump_clock):
    cluster.stop(LEADER, FOLLOWER, THIRD)
    facts = await inspect_without_leader(cluster)
    assert isinstance(facts.levels, Unknown)


@pytest.mark.parametrize("bootstrap", [LEADER, BROKER_ADDRESS], ids=str)
async def test_stale_registration_is_listed_but_not_dialled(cluster, bootstrap):
    cluster.voters = [voter for voter in cluster.voters if voter.replica_id != THIRD_ID]
    del cluster.voter_addresses[THIRD_ID]
    facts = await cluster.inspect(bootstrap)
    assert facts.controllers[THIRD_ID].is_described
    assert facts.controllers[THIRD_ID].running is False
    assert THIRD not in cluster.attempts


async def test_observer_that_is_no_registered_controller_is_a_broker(cluster):
    cluster.register_broker()
    facts = await cluster.inspect(LEADER)
    assert BROKER_ID not in facts.controllers
    assert "--bootstrap-server" in facts.brokers[BROKER_ID].running.reason


async def test_voters_that_deny_the_log_are_probed_with_bootstrap_servers_too(cluster):
    facts = await cluster.inspect(BROKER_ADDRESS)
    assert facts.static_configs[FOLLOWER_ID].current == cluster.settings


async def test_voters_that_fail_a_probe_count_as_not_asked_with_bootstrap_servers(cluster, autojump_clock):
    cluster.deny(ApiKey.DESCRIBE_CONFIGS)
    cluster.stop(THIRD)
    facts = await cluster.inspect(BROKER_ADDRESS)
    assert facts.static_configs[FOLLOWER_ID].current.inherent
    assert facts.static_configs[THIRD_ID].current.inherent
