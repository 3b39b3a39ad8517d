"""End-to-end upgrade scenarios with Kafka's tools against the mock, in the order in which an operator works.

A "patched" controller simulates the fork, which decommissions a controller by adding a marker feature to its
registration (docs/guides/upgrades/stale-controller.md). A "vanilla" controller behaves like Apache Kafka.
A mock is patched by default, and the first node of a cluster leads. `STALE` is the id of a dead controller.

Intermediate checks send requests directly, since a Java process takes about a second. Single steps are tested in
`test_features_with_real_tools`, `test_quorum_tools` and `test_mock_with_real_tools`.

Ids such as D16, and prefixes such as ``test_d16_``, name requirements in docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import RegisterControllerRecord, VotersRecord
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import MockCluster, MockController, MockOptions, running
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster, MakeMockController
from tests.support.real_kafka.feature_requests import RANGES_4_4, STALE, register, try_upgrade
from tests.support.real_kafka.metadata_versions import (
    MV_4_0_IV0,
    MV_4_0_IV1,
    MV_4_1_IV1,
    MV_4_2_IV0,
    MV_4_2_IV1,
    MV_4_3_IV0,
    MV_4_4_IV0,
    MV_4_4_IV1,
    MV_4_4_IV2,
)
from tests.support.real_kafka.nodes import wait_until
from tests.support.real_kafka.upgrade_operator import Operator

MOCK_ID = 3000
"""The id that a mock has by default."""
DEAD_VOTER_ID = 9991
MARKER_ONLY = "A"
"""The encoding that adds the marker, but does not widen the registration's feature ranges as the default does."""


@pytest.fixture
def operator(kafka_tools: GetKafkaTools) -> Operator:
    return Operator(kafka_tools)


def find_directory_id(node: MockController | MockCluster, voter_id: int) -> str:
    initial = next(record for record in node.records if isinstance(record, VotersRecord))
    return next(uuid_to_text(voter.voter_directory_id) for voter in initial.voters if voter.voter_id == voter_id)


def is_marked(node: MockController | MockCluster, controller_id: int = STALE) -> bool:
    return DECOMMISSION_MARKER in [feature.name for feature in node.registrations[controller_id].features]


def upgrade_directly(mock: MockController, feature: str, level: int) -> None:
    """Upgrade a feature without a Java tool, and fail if the controller rejects the request."""
    error_message = try_upgrade(mock, feature, level)
    assert not error_message, f"{feature}={level} was rejected: {error_message}"


def decommission_blocking_controller(operator: Operator, mock: MockController) -> None:
    result = operator.upgrade(mock, "4.2")
    assert not result.succeeded
    assert str(STALE) in result.output
    assert operator.unregister_controller(mock, STALE).returncode == 0


def remove_and_decommission_blocking_voter(operator: Operator, mock: MockController) -> None:
    assert str(DEAD_VOTER_ID) in try_upgrade(mock, "metadata.version", level=MV_4_2_IV1)
    rejected = operator.unregister_controller(mock, DEAD_VOTER_ID)
    assert rejected.returncode == 1
    assert "remove-controller" in rejected.stderr

    # Removal from the voter set leaves the registration in place.
    assert operator.remove_voter(mock, DEAD_VOTER_ID, "-d", find_directory_id(mock, DEAD_VOTER_ID)).returncode == 0
    assert str(DEAD_VOTER_ID) in try_upgrade(mock, "metadata.version", level=MV_4_2_IV1)
    assert operator.unregister_controller(mock, DEAD_VOTER_ID).returncode == 0


