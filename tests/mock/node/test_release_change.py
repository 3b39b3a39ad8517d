"""A mock node that starts on another release."""

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import release_facts
from mockcontroller import running, running_cluster
from tests.support.mocks.control_port import control_port


@pytest.fixture
def cluster():
    with running_cluster(nodes="1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla") as cluster:
        yield cluster


def restart(mock, node_id, **options):
    mock.kill(node_id)
    mock.start(node_id, **options)


def list_releases(cluster):
    return [node.config.release for _, node in sorted(cluster.cluster.nodes.items())]


def test_upgraded_nodes_accept_the_levels_and_apis_of_their_release():
    with running(release="4.2", behaviour="vanilla", register="9990=4.4") as mock:
        restart(mock, 3000, release="4.4.0")
        mock.fault("UnregisterController", error="NOT_CONTROLLER")

        with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            admin.update_features({"metadata.version": release_facts("4.4").latest_production_metadata_version.level})
            admin.unregister_controller(9990)

        assert 9990 not in mock.registrations


def test_release_lasts_through_starts_and_forks_until_a_reset(cluster):
    restart(cluster, 2, release="4.4")
    restart(cluster, 2)
    restart(cluster, 2, release="keep")

    assert list_releases(cluster) == ["4.2", "4.4", "4.2"]
    assert list_releases(cluster.fork()) == ["4.2", "4.4", "4.2"]
    cluster.reset()
    assert list_releases(cluster) == ["4.2", "4.2", "4.2"]


def test_node_stays_down_on_a_release_that_lacks_a_finalized_level(cluster):
    cluster.kill(2)

    with pytest.raises(ValueError, match=r"node 2 cannot start: release 4\.0 supports \S+ \d+ to \d+, not \d+"):
        cluster.start(2, release="4.0")

    cluster.start(2)
    assert list_releases(cluster) == ["4.2", "4.2", "4.2"]


def test_option_that_the_release_cannot_have_is_rejected():
    with running(release="4.4", metadata_version="4.2", escalate=True) as mock:
        mock.kill(3000)

        with pytest.raises(ValueError, match=r"--escalate: release 4\.2"):
            mock.start(3000, release="4.2")


@pytest.mark.parametrize(
    ("release", "status", "message"),
    [
        ("4.4.0", 200, ""),
        ("5.0", 400, "release: unknown release '5.0'"),
        (4.4, 400, "release: expected a string"),
        ("3.9", 409, "cannot start"),
    ],
)
def test_control_port_takes_the_release(release, status, message):
    with control_port() as port:
        node = f"/clusters/{port.start_cluster(nodes='1=4.2,2=4.2,3=4.2')['id']}/nodes/2"
        port.request("POST", f"{node}/kill")

        response = port.request("POST", f"{node}/start", {"release": release})

    assert (response.status, message in str(response.body)) == (status, True)
