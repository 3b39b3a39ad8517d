"""End-to-end upgrade scenarios with Kafka's tools against the mock, in the order in which an operator works.

Intermediate checks send requests directly, since a Java process takes about a second. Single steps are tested in
`test_features_with_real_tools`, `test_quorum_tools` and `test_mock_with_real_tools`.

Ids such as D16, and prefixes such as ``test_d16_``, name requirements in docs/requirements.md.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from kafkaproto.messages import RegisterControllerRecord, VotersRecord
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.uuids import uuid_to_text
from mockcontroller import MockCluster, MockController, running
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster, MakeMockController

from .feature_requests import RANGES_4_0, RANGES_4_4, STALE, register, try_upgrade
from .real_kafka import RealController, wait_until

OLDER = "4.2.1"
NEWEST = "4.4.0"
DEAD_VOTER_ID = 9991
Node = MockController | MockCluster | RealController

# Levels of metadata.version, as in schemas/releases/kafka-4.4.0.json. MV_4_2_IV1 is 4.2-IV1, of release 4.2.
MV_3_3_IV3 = 7
MV_4_0_IV0 = 22
MV_4_0_IV1 = 23
MV_4_1_IV1 = 27
MV_4_2_IV0 = 28
MV_4_2_IV1 = 29
MV_4_3_IV0 = 30
MV_4_4_IV0 = 31
MV_4_4_IV1 = 32
MV_4_4_IV2 = 33


class UpgradeResult(NamedTuple):
    succeeded: bool
    output: str


class Operator:
    """Runs Kafka's own tools. All are those of 4.4.0, except that `upgrade` defaults to 4.2.1's `kafka-features`."""

    def __init__(self, tools: GetKafkaTools) -> None:
        self._older = tools(OLDER)
        self._newest = tools(NEWEST)

    def upgrade(self, node: Node, *levels: str, tools: KafkaTools | None = None) -> UpgradeResult:
        """Upgrade to ``levels``, which are ``feature=level`` pairs or one release."""
        options = []
        for level in levels:
            options += ["--feature" if "=" in level else "--release-version", level]
        result = (tools or self._older).features("--bootstrap-controller", node.bootstrap, "upgrade", *options)
        return UpgradeResult(result.returncode == 0, result.stdout)

    def upgrade_by_newest(self, node: Node, *levels: str) -> UpgradeResult:
        """Upgrade with 4.4.0's `kafka-features`, to levels that 4.2.1's does not know."""
        return self.upgrade(node, *levels, tools=self._newest)

    def unregister_controller(self, node: Node, controller_id: int) -> Completed:
        """Run ``unregister-controller``. Below 4.4-IV2, a patched controller only marks the registration."""
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.cluster("unregister-controller", *connection, "--id", str(controller_id))

    def remove_voter(self, node: Node, controller_id: int, *options: str) -> Completed:
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.metadata_quorum(*connection, "remove-controller", "-i", str(controller_id), *options)

    def configure(self, node: Node, *change: str) -> Completed:
        connection = ("--bootstrap-controller", node.bootstrap)
        return self._newest.configs(*connection, "--alter", "--entity-type", "brokers", *change)

    def list_ids(self, node: Node) -> set[int]:
        """The ids that ``list-endpoints`` prints."""
        result = self._newest.cluster("list-endpoints", "--bootstrap-controller", node.bootstrap)
        return {int(line.split()[0]) for line in result.stdout.splitlines()[1:] if line.strip()}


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


def check_stale_controller_blocks_until_marked(operator: Operator, mock: MockController) -> None:
    result = operator.upgrade(mock, "4.2")
    assert not result.succeeded
    assert str(STALE) in result.output
    assert operator.unregister_controller(mock, STALE).returncode == 0


def check_dead_voter_blocks_until_removed_and_marked(operator: Operator, mock: MockController) -> None:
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
    options: dict[str, Any] = {"data_dir": tmp_path / "data", "encoding": "A"}
    with running(
        **options,
        release="4.2",
        metadata_version="3.7-IV0",
        voters=[3000, DEAD_VOTER_ID],
        register=[f"{STALE}=4.0", f"{DEAD_VOTER_ID}=4.0"],
    ) as mock:
        check_stale_controller_blocks_until_marked(operator, mock)
        check_dead_voter_blocks_until_removed_and_marked(operator, mock)
        assert operator.upgrade(mock, "4.2").succeeded
        assert operator.list_ids(mock) == {3000, STALE, DEAD_VOTER_ID}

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
        assert operator.list_ids(mock) == {3000}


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
    options: dict[str, Any] = {
        "release": "4.2",
        "metadata_version": "3.9",
        "quorum": "static",
        "register": [f"{STALE}=4.0"],
    }
    with_voter = make_mock_controller(**options, voters=[3000, STALE])
    result = operator.upgrade(with_voter, f"metadata.version={MV_4_2_IV1}")
    assert not result.succeeded
    assert str(STALE) in result.output
    rejected = operator.unregister_controller(with_voter, STALE)
    assert rejected.returncode == 1
    assert "controller.quorum.voters" in rejected.stderr
    removal = operator.remove_voter(with_voter, STALE, "-d", "AAAAAAAAAAAAAAAAAAAAAQ")
    assert "UnsupportedVersionException" in removal.stderr
    assert not is_marked(with_voter)

    restarted = make_mock_controller(**options, voters=[3000])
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


def test_u2_a_dead_static_voter_that_is_unregistered_blocks_every_update(
    operator: Operator, make_mock_controller: MakeMockController
) -> None:
    """On vanilla 4.4 it blocks until it registers again. A dynamic quorum is not affected."""
    options: dict[str, Any] = {"behaviour": "vanilla", "voters": [3000, STALE], "register": [f"{STALE}=4.4"]}
    static = make_mock_controller(quorum="static", **options)
    dynamic = make_mock_controller(quorum="dynamic", **options)
    for mock in (static, dynamic):
        assert operator.unregister_controller(mock, STALE).returncode == 0
        assert set(mock.registrations) == {3000}
    upgrade_directly(dynamic, "group.version", level=1)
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


class Explanation(NamedTuple):
    exit_code: int
    report: dict[str, Any]


def _explain(directory: Path, target: str, *options: str) -> Explanation:
    command = [sys.executable, "-m", "mockcontroller", "explain-upgrade", "--from", str(directory), "--format", "json"]
    result = subprocess.run(
        [*command, "--release-version", target, *options], capture_output=True, text=True, timeout=60, check=False
    )
    return Explanation(result.returncode, json.loads(result.stdout))


def test_f2_report_and_rehearsal_agree_with_the_real_controller(
    make_real_controller: Callable[..., RealController], operator: Operator
) -> None:
    """The controller reports only the first obstacle, while the report lists all of them."""
    real = make_real_controller(OLDER, metadata_version="3.9")
    register(real, STALE, RANGES_4_0)
    ranges_up_to_4_1 = {
        "metadata.version": (MV_3_3_IV3, MV_4_1_IV1),
        "transaction.version": RANGES_4_4["transaction.version"],
    }
    register(real, DEAD_VOTER_ID, ranges_up_to_4_1)

    code, report = _explain(real.data_folder, "4.2")
    assert code == 1
    assert report["blocked"] is True
    obstacles = {(obstacle["feature"], obstacle["nodeId"]) for obstacle in report["obstacles"]}
    assert obstacles >= {("metadata.version", STALE), ("metadata.version", DEAD_VOTER_ID), ("share.version", STALE)}
    result = operator.upgrade(real, f"metadata.version={MV_4_2_IV1}")
    assert not result.succeeded
    assert str(STALE) in result.output

    with running(from_=real.data_folder, release="4.2") as mock:
        assert str(STALE) in try_upgrade(mock, "metadata.version", level=MV_4_2_IV1)
        for controller_id in (STALE, DEAD_VOTER_ID):
            assert operator.unregister_controller(mock, controller_id).returncode == 0
        assert operator.upgrade(mock, "4.2").succeeded

    for controller_id in (STALE, DEAD_VOTER_ID):
        register(real, controller_id, RANGES_4_4)
    wait_until(lambda: _explain(real.data_folder, "4.2").exit_code == 0, "the later registrations are on the disk")
    assert operator.upgrade(real, "4.2").succeeded


def test_c5_report_lists_invalid_configs_without_secrets_until_its_remedies_delete_them(
    make_real_controller: Callable[..., RealController], operator: Operator, tmp_path: Path
) -> None:
    """Kafka accepts these values unchecked. They block the upgrade only under ``--config-constraints``."""
    rules = tmp_path / "rules.toml"
    rules.write_text('[[constraint]]\nconfig = "num.io.threads"\nfrom = "4.4-IV0"\nat_least = 8\n')
    constraints = ("--config-constraints", str(rules))
    real = make_real_controller(NEWEST, metadata_version="4.3")
    for name, value in (("log.cleaner.threads", "abc"), ("num.io.threads", "4"), ("ssl.key.password", "canary-c5")):
        assert operator.configure(real, "--entity-default", "--add-config", f"{name}={value}").returncode == 0

    def list_obstacles() -> list[tuple[str, str, str]]:
        code, report = _explain(real.data_folder, "4.4-IV0", *constraints)
        assert code == int(report["blocked"])
        assert "canary" not in json.dumps(report)
        return [
            (obstacle["config"]["name"], obstacle["config"]["value"], obstacle["remedy"])
            for obstacle in report["obstacles"]
        ]

    wait_until(lambda: len(list_obstacles()) == 2, "the configs are on the disk")
    obstacles = list_obstacles()
    configs = [(name, value) for name, value, _ in obstacles]
    assert configs == [("log.cleaner.threads", "abc"), ("num.io.threads", "4")]
    assert not _explain(real.data_folder, "4.4-IV0").report["blocked"]

    for _, _, remedy in obstacles:
        command = remedy.partition("--alter --entity-type brokers ")[2]
        assert operator.configure(real, *command.split()).returncode == 0
    wait_until(lambda: not list_obstacles(), "they are deleted on the disk")
