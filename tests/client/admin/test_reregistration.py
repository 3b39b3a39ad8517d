"""Tests the progress, timing and written record of ``decommission_controller(..., reregister=True)``.

The call checks that the target controller has stopped. It then unregisters the target or, if the leader lacks that
API, writes a replacement registration that supports every feature level and ends with a marker feature.
The last check watches for fetches of the target for 10 s, as docs/reference/decommissioning.md specifies.

The ``cluster`` fixture has the voters 1 (LEADER), 2 (FOLLOWER) and 3 (THIRD).
"""

from functools import partial
from uuid import UUID

import pytest
import trio

from kafkaproto.client import AdminError, ErrorCode, GuardError
from kafkaproto.client.decommission import READ_BACK_S, SILENCE_S, open_registration
from kafkaproto.client.registrations import get_feature_ranges
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import (
    ControllerRegistrationResponse,
    RegisterBrokerRecord,
    RegisterControllerRecord,
    UnregisterControllerRecord,
    UnregisterControllerResponse,
)
from kafkaproto.messages.describe_quorum_response import ReplicaState
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.client.scripted import CLUSTER_ID
from tests.support.client.scripted_cluster import (
    DENIED,
    EPOCH,
    FOLLOWER,
    FOLLOWER_ID,
    LEADER,
    NOW_MS,
    THIRD,
    THIRD_ID,
    UNREACHABLE,
)

TARGET_ID = 9
MAX_LEVEL = 32767
"""Feature levels are int16."""
VERSIONS_UNKNOWN_TO_THE_CLIENT = (98, 99)
TARGET = RegisterControllerRecord(
    controller_id=TARGET_ID,
    end_points=[ControllerEndpoint(name="CONTROLLER", host=UNREACHABLE.host, port=UNREACHABLE.port)],
)
NOT_REGISTERED = UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)


async def register_and_decommission(cluster, **options):
    """Register the target, and then decommission it."""
    cluster.commit(TARGET)
    return await cluster.make_client(LEADER, retries=1).decommission_controller(TARGET_ID, reregister=True, **options)


def keep_fetching(cluster, node_id, directory_count=1):
    """Add observers, and return an ``on_progress`` callback that advances their last fetch."""
    cluster.observers = [
        ReplicaState(replica_id=node_id, replica_directory_id=UUID(int=index)) for index in range(directory_count)
    ]

    def advance_fetches(line):
        for observer in cluster.observers:
            observer.last_fetch_timestamp += 1

    return advance_fetches


def test_replacement_supports_every_level():
    ranges = get_feature_ranges(open_registration(TARGET, cluster_features=set()))
    assert ranges["metadata.version"] == (1, MAX_LEVEL)
    assert ranges["kraft.version"] == (0, MAX_LEVEL)


def test_marker_is_the_last_feature_of_the_replacement():
    record = open_registration(TARGET, cluster_features={DECOMMISSION_MARKER})
    assert record.features[-1] == ControllerFeature(
        name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1
    )


async def test_replacement_supports_a_feature_that_only_a_follower_knows(cluster, autojump_clock):
    cluster.commit(
        RegisterControllerRecord(controller_id=FOLLOWER_ID, features=[ControllerFeature(name="vendor.version")])
    )
    result = await register_and_decommission(cluster, dry_run=True)
    assert get_feature_ranges(result.record)["vendor.version"] == (0, MAX_LEVEL)


async def test_progress_has_a_line_for_each_check(cluster, autojump_clock):
    cluster.observers = [ReplicaState(replica_id=TARGET_ID, last_fetch_timestamp=NOW_MS - 3_600_000)]
    lines = []
    await register_and_decommission(cluster, dry_run=True, on_progress=lines.append)
    assert lines == [
        f"Cluster ID: {CLUSTER_ID}",
        f"Checks of controller {TARGET_ID}:",
        "  ok: not the active controller (that is 1)",
        "  ok: registered",
        "  ok: not a voter (the voters are 1, 2, 3)",
        "  ok: not in controller.quorum.voters of controller 1, 2, 3",
        (
            "  ok: not fetching during 10 s under leader 1 "
            f"(its last fetch was 3600 s ago; its endpoint {UNREACHABLE} is unreachable)"
        ),
    ]


