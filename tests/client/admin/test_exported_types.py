"""The blocking client's calls accept the types that ``kafkaproto.client`` exports, and the results of other calls."""

from __future__ import annotations

from kafkaproto.client import ConfigChange, ConfigOperation, FeatureUpdate, UpgradeType
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running, running_cluster


def test_config_change_appends_to_a_list() -> None:
    with running(topic="orders") as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.alter_configs("orders", [ConfigChange("cleanup.policy", "compact", ConfigOperation.APPEND)])
        values = {entry.name: entry.value for entry in admin.describe_configs("orders")}

    assert values["cleanup.policy"] == "delete,compact"


def test_feature_update_downgrades_a_feature() -> None:
    with running() as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        assert "group.version" in admin.describe_features().finalized_features
        admin.update_features([FeatureUpdate("group.version", 0, UpgradeType.SAFE_DOWNGRADE)])
        assert "group.version" not in admin.describe_features().finalized_features


def test_described_voter_can_be_removed_and_added_again() -> None:
    with (
        running_cluster(nodes="1=4.4,2=4.4,3=4.4", quorum="dynamic") as mock,
        AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        quorum = admin.describe_metadata_quorum()
        voter = next(voter for voter in quorum.voters if voter.replica_id != quorum.leader_id)

        admin.remove_raft_voter(voter.replica_id, voter.directory_id)
        assert len(admin.describe_metadata_quorum().voters) == 2

        admin.add_raft_voter(voter.replica_id, voter.directory_id, quorum.endpoints[voter.replica_id])
        assert len(admin.describe_metadata_quorum().voters) == 3
