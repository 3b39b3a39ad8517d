"""A run stops at the first restart after which groups are no longer served."""

import pytest

from kafkaproto.client import ClientError
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.inspection.coordinators import read_coordinators
from kafkaupgrade.rollout.verification import coordinator_check
from tests.upgrade.rollout.serving_cluster import OFFSETS, ORDERS, QUICK, check_stopped_at_first, serve, virtually


def fail_groups(cluster, error, applies):
    def fail(node_id, response):
        for group in response.groups if applies(node_id) else ():
            group.error_code = int(error)

    cluster.edit(ApiKey.DESCRIBE_GROUPS, fail)


@pytest.mark.extended
@virtually
async def test_a_group_coordinator_that_fails_after_the_restart_stops_the_run(tmp_path):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        fail_groups(cluster, ErrorCode.NOT_COORDINATOR, lambda node_id: node_id in cluster.restarted_ids)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, "risk=coordinators")
        assert "leads partitions 1, 3 of __consumer_offsets" in ending.fields["seen"][0]
        assert (await cluster.apply(accept=["risk=coordinators"], **QUICK)).kind == "completed"


@pytest.mark.parametrize("error", [ErrorCode.NOT_COORDINATOR, ErrorCode.UNKNOWN_SERVER_ERROR])
@virtually
async def test_without_an_election_the_groups_of_a_broker_must_be_served_by_its_successors(tmp_path, error):
    async with serve(tmp_path, OFFSETS) as cluster:
        fail_groups(cluster, error, lambda node_id: cluster.restarted_ids and node_id == 3)

        ending = await cluster.apply(**QUICK)

    check_stopped_at_first(cluster, ending, "risk=coordinators")
    assert ending.fields["seen"] == [
        "Broker 3 leads partition 1 of __consumer_offsets, but does not serve those groups."
    ]


@pytest.mark.extended
@virtually
async def test_a_coordinator_that_leads_nothing_is_not_called_verified(tmp_path):
    async with serve(tmp_path, OFFSETS) as cluster:
        await cluster.apply(**QUICK)

    event = cluster.list_events("restarted")[0]
    assert "coordinators" not in event.fields["verified"]
    assert "the group coordinator: the broker leads no partition of __consumer_offsets" in event.fields["notVerified"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("error", "reason"),
    [(ErrorCode.NOT_COORDINATOR, "before the restart either"), (ErrorCode.GROUP_AUTHORIZATION_FAILED, "permission")],
)
@virtually
async def test_an_earlier_failure_or_a_missing_permission_of_the_groups_stops_nothing(tmp_path, error, reason):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        fail_groups(cluster, error, lambda _: True)
        ending = await cluster.apply()

    assert ending.kind == "completed"
    assert reason in ending.fields["notVerified"][0]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("api_key", "name"), [(ApiKey.LIST_GROUPS, "group"), (ApiKey.LIST_TRANSACTIONS, "transaction")]
)
@virtually
async def test_a_coordinator_that_is_loading_is_waited_for(tmp_path, api_key, name):
    def load(_, response):
        if not cluster.list_events("waiting"):
            response.error_code = int(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    async with serve(tmp_path) as cluster:
        cluster.edit(api_key, load)

        assert (await cluster.apply(**QUICK)).kind == "completed"
    assert cluster.list_events("waiting")[0].message == f"The {name} coordinator of broker 2 is loading."


@pytest.mark.extended
@virtually
async def test_successors_are_not_verified_if_the_broker_could_not_be_asked_before(tmp_path, monkeypatch):
    async def fail_before(*arguments):
        if not cluster.restarted_ids:
            raise ClientError("it has closed the connection")
        return await read_coordinators(*arguments)

    monkeypatch.setattr(coordinator_check, "read_coordinators", fail_before)
    async with serve(tmp_path, OFFSETS) as cluster:
        ending = await cluster.apply(**QUICK)

    assert ending.kind == "completed"
    assert (
        "On node 2, the groups that other brokers have taken over: the broker could not be asked before the restart."
    ) in ending.fields["notVerified"]


@virtually
async def test_an_accepted_failure_stays_listed_after_a_restart_for_another_goal(tmp_path):
    async with serve(tmp_path, OFFSETS) as cluster:
        fail_groups(cluster, ErrorCode.NOT_COORDINATOR, lambda node_id: cluster.restarted_ids and node_id == 3)
        await cluster.apply(accept=["risk=coordinators"], max_nodes=1, **QUICK)
        ending = await cluster.apply(goal=Goal(release_version="4.3"), replan=True, max_nodes=1, **QUICK)

    assert cluster.restarted_ids == [2, 2]
    assert "On node 2, coordinators: that risk was accepted." in ending.fields["notVerified"]