async def test_progress_names_a_voter_that_could_not_be_checked(cluster, autojump_clock):
    del cluster.endpoints[THIRD]
    lines = []
    await register_and_decommission(cluster, dry_run=True, on_progress=lines.append)
    assert "not checked: controller.quorum.voters of controller 3" in "\n".join(lines)


async def test_voter_with_a_shared_address_is_checked_at_its_static_address(cluster, autojump_clock):
    cluster.controllers[THIRD_ID] = FOLLOWER
    cluster.settings[STATIC_VOTERS] = f"{THIRD_ID}@{THIRD}"
    result = await register_and_decommission(cluster, dry_run=True)
    assert result.not_checked == ()


async def test_leader_change_discards_the_results_of_earlier_checks(cluster, autojump_clock):
    """The unreachable voter makes each round of checks add one entry to ``not_checked``."""
    del cluster.endpoints[THIRD]
    lines = []

    def elect_during_checks(line):
        lines.append(line)
        if "ok: registered" in line:
            cluster.epoch = EPOCH + 1

    result = await register_and_decommission(cluster, dry_run=True, on_progress=elect_during_checks)
    assert "  the leader changed, so the checks start again" in lines
    assert result.checks.count("registered") == 1
    assert len(result.not_checked) == 1


async def test_one_broker_does_not_explain_fetches_from_two_directories(cluster, autojump_clock):
    cluster.commit(RegisterBrokerRecord(broker_id=TARGET_ID, fenced=False))
    with pytest.raises(GuardError, match="so it is running"):
        await register_and_decommission(cluster, on_progress=keep_fetching(cluster, TARGET_ID, directory_count=2))


async def test_fetching_broker_without_a_usable_listener_may_be_a_combined_node(cluster, autojump_clock):
    cluster.commit(RegisterBrokerRecord(broker_id=TARGET_ID, fenced=False))
    with pytest.raises(GuardError, match=r"combined .* has no PLAINTEXT listener"):
        await register_and_decommission(cluster, on_progress=keep_fetching(cluster, TARGET_ID))


async def test_lost_unregistration_is_verified_after_the_silence_check_and_the_read_back_delay(cluster, autojump_clock):
    unregister = partial(cluster.commit, UnregisterControllerRecord(controller_id=TARGET_ID))
    cluster.lose_response(LEADER, ApiKey.UNREGISTER_CONTROLLER, change=unregister, retry_response=NOT_REGISTERED)
    result = await register_and_decommission(cluster)
    assert result.api == "UnregisterController"
    assert result.record is None
    assert trio.current_time() >= SILENCE_S + READ_BACK_S


async def test_rejection_of_the_first_attempt_is_raised(cluster, autojump_clock):
    cluster.script(LEADER, ApiKey.UNREGISTER_CONTROLLER, NOT_REGISTERED)
    with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
        await register_and_decommission(cluster)


async def test_registration_is_the_fallback_without_a_common_unregistration_version(cluster, autojump_clock):
    cluster.endpoints[LEADER].apis[ApiKey.UNREGISTER_CONTROLLER] = VERSIONS_UNKNOWN_TO_THE_CLIENT
    cluster.script(LEADER, ApiKey.CONTROLLER_REGISTRATION, ControllerRegistrationResponse(error_code=DENIED))
    with pytest.raises(AdminError) as raised:
        await register_and_decommission(cluster)
    assert raised.value.api == "ControllerRegistration"


async def test_known_leader_is_used_after_the_bootstrap_node_is_gone(cluster, autojump_clock):
    cluster.commit(TARGET)
    admin = cluster.make_client(FOLLOWER)
    await admin.find_active_controller()
    del cluster.endpoints[FOLLOWER]
    result = await admin.decommission_controller(TARGET_ID, reregister=True, dry_run=True)
    assert result.cluster_id == CLUSTER_ID


async def test_connections_of_the_checks_are_closed(cluster, autojump_clock):
    await register_and_decommission(cluster, dry_run=True)
    assert await cluster.count_open_connections() == 0
