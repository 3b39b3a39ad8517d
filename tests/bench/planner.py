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
    Target("a plan against loading the metadata", PART, LOADING, ("plan",), max, 2, None, most=True, part=PART),
    Target(
        "the longest list of topics against 100", PART, LISTED_TOPICS, ("list",), max, 1, None, most=True, part=PART
    ),
)
_ROUNDS = 9


def rows():
    for gone in (frozenset(), frozenset({GONE_BROKER})):
        with tempfile.TemporaryDirectory() as directory:
            outdated_cluster.write(Path(directory), PARTITIONS, BROKERS, gone)
            yield from measure(Path(directory), gone)


def measure(directory, gone):
    """The best of some alternating rounds."""
    loading_ms = []
    planning_ms = []
    for _ in range(_ROUNDS):
        loading_ms.append(_time(partial(load_metadata, directory)))
        planning_ms.append(_time(partial(make_plan, directory, gone, "json")))
    text, document = (make_plan(directory, gone, form) for form in ("text", "json"))
    steps = json.loads(document)["plan"]
    _check_steps(steps, gone)
    what = f"plan, {PARTITIONS:,} partitions, {BROKERS} brokers, {len(gone)} gone"
    yield Row(what, "ms", min(planning_ms), min(loading_ms), LOADING, "plan", PART)
    in_text = max(line.count(outdated_cluster.TOPIC_PREFIX) for line in text.splitlines())
    yield Row(
        f"most topics in a line of its text ({len(text):,} bytes)", "topics", in_text, 100, LISTED_TOPICS, "list", PART
    )
    in_json = max(map(_count_topics, _list_leaves(json.loads(document))))
    what = f"most topics in a value of its JSON ({len(document):,} bytes)"
    yield Row(what, "topics", in_json, 100, LISTED_TOPICS, "list", PART)


def load_metadata(directory):
    """As in the command, the collector does not visit the image before it is freed."""
    with pause_gc():
        load(MetadataDirectory.find(directory))


def make_plan(directory, gone, form):
    """The output of the whole command."""
    arguments = ["plan", "--from", str(directory), "--release-version", "4.4", "--format", form]
    arguments += [f"--gone={broker_id}" for broker_id in gone]
    with redirect_stdout(io.StringIO()) as output:
        kafka_upgrade.main(arguments)
    return output.getvalue()


def _time(job):
    """In ms. Each job frees its metadata image within that time."""
    gc.collect()
    start = time.process_time()
    job()
    return (time.process_time() - start) * 1000


def _check_steps(steps, gone):
    """A plan that gave up early would be fast."""
    remaining = set(range(1, BROKERS + 1)) - gone
    assert all(step["done"] for step in steps)
    assert remaining <= {restart["nodeId"] for step in steps for restart in step["restarts"]}
    assert remaining <= {outage["nodeId"] for step in steps for outage in step["outages"]}
    assert any(step["kind"] == "reassign" for step in steps) == bool(gone)


def _list_leaves(value):
    """The scalars of a JSON value, and its lists of scalars."""
    if isinstance(value, dict):
        value = [[item] if not isinstance(item, dict | list) else item for item in value.values()]
    if not any(isinstance(item, dict | list) for item in value):
        return [value]
    return [leaf for item in value for leaf in _list_leaves(item)]


def _count_topics(leaf):
    return json.dumps(leaf).count(outdated_cluster.TOPIC_PREFIX)
