"""``kafka-features`` reports the levels that really changed, even if the response is lost or misleading."""

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import DescribeClusterResponse, DescribeQuorumResponse, UpdateFeaturesResponse
from kafkaproto.messages.describe_quorum_response import PartitionData, ReplicaState, TopicData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.kafka_features import main
from mockcontroller import running
from tests.support.client.scripted import BROKER_APIS, ScriptedNode, serve_over_tcp
from tests.support.commands.in_process import run

STATIC_QUORUM = DescribeQuorumResponse(topics=[TopicData(partitions=[PartitionData(current_voters=[ReplicaState()])])])
"""The response of a static quorum, which shows in that its voter has no directory id."""


def test_rejected_upgrade_leaves_the_quorum_static():
    """The stale 4.0 controller blocks the upgrade.

    Kafka raises kraft.version irreversibly even when it rejects another feature, so the tool must validate first.
    """
    with running(release="4.2", quorum="static", metadata_version="4.0", register=["9990=4.0"]) as mock:
        assert run(main, "--bootstrap-controller", mock.bootstrap, "upgrade", "--release-version", "4.2").code == 1
        assert [request.body.validate_only for request in mock.received if request.api == "UpdateFeatures"] == [True]
        with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            assert not admin.has_dynamic_quorum()


@pytest.mark.parametrize(
    ("drop", "code", "line"),
    [
        pytest.param("after", 0, "was upgraded", id="connection closes after the update"),
        pytest.param("before", 1, "outcome is unknown", id="connection closes before the update"),
    ],
)
def test_levels_are_read_back_after_a_lost_response(tmp_path, drop, code, line):
    level_of_4_1 = 27
    (tmp_path / "client").write_text("retries=0")
    with running(metadata_version="4.0", fault=[f"UpdateFeatures drop={drop}"]) as mock:
        connection = ("--bootstrap-controller", mock.bootstrap, "--command-config", tmp_path / "client")
        result = run(main, *connection, "upgrade", "--feature", f"metadata.version={level_of_4_1}")
    assert result.code == code
    assert line in result.out


@pytest.mark.parametrize(
    "quorum",
    [
        pytest.param(STATIC_QUORUM, id="static quorum"),
        pytest.param(DescribeQuorumResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED), id="unknown quorum"),
    ],
)
@pytest.mark.parametrize(("option", "code"), [("--feature=kraft.version=1", 1), ("--release-version=4.0", 0)])
def test_accepted_kraft_version_is_not_reported_as_upgraded_without_a_dynamic_quorum(quorum, option, code):
    """Kafka 3.9 and 4.0 accept kraft.version 1 and keep a static quorum.

    The command fails only if it names that feature, since --release-version is also how a static quorum is upgraded.
    """
    apis = {**BROKER_APIS, ApiKey.DESCRIBE_QUORUM: (0, 2), ApiKey.UPDATE_FEATURES: (0, 2)}
    handlers = {ApiKey.DESCRIBE_QUORUM: quorum, ApiKey.UPDATE_FEATURES: UpdateFeaturesResponse()}
    handlers[ApiKey.DESCRIBE_CLUSTER] = DescribeClusterResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    with serve_over_tcp(ScriptedNode(apis=apis, handlers=handlers)) as (address,):
        result = run(main, "--bootstrap-server", address, "upgrade", option)
    assert result.code == code
    assert "kraft.version was upgraded" not in result.out
    assert "do not remove controller.quorum.voters" in result.err
