"""Verifies a property on numbered random clusters, and prints how often each case occurred."""

import inspect
import os
import random
from collections import Counter
from functools import partial

from tests.support.seeding import IS_SOAK
from tests.upgrade.property.generator import generate_cluster
from tests.upgrade.property.simulation import run_virtually

MAX_FAILURES = 25


def list_cluster_numbers(count, *, soak_count):
    """Return the numbers of the clusters to verify, or only that in KAFKAPROTO_CLUSTER."""
    if number := os.environ.get("KAFKAPROTO_CLUSTER"):
        return [int(number)]
    return range(soak_count if IS_SOAK else count)


def verify_clusters(verify, seed, numbers, *, generate=generate_cluster):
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
            test_file, _, _ = os.environ["PYTEST_CURRENT_TEST"].partition("::")
            command = f"KAFKAPROTO_SEED={seed} KAFKAPROTO_CLUSTER={number} make soak TESTS={test_file}"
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
