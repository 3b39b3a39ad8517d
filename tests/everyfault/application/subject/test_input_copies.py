"""The copies of a backlog stay valid, and have unused ids."""

import json
import re
import uuid
from datetime import datetime

import pytest

from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fragments import KEY, VALUE, list_fragments
from everyfault.application.model.links import find_link
from everyfault.application.subject.input_copies import CopyError, check_inputs, copy_inputs
from kafkaproto.records import Header

ID = ("value", "id")
FRAMING = b"\0\0\0\0\x01"
"""What Confluent's serializers write before a record with the schema 1."""


def build_inputs(values, keys=None, topic="orders"):
    keys = keys or [b"%d" % number for number in range(1, len(values) + 1)]
    pairs = enumerate(zip(keys, values, strict=True))
    return [Input(topic, Entry("", key, value, offset=offset)) for offset, (key, value) in pairs]


def build_orders(ids, **fields):
    return build_inputs([json.dumps({**fields, "id": each}).encode() for each in ids])


def list_copies(inputs, path, count=1500):
    return [copy.record.entry for copies in copy_inputs(inputs, [path], count) for copy in copies]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("ids", "form"),
    [
        ([f"A{number}" for number in range(7001, 7021)], r"A\d{4}"),
        ([f"ORD-2026-{number:04}" for number in range(1, 21)], r"ORD-2026-\d{4}"),
        ([f"user{number}@example.com" for number in range(1, 21)], r"user\d+@example\.com"),
        ([str(uuid.uuid5(uuid.NAMESPACE_DNS, str(n))) for n in range(20)], r"\w{8}-\w{4}-5\w{3}-[89ab]\w{3}-\w{12}"),
        ([f"01JHXKGJBFVCYCESABCDEF{letter}MN9" for letter in "ABCDEFGHJK"], r"[0-7]\w{25}"),
        (["alice", "bob", "Carol", "dave"], "[A-Za-z]{3,5}"),
        (["甲", "乙"], r"[甲乙]\d+"),
        ([number / 4 for number in range(41, 61) if number % 4], r"\d+\.\d\d?"),
        (list(range(1, 21)), r"\d{4}"),
    ],
)
@pytest.mark.parametrize("path", [ID, VALUE], ids=["field", "whole value"])
def test_each_copy_has_an_unused_id_of_the_same_form(ids, form, path):
    inputs = build_inputs([json.dumps({"amount": 1, "id": each}, ensure_ascii=False).encode() for each in ids])

    orders = [json.loads(entry.value) for entry in list_copies(inputs, path)]

    new_ids = [order["id"] for order in orders]
    assert len(set(new_ids).difference(ids)) == 1500
    assert [each for each in new_ids if type(each) is not type(ids[0]) or not re.fullmatch(form, str(each))] == []
    assert {order["amount"] for order in orders} == {1}


def test_default_input_keeps_its_keys_equal_to_its_values_and_above_any_offset():
    copies = list_copies(build_inputs([b"%d" % number for number in range(1, 21)]), KEY)

    numbers = [int(entry.value) for entry in copies]
    assert [entry.key for entry in copies] == [entry.value for entry in copies]
    assert numbers == list(range(numbers[0], numbers[0] + 1500))
    assert numbers[0] > 1520


@pytest.mark.parametrize("form", ["2026-01-31T10:00:{:02}Z", "2026-01-31 10:{:02}:00"])
def test_time_that_serves_as_the_id_stays_valid(form):
    inputs = build_orders(list(map(form.format, range(20))))

    times = {datetime.fromisoformat(json.loads(entry.value)["id"]) for entry in list_copies(inputs, ID)}

    assert len(times) == 1500


def test_id_is_also_replaced_in_the_key_in_headers_and_in_the_records_that_name_it():
    payment, refund = build_inputs([b'{"id": "P7001"}', b'{"id": "R7001", "of": "P7001"}'], [b"eu/P7001", None])
    payment = payment._replace(entry=payment.entry._replace(headers=(Header("event", b"P7001"), Header("via", None))))

    payment, refund = list_copies([payment, refund], ID, count=2)

    assert (payment.key, payment.headers) == (b"eu/P7002", (("event", b"P7002"), ("via", None)))
    assert (refund.key, refund.value) == (None, b'{"id": "R7002", "of": "P7002"}')


def test_equal_keys_stay_equal_within_a_round():
    inputs = build_inputs([b"A7001", b"A7002", b"A7003"], [b"alice", b"bob", b"alice"])

    keys = [entry.key for entry in list_copies(inputs, VALUE, count=6)]

    assert keys == [b"alicf", b"boc", b"alicf", b"alicg", b"bod", b"alicg"]


