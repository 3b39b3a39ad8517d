"""Verifies a property on numbered random clusters, and prints how often each case occurred."""

import inspect
import os
import random
from collections import Counter
from functools import partial

from tests.upgrade.property.generator import generate_cluster
from tests.upgrade.property.simulation import run_virtually

REQUESTED_CLUSTERS = os.environ.get("KAFKAPROTO_CLUSTERS")
"""The number of clusters that a long form requests."""
MAX_FAILURES = 25


def list_cluster_numbers(default_count):
    """Return the numbers of the clusters that a long form requests, or else the first ``default_count``."""
    first = int(os.environ.get("KAFKAPROTO_FIRST_CLUSTER") or 0)
    count = int(REQUESTED_CLUSTERS or default_count)
    return range(first, first + count)


def verify_clusters(verify, seed, numbers, *, generate=generate_cluster, long_form="plan-test"):
    """Verify a property on these clusters. Each has its own generator, so that it can be repeated alone."""
    counts = Counter()
    verified_count = 0
    failures = {}
    for number in numbers:
        rng = random.Random(f"{seed}/{number}")
        spec = generate(rng)
        verified_count += 1
        counts.update(f"cluster: {kind}" for kind in spec.list_kinds())
        try:
            if inspect.iscoroutinefunction(verify):
                run_virtually(verify, spec, rng, counts)
            else:
                verify(spec, rng, counts)
        except Exception as error:
            command = f"make long NAME={long_form} KAFKAPROTO_SEED={seed} FIRST={number} CLUSTERS=1"
            error.add_note(f"{spec}\nRepeat: {command}")
            failures[number] = error
            print(f"cluster {number} failed", flush=True)
        if len(failures) == MAX_FAILURES:
            break
    name = verify.func.__name__ if isinstance(verify, partial) else verify.__name__
    print(f"\n{name}: {verified_count:,} clusters, {len(failures)} failed")
    for label, occurrences in sorted(counts.items()):
        print(f"{occurrences:>9,}  {label}")
    if failures:
        raise failures[min(failures)]
