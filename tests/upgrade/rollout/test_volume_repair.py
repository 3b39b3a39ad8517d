"""The advice for a lost volume leaves one copy of each partition, and a resumed run gets each one a leader."""

import json
import os
import re
import subprocess
import uuid
from itertools import product

import pytest
import trio

from kafkaproto.messages import PartitionChangeRecord
from kafkaproto.messages.describe_log_dirs_response import (
    DescribeLogDirsPartition,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import Goal
from kafkaupgrade.rollout.verification.volume_repair import describe_restoration
from mockcontroller.state.broker_state import VOLUME_BYTES, LogDirectory
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK, check_stopped_at_first, serve, virtually

BEFORE = {"/a": [0], "/b": [1, 2, 3], "/c": []}
AFTER = {"/a": [0, 1], "/b": [2], "/c": [3]}
SINGLE = TopicSpec("single", ((FIRST,),))


def serve_placement(cluster, after):
    def describe(node_id, response):
        placement = after if node_id in cluster.restarted_ids else BEFORE
        response.results = []
        for path, indexes in placement.items():
            partitions = [DescribeLogDirsPartition(partition_index=index) for index in indexes]
            topics = [DescribeLogDirsTopic(name="orders", partitions=partitions)]
            response.results.append(
                DescribeLogDirsResult(log_dir=path, topics=topics, total_bytes=VOLUME_BYTES, usable_bytes=VOLUME_BYTES)
            )

    cluster.edit(ApiKey.DESCRIBE_LOG_DIRS, describe)


def replace_volume(cluster):
    directories = cluster.simulated.raft.broker_state.directories
    cluster.on_start = lambda node_id: directories.update({node_id: LogDirectory(uuid.uuid4())})


def list_moves(ending):
    return re.findall(r".*: from .*", ending.fields["goOn"])


def run_script(advice, **variables):
    command = ["sh", "-c", "\n".join(advice.details[1].lines)]
    return subprocess.run(command, env={"PATH": os.environ["PATH"], **variables}, capture_output=True, check=False)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("after", "moves"), [(AFTER, ["orders-1: from /b to /a", "orders-3: from /b to /c"]), (BEFORE, [])]
)
@virtually
async def test_the_advice_lists_the_moves_and_has_its_script_even_without_a_record(tmp_path, after, moves):
    async with serve(tmp_path) as cluster:
        serve_placement(cluster, after)
        replace_volume(cluster)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, f"new-directory={FIRST}")
        assert list_moves(ending) == list_moves(await cluster.apply()) == moves
        stored = json.loads(cluster.state_file.read_text())
        del stored["progress"]["pending"][0]["evidence"]["data"]["placement"]
        cluster.state_file.write_text(json.dumps(stored))
        unrecorded = await cluster.apply()

    assert "cannot tell which partitions have moved" in unrecorded.fields["goOn"]
    assert all("LOG_DIRS=/a,/b,/c\n" in event.fields["goOn"] for event in (ending, unrecorded))


@virtually
async def test_a_directory_that_the_configs_have_lost_gets_the_same_advice(tmp_path):
    properties = {"log.dirs": "/a,/b,/c"}
    async with serve(tmp_path, properties=properties) as cluster:
        serve_placement(cluster, {"/b": [1, 2, 3], "/c": [0]})
        cluster.on_start = lambda _: properties.update({"log.dirs": "/b,/c"})
        ending = await cluster.apply()

    check_stopped_at_first(cluster, ending, "change=log.dirs")
    assert list_moves(ending) == ["orders-0: from /a to /c"]


@virtually
async def test_a_broker_with_one_directory_needs_no_script(tmp_path):
    async with serve(tmp_path) as cluster:
        replace_volume(cluster)
        ending = await cluster.apply()

    check_stopped_at_first(cluster, ending, f"new-directory={FIRST}")
    assert "LOG_DIRS" not in ending.fields["goOn"]


def test_thousands_of_moves_are_counted():
    replicas = {"orders": list(range(5000))}

    moves = describe_restoration(FIRST, {"/a": replicas}, {"/b": replicas}).details[2].lines

    assert moves[19:] == ["orders-19: from /a to /b", "and 4980 more"]


