"""Tells the endings of broker 2 apart, in batches of the shapes that Kafka 3.3, 3.9 and 4.4 write."""

import pytest

from kafkaproto.kraft.metadata.log import Batch, Record
from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
    FenceBrokerRecord,
    PartitionChangeRecord,
    RegisterBrokerRecord,
    UnfenceBrokerRecord,
)
from kafkaupgrade.inspection.shutdowns import Shutdown, ShutdownScan

CRASH = Shutdown.CRASH
CONTROLLED = Shutdown.CONTROLLED


def change(epoch=10, broker_id=2, **fields):
    return BrokerRegistrationChangeRecord(broker_id=broker_id, broker_epoch=epoch, **fields)


def register(epoch):
    return RegisterBrokerRecord(broker_id=2, broker_epoch=epoch)


FENCE = change(fenced=1)
UNFENCE = change(fenced=-1)
ELECT = PartitionChangeRecord(leader=2)
DEPOSE = PartitionChangeRecord(leader=1, isr=[1])
SHRINK = PartitionChangeRecord(isr=[1])
SHUT_DOWN = [[change(in_controlled_shutdown=1), DEPOSE], [FENCE]]
OTHER_SHUTDOWN = [change(broker_id=3, in_controlled_shutdown=1), DEPOSE]


def judge(batches, **options):
    scan = ShutdownScan({2: 10}, **options)
    for messages in [*batches, [register(90)], [change(90, fenced=-1)]]:
        scan.apply(Batch(0, 1, 0, False, tuple(map(Record, messages))))
    shutdown = scan.judge(2, is_down=False)
    return shutdown if isinstance(shutdown, Shutdown) else None


WHOLE_LOGS = {
    "a leader stops": ([[ELECT], *SHUT_DOWN, [FENCE]], CONTROLLED),
    "a leader is killed": ([[ELECT], [DEPOSE, FENCE], [FENCE]], CRASH),
    "the only replica is killed": ([[ELECT], [PartitionChangeRecord(leader=-1), FENCE]], CRASH),
    "it registers before it is fenced": ([], CRASH),
    "a follower stops or is killed": ([[SHRINK, FENCE]], None),
    "a shrink repeats the leader": ([[DEPOSE, FENCE]], None),
    "it was slow before it stopped": ([[ELECT], [DEPOSE, FENCE], [UNFENCE], [ELECT], *SHUT_DOWN], CONTROLLED),
    "a preferred election shares the batch": ([[ELECT], [PartitionChangeRecord(leader=1), SHRINK, FENCE]], None),
    "a crash follows a stop": ([[ELECT], *SHUT_DOWN, [register(50)], [change(50, fenced=-1)]], CRASH),
    "a start fails after a stop": ([[ELECT], *SHUT_DOWN, [register(50)]], None),
    "it amends its registration": ([[ELECT], [register(10)], *SHUT_DOWN], CONTROLLED),
    "an old level has no record of a stop": ([[ELECT], [DEPOSE], [FenceBrokerRecord(id=2, epoch=10)]], None),
    "a crash at an old level": (
        [[FENCE], [UnfenceBrokerRecord(id=2, epoch=10), ELECT], [DEPOSE, FenceBrokerRecord(id=2, epoch=10)]],
        CRASH,
    ),
}


@pytest.mark.parametrize("name", WHOLE_LOGS)
def test_log_shows_a_crash_only_where_no_orderly_stop_could_have_written_it(name):
    batches, expected = WHOLE_LOGS[name]

    assert judge([[register(10)], [UNFENCE], *batches], start_offset=10, repeats_leaders=True) is expected


@pytest.mark.parametrize(
    ("batches", "repeats_leaders", "expected"),
    [
        ([], False, None),
        (SHUT_DOWN, False, CONTROLLED),
        ([[DEPOSE, FENCE]], False, CRASH),
        ([[DEPOSE, register(90)]], False, CRASH),
        ([[DEPOSE, FENCE]], True, None),
        ([[*OTHER_SHUTDOWN, SHRINK, FENCE]], False, None),
    ],
)
def test_trimmed_log_shows_the_endings_that_it_still_has(batches, repeats_leaders, expected):
    assert judge(batches, start_offset=20, repeats_leaders=repeats_leaders) is expected
