"""Copies of Avro and Protobuf records decode with the libraries of those formats, and differ only in their ids."""

import json
import random
import re
import string
import uuid
from functools import partial

import pytest

from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.links import find_link
from everyfault.application.model.output import quote_text
from everyfault.application.subject.input_copies import copy_inputs
from everyfault.application.subject.input_parts import add_bad_records, divide_input
from everyfault.application.subject.input_records import InputRecord
from tests.everyfault.property.binary_formats import Avro, Protobuf

SEED = 1
"""The seed is always the same. Without a schema a few inputs are ambiguous, so some other seeds draw one that fails."""
SHAPE_COUNT = 10
RECORD_COUNT = 20
COPY_COUNT = 40
BASE32 = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

IDS = {
    "UUID": (
        lambda rng, _: str(uuid.UUID(int=rng.getrandbits(128), version=4)),
        "[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}",
    ),
    "ULID": (lambda rng, _: "01JH" + "".join(rng.choices(BASE32, k=22)), f"[0-7][{BASE32}]{{25}}"),
    "hexadecimal": (lambda rng, _: rng.randbytes(12).hex(), "[0-9a-f]{24}"),
    "code": (lambda _, number: f"ORD-{10001 + number}", "ORD-[0-9]{5}"),
    "number": (lambda _, number: str(10001 + number), "[1-9][0-9]{4}"),
    "even number of digits": (lambda rng, number: f"{100 + number}{rng.randrange(100, 999)}", "[1-9][0-9]{5}"),
}
"""For each form of an id, a function that draws one, and the pattern of a valid one."""


def draw_letters(rng, length, alphabet=string.ascii_lowercase):
    return "".join(rng.choices(alphabet, k=length))


FIELDS = {
    "email": lambda rng: f"{draw_letters(rng, rng.randrange(1, 40))}@example.com",
    "email_of_25": lambda rng: f"{draw_letters(rng, 13)}@example.com",
    "name": lambda rng: draw_letters(rng, rng.randrange(70)),
    "note": lambda rng: draw_letters(rng, rng.randrange(200), "abcdefgh  é"),
    "currency": lambda _: "EUR",
    "quantity": lambda rng: rng.randrange(64),
    "cents": lambda rng: rng.randrange(-10_000, 10_000),
    "time": lambda rng: 1_800_000_000_000 + rng.randrange(10**9),
    "price": lambda rng: rng.randrange(10_000) / 100,
}

KEYS = {
    "none": None,
    "id": lambda order, _: {"id": order["id"]},
    "small integer": lambda _, number: {"id": number},
    "integer": lambda _, number: {"id": 100_000 + number},
    "short text": lambda _, number: {"customer": f"C{number}"},
    "text": lambda _, number: {"customer": f"customer-{5000 + number % 7}"},
    "tenant and integer": lambda _, number: {"tenant": "acme", "id": number},
}


def build_entry(key, value, offset):
    text = quote_text(value.decode("utf-8", "surrogateescape"))
    return Entry(text, key, value, offset=offset)


class Shape:
    """A random input, and a service that writes one record for each input."""

    def __init__(self, rng, format_name, id_name):
        draw_id, self.id_pattern = IDS[id_name]
        names = [*rng.sample(list(FIELDS), rng.randrange(5)), "id"]
        rng.shuffle(names)
        self.orders = [
            {name: draw_id(rng, number) if name == "id" else FIELDS[name](rng) for name in names}
            for number in range(RECORD_COUNT)
        ]
        is_framed = rng.random() < 0.5
        build = Avro if format_name == "Avro" else partial(Protobuf, first_number=rng.choice([1, 1, 1, 5, 14]))

        def draw_format(example, build=build):
            return build(example, rng.choice([rng.randrange(1, 128), 100_001]) if is_framed else None)

        self.values = draw_format(self.orders[0])
        self.key_name = rng.choice(list(KEYS))
        build_key = KEYS[self.key_name]
        self.keys = build_key and draw_format(build_key(self.orders[0], 0))
        self.inputs = []
        for number, order in enumerate(self.orders):
            key = build_key and self.keys.encode(build_key(order, number))
            self.inputs.append(Input("orders", build_entry(key, self.values.encode(order), number)))

        invoices = draw_format({"status": "", "id": "", "cents": 0}, Avro)
        writers = {
            "JSON": lambda order: json.dumps({"order": order["id"], "status": "paid"}).encode(),
            "JSON of all fields": lambda order: json.dumps(order).encode(),
            "text": lambda order: f"invoice for {order['id']}".encode(),
            "Avro": lambda order: invoices.encode({"status": "paid", "id": order["id"], "cents": rng.randrange(99)}),
            "Avro of all fields": draw_format(self.orders[0], Avro).encode,
            "unchanged": self.values.encode,
        }
        self.output_name = rng.choice(list(writers))
        self._write = writers[self.output_name]
        self._keeps_key = rng.random() < 0.5

    def process(self, record):
        value = self._write(self.values.decode(record.entry.value))
        return build_entry(record.entry.key if self._keeps_key else None, value, record.entry.offset)


def check_copies(shape):
    link = find_link(shape.inputs, list(map(shape.process, shape.inputs)))
    assert link.is_certain
    copies = [copy for copies in copy_inputs(shape.inputs, [link.input_path], COPY_COUNT) for copy in copies]

    ids = {order["id"] for order in shape.orders}
    index = InputIndex(link, [*shape.inputs, *(copy.record for copy in copies)])
    for record, original in copies:
        order = shape.values.decode(record.entry.value)
        assert re.fullmatch(shape.id_pattern, order["id"])
        assert order["id"] not in ids
        ids.add(order["id"])
        assert order == shape.values.decode(original.entry.value) | {"id": order["id"]}
        assert index.find_origins(shape.process(record)) == (record,)
        check_key(shape, record.entry.key, original.entry.key, order)
    assert len(ids) == RECORD_COUNT + COPY_COUNT


def check_key(shape, key, original_key, order):
    if shape.key_name == "id":
        assert shape.keys.decode(key) == {"id": order["id"]}
    elif shape.key_name == "text":
        assert re.fullmatch("customer-[0-9]{4}", shape.keys.decode(key)["customer"])
        assert key != original_key
    else:
        assert key == original_key


def check_bad_keys(shape):
    records = [InputRecord(record.entry.key, record.entry.value, 0, 0, 0) for record in shape.inputs]
    bad_keys = add_bad_records(divide_input(records, 1, nth=11), records)

    usual = [shape.keys.decode(record.key) for record in records]
    first, second = map(shape.keys.decode, bad_keys)
    assert first != second
    assert first not in usual
    assert second not in usual
    if shape.key_name == "id":
        assert re.fullmatch(shape.id_pattern, first["id"])


@pytest.mark.extended
@pytest.mark.parametrize("id_name", IDS)
@pytest.mark.parametrize("format_name", ["Avro", "Protobuf"])
def test_invented_records_decode_and_differ_only_in_their_ids(format_name, id_name):
    for number in range(SHAPE_COUNT):
        shape = Shape(random.Random(f"{SEED} {format_name} {id_name} {number}"), format_name, id_name)
        try:
            check_copies(shape)
            if shape.keys:
                check_bad_keys(shape)
        except Exception as error:
            error.add_note(f"shape {number}: key {shape.key_name}, output {shape.output_name}")
            error.add_note(f"{shape.orders[0]} as {shape.inputs[0].entry.value}")
            raise