@pytest.mark.extended
@pytest.mark.parametrize("template", [b"\n%s", b"\0\0\0\0\x01\n%s\xfa\x01", b"\n\x05%s\x10}"])
@pytest.mark.parametrize("path", [VALUE, ("value", 0)])
def test_binary_record_keeps_its_length_and_its_other_bytes(template, path):
    keys = [number.to_bytes(8) for number in range(40, 60)]
    inputs = build_inputs([template % (b"A%d" % number) for number in range(9001, 9021)], keys)

    copies = list_copies(inputs, path)

    form = re.escape(template).replace(b"%s", rb"A[1-9]\d{3}")
    assert len({entry.value for entry in copies if re.fullmatch(form, entry.value)}) == 1500
    assert len({entry.key for entry in copies if len(entry.key) == 8}.difference(keys)) == 1500


@pytest.mark.parametrize(
    ("build_order", "new_names"),
    [
        (lambda n: {"order_id": f"ORD-{1000 + n}", "customer_id": f"C{100 + n}"}, {"order_id"}),
        (lambda n: {"order_number": 1000 + n, "customer_id": f"C{100 + n}"}, {"order_number", "customer_id"}),
        (lambda n: {"id": f"A{7000 + n}", "customer_id": n % 10, "items": [{"product_id": n}]}, {"id"}),
        (lambda n: {"order": f"A{7000 + n}", "sku": f"SKU-{100 + n}"}, {"order"}),
        (lambda n: {"id": 1000 + n, "customer_id": n % 4, "name": f"name{chr(97 + n)}"}, {"id", "name"}),
        (lambda n: {"id": n, "amount": 3}, {"id"}),
        (lambda n: {"buyer": f"buyer{chr(97 + n)}", "order": f"A{7000 + n}"}, {"order", "buyer"}),
        (lambda n: {"buyer": f"buyer{chr(97 + n)}", "order": 7000 + n}, {"order", "buyer"}),
        (lambda n: {"id": 2010 + n, "amount": 2010, "day": "2024-03-01"}, {"id"}),
    ],
)
def test_own_id_and_the_linked_field_are_replaced_and_no_other(build_order, new_names):
    inputs = build_inputs([json.dumps(build_order(number)).encode() for number in range(1, 21)])
    link = find_link(inputs, [record.entry._replace(value=b" " + record.entry.value) for record in inputs])

    (copies,) = copy_inputs(inputs, [link.input_path], count=20)

    pairs = [[json.loads(record.entry.value) for record in copy] for copy in copies]
    assert {name for new, old in pairs for name in new if new[name] != old[name]} == new_names


def copy_by_link(inputs, outputs):
    """Return the link from the inputs to these output values, and 1,500 copies that are made by that link."""
    link = find_link(inputs, [Entry(text, value=text.encode()) for text in outputs])
    assert link.is_certain
    return link, list_copies(inputs, link.input_path)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("ids", "form"),
    [
        ([str(uuid.uuid5(uuid.NAMESPACE_DNS, str(n))) for n in range(20)], r"\w{8}-\w{4}-5\w{3}-[89ab]\w{3}-\w{12}"),
        ([f"01JHX9K6GJBFV47CYCESTW{n:02}AB" for n in range(20)], "01[0-9A-Z]{24}"),
        ([uuid.uuid5(uuid.NAMESPACE_DNS, str(n)).hex[:24] for n in range(20)], "[0-9a-f]{24}"),
    ],
    ids=["UUID", "ULID", "hexadecimal"],
)
@pytest.mark.parametrize("framing", [b"", FRAMING])
def test_whole_avro_string_is_the_id_although_its_length_is_a_letter_or_a_digit(ids, form, framing):
    prefix = framing + bytes([2 * len(ids[0])])
    inputs = build_inputs([prefix + each.encode() for each in ids])

    link, copies = copy_by_link(inputs, [json.dumps({"order": each}) for each in ids])

    assert [list_fragments(record.entry, link.input_path) for record in inputs] == [[each] for each in ids]
    new_ids = {entry.value.removeprefix(prefix).decode() for entry in copies}
    assert len({each for each in new_ids if re.fullmatch(form, each)}.difference(ids)) == 1500


