"""Most copies of a backlog are in one partition, and the copies that belong together stay together."""

import json
import uuid
from collections import Counter

import pytest

from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fragments import VALUE
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.subject.backlog_layout import BacklogLayout
from everyfault.application.subject.input_records import choose_slot
from everyfault.application.subject.key_hash import hash_key

ID = ("value", "id")
UNKEYED = DeliverySettings()
KEYED = DeliverySettings(key_separator=":")
ANY_SETTINGS = pytest.mark.parametrize("settings", [UNKEYED, KEYED], ids=["unkeyed", "keyed"])


def build_inputs(records, settings, partition_count=2, topic="orders"):
    """Return the records, given as pairs of key and value, at the places that the runner would give them."""
    sizes = Counter()
    inputs = []
    for position, (key, value) in enumerate(records):
        partition = choose_slot(key, position, settings) % partition_count
        data = value if isinstance(value, bytes) else json.dumps(value).encode()
        inputs.append(Input(topic, Entry("", key, data, partition=partition, offset=sizes[partition])))
        sizes[partition] += 1
    return inputs


def list_orders(count=20, key_count=20):
    return [(b"customer-%d" % (number % key_count), {"id": f"A{7001 + number}"}) for number in range(count)]


def build_layout(inputs, settings, partition_count=2, count=1500, path=ID, **options):
    partition_counts = {record.topic: partition_count for record in inputs}
    return BacklogLayout(inputs, [path], count, partition_counts, settings, **options)


def choose_copies(*arguments, **options):
    return [copy for burst in build_layout(*arguments, **options).choose_bursts() for copy in burst]


def count_by_partition(copies):
    return Counter(copy.record.entry.partition for copy in copies)


def read_field(record, name="id"):
    return json.loads(record.entry.value).get(name)


@pytest.mark.extended
@ANY_SETTINGS
@pytest.mark.parametrize(
    ("orders", "partition_count"),
    [
        pytest.param(list_orders(), 2, id="usual"),
        pytest.param(list_orders(), 6, id="six partitions"),
        pytest.param(list_orders(key_count=1), 2, id="one key"),
        pytest.param(list_orders(2000, key_count=2000), 2, id="more orders than copies"),
        pytest.param(
            [(b"%d" % number, {"id": str(uuid.uuid5(uuid.NAMESPACE_DNS, str(number)))}) for number in range(20)],
            2,
            id="UUIDs",
        ),
    ],
)
def test_one_partition_gets_more_than_1000_copies_and_each_gets_some(orders, partition_count, settings):
    bursts = build_layout(build_inputs(orders, settings, partition_count), settings, partition_count).choose_bursts()

    copies = [copy for burst in bursts for copy in burst]
    sizes = count_by_partition(bursts[0])
    assert len(copies) == len({read_field(copy.record) for copy in copies}) == 1500
    assert (max(sizes.values()) > 1000, len(count_by_partition(copies))) == (True, partition_count)


def test_backlog_has_six_small_bursts_beside_the_large_one():
    bursts = build_layout(build_inputs(list_orders(), UNKEYED), UNKEYED).choose_bursts()

    assert list(map(len, bursts)) == [1200] + [50] * 6


@ANY_SETTINGS
def test_churn_gets_only_whole_groups_with_ascending_ids(settings):
    inputs = build_inputs(list_orders(21, key_count=3), settings, partition_count=1)

    blocks = build_layout(inputs, settings, partition_count=1, has_spares=False).choose_blocks()

    ids = [read_field(copy.record) for block in blocks for copy in block]
    assert (list(map(len, blocks)), ids) == ([21] * 71 + [7], sorted(ids))


@pytest.mark.extended
@pytest.mark.parametrize(("count", "key_count"), [(1600, 1), (5000, 3)])
def test_long_input_with_few_keys_gets_all_its_copies(count, key_count):
    inputs = build_inputs(list_orders(count, key_count), KEYED)

    blocks = build_layout(inputs, KEYED, has_spares=False).choose_blocks()
    large_burst, *_ = build_layout(inputs, KEYED).choose_bursts()

    assert (sum(map(len, blocks)), len(large_burst)) == (1500, 1500)


