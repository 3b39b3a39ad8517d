"""An upgrade plan for a large cluster, beside loading its metadata. Times are this process's CPU time."""

import gc
import io
import json
import tempfile
import time
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path

from mockcontroller.command import kafka_upgrade
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from mockcontroller.storage.replay import pause_gc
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
            yield from measure(Path(directory), gone_ids)


def measure(directory, gone_ids):
    """Yield the best planning time of alternating rounds, and the size of the plan's topic lists."""
    loading_ms = []
    planning_ms = []
    for _ in range(_ROUNDS):
        loading_ms.append(_measure_cpu_ms(partial(load_metadata, directory)))
        planning_ms.append(_measure_cpu_ms(partial(make_plan, directory, gone_ids, "json")))
    text = make_plan(directory, gone_ids, "text")
    document = make_plan(directory, gone_ids, "json")
    steps = json.loads(document)["plan"]
    _check_steps(steps, gone_ids)
    title = f"plan, {PARTITION_COUNT:,} partitions, {BROKER_COUNT} brokers, {len(gone_ids)} gone"
    yield Row(title, "ms", min(planning_ms), min(loading_ms), against=LOADING, case="plan", operation=PART)
    most_in_text = max(line.count(outdated_cluster.TOPIC_PREFIX) for line in text.splitlines())
    yield Row(
        f"most topics in a line of its text ({len(text):,} bytes)",
        "topics",
        most_in_text,
        MAX_LISTED_TOPICS,
        against=LISTED_TOPICS,
        case="list",
        operation=PART,
    )
    most_in_json = max(map(_count_topics, _list_leaves(json.loads(document))))
    title = f"most topics in a value of its JSON ({len(document):,} bytes)"
    yield Row(title, "topics", most_in_json, MAX_LISTED_TOPICS, against=LISTED_TOPICS, case="list", operation=PART)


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
    assert all(step["done"] for step in steps)
    assert remaining <= {restart["nodeId"] for step in steps for restart in step["restarts"]}
    assert remaining <= {outage["nodeId"] for step in steps for outage in step["outages"]}
    assert any(step["kind"] == "reassign" for step in steps) == bool(gone_ids)


def _list_leaves(value):
    """The scalars of a JSON value, and its lists of scalars."""
    if isinstance(value, dict):
        children = list(value.values())
    elif isinstance(value, list) and any(isinstance(item, dict | list) for item in value):
        children = value
    else:
        return [value]
    return [leaf for child in children for leaf in _list_leaves(child)]


def _count_topics(leaf):
    return json.dumps(leaf).count(outdated_cluster.TOPIC_PREFIX)
