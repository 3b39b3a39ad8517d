"""N2: the rules of one partition, row by row, as real 4.4.0 controllers apply them (kafka-behaviour, §12)."""

from __future__ import annotations

import uuid
from collections.abc import Collection
from typing import Any

import pytest

from kafkaproto.messages import PartitionRecord
from mockcontroller.decisions.partitions.change_builder import (
    Election,
    PartitionChange,
    PartitionContext,
    build_change_record,
    cancel_reassignment,
    reassign,
)

TOPIC = uuid.UUID(int=7)
NOBODY = -1
LATEST = 33


def partition(isr: list[int], leader: int, replicas: list[int] | None = None, **more: Any) -> PartitionRecord:
    return PartitionRecord(
        partition_id=3, topic_id=TOPIC, isr=isr, leader=leader, replicas=replicas or [1, 2, 3], **more
    )


def around(alive: Collection[int], min_isr: int = 1, *, elr: bool = True, level: int = 16) -> PartitionContext:
    """Below metadata.version 17 by default, where records have no directories."""
    return PartitionContext(alive.__contains__, lambda broker_id: uuid.UUID(int=broker_id), min_isr, elr, level)


def changes(old: PartitionRecord, wish: PartitionChange, surroundings: PartitionContext) -> dict[str, Any]:
    """What the record says beyond its defaults."""
    record = build_change_record(old, TOPIC, wish, surroundings)
    if record is None:
        return {}
    assert record.topic_id == TOPIC
    assert record.partition_id == 3
    found = {name: getattr(record, name) for name in record.FIELDS if name not in ("topic_id", "partition_id")}
    unchanged = {"leader": -2, "leader_recovery_state": -1}
    return {name: value for name, value in found.items() if value != unchanged.get(name)}


ALL = partition([1, 2, 3], 1)
LAST = partition([1], 1)
GONE = partition([], NOBODY, eligible_leader_replicas=[1], last_known_elr=[1])
CRASHED = partition([], NOBODY, last_known_elr=[1])
MOVING = partition([1, 2], 1, [3, 2, 1], adding_replicas=[3], removing_replicas=[1])


@pytest.mark.parametrize(
    ("old", "wish", "surroundings", "expected"),
    [
        pytest.param(ALL, PartitionChange(), around([1, 2, 3]), {}, id="nothing is asked"),
        pytest.param(ALL, PartitionChange(isr=[1, 2]), around([1, 2]), {"isr": [1, 2]}, id="a follower leaves"),
        pytest.param(
            ALL, PartitionChange(isr=[1, 2]), around([1, 2], level=11), {"isr": [1, 2], "leader": 1}, id="below 12"
        ),
        pytest.param(
            ALL, PartitionChange(isr=[2, 3]), around([2, 3]), {"isr": [2, 3], "leader": 2}, id="the leader leaves"
        ),
        pytest.param(
            ALL,
            PartitionChange(isr=[2]),
            around([2], 2),
            {"isr": [2], "leader": 2, "eligible_leader_replicas": [1, 3]},
            id="fewer than min.insync.replicas",
        ),
        pytest.param(
            LAST,
            PartitionChange(isr=[]),
            around([2, 3]),
            {"isr": [], "leader": NOBODY, "eligible_leader_replicas": [1], "last_known_elr": [1]},
            id="the last one leaves",
        ),
        pytest.param(
            LAST, PartitionChange(isr=[]), around([2, 3], elr=False), {"leader": NOBODY}, id="the last one, without ELR"
        ),
        pytest.param(
            LAST,
            PartitionChange(isr=[], election=Election.UNCLEAN),
            around([2, 3], elr=False),
            {"isr": [2], "leader": 2, "leader_recovery_state": 1},
            id="an unclean election",
        ),
        pytest.param(
            CRASHED,
            PartitionChange(replicas=[2]),
            around([1]),
            {"replicas": [2], "leader": NOBODY},
            id="it returns, and is no replica any more",
        ),
        pytest.param(
            GONE,
            PartitionChange(),
            around([1]),
            {"isr": [1], "leader": 1, "eligible_leader_replicas": [], "last_known_elr": []},
            id="it returns",
        ),
        pytest.param(
            GONE, PartitionChange(crashed=1), around([]), {"eligible_leader_replicas": []}, id="it has crashed"
        ),
        pytest.param(
            CRASHED,
            PartitionChange(),
            around([1, 2]),
            {"isr": [1], "leader": 1, "leader_recovery_state": 1, "last_known_elr": []},
            id="it returns after a crash",
        ),
        pytest.param(CRASHED, PartitionChange(), around([2, 3]), {}, id="others wait for it"),
        pytest.param(
            partition([1, 2], 2),
            PartitionChange(election=Election.PREFERRED),
            around([1, 2]),
            {"leader": 1},
            id="the first replica",
        ),
        pytest.param(
            partition([2], 2),
            PartitionChange(election=Election.PREFERRED),
            around([1, 2]),
            {},
            id="the first isn't in sync",
        ),
        pytest.param(
            ALL,
            reassign(ALL, [2, 4]),
            around([1, 2, 3, 4]),
            {"replicas": [2, 4, 1, 3], "removing_replicas": [1, 3], "adding_replicas": [4]},
            id="a reassignment begins",
        ),
        pytest.param(
            ALL,
            reassign(ALL, [2, 1]),
            around([1, 2, 3]),
            {"isr": [1, 2], "replicas": [2, 1], "leader": 1},
            id="one that only takes away",
        ),
        pytest.param(ALL, reassign(ALL, [3, 2, 1]), around([1, 2, 3]), {"replicas": [3, 2, 1]}, id="another order"),
        pytest.param(
            MOVING,
            PartitionChange(isr=[1, 2, 3]),
            around([1, 2, 3]),
            {"isr": [2, 3], "leader": 3, "replicas": [3, 2], "removing_replicas": [], "adding_replicas": []},
            id="a reassignment ends",
        ),
        pytest.param(
            MOVING,
            cancel_reassignment(MOVING, Election.ONLINE),
            around([1, 2, 3]),
            {"replicas": [2, 1], "leader": 1, "removing_replicas": [], "adding_replicas": []},
            id="it is given up",
        ),
    ],
)
def test_n2_rules(
    old: PartitionRecord, wish: PartitionChange, surroundings: PartitionContext, expected: dict[str, Any]
) -> None:
    assert changes(old, wish, surroundings) == expected


def test_n2_directories() -> None:
    """The whole list is written, new replicas with the directory of their broker."""
    one, two, three = (uuid.UUID(int=100 + number) for number in range(3))
    old = partition([1, 2], 1, [1, 2], directories=[one, two])
    everybody = around([1, 2, 3], level=LATEST)
    assert changes(old, PartitionChange(directories={2: two}), everybody) == {}
    assert changes(old, PartitionChange(directories={2: three}), everybody) == {"directories": [one, three]}
    assert changes(old, reassign(old, [3, 2]), everybody)["directories"] == [uuid.UUID(int=3), two, one]
    before_directories = partition([1, 2], 1, [1, 2])
    assert changes(before_directories, PartitionChange(isr=[1]), everybody) == {"isr": [1]}
