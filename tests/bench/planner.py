"""Measures ``kafka-upgrade plan`` for a large cluster.

Its CPU time is compared with that of only loading the metadata. Its lists of topics must stay within the limit that
docs/reference/plans.md gives, however many topics a step affects.
"""

import gc
import io
import json
import tempfile
import time
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.log_reading.replay import pause_gc
from kafkaupgrade.commands import kafka_upgrade
from tests.bench import outdated_cluster
from tests.bench.rows import Row
from tests.bench.targets import Target

PART = "planner"
PARTITION_COUNT = 200_000
BROKER_COUNT = 100
GONE_BROKER = 100
LOADING = "loading"
MAX_LISTED_TOPICS = 100
LISTED_TOPICS = f"{MAX_LISTED_TOPICS} topics"
TARGETS = (
    Target(
        "a plan against loading the metadata",
        operation=PART,
        against=LOADING,
        cases=("plan",),
        aggregate=max,
        must=2,
        aim=None,
        at_most=True,
        part=PART,
    ),
    Target(
        "the longest list of topics against 100",
        operation=PART,
        against=LISTED_TOPICS,
        cases=("list",),
        aggregate=max,
        must=1,
        aim=None,
        at_most=True,
        part=PART,
    ),
)
_ROUNDS = 9


def measure_rows():
    """Yield the rows for a healthy cluster, and for one that has lost a broker."""
    for gone_ids in (frozenset(), frozenset({GONE_BROKER})):
        with tempfile.TemporaryDirectory() as directory:
            outdated_cluster.write_directory(
                Path(directory), partition_count=PARTITION_COUNT, broker_count=BROKER_COUNT, gone_ids=gone_ids
            )
            yield _measure_planning_time(Path(directory), gone_ids)
            yield from _measure_topic_lists(Path(directory), gone_ids)


def _measure_planning_time(directory, gone_ids):
    """Return a row with the best times of planning and of loading, from alternating rounds."""
    loading_ms = []
    planning_ms = []
    for _ in range(_ROUNDS):
        loading_ms.append(_measure_cpu_ms(partial(load_metadata, directory)))
        planning_ms.append(_measure_cpu_ms(partial(make_plan, directory, gone_ids, output_format="json")))
    title = f"plan, {PARTITION_COUNT:,} partitions, {BROKER_COUNT} brokers, {len(gone_ids)} gone"
    return Row(title, "ms", min(planning_ms), min(loading_ms), against=LOADING, case="plan", operation=PART)


def _measure_topic_lists(directory, gone_ids):
    """Yield a row for the longest list of topics in each output format of a complete plan."""
    text = make_plan(directory, gone_ids, output_format="text")
    json_text = make_plan(directory, gone_ids, output_format="json")
    report = json.loads(json_text)
    _check_steps(report["plan"], gone_ids)

    yield _build_topic_count_row(f"most topics in a line of its text ({len(text):,} bytes)", text.splitlines())
    values = [json.dumps(leaf) for leaf in _list_leaves(report)]
    yield _build_topic_count_row(f"most topics in a value of its JSON ({len(json_text):,} bytes)", values)


def _build_topic_count_row(title, texts):
    most_topics = max(text.count(outdated_cluster.TOPIC_PREFIX) for text in texts)
    return Row(title, "topics", most_topics, MAX_LISTED_TOPICS, against=LISTED_TOPICS, case="list", operation=PART)


def load_metadata(directory):
    """Load the metadata with garbage collection paused, as the command does."""
    with pause_gc():
        load(MetadataDirectory.find(directory))


def make_plan(directory, gone_ids, output_format):
    """Run ``kafka-upgrade plan``, and return its output."""
    arguments = ["plan", "--from", str(directory), "--release-version", "4.4", "--format", output_format]
    arguments += [f"--gone={broker_id}" for broker_id in gone_ids]
    with redirect_stdout(io.StringIO()) as output:
        kafka_upgrade.main(arguments)
    return output.getvalue()


def _measure_cpu_ms(job):
    """Return a job's CPU time in ms, which includes freeing its metadata image."""
    gc.collect()
    start = time.process_time()
    job()
    return (time.process_time() - start) * 1000


def _check_steps(steps, gone_ids):
    """Check that the plan is complete, since one that gave up early would look fast."""
    remaining = set(range(1, BROKER_COUNT + 1)) - gone_ids
    restarted_ids = {restart["nodeId"] for step in steps for restart in step["restarts"]}
    ids_with_outages = {outage["nodeId"] for step in steps for outage in step["outages"]}
    reassigns_replicas = any(step["kind"] == "reassign" for step in steps)
    assert all(step["done"] for step in steps), "a step would fail"
    assert remaining <= restarted_ids
    # In the generated cluster, each broker's restart affects some topic.
    assert remaining <= ids_with_outages
    assert reassigns_replicas == bool(gone_ids), "replicas must move exactly if a broker is gone"


def _list_leaves(value):
    """Return the scalars of a JSON value, and its lists of scalars."""
    if isinstance(value, dict):
        children = list(value.values())
    elif isinstance(value, list) and any(isinstance(item, dict | list) for item in value):
        children = value
    else:
        return [value]
    return [leaf for child in children for leaf in _list_leaves(child)]