def test_dead_controllers_are_marked_on_4_2_and_deleted_on_4_4(operator: Operator, tmp_path: Path) -> None:
    """One data directory goes from level 3.7-IV0 to 4.4 despite two dead controllers (D2, D7, D10, D16)."""
    options: MockOptions = {"data_dir": tmp_path / "data", "encoding": MARKER_ONLY}
    with running(
        **options,
        release="4.2",
        metadata_version="3.7-IV0",
        voters=[MOCK_ID, DEAD_VOTER_ID],
        register=[f"{STALE}=4.0", f"{DEAD_VOTER_ID}=4.0"],
    ) as mock:
        decommission_blocking_controller(operator, mock)
        remove_and_decommission_blocking_voter(operator, mock)
        assert operator.upgrade(mock, "4.2").succeeded
        assert operator.list_ids(mock) == {MOCK_ID, STALE, DEAD_VOTER_ID}

    # The same log blocks a vanilla controller, which ignores the marker.
    with running(from_=tmp_path / "data", release="4.4", behaviour="vanilla") as vanilla:
        assert str(STALE) in try_upgrade(vanilla, "metadata.version", level=MV_4_3_IV0)

    with running(**options, release="4.4") as mock:
        for level in (MV_4_3_IV0, MV_4_4_IV0, MV_4_4_IV1, MV_4_4_IV2):
            upgrade_directly(mock, "metadata.version", level)
        assert is_marked(mock)
        assert operator.upgrade_by_newest(mock, "4.4").succeeded, "marked registrations are still ignored at 4.4-IV2"
        for controller_id in (STALE, DEAD_VOTER_ID):
            assert operator.unregister_controller(mock, controller_id).returncode == 0
        assert operator.list_ids(mock) == {MOCK_ID}


def test_d16_registration_marked_by_4_0_blocks_only_newer_features(operator: Operator, tmp_path: Path) -> None:
    data_dir = tmp_path / "data"
    with running(data_dir=data_dir, release="4.0", metadata_version="3.9", register=[f"{STALE}=4.0"]) as mock:
        assert operator.unregister_controller(mock, STALE).returncode == 0

    with running(data_dir=data_dir, release="4.2", behaviour="vanilla") as mock:
        assert not operator.upgrade(mock, "4.2").succeeded, "release 4.2 includes features that 4.0 did not know"
        assert operator.upgrade(mock, f"metadata.version={MV_4_2_IV1}").succeeded
        for newer in ("share.version", "streams.version"):
            assert str(STALE) in try_upgrade(mock, newer, level=1)
        unsupported = operator.unregister_controller(mock, STALE)
        assert unsupported.returncode == 0
        assert "not support" in unsupported.stdout

    # Only 4.4 can delete the registration, which unblocks the newer features.
    with running(data_dir=data_dir, release="4.4", behaviour="vanilla") as mock:
        upgrade_directly(mock, "metadata.version", level=MV_4_4_IV2)
        assert str(STALE) in try_upgrade(mock, "share.version", level=1)
        assert operator.unregister_controller(mock, STALE).returncode == 0
        assert operator.upgrade_by_newest(mock, "4.4").succeeded


def test_d9_dead_static_voter_is_decommissioned_only_after_leaving_the_voter_list(
    operator: Operator, make_mock_controller: MakeMockController
) -> None:
    options: MockOptions = {
        "release": "4.2",
        "metadata_version": "3.9",
        "quorum": "static",
        "register": [f"{STALE}=4.0"],
    }
    with_voter = make_mock_controller(**options, voters=[MOCK_ID, STALE])
    result = operator.upgrade(with_voter, f"metadata.version={MV_4_2_IV1}")
    assert not result.succeeded
    assert str(STALE) in result.output
    rejected = operator.unregister_controller(with_voter, STALE)
    assert rejected.returncode == 1
    assert "controller.quorum.voters" in rejected.stderr
    any_directory_id = "AAAAAAAAAAAAAAAAAAAAAQ"
    removal = operator.remove_voter(with_voter, STALE, "-d", any_directory_id)
    assert "UnsupportedVersionException" in removal.stderr
    assert not is_marked(with_voter)

    restarted = make_mock_controller(**options, voters=[MOCK_ID])
    assert operator.unregister_controller(restarted, STALE).returncode == 0
    assert operator.upgrade(restarted, f"metadata.version={MV_4_2_IV1}", "share.version=1").succeeded


def test_d17_marked_static_voter_blocks_only_a_patched_leader_that_lists_it(
    operator: Operator, make_mock_cluster: MakeMockCluster
) -> None:
    cluster = make_mock_cluster(
        nodes=f"3000=4.2/patched,3001=4.2/patched/static-voters=3000+3001+{STALE},"
        f"3002=4.2/vanilla/static-voters=3000+3001+{STALE}",
        metadata_version="3.9",
        register=[f"{STALE}=4.0"],
    )
    assert operator.unregister_controller(cluster, STALE).returncode == 0
    upgrade_directly(cluster.active, "metadata.version", level=MV_4_0_IV0)

    cluster.elect(3001)
    missing = f"{STALE} is in controller.quorum.voters and has not registered"
    result = operator.upgrade(cluster, f"metadata.version={MV_4_0_IV1}")
    assert not result.succeeded
    assert missing in result.output
    assert missing in try_upgrade(cluster.active, "group.version", level=1)
    rejected = operator.unregister_controller(cluster, STALE)
    assert rejected.returncode == 1
    assert "controller.quorum.voters" in rejected.stderr

    cluster.elect(3002)
    assert operator.upgrade(cluster, f"metadata.version={MV_4_0_IV1}").succeeded

    cluster.elect(3001)
    register(cluster.active, STALE, RANGES_4_4)
    assert operator.upgrade(cluster, f"metadata.version={MV_4_2_IV1}").succeeded