@pytest.mark.parametrize("is_described", [True, False])
def test_the_script_moves_only_the_other_copies_of_the_restored_partitions(tmp_path, is_described):
    staying = {
        "it's $a": ["t-0"],
        "b": ["t-1", "t-2", ".t-0", "-t-10", "__cluster_metadata-0"],
        "c": ["t-11"],
    }
    copies = {"it's $a": ["t-1", ".t-0", "__cluster_metadata-0"], "c": ["-t-10"]}
    for directory, names in [*staying.items(), *copies.items()]:
        for name in names:
            (tmp_path / directory / name).mkdir(parents=True)
    (tmp_path / "keep").mkdir()
    paths = [str(tmp_path / directory) for directory in staying]
    advice = describe_restoration(FIRST, None, {path: {} for path in paths} if is_described else None)
    variables = {} if is_described else {"LOG_DIRS": ",".join(paths)}

    result = run_script(advice, ORIGINAL=f"{tmp_path}/b/", KEEP=tmp_path / "keep", **variables)

    assert result.returncode == 0, result.stderr
    for directory, names in {**staying, "keep": ["t-1", ".t-0", "-t-10", "__cluster_metadata-0"]}.items():
        assert {path.name for path in (tmp_path / directory).iterdir()} == set(names)


@pytest.mark.parametrize(
    ("name", "path"),
    [*product(["ORIGINAL", "KEEP", "LOG_DIRS"], ["missing", ""]), ("ORIGINAL", "replacement"), ("KEEP", "b/keep")],
)
def test_the_script_moves_nothing_at_a_mistaken_path(tmp_path, name, path):
    for directory in ("a/t-0", "b/t-0", "keep", "replacement/t-0", "b/keep"):
        (tmp_path / directory).mkdir(parents=True)
    variables = {"ORIGINAL": tmp_path / "b", "KEEP": tmp_path / "keep", "LOG_DIRS": f"{tmp_path}/a,{tmp_path}/b"}
    variables[name] = tmp_path / path if path else ""

    assert run_script(describe_restoration(FIRST, None, None), **variables).returncode != 0
    assert (tmp_path / "a/t-0").exists()


@pytest.mark.parametrize(("original", "remaining"), [("a", ["a", "keep"]), ("b", ["a", "b"])])
def test_the_script_takes_only_a_lost_directory_for_the_original(tmp_path, original, remaining):
    for name in ("a", "b"):
        (tmp_path / name / "t-0").mkdir(parents=True)
        (tmp_path / name / "meta.properties").write_text(f"directory.id=id-of-{name}\n")
    (tmp_path / "keep").mkdir()
    before, after = ({f"{tmp_path}/{first}": {}, f"{tmp_path}/b": {}} for first in ("a", "set-aside"))

    run_script(
        describe_restoration(FIRST, before, after, ["id-of-a"]), ORIGINAL=tmp_path / original, KEEP=tmp_path / "keep"
    )

    assert sorted(path.parent.name for path in tmp_path.glob("*/t-0")) == remaining


async def fail_and_strand_partition(cluster, **options):
    """Stop a run at the first node, and start that again without a leader for its partition."""
    await cluster.apply(verify=lambda _: not cluster.restarted_ids, **options)
    await cluster.simulated.stop(FIRST)
    await cluster.start(FIRST)
    topic_id = cluster.simulated.image.topics.find("single").topic_id
    await cluster.simulated.write(PartitionChangeRecord(topic_id=topic_id, partition_id=0, leader=-1))


@pytest.mark.extended
@virtually
async def test_a_resumed_roll_restarts_a_broker_with_a_stranded_partition(tmp_path):
    options = {"accept": ["offline=single"], **QUICK}
    async with serve(tmp_path, SINGLE) as cluster:
        await fail_and_strand_partition(cluster, **options)
        ending = await cluster.apply(**options)

    assert (ending.kind, cluster.restarted_ids[:2]) == ("completed", [FIRST, FIRST]), ending


@virtually
async def test_a_resumed_upgrade_asks_for_the_restart_without_waiting(tmp_path):
    options = {"goal": Goal(release_version="4.3"), "accept": ["offline=single"], **QUICK}
    async with serve(tmp_path, SINGLE) as cluster:
        await fail_and_strand_partition(cluster, **options)
        with trio.fail_after(60):
            ending = await cluster.apply(wait_s=600, **options)

        assert ending.message == "Node 2 needs one more restart."
        assert "--node-id 2 --accept-recovering" in ending.fields["goOn"]
        await cluster.simulated.stop(FIRST)
        await cluster.start(FIRST)
        assert (await cluster.apply(**options)).kind == "held"
