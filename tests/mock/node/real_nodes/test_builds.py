"""Each real node runs stock Kafka of the version that it names, or the build of ``--kafka-home``."""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import MockOnlyError
from mockcontroller.node.plan import Plan
from tests.support.mocks.controller_process import run_mock_controller
from tests.support.releases import NEWEST_RELEASE


@pytest.fixture
def make_build(tmp_path):
    def make(version):
        (tmp_path / "libs").mkdir()
        for name in (f"kafka_2.13-{version}.jar", f"kafka_2.13-{version}-sources.jar", "kafka-clients.jar"):
            (tmp_path / "libs" / name).touch()
        return tmp_path

    return make


def list_nodes_of_build(**options):
    plan = Plan.of({"real_nodes": True, **options})
    return [(node.node_id, node.release) for node in plan.nodes if plan.real_nodes.uses_build(node)]


@pytest.mark.parametrize(
    ("version", "release"), [("4.2.1-acme.3", "4.2"), ("3.9.0", "3.9"), ("9.0.0-SNAPSHOT", NEWEST_RELEASE)]
)
def test_release_of_the_build_is_the_default(make_build, version, release):
    assert list_nodes_of_build(kafka_home=make_build(version)) == [(3000, release)]


@pytest.mark.parametrize(
    ("nodes", "expected_ids"),
    [("1=4.2,2=4.2/vanilla", [1, 2]), ("1=4.1,2=4.2", [2]), ("1=4.2/patched,2=4.2/vanilla", [1])],
)
def test_build_runs_its_release_except_for_vanilla_nodes_beside_patched_ones(make_build, nodes, expected_ids):
    assert [node_id for node_id, _ in list_nodes_of_build(kafka_home=make_build("4.2.1"), nodes=nodes)] == expected_ids


@pytest.mark.parametrize("nodes", ["1=4.4", "1=4.2/patched,2=4.1/patched"])
def test_stock_kafka_never_stands_in_for_the_build(make_build, nodes):
    with pytest.raises(MockOnlyError, match="--kafka-home"):
        list_nodes_of_build(kafka_home=make_build("4.2.1"), nodes=nodes)


@pytest.mark.parametrize("options", [{"guards": "none"}, {"nodes": "1=4.2/guards=none"}])
def test_patched_build_cannot_do_without_its_guards(make_build, options):
    with pytest.raises(MockOnlyError, match="--guards"):
        list_nodes_of_build(kafka_home=make_build("4.2.1"), behaviour="patched", **options)


@pytest.mark.parametrize(
    ("options", "versions"),
    [
        ({"release": "4.2.0"}, ["4.2.0"]),
        ({"release": 4.2}, ["4.2.1"]),
        ({"nodes": "1=4.2.0,2=4.2"}, ["4.2.0", "4.2.1"]),
    ],
)
def test_stock_node_runs_the_patch_release_that_is_named(options, versions):
    plan = Plan.of({"real_nodes": True, **options})
    assert [plan.real_nodes.choose_tools(node).args for node in plan.nodes] == [(version,) for version in versions]
    assert plan.real_nodes.choose_tools(plan.nodes[0].with_release("4.3.0")).args == ("4.3.0",)


def test_build_before_the_oldest_release_is_rejected(make_build):
    with pytest.raises(OptionError, match=r"Kafka 3\.8\.1; expected 3\.9 or later"):
        list_nodes_of_build(kafka_home=make_build("3.8.1"))


@pytest.mark.parametrize("command", [[], ["serve"]])
@pytest.mark.parametrize(
    ("options", "message"), [(["--real-nodes"], "expected an extracted build of Kafka"), ([], "requires --real-nodes")]
)
def test_unusable_option_is_rejected_at_the_start(tmp_path, command, options, message):
    result = run_mock_controller(*command, *options, "--kafka-home", str(tmp_path))
    assert result.returncode == 2
    assert message in result.stderr