@pytest.mark.extended
@pytest.mark.parametrize(
    "rest", [b"\x0ca@b.de\xfa\x01", b"2alice.johnson@example.com\xfa\x01", b"B\x0ca@b.de"], ids=repr
)
def test_id_in_avro_is_replaced_whatever_byte_follows_it(rest):
    ids = [f"ORD-{number}" for number in range(10001, 10021)]
    inputs = build_inputs([FRAMING + b"\x12" + each.encode() + rest for each in ids], [each.encode() for each in ids])

    _, copies = copy_by_link(inputs, ids)

    assert [entry.value for entry in copies] == [FRAMING + b"\x12" + entry.key + rest for entry in copies]
    assert [entry.key for entry in copies] == [b"ORD-%d" % number for number in range(10021, 11521)]


def test_text_that_spans_two_fields_by_chance_is_no_id():
    # The length of EUR in Avro is that of EUR2aa in Protobuf.
    emails = [b"2%s.johnson@example.com" % (bytes([97 + number]) * 5) for number in range(20)]
    starts = [FRAMING + b"\x06EUR" + email + b"\x12" for email in emails]
    inputs = build_inputs([start + b"ORD-%d" % (10001 + number) for number, start in enumerate(starts)])
    link = find_link(inputs, [Entry(repr(record.entry.value), value=record.entry.value) for record in inputs])

    values = [entry.value for entry in list_copies(inputs, link.input_path, count=20)]

    assert values == [start + b"ORD-%d" % (10021 + number) for number, start in enumerate(starts)]


@pytest.mark.extended
@pytest.mark.parametrize(
    "build_key",
    [
        pytest.param(lambda n: FRAMING + bytes([2 * n]), id="Avro"),
        pytest.param(lambda n: bytes([2 * n]), id="Avro without framing"),
        pytest.param(lambda n: FRAMING + b"\0\x08" + bytes([n]), id="Protobuf"),
        pytest.param(lambda n: FRAMING + b"\x08acme" + bytes([2 * n]), id="text that all keys share"),
    ],
)
def test_binary_key_without_room_for_a_new_id_is_kept(build_key):
    keys = list(map(build_key, range(1, 21)))
    inputs = build_inputs([FRAMING + b"\x12ORD-%d" % number for number in range(10001, 10021)], keys)

    _, copies = copy_by_link(inputs, [f"ORD-{number}" for number in range(10001, 10021)])

    assert [entry.key for entry in copies] == keys * 75
    assert len({entry.value for entry in copies}) == 1500


def test_binary_key_is_kept_once_its_text_has_run_out_of_new_values():
    keys = [FRAMING + b"\x06C%d" % number for number in range(10, 30)]
    inputs = build_inputs([b"A%d" % number for number in range(7001, 7021)], keys)

    new_keys = [entry.key for entry in list_copies(inputs, VALUE)]

    assert new_keys[:20] == [FRAMING + b"\x06C%d" % number for number in range(30, 50)]
    assert new_keys[-20:] == keys


def test_group_of_a_uuid_that_equals_the_id_is_not_replaced():
    trace = "550e8400-a701-4123-a716-446655440000"

    copies = list_copies(build_orders(["a701", "a716"], trace=trace), ID, count=2)

    assert [json.loads(entry.value) for entry in copies] == [{"trace": trace, "id": each} for each in ("a702", "a703")]


def test_text_of_several_lines_is_not_binary():
    inputs = build_inputs([b"<order>\n<id>%d</id>\n</order>" % number for number in range(1, 21)])

    assert all(re.fullmatch(rb"<order>\n<id>\d{4}</id>\n</order>", each.value) for each in list_copies(inputs, VALUE))


def test_last_round_is_complete():
    rounds = copy_inputs(build_orders(["A7001", "A7002", "A7003"]), [ID], count=4)

    assert list(map(len, rounds)) == [3, 3]


@pytest.mark.parametrize(
    ("inputs", "path", "message"),
    [
        (build_inputs([b"\x06A%d" % number for number in range(10, 30)]), VALUE, "too few unused ids"),
        (build_inputs([FRAMING + bytes([2 * number]) for number in range(20)]), VALUE, "too few unused ids"),
        (build_orders(["A7001", "A7002"], text="x" * 50_000), ID, "would exceed 64 MiB"),
        (build_orders(["é7001", "é7002"]), ID, "cannot be replaced"),
        (build_orders(["2026-01-31T10:00:01Z", "2026-01-31T10:00:02Z"]), (*ID, 4), "cannot be replaced"),
    ],
)
@pytest.mark.parametrize("function", [copy_inputs, check_inputs])
def test_input_that_cannot_be_copied_is_rejected_with_the_reason(inputs, path, message, function):
    with pytest.raises(CopyError, match=message):
        function(inputs, [path], 1500)
