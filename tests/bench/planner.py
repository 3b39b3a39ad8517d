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
PARTITIONS = 200_000
BROKERS = 100
GONE_BROKER = 100
LOADING = "loading"
LISTED_TOPICS = "100 topics"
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
    for gone in (frozenset(), frozenset({GONE_BROKER})):
        with tempfile.TemporaryDirectory() as directory:
            outdated_cluster.write(Path(directory), PARTITIONS, BROKERS, gone)
            yield from measure(Path(directory), gone)


def measure(directory, gone):
    """Yield the best planning time of alternating rounds, and the size of the plan's topic lists."""
    loading_ms = []
    planning_ms = []
    for _ in range(_ROUNDS):
        loading_ms.append(_time(partial(load_metadata, directory)))
        planning_ms.append(_time(partial(make_plan, directory, gone, "json")))
    text = make_plan(directory, gone, "text")
    document = make_plan(directory, gone, "json")
    steps = json.loads(document)["plan"]
    _check_steps(steps, gone)
    title = f"plan, {PARTITIONS:,} partitions, {BROKERS} brokers, {len(gone)} gone"
    yield Row(title, "ms", min(planning_ms), min(loading_ms), against=LOADING, case="plan", operation=PART)
    in_text = max(line.count(outdated_cluster.TOPIC_PREFIX) for line in text.splitlines())
    yield Row(
        f"most topics in a line of its text ({len(text):,} bytes)",
        "topics",
        in_text,
        100,
        against=LISTED_TOPICS,
        case="list",
        operation=PART,
    )
    in_json = max(map(_count_topics, _list_leaves(json.loads(document))))
    title = f"most topics in a value of its JSON ({len(document):,} bytes)"
    yield Row(title, "topics", in_json, 100, against=LISTED_TOPICS, case="list", operation=PART)


def load_metadata(directory):
    """As in the command, the collector does not visit the image before it is freed."""
    with pause_gc():
        load(MetadataDirectory.find(directory))


def make_plan(directory, gone, output_format):
    """The output of the whole command."""
    arguments = ["plan", "--from", str(directory), "--release-version", "4.4", "--format", output_format]
    arguments += [f"--gone={broker_id}" for broker_id in gone]
    with redirect_stdout(io.StringIO()) as output:
        kafka_upgrade.main(arguments)
    return output.getvalue()


def _time(job):
    """Return a job's CPU time in ms, which includes freeing its metadata image."""
    gc.collect()
    start = time.process_time()
    job()
    return (time.process_time() - start) * 1000


def _check_steps(steps, gone):
    """Check that the plan is complete, since one that gave up early would look fast."""
    remaining = set(range(1, BROKERS + 1)) - gone
    assert all(step["done"] for step in steps)
    assert remaining <= {restart["nodeId"] for step in steps for restart in step["restarts"]}
    assert remaining <= {outage["nodeId"] for step in steps for outage in step["outages"]}
    assert any(step["kind"] == "reassign" for step in steps) == bool(gone)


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
