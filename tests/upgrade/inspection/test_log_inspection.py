"""Tests the inspection of a running cluster whose metadata log can be read.

The ``cluster`` fixture is an in-memory static quorum at 3.9-IV0. Controllers 1, 2 and 3 have the addresses LEADER,
FOLLOWER and THIRD, and broker 4 has BROKER_ADDRESS. Every node reports ``cluster.settings`` as its static configs,
and ``cluster.attempts`` lists the dialled addresses. FORWARD is an address that no node advertises, like that of a
port-forward. A `Gap` is something that the planner could not read.
"""

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.client.errors import ClusterIdError
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.messages import DescribeClusterResponse, FetchResponse
from kafkaproto.messages.describe_quorum_response import ReplicaState
from kafkaproto.messages.fetch_response import NodeEndpoint
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade import Unknown
from kafkaupgrade.facts.cluster import Gap
from tests.support.client.scripted import CLUSTER_ID
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    DENIED,
    FOLLOWER,
    FORWARD,
    LEADER,
    LEADER_ID,
    LOGIN,
    THIRD,
    THIRD_ID,
    build_fetch_response,
)
from tests.support.kraft.metadata_directories import build_feature
from tests.upgrade.inspection.live_cluster import LEVEL_3_9

LEVEL_3_6 = 14
STANDBY_ID = 9


def remove_level_from_log(cluster):
    """Replace the log with one that has only a broker's registration, and so no metadata.version."""
    cluster.batches.clear()
    cluster.register_broker()


async def test_healthy_cluster_is_inspected_without_gaps(cluster):
    facts = await cluster.inspect(LEADER)
    assert facts.cluster_id == CLUSTER_ID
    assert facts.quorum.has_leader is True
    assert facts.gaps == ()


async def test_each_fetching_node_describes_its_configs_once(cluster):
    cluster.register_broker()
    facts = await cluster.inspect(LEADER)
    for node_id, address in (cluster.controllers | cluster.brokers).items():
        assert facts.static_configs[node_id].current == cluster.settings
        assert len(cluster.list_requests(address, ApiKey.DESCRIBE_CONFIGS)) == 1


async def test_voter_that_does_not_fetch_is_not_dialled(cluster):
    cluster.silent_ids = {THIRD_ID}
    await cluster.inspect(LEADER)
    assert THIRD not in cluster.attempts


async def test_fenced_broker_is_not_dialled(cluster):
    cluster.register_broker(fenced=True)
    await cluster.inspect(LEADER)
    assert BROKER_ADDRESS not in cluster.attempts


async def test_controller_that_fetches_as_an_observer_is_dialled(cluster):
    cluster.settings["controller.quorum.voters"] = f"{STANDBY_ID}@{FORWARD}"
    cluster.observers.append(ReplicaState(replica_id=STANDBY_ID))
    await cluster.inspect(LEADER)
    assert FORWARD in cluster.attempts


async def test_controller_of_a_combined_node_is_dialled(cluster):
    cluster.register_broker()
    cluster.settings = {"controller.quorum.voters": f"{BROKER_ID}@{FORWARD}", "process.roles": "broker,controller"}
    await cluster.inspect(LEADER)
    assert FORWARD in cluster.attempts


@pytest.mark.parametrize(
    "roles",
    [
        pytest.param("broker", id="only a broker"),
        pytest.param(None, id="unknown roles"),
    ],
)
async def test_controller_with_the_id_of_a_possibly_separate_broker_is_not_dialled(cluster, roles):
    cluster.register_broker()
    cluster.settings = {"controller.quorum.voters": f"{BROKER_ID}@{FORWARD}", "process.roles": roles}
    await cluster.inspect(LEADER)
    assert FORWARD not in cluster.attempts


async def test_unreachable_node_causes_a_warning(cluster):
    cluster.stop(THIRD)
    await cluster.inspect(LEADER)
    (notice,) = cluster.notices
    assert notice.startswith(f"warning: controller {THIRD_ID} could not be asked")


async def test_declared_voters_that_the_leader_contradicts_are_a_gap(cluster):
    facts = await cluster.inspect(LEADER, static_voters=[LEADER_ID])
    assert [gap.subject for gap in facts.gaps] == ["which controllers are voters"]


async def test_only_brokers_get_the_broker_credentials(cluster):
    cluster.register_broker()
    await cluster.inspect(BROKER_ADDRESS, broker_config=ClientConfig(login=LOGIN))
    assert cluster.list_requests(BROKER_ADDRESS, ApiKey.SASL_AUTHENTICATE)
    assert not cluster.list_requests(LEADER, ApiKey.SASL_AUTHENTICATE)


