"""Which part of the inputs reappears in an output."""

import pytest

from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.links import find_link
from kafkaproto.records import Header

NUMBERS = [*range(1, 21, 2), *range(2, 21, 2)]
"""The default input, one partition after the other."""


def build_inputs(template):
    entries = (
        Entry("", b"%d" % number, template.replace(b"#", b"%d" % number), partition=number % 2, offset=number // 2)
        for number in NUMBERS
    )
    return [Input("orders", entry) for entry in entries]


@pytest.mark.parametrize(
    ("template", "build_output"),
    [
        pytest.param(b"#", lambda n: {"key": b"%d" % n, "value": b"%d" % (21 - n)}, id="key"),
        pytest.param(b"#", lambda n: {"value": b"invoice for %d of 20" % n}, id="number in a text"),
        pytest.param(b"\xff\x00#", lambda n: {"value": b"\xff\x00%d" % n}, id="binary value"),
        pytest.param(b'{"id":"A-#","unit":"EUR"}', lambda n: {"value": b"EUR|A-%d" % n}, id="JSON field in a row"),
        pytest.param(b"EUR,A#", lambda n: {"value": b'{"orders": [{"id": "A%d"}]}' % n}, id="CSV field in JSON"),
        pytest.param(b"A#", lambda n: {"value": b"x " * n + b"A%d" % n}, id="word at any place"),
        pytest.param(b'{"id":"A-#"}', lambda n: {"value": b"%d of A-%d" % (21 - n, n)}, id="two words in a text"),
        pytest.param(b"A#", lambda n: {"headers": (Header("cause", b"A%d" % n),)}, id="header"),
    ],
)
def test_each_output_is_traced_to_its_input(template, build_output):
    inputs = build_inputs(template)
    outputs = [Entry("", **build_output(number)) for number in NUMBERS]

    link = find_link(inputs, outputs)
    index = InputIndex(link, inputs)

    assert link.is_certain
    assert list(map(index.find_origins, outputs)) == [(record,) for record in inputs]


@pytest.mark.parametrize(
    "values",
    [
        pytest.param(range(1, 21), id="running count"),
        pytest.param([1, 2, 3, 4, 5] * 4, id="counts by key"),
        pytest.param([21 - number for number in NUMBERS], id="difference"),
        pytest.param([number + 1 for number in NUMBERS], id="successor"),
        pytest.param([2 * number for number in NUMBERS], id="double"),
    ],
)
def test_computed_numbers_give_no_certain_link(values):
    link = find_link(build_inputs(b"#"), [Entry("", value=b"%d" % value) for value in values])
    assert link is None or not link.is_certain


def test_field_that_inputs_share_is_no_id():
    inputs = build_inputs(b'{"id": "A#", "unit": "EUR"}')

    assert find_link(inputs, [Entry("", value=b"a total in EUR")]) is None


@pytest.mark.parametrize(
    "value", [b"[" * 100_000, b"[" * 500 + b"]" * 500, b'{"a": 1e999}', b"[%b]" % (b"9" * 9999)], ids=len
)
def test_unusual_json_is_linked_as_a_whole(value):
    entry = Entry("", value=value)
    assert find_link([Input("orders", entry)], [entry]) is not None