def test_d3_a_live_controller_stays_marked_until_it_restarts(
    operator: Operator, make_mock_cluster: MakeMockCluster
) -> None:
    cluster = make_mock_cluster(nodes="3000=4.2/patched,3001=4.0/patched", voters="3000", metadata_version="3.9")
    result = operator.upgrade(cluster, f"metadata.version={MV_4_2_IV1}")
    assert not result.succeeded
    assert "3001" in result.output

    assert operator.unregister_controller(cluster, 3001).returncode == 0
    assert operator.upgrade(cluster, f"metadata.version={MV_4_1_IV1}").succeeded
    assert is_marked(cluster, controller_id=3001), "a node does not register again while its incarnation id is listed"

    cluster.kill(3001)
    cluster.start(3001)
    assert not is_marked(cluster, controller_id=3001)
    result = operator.upgrade(cluster, f"metadata.version={MV_4_2_IV0}")
    assert not result.succeeded
    assert "3001" in result.output


def start_and_unregister_dead_voter(
    operator: Operator, make_mock_controller: MakeMockController, *, quorum: str
) -> MockController:
    """Start a vanilla 4.4 mock with a dead voter, and delete that voter's registration."""
    mock = make_mock_controller(quorum=quorum, behaviour="vanilla", voters=[MOCK_ID, STALE], register=[f"{STALE}=4.4"])
    assert operator.unregister_controller(mock, STALE).returncode == 0
    assert set(mock.registrations) == {MOCK_ID}
    return mock


def test_u2_unregistered_dynamic_voter_does_not_block_an_update(operator, make_mock_controller):
    dynamic = start_and_unregister_dead_voter(operator, make_mock_controller, quorum="dynamic")
    upgrade_directly(dynamic, "group.version", level=1)


def test_u2_unregistered_static_voter_blocks_an_update_until_it_registers_again(operator, make_mock_controller):
    static = start_and_unregister_dead_voter(operator, make_mock_controller, quorum="static")
    result = operator.upgrade(static, "group.version=1")
    assert not result.succeeded
    assert str(STALE) in result.output
    assert "not registered" in result.output
    register(static, STALE, RANGES_4_4)
    upgrade_directly(static, "group.version", level=1)


def test_u3_running_controller_registers_again_with_the_same_incarnation(
    operator: Operator, make_mock_cluster: MakeMockCluster
) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4/vanilla,3001=4.4/vanilla")
    before = cluster.registrations[3001]
    assert operator.unregister_controller(cluster, 3001).returncode == 0
    wait_until(lambda: 3001 in cluster.registrations, "it is registered again")
    assert cluster.registrations[3001].incarnation_id == before.incarnation_id
    names = [record.NAME for record in cluster.records]
    deleted = names.index("UnregisterControllerRecord")
    assert any(isinstance(record, RegisterControllerRecord) for record in cluster.records[deleted:])


@pytest.mark.parametrize("behaviour", ["vanilla", "patched"])
def test_u4_remove_with_unregister_unblocks_the_upgrade(
    operator: Operator, make_mock_cluster: MakeMockCluster, behaviour: str
) -> None:
    """The voter guard of a patched 4.4 does not apply, since the node is no longer a voter at the second step."""
    nodes = f"3000=4.4/{behaviour},3001=4.4/{behaviour}"
    cluster = make_mock_cluster(nodes=nodes, voters=f"3000,3001,{DEAD_VOTER_ID}", register=[f"{DEAD_VOTER_ID}=4.0"])
    assert str(DEAD_VOTER_ID) in try_upgrade(cluster.active, "share.version", level=2)
    directory_id = find_directory_id(cluster, DEAD_VOTER_ID)
    assert operator.remove_voter(cluster, DEAD_VOTER_ID, "-d", directory_id, "--unregister").returncode == 0
    upgrade_directly(cluster.active, "share.version", level=2)
