"""Large messages are explained in bounded memory, with the same output as if their rows were kept.

Rows that need more memory than ``streams.KEPT_BYTES`` are streamed, so a limit of 0 streams every message.
"""

import copy
import json
import os
import pickle
import random
import tracemalloc
from contextlib import redirect_stdout
from dataclasses import replace
from itertools import islice
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.contents import expand_nested
from kafkaproto.explanation import Kind, streams, table, text
from kafkaproto.explanation.streams import RowStream
from kafkaproto.tools.inspect import json_stream
from kafkaproto.tools.inspect.kafkaproto_command import main
from kafkaproto.tools.runner import json_text
from tests.support.codec.large_messages import SHAPES, build_produce_frame
from tests.support.codec.random_messages import BUNDLED, PAIRS, random_damage, random_message
from tests.support.seeding import SEED


def save_input(tmp_path, shape, element_count):
    """Write a large message to a file, and return the arguments that explain it and the expected exit code."""
    build, arguments, exit_code = SHAPES[shape]
    path = tmp_path / "message"
    path.write_bytes(build(element_count))
    return ["explain", "--raw", *arguments, "--file", str(path)], exit_code


def measure_peak_bytes(tmp_path, shape, output_format, *, element_count):
    """Explain a large message with the command, and return the peak of its allocated memory."""
    arguments, exit_code = save_input(tmp_path, shape, element_count)
    with Path(os.devnull).open("w", encoding="utf-8") as sink, redirect_stdout(sink):
        tracemalloc.start()
        try:
            assert main([*arguments, "--format", output_format]) == exit_code
            _, peak = tracemalloc.get_traced_memory()
            return peak
        finally:
            tracemalloc.stop()


def check_same_views(*, streamed, kept, capsys):
    json_stream.print_json(json_stream.Members(streamed.iter_json(show_secrets=False, make_array=iter)))
    assert capsys.readouterr().out == json_text(kept.to_json(), indent=1) + "\n", SEED
    assert str(streamed) == str(kept), SEED
    assert streamed.hidden == kept.hidden, SEED
    assert streamed.rows == kept.rows, SEED


def draw_inputs(rng):
    """Yield the name, version and bytes of 100 random messages, each intact and then damaged."""
    for name, version in rng.sample(PAIRS, 100):
        valid = BUNDLED.encode(random_message(rng, name, version), version)
        yield name, version, valid
        yield name, version, random_damage(rng, valid)


@pytest.fixture
def streamed(monkeypatch):
    """The explanation of a Produce request, whose rows are not kept."""
    monkeypatch.setattr(streams, "KEPT_BYTES", 0)
    return expand_nested(BUNDLED, kafkaproto.explain_request(build_produce_frame(count=1)))


@pytest.mark.extended
@pytest.mark.parametrize("output_format", ["text", "json"])
@pytest.mark.parametrize("shape", SHAPES)
def test_memory_does_not_grow_with_the_rows(shape, output_format, tmp_path, monkeypatch):
    # Shrink the buffers, so that even the smaller message fills them.
    monkeypatch.setattr(streams, "KEPT_BYTES", 20_000)
    monkeypatch.setattr(json_stream, "_BLOCK_CHARACTERS", 1000)
    monkeypatch.setattr(text, "_BLOCK_ROWS", 10)

    measure_peak_bytes(tmp_path, shape, output_format, element_count=100)  # warms up imports and caches
    smaller_peak = measure_peak_bytes(tmp_path, shape, output_format, element_count=200)
    larger_peak = measure_peak_bytes(tmp_path, shape, output_format, element_count=1200)

    growth_per_element = (larger_peak - smaller_peak) / (1200 - 200)
    # A row takes about 400 bytes. The bytes of a record are copied a few times, and printed as hex and base64.
    assert growth_per_element < 200


@pytest.mark.parametrize("options", [[], ["--full"], ["--json"]], ids=str)
@pytest.mark.parametrize("shape", SHAPES)
def test_streamed_and_kept_rows_print_the_same(shape, options, tmp_path, monkeypatch, capsys):
    arguments, exit_code = save_input(tmp_path, shape, element_count=100)
    assert main([*arguments, *options]) == exit_code
    kept = capsys.readouterr()
    monkeypatch.setattr(streams, "KEPT_BYTES", 0)
    assert main([*arguments, *options]) == exit_code
    assert capsys.readouterr() == kept


@pytest.mark.extended
def test_any_streamed_message_has_the_same_views(monkeypatch, capsys):
    for name, version, data in draw_inputs(random.Random(SEED)):
        kept = expand_nested(BUNDLED, BUNDLED.explain(name, version, data))
        with monkeypatch.context() as patch:
            patch.setattr(streams, "KEPT_BYTES", 0)
            streamed = expand_nested(BUNDLED, BUNDLED.explain(name, version, data))
            check_same_views(streamed=streamed, kept=kept, capsys=capsys)


