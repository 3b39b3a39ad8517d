"""``kafka-features`` reports what really changed."""

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import DescribeQuorumResponse, UpdateFeaturesResponse
from kafkaproto.messages.describe_quorum_response import PartitionData, ReplicaState, TopicData
from kafkaproto.tools.kafka.kafka_features import main
from mockcontroller import running
from tests.unit.client.scripted import BROKER_APIS, ScriptedNode, tcp_nodes
from tests.unit.tools.in_process import run

STATIC = DescribeQuorumResponse(topics=[TopicData(partitions=[PartitionData(current_voters=[ReplicaState()])])])


def test_a_rejected_upgrade_leaves_the_quorum_static():
    with running(release="4.2", quorum="static", metadata_version="4.0", register=["9990=4.0"]) as mock:
        assert run(main, "--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", "4.2")[0] == 1
        assert [request.body.validate_only for request in mock.received if request.api == "UpdateFeatures"] == [True]
        with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            assert not admin.has_dynamic_quorum()


@pytest.mark.parametrize(("drop", "code", "line"), [("after", 0, "was upgraded"), ("before", 1, "outcome is unknown")])
def test_after_a_failure_the_levels_are_read(tmp_path, drop, code, line):
    (tmp_path / "client").write_text("retries=0")
    with running(metadata_version="4.0", fault=[f"UpdateFeatures drop={drop}"]) as mock:
        where = ("--bootstrap-controller", mock.bootstrap, "--command-config", tmp_path / "client")
        done = run(main, *where, "upgrade", "--feature", "metadata.version=27")
    assert done[0] == code
    assert line in done[1]


@pytest.mark.parametrize("quorum", [STATIC, DescribeQuorumResponse(error_code=31)])
@pytest.mark.parametrize(("option", "code"), [("--feature=kraft.version=1", 1), ("--release-version=4.0", 0)])
def test_an_accepted_kraft_version_is_checked(quorum, option, code):
    apis = {**BROKER_APIS, 55: (0, 2), 57: (0, 2)}
    with tcp_nodes(ScriptedNode(apis=apis, handlers={55: quorum, 57: UpdateFeaturesResponse()})) as (address,):
        done = run(main, "--bootstrap-server", address, "upgrade", option)
    assert done[0] == code
    assert "kraft.version was upgraded" not in done[1]
    assert "do not remove controller.quorum.voters" in done[2]