async def test_discovered_brokers_do_not_get_the_controller_credentials(cluster):
    cluster.register_broker()
    await cluster.inspect(LEADER, controller_config=ClientConfig(login=LOGIN))
    assert cluster.list_requests(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS)
    assert not cluster.list_requests(BROKER_ADDRESS, ApiKey.SASL_AUTHENTICATE)


async def test_connections_with_separate_broker_settings_are_closed(cluster):
    cluster.register_broker()
    await cluster.inspect(LEADER, broker_config=ClientConfig())
    assert await cluster.count_open_connections() == 0


async def test_connection_to_the_bootstrap_broker_is_reused_for_its_probe(cluster):
    cluster.register_broker()
    await cluster.inspect(BROKER_ADDRESS, broker_config=ClientConfig())
    assert cluster.attempts.count(BROKER_ADDRESS) == 1


async def test_broker_without_a_matching_listener_names_the_option_for_its_settings(cluster):
    cluster.register_broker()
    facts = await cluster.inspect(LEADER, config=ClientConfig(login=LOGIN))
    reason = facts.brokers[BROKER_ID].running.reason
    assert reason.startswith("no SASL_PLAINTEXT listener")
    assert reason.endswith("pass --broker-command-config")


async def test_commands_use_the_registered_address_if_no_broker_responds(cluster):
    """The suggested commands need a broker here, since controllers do not register before 3.7."""
    cluster.commit(build_feature(level=LEVEL_3_6))
    cluster.register_broker(fenced=True)
    facts = await cluster.inspect(LEADER)
    assert str(BROKER_ADDRESS) in facts.connection.options


async def test_unverified_cluster_id_is_a_gap_that_affects_stopping_nodes(cluster):
    cluster.register_broker()
    cluster.deny(ApiKey.DESCRIBE_CLUSTER)
    facts = await cluster.inspect(LEADER, broker_config=ClientConfig())
    subject = f"whether the nodes at {BROKER_ADDRESS}, {FOLLOWER}, {THIRD} belong to this cluster"
    assert facts.gaps == (Gap(subject, Unknown("pass --expect-cluster-id"), affects_stop_safety=True),)


def hide_cluster_id_at_controllers(cluster):
    """Deny DescribeCluster at the controllers, so that only a Fetch at the follower leads to the leader."""
    redirect = build_fetch_response(error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
    redirect.node_endpoints = [NodeEndpoint(node_id=LEADER_ID, host=LEADER.host, port=LEADER.port)]

    def redirect_own_cluster(request):
        if request.body.cluster_id in (None, CLUSTER_ID):
            return redirect
        return FetchResponse(error_code=ErrorCode.INCONSISTENT_CLUSTER_ID)

    cluster.script(FOLLOWER, ApiKey.FETCH, redirect_own_cluster)
    for address in cluster.controllers.values():
        cluster.script(address, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(error_code=DENIED))


async def test_discovered_leader_that_cannot_be_verified_is_a_gap(cluster):
    hide_cluster_id_at_controllers(cluster)
    facts = await cluster.inspect(FOLLOWER)
    (gap,) = facts.gaps
    assert str(LEADER) in gap.subject


async def test_discovered_leader_is_verified_once_a_broker_reveals_the_cluster_id(cluster):
    hide_cluster_id_at_controllers(cluster)
    cluster.register_broker()
    facts = await cluster.inspect(FOLLOWER)
    assert facts.cluster_id == CLUSTER_ID
    assert facts.gaps == ()


async def test_discovered_leader_whose_broker_is_in_another_cluster_is_rejected(cluster):
    hide_cluster_id_at_controllers(cluster)
    cluster.register_broker()
    cluster.add_node(BROKER_ID, BROKER_ADDRESS, cluster_id="another")
    with pytest.raises(ClusterIdError, match="seems to belong to another cluster") as raised:
        await cluster.inspect(FOLLOWER)
    assert f"--connect-to {LEADER}=" in raised.value.note


async def test_leader_supplies_the_level_that_the_log_lacks(cluster):
    remove_level_from_log(cluster)
    facts = await cluster.inspect(LEADER)
    assert facts.levels == {METADATA_VERSION: LEVEL_3_9}
    assert [gap.subject for gap in facts.gaps] == ["the finalized levels"]


async def test_cluster_without_any_level_is_an_error(cluster):
    remove_level_from_log(cluster)
    cluster.report_levels({})
    with pytest.raises(DirectoryError, match="neither the log nor the active controller"):
        await cluster.inspect(LEADER)