@pytest.mark.extended
def test_bursts_of_a_backlog_divide_no_group():
    bursts = build_layout(build_inputs(list_orders(key_count=4), KEYED), KEYED).choose_bursts()

    keys = [{copy.record.entry.key for copy in burst} for burst in bursts]
    assert (len(bursts) > 3, sum(map(len, keys))) == (True, len(set().union(*keys)))


@pytest.mark.extended
def test_copy_of_keyed_input_is_in_the_partition_of_its_key():
    entries = [copy.record.entry for copy in choose_copies(build_inputs(list_orders(), KEYED, 3), KEYED, 3)]

    assert [entry.partition for entry in entries] == [hash_key(entry.key) % 3 for entry in entries]


@pytest.mark.extended
@ANY_SETTINGS
def test_each_record_is_copied_and_the_ids_ascend(settings):
    inputs = build_inputs(list_orders(), settings)

    copies = choose_copies(inputs, settings)

    numbers = [int(read_field(copy.record)[1:]) for copy in copies]
    assert ({copy.original for copy in copies}, numbers) == (set(inputs), sorted(numbers))


@pytest.mark.extended
@ANY_SETTINGS
def test_both_sides_of_a_join_are_in_the_same_partition(settings):
    orders = list_orders()
    payments = [(key, {"id": f"P{number + 301}"}) for number, (key, _) in enumerate(orders)]
    inputs = [*build_inputs(orders, settings), *build_inputs(payments, settings, topic="payments")]

    copies = choose_copies(inputs, settings)

    places = {"orders": [], "payments": []}
    for topic, entry in (copy.record for copy in copies):
        places[topic].append((entry.key, entry.partition))
    assert places["orders"] == places["payments"]
    assert max(count_by_partition(copies).values()) > 1000


@pytest.mark.extended
@pytest.mark.parametrize(
    ("settings", "refund_key", "stays_in_partition"),
    [(UNKEYED, b"refund-%d", True), (KEYED, b"payment-%d", True), (KEYED, b"refund-%d", False)],
    ids=["unkeyed", "same key", "own key"],
)
def test_refund_is_copied_only_with_its_payment(settings, refund_key, stays_in_partition):
    payments = [(b"payment-%d" % number, {"id": f"P{7001 + number}"}) for number in range(10)]
    refunds = [(refund_key % number, {"id": f"R{301 + number}", "of": f"P{7001 + number}"}) for number in range(10)]

    copies = choose_copies(build_inputs([*payments, *refunds], settings), settings)

    places = {read_field(copy.record): (copy.record.entry.partition, order) for order, copy in enumerate(copies)}
    names = [(read_field(copy.record, "of"), read_field(copy.record)) for copy in copies]
    pairs = [(places[payment], places[refund]) for payment, refund in names if payment]
    assert len(pairs) == 750
    assert all(payment[0] == refund[0] and payment < refund for payment, refund in pairs) is stays_in_partition
    assert max(count_by_partition(copies).values()) > 1000


@pytest.mark.extended
def test_backlog_is_complete_if_the_ids_do_not_suffice_for_all_spare_copies():
    orders = [(b"customer-%d" % number, b"\nA%d" % (7001 + number)) for number in range(20)]

    copies = choose_copies(build_inputs(orders, KEYED), KEYED, count=6000, path=VALUE)

    assert len({copy.record.entry.value for copy in copies}) == 6000


@ANY_SETTINGS
@pytest.mark.parametrize("count", [1, 3, 153])
def test_small_backlog_has_the_requested_size(count, settings):
    assert len(choose_copies(build_inputs(list_orders(key_count=4), settings), settings, count=count)) == count
