"""``kafkaproto explain --compare``: name the first field in which the input differs from the expected bytes.

Both sides are read as the same kind of input. Where that must be detected, the expected bytes decide, since the input
may be damaged.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator
from functools import partial
from itertools import takewhile
from operator import eq
from typing import NamedTuple

from kafkaproto.captures.conversations import is_request
from kafkaproto.contents import expand_nested
from kafkaproto.contents.bare_batches import explain_batches, starts_with_batch
from kafkaproto.contents.stored_messages import explain_stored_message
from kafkaproto.explanation.comparison import Difference, find_difference
from kafkaproto.explanation.rows import Explanation, Row, build_error_json
from kafkaproto.explanation.table import Line, Segment
from kafkaproto.explanation.text import describe_fault, format_cells
from kafkaproto.protocol.frames import peek
from kafkaproto.removed_versions import explain_request, explain_response, schemas_for
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.inspect.colours import print_lines
from kafkaproto.tools.inspect.command_input import read_bytes, read_option_bytes, report_other_text_readings
from kafkaproto.tools.inspect.command_subject import (
    join_data,
    names_message,
    read_response,
    read_subject,
    select_schemas,
)
from kafkaproto.tools.inspect.json_stream import print_json
from kafkaproto.tools.inspect.secret_values import report_hidden
from kafkaproto.tools.inspect.stored_input import retry_with_prefix
from kafkaproto.tools.inspect.usage import STDIN, TOOL, UsageError
from kafkaproto.tools.runner import SUCCESS

_OPTION = "--compare"


class _Reader(NamedTuple):
    """The functions that read one kind of input."""

    explain: Callable[[bytes], Explanation]
    decode: Callable[[bytes], object] = bytes
    """Decodes valid bytes. Unlike the rows, its result is the same whether a tagged field is absent or the default."""


class _Comparison(NamedTuple):
    expected: Explanation
    actual: Explanation
    difference: Difference | None
    has_equal_values: bool
    """Whether both sides are valid, and decode to the same values."""


def add_compare(parser: argparse.ArgumentParser) -> None:
    """Add ``--compare``."""
    parser.add_argument(
        _OPTION,
        metavar="EXPECTED",
        help="name the first field in which the input differs from these bytes, such as a test vector's; - is stdin",
    )


def run_comparison(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    """Print the first difference between the input and the bytes of ``--compare``, and return the exit code."""
    comparison = _compare(arguments, schemas)
    expected, actual, difference, _ = comparison
    if arguments.format == "json":
        print_json(_build_json(comparison, show_secrets=arguments.show_secrets))
    else:
        print_lines(_iter_lines(comparison, full=arguments.full, show_secrets=arguments.show_secrets))

    if difference is None:
        return SUCCESS
    if not arguments.show_secrets:
        report_hidden(TOOL, sum(row.hidden for row in (difference.expected, difference.actual) if row is not None))
    if expected.fault or actual.fault:
        report_other_text_readings(arguments)
    return FAILURE


def _compare(arguments: argparse.Namespace, schemas: SchemaSet) -> _Comparison:
    if arguments.open is not None:
        raise UsageError(f"{_OPTION} cannot be used with --open")
    is_frame = arguments.request_frame or arguments.response_frame
    is_named = not is_frame and names_message(arguments.positionals, schemas)
    inline_data = read_subject(arguments).inline_data if is_named else join_data(arguments.positionals)
    if arguments.compare == STDIN and arguments.file is None and inline_data in (None, STDIN):
        raise UsageError(f"{_OPTION} - reads stdin, so give the input as DATA or by --file")

    expected_data = read_option_bytes(arguments, _OPTION, arguments.compare)
    select_reader = _select_message_reader if is_named else _select_unnamed_reader
    reader = select_reader(arguments, schemas, expected_data)
    actual_data = read_bytes(arguments, inline_data)

    expected = expand_nested(schemas, reader.explain(expected_data))
    actual = expand_nested(schemas, reader.explain(actual_data))
    difference = find_difference(expected, actual)
    has_equal_values = not (expected.fault or actual.fault) and (
        difference is None or not difference.is_in_value or reader.decode(expected_data) == reader.decode(actual_data)
    )
    return _Comparison(expected, actual, difference, has_equal_values)


def _select_message_reader(arguments: argparse.Namespace, schemas: SchemaSet, expected_data: bytes) -> _Reader:
    """Return the reader of NAME and VERSION, which expects a version or type prefix if the expected bytes have one."""
    name, version, _ = read_subject(arguments)
    schemas, _ = select_schemas(name, version, schemas)
    schema = schemas.schema(name)
    bare_error = schemas.explain(name, version, expected_data).fault
    if retry_with_prefix(schema, version, expected_data, bare_error):
        return _Reader(partial(explain_stored_message, schema, version))
    return _Reader(partial(schemas.explain, name, version), partial(schemas.decode, name, version))


def _select_unnamed_reader(arguments: argparse.Namespace, schemas: SchemaSet, expected_data: bytes) -> _Reader:
    """Return the reader of frames or of batches. Raises ``UsageError`` if the kind of input is unknown."""
    if arguments.response_frame:
        api_key, version = read_response(arguments, schemas)
        return _Reader(
            lambda frame: explain_response(schemas, frame, api_key, version),
            lambda frame: schemas_for(schemas, api_key, version).decode_response(frame, api_key, version),
        )
    if arguments.records or (not arguments.request_frame and starts_with_batch(expected_data)):
        return _Reader(partial(explain_batches, schemas))
    if arguments.request_frame or is_request(schemas, expected_data):
        return _Reader(
            partial(explain_request, schemas), lambda frame: schemas_for(schemas, *peek(frame)).decode_request(frame)
        )
    raise UsageError(
        f"{_OPTION}: the expected bytes are neither a request frame nor record batches; "
        "give NAME VERSION, --response-frame or --records"
    )


def _iter_lines(comparison: _Comparison, *, full: bool, show_secrets: bool) -> Iterator[Line]:
    expected, actual, difference, has_equal_values = comparison
    yield [Segment("title", f"{expected.subject}: expected {len(expected.data)} bytes, actual {len(actual.data)}")]
    if difference is None:
        yield [Segment("value", "The bytes are equal.")]
    else:
        yield [Segment("fault", "first difference: "), Segment("name", difference.path)]
        yield from _iter_side_lines(difference, full=full, show_secrets=show_secrets)
        if has_equal_values:
            yield [Segment("note", "The bytes differ, but decode to equal values.")]

    for side, explanation in (("expected", expected), ("actual", actual)):
        if explanation.fault is not None:
            yield [Segment("fault", f"The {side} bytes are {describe_fault(explanation)}")]


def _iter_side_lines(difference: Difference, *, full: bool, show_secrets: bool) -> Iterator[Line]:
    """Yield a line for each side, and a third one if their values are truncated before they differ."""
    expected, actual = difference.expected, difference.actual
    expected_line, actual_line = (_format_row(row, full=full, show_secrets=show_secrets) for row in (expected, actual))
    yield [Segment("head", "  expected  "), *expected_line]
    yield [Segment("head", "  actual    "), *actual_line]

    if expected and actual and expected_line == actual_line and (show_secrets or not expected.hidden):
        equal_size = sum(takewhile(bool, map(eq, expected.raw, actual.raw)))
        yield [Segment("note", f"They differ after {equal_size} equal bytes; --full shows them.")]


def _format_row(row: Row | None, *, full: bool, show_secrets: bool) -> Line:
    if row is None:
        return [Segment("note", "missing")]
    _, raw, _, _, value, note = format_cells(row, depth=0, full=full, show_secrets=show_secrets)
    return [
        Segment("value", value),
        Segment("note", note),
        Segment("place", f"  at offset {row.offset}: "),
        Segment("bytes", raw),
    ]


def _build_json(comparison: _Comparison, *, show_secrets: bool) -> dict[str, object]:
    expected, actual, difference, has_equal_values = comparison
    difference_json = None
    if difference is not None:
        difference_json = {
            "path": difference.path,
            "expected": difference.expected and difference.expected.to_json(show_secrets=show_secrets),
            "actual": difference.actual and difference.actual.to_json(show_secrets=show_secrets),
        }
    return {
        "subject": expected.subject,
        "difference": difference_json,
        "equalValues": has_equal_values,
        "expectedFault": build_error_json(expected.fault),
        "actualFault": build_error_json(actual.fault),
    }
