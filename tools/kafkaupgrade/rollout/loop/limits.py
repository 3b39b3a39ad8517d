"""Decides when ``--max-nodes`` and ``--max-time`` pause a run.

A limit applies only once the run has verified a node, so that repeating the command always makes progress. Such a run
owes a hold, and a pause does not settle that. So a paused run never finalizes, and neither does the next.

Beyond its limits, a run finishes a failed batch, since exit code 0 must hide no unverified node. It also starts all
stopped nodes, which may need each other.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator

from kafkaproto.common.wording import format_count
from kafkaupgrade.facts.run_options import RunOptions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import PauseError


def enforce_limits(context: RunContext) -> None:
    """Raise `PauseError` if the run must not begin a further restart."""
    if not context.progress.verified_count:
        return
    if count_permitted_nodes(context) <= 0:
        raise PauseError("max-nodes")
    max_time_s = context.options.max_time_s
    if max_time_s is not None and context.progress.elapsed_s >= max_time_s:
        raise PauseError("max-time")


def count_permitted_nodes(context: RunContext) -> int:
    """Return how many further nodes the run may restart."""
    max_nodes = context.options.max_nodes
    return sys.maxsize if max_nodes is None else max_nodes - context.progress.verified_count


def iter_limit_notices(options: RunOptions) -> Iterator[str]:
    """Yield a sentence on each limit of a run."""
    if options.max_nodes is not None:
        yield f"It pauses after {format_count(options.max_nodes, 'node')}."
    if options.max_time_s is not None:
        yield "It pauses at the first gap between two nodes after --max-time."
