"""``kafka-features`` makes a static quorum dynamic only if each voter advertises its listed address."""

from contextlib import contextmanager

import pytest

from kafkaproto.client.blocking import AdminClient
from mockcontroller import running, running_cluster
from tests.support.closed_address import reserve_address
from tests.support.commands.command_lines import run_line

pytestmark = pytest.mark.usefixtures("short_guard_waits")

RELEASE = "--release-version 4.4"
FEATURE = "--feature kraft.version=1"

either_bootstrap = pytest.mark.parametrize("through", ["--bootstrap-controller", "--bootstrap-server"])


@contextmanager
def running_quorum(**options):
    defaults = {"nodes": "1=4.4,2=4.4,3=4.4", "quorum": "static", "metadata_version": "4.1"}
    with running_cluster(broker_listen="127.0.0.1:0", **defaults | options) as mock:
        if mock.real_nodes and not options:
            # Kafka rejects the level until each voter has reported to the leader.
            mock.wait_for(lambda: upgrade(mock, f"{FEATURE} --dry-run").code == 0)
            # The tests must not take these dry runs for their own requests.
            mock.clear()
        yield mock


def misreport(mock, node_id, name, value):
    """Make a node describe another static value of one config."""
    synonym = {"name": name, "value": value, "source": 4}
    edit = {"results": {"configs": {"synonyms": [synonym]}}}
    mock.fault("DescribeConfigs", node=node_id, times="always", edit=edit)


def list_another_address(mock):
    """Make node 3 list voter 2 at an address that voter 2 does not advertise."""
    misreport(mock, 3, "controller.quorum.voters", "2@127.0.0.2:1")


def upgrade(mock, options, through="--bootstrap-controller"):
    address = mock.bootstrap if through == "--bootstrap-controller" else mock.bootstrap_server
    return run_line(f"kafka-features {through} {address} upgrade {options}")


def is_dynamic(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        return admin.has_dynamic_quorum()


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize("options", [RELEASE, FEATURE])
def test_quorum_with_matching_addresses_becomes_dynamic(through, options):
    with running_quorum() as mock:
        code, _, err = upgrade(mock, options, through)
        assert (code, err) == (0, "")
        assert is_dynamic(mock)


def test_single_mock_becomes_dynamic():
    with running(quorum="static", metadata_version="4.1") as mock:
        code, _, err = upgrade(mock, RELEASE)
        assert (code, err) == (0, "")
        assert is_dynamic(mock)


@pytest.mark.extended
@either_bootstrap
def test_release_is_finalized_without_kraft_version_if_an_address_is_wrong(through):
    with running_quorum() as mock:
        list_another_address(mock)
        dry_run = upgrade(mock, f"{RELEASE} --dry-run", through)
        code, out, err = upgrade(mock, RELEASE, through)
        assert not is_dynamic(mock)
    assert (code, err) == (0, dry_run.err)
    assert "metadata.version was upgraded" in out
    assert "kraft.version" not in out
    assert "kraft.version is left out" in err
    assert "controller.quorum.voters of node 3 has 127.0.0.2:1" in err


@pytest.mark.extended
@either_bootstrap
@pytest.mark.parametrize("dry_run", ["", "--dry-run"])
def test_named_kraft_version_is_rejected_if_an_address_is_wrong(through, dry_run):
    with running_quorum() as mock:
        list_another_address(mock)
        code, out, _ = upgrade(mock, f"{FEATURE} {dry_run}", through)
        assert not any(request.api == "UpdateFeatures" for node in mock.nodes.values() for request in node.received)
    assert code == 1
    assert "with CONTROLLER://127.0.0.2:1 in advertised.listeners" in out


@pytest.mark.extended
@either_bootstrap
def test_unreadable_addresses_convert_only_if_kraft_version_is_named(through):
    with running_quorum() as mock:
        misreport(mock, 2, "node.id", "2")
        code, _, err = upgrade(mock, RELEASE, through)
        assert code == 0
        assert "kraft.version is left out, since the voters' addresses cannot be checked: voter 2" in err
        assert not is_dynamic(mock)

        code, _, err = upgrade(mock, FEATURE, through)
        assert code == 0
        assert "cannot be checked" in err
        assert is_dynamic(mock)


def test_dynamic_quorum_is_not_checked():
    with running_quorum(quorum="dynamic") as mock:
        mock.kill(3)
        code, _, err = upgrade(mock, FEATURE)
    assert (code, err) == (0, "")


@pytest.mark.parametrize(("options", "code"), [(FEATURE, 1), ("--release-version 4.0", 0)])
def test_release_that_cannot_convert_is_not_checked(options, code):
    with running_quorum(nodes="1=4.0,2=4.0,3=4.0", metadata_version="3.9") as mock:
        list_another_address(mock)
        result = upgrade(mock, options)
    assert result.code == code
    assert "the quorum is still static" in result.err


@pytest.mark.parametrize("is_wrong", [False, True])
def test_combined_voters_are_checked_although_the_controllers_are_unreachable(is_wrong):
    with running_quorum() as mock, reserve_address() as closed:
        if is_wrong:
            list_another_address(mock)
        mappings = " ".join(f"--connect-to {address}={closed}" for address in mock.bootstrap.split(","))
        code, _, err = run_line(
            f"kafka-features --bootstrap-server {mock.bootstrap_server} {mappings} upgrade {FEATURE}"
        )
        assert (code, "warning" in err) == (int(is_wrong), False)
        assert is_dynamic(mock) is not is_wrong