def test_streamed_explanation_equals_its_copies(streamed):
    copies = [pickle.loads(pickle.dumps(streamed)), copy.copy(streamed), replace(streamed)]
    assert copies == [streamed] * 3


def test_rows_are_nested_tuples_at_any_size(streamed):
    assert type(streamed.rows) is tuple
    assert all(type(row.inside) is tuple for row in streamed.rows)


def test_stream_supports_length_and_indexing(streamed):
    stream = streamed.stream
    assert isinstance(stream, RowStream)
    assert len(stream) == len(streamed.rows)
    assert stream[0] == streamed.rows[0]


@pytest.mark.parametrize("kept_bytes", [0, streams.KEPT_BYTES], ids=["streamed", "kept"])
def test_end_and_the_rest_do_not_visit_every_row(kept_bytes, monkeypatch):
    monkeypatch.setattr(streams, "KEPT_BYTES", kept_bytes)
    topics = (100).to_bytes(4) + b"\0\1a" * 100  # 100 topics named "a"
    explanation = kafkaproto.explain("MetadataRequest", version=1, data=topics + b"rest")
    assert explanation.end == len(topics)
    visited = []
    monkeypatch.setattr(streams.Summary, "count", lambda _, rows: visited.extend(rows))
    assert explanation.end == len(topics)
    assert explanation.rest == b"rest"
    assert explanation.open_rest == b"rest"
    assert visited == []


def test_one_pass_finds_the_error_and_the_summary_of_a_stream(monkeypatch):
    rows = kafkaproto.explain_request(build_produce_frame(count=1)).rows
    monkeypatch.setattr(streams, "KEPT_BYTES", 1000)  # enough for only the first rows
    pass_count = 0

    def yield_rows_then_fail():
        nonlocal pass_count
        pass_count += 1
        yield from rows
        raise kafkaproto.DecodeError("invalid")

    stream, error = streams.gather_until_error(yield_rows_then_fail)
    assert isinstance(stream, RowStream)
    assert len(stream) == len(rows)
    assert error.reason == "invalid"
    assert pass_count == 1


def test_one_long_value_does_not_widen_every_line_of_a_long_table(monkeypatch):
    """The line with the whole record batch is the only long one, once the total padding exceeds its limit."""
    monkeypatch.setattr(table, "_PADDING_CHARACTERS", 1000)
    frame = build_produce_frame(count=100)
    view = text.plain_text(expand_nested(BUNDLED, kafkaproto.explain_request(frame)), full=True)
    assert sum(len(line) > 300 for line in view.splitlines()) == 1


def test_first_row_is_printed_after_one_block_and_each_row_is_read_once(monkeypatch):
    monkeypatch.setattr(text, "_BLOCK_ROWS", 10)
    kept = kafkaproto.explain("MetadataRequest", version=1, data=SHAPES["topics"].build(100))
    read_rows = []
    stream = RowStream(lambda: (read_rows.append(row) or row for row in kept.rows))
    lines = text.lines(replace(kept, rows=stream))

    _title, _heading, _first_row = islice(lines, 3)
    assert len(read_rows) <= 11
    assert len(list(lines)) == len(kept.rows) - 1
    assert tuple(read_rows) == kept.rows


def test_blocks_and_shared_cells_change_only_the_padding(monkeypatch):
    for name, version, data in islice(draw_inputs(random.Random(SEED)), 60):
        explanation = expand_nested(BUNDLED, BUNDLED.explain(name, version, data))
        with monkeypatch.context() as patch:
            patch.setattr(text, "_BLOCK_ROWS", 1)
            joined = "\n".join("".join(segment.text for segment in line).rstrip() for line in text.lines(explanation))
            assert str(explanation) == joined, SEED
        assert str(explanation).split() == joined.split(), SEED


def test_repeated_tag_shows_its_structs_again():
    untagged_fields = "0000 01 00000000"  # error code, no API keys, throttle time
    features_tag = "00 08 02 0261 0001 0002 00"  # tag 0 of 8 bytes: one feature "a" with levels 1 to 2
    data = bytes.fromhex(f"{untagged_fields} 02 {features_tag} {features_tag}")
    explanation = kafkaproto.explain("ApiVersionsResponse", version=3, data=data)
    assert [row.path for row in explanation.rows if row.kind is Kind.STRUCT] == ["supported_features[0]"] * 2


@pytest.mark.parametrize(
    "value", [{}, [], {"a": [], "b": {}}, [[1, "é"], {"c": None}], {"é😀": "\x7f\x9b"}], ids=json.dumps
)
def test_streamed_json_equals_json_printed_at_once(value, capsys):
    json_stream.print_json(value)
    assert capsys.readouterr().out == json_text(value, indent=1) + "\n"
