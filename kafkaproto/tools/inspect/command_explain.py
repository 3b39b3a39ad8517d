"""``kafkaproto explain``: show the meaning of the bytes in a message, frame, record batch or capture.

Unless the arguments specify it, the kind of input is detected. A single request is shown in full. A capture has a line
per request, and ``--open`` shows one in full.

A capture is streamed as consecutive parts, each of which is a ``Capture`` with some of the exchanges. An exchange is a
request with its response.
"""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain

from kafkaproto.captures.capture import Capture, CapturedConnection
from kafkaproto.captures.conversations import Exchange, is_request
from kafkaproto.captures.formatter import ExchangeFormatter, api_name
from kafkaproto.captures.response_detection import ResponseCandidate, detect_responses
from kafkaproto.captures.summary import Summarizer
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.contents import expand_nested
from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.explanation.rows import Explanation
from kafkaproto.explanation.table import Line
from kafkaproto.explanation.text import iter_plain_text, lines
from kafkaproto.jsonform import JsonValue
from kafkaproto.protocol.frames import with_length
from kafkaproto.removed_versions import add_label, explain_request, explain_response
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.inspect.capture_text import OutdatedClients, capture_lines, exchange_object
from kafkaproto.tools.inspect.colours import print_lines, terminal_width
from kafkaproto.tools.inspect.command_input import (
    add_input,
    parse_traffic,
    read_bytes,
    read_packets_or_blocks,
    report_other_text_readings,
)
from kafkaproto.tools.inspect.command_subject import (
    add_subject,
    join_data,
    names_message,
    read_response,
    read_subject,
    select_schemas,
)
from kafkaproto.tools.inspect.explain_comparison import add_compare, run_comparison
from kafkaproto.tools.inspect.json_stream import Members, print_json
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.inspect.stored_input import (
    advise_on_unrecognized,
    explain_if_stored,
    report_other_readings,
    retry_with_prefix,
)
from kafkaproto.tools.inspect.usage import STDIN, TOOL, InputError, UsageError
from kafkaproto.tools.output_format import add_format
from kafkaproto.tools.runner import SUCCESS, json_text, print_error, visible

_EXAMPLES = """\
a capture, or the output of tcpdump, Wireshark, xxd, hexdump or a log:
  kafkaproto explain --file capture.pcap             a line for each request, with its response
  kafkaproto explain --file capture.pcap --open 17   request 17 and its response in full
  tcpdump -r capture.pcap -x | kafkaproto explain -
  kafkaproto explain 00000012005e00000000000700026d65000000270600
a response, which does not identify its API:
  kafkaproto explain --response-frame UnregisterController 0 --file response.bin
a message without its frame:
  kafkaproto explain UnregisterControllerRequest 0 "00 00 27 06 00"
record batches without a message, or a log segment:
  kafkaproto explain --file 00000000000000000000.log
the first field in which your codec's bytes differ from a test vector's:
  kafkaproto explain UnregisterControllerRequest 0 0627000000 --compare 0000270600

Secrets are [hidden], with their bytes: see --show-secrets. Exit code: 0 valid input, 1 input that is
invalid or newer than the definitions (the last lines give the reason), 2 invalid arguments. With --compare,
0 means equal bytes, and 1 different ones."""

_MAX_NOTES = 20
"""The number of notes that are kept while a capture is searched for its first requests."""

_MAX_REPEATED_DATA_LENGTH = 64
"""Data with more characters than this is not repeated in a suggested command."""


def add_explain(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``explain``."""
    parser.epilog = _EXAMPLES
    add_subject(parser, "")  # NAME VERSION is optional here, so the usage begins with a line that omits it
    add_input(parser)
    parser.add_argument("--records", action="store_true", help="the input is record batches, however damaged")
    parser.add_argument("--open", type=int, metavar="N", help="show request N of a capture in full, with its response")
    add_compare(parser)
    parser.add_argument("--full", action="store_true", help="do not truncate long values")
    add_format(parser, json_is="the rows with full values, or an object per line for a capture")
    add_show_secrets(parser)
    parser.set_defaults(command=_explain)


def _explain(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    if arguments.records:
        _check_records_option(arguments, schemas)
    if arguments.compare is not None:
        return run_comparison(arguments, schemas)

    inline_data = join_data(arguments.positionals)
    if arguments.records:
        return _show_explanation(arguments, explain_batches(schemas, read_bytes(arguments, inline_data)))

    if arguments.open is None and (arguments.request_frame or arguments.response_frame):
        # The options are checked before the user has to paste any input.
        explain_frame = _select_frame_explainer(arguments, schemas)
        return _show_message(arguments, schemas, explain_frame(read_bytes(arguments, inline_data)))

    if names_message(arguments.positionals, schemas):
        return _show_message(arguments, schemas, _explain_named_message(arguments, schemas))

    content = read_packets_or_blocks(arguments, inline_data)
    # A hex dump or raw input is a sequence of blocks of bytes, whereas a capture file is an iterator of packets.
    if isinstance(content, Sequence):
        return _show_blocks(arguments, schemas, content)
    return _show_capture(arguments, schemas, parse_traffic(schemas, content))


def _show_blocks(arguments: argparse.Namespace, schemas: SchemaSet, blocks: Sequence[bytes]) -> int:
    """Detect whether the blocks are a stored message, record batches or traffic, and show them."""
    data = b"".join(blocks)
    if stored := explain_if_stored(schemas, data):
        if arguments.open is not None:
            raise UsageError(f"--open {arguments.open}: the input is one {stored.message}, which has no requests")
        return _show_message(arguments, schemas, stored)

    if _is_batch_data(schemas, data):
        if arguments.open is not None:
            raise UsageError(f"--open {arguments.open}: the input is record batches, which have no requests")
        return _show_explanation(arguments, explain_batches(schemas, data))

    try:
        exit_code = _show_capture(arguments, schemas, parse_traffic(schemas, blocks))
    except InputError as error:
        if not data:
            raise
        raise InputError(f"{error}; {advise_on_unrecognized(schemas, data)}") from None
    report_other_readings(schemas, data)
    return exit_code


def _check_records_option(arguments: argparse.Namespace, schemas: SchemaSet) -> None:
    selects_frame = arguments.request_frame or arguments.response_frame or arguments.open is not None
    if selects_frame or names_message(arguments.positionals, schemas):
        raise UsageError("--records cannot be used with NAME VERSION, --request-frame, --response-frame or --open")


def _is_batch_data(schemas: SchemaSet, data: bytes) -> bool:
    """Return whether input of an unspecified kind should be explained as record batches."""
    # A valid checksum is proof.
    if starts_with_batch(data):
        return True
    # A damaged batch takes precedence only over responses, which almost any bytes can match.
    return resembles_batch(data) and not is_request(schemas, with_length(data))


def _select_frame_explainer(arguments: argparse.Namespace, schemas: SchemaSet) -> Callable[[bytes], Explanation]:
    """Return the function that explains the kind of frame that the options select. Raises ``UsageError``."""
    if arguments.request_frame:
        return lambda data: explain_request(schemas, data)
    api_key, version = read_response(arguments, schemas)
    return lambda data: explain_response(schemas, data, api_key, version)


def _explain_named_message(arguments: argparse.Namespace, schemas: SchemaSet) -> Explanation:
    """Explain the input as the message that NAME and VERSION select."""
    name, version, inline_data = read_subject(arguments)
    selected_schemas, is_removed = select_schemas(name, version, schemas)
    explanation = selected_schemas.explain(name, version, read_bytes(arguments, inline_data))
    schema = selected_schemas.schema(name)
    explanation = retry_with_prefix(schema, version, explanation.data, explanation.fault) or explanation
    removed_api_key = schema.api_key if is_removed else None
    return add_label(explanation, removed_api_key, version)


def _show_message(arguments: argparse.Namespace, schemas: SchemaSet, explanation: Explanation) -> int:
    return _show_explanation(arguments, expand_nested(schemas, explanation))


def _show_explanation(arguments: argparse.Namespace, explanation: Explanation) -> int:
    """Print an explanation in the selected format, and return the exit code."""
    if arguments.format == "json":
        print_json(_stream_json(arguments, explanation))
    else:
        _print_text(arguments, [explanation])
    return _report_outcome(arguments, [explanation])


def _stream_json(arguments: argparse.Namespace, explanation: Explanation | None) -> Members | None:
    if explanation is None:
        return None
    return Members(explanation.iter_json(arguments.show_secrets, make_array=iter))


def _print_text(arguments: argparse.Namespace, explanations: Sequence[Explanation]) -> None:
    if terminal_width() is not None:
        print_lines(_iter_text_lines(arguments, explanations))
        return
    for index, explanation in enumerate(explanations):
        if index > 0:
            print()
        pieces = iter_plain_text(explanation, full=arguments.full, show_secrets=arguments.show_secrets, escape=visible)
        for piece in pieces:
            print(piece, end="")


def _iter_text_lines(arguments: argparse.Namespace, explanations: Sequence[Explanation]) -> Iterator[Line]:
    """Yield the lines of the explanations, with an empty line between two explanations."""
    width = terminal_width()
    for index, explanation in enumerate(explanations):
        if index > 0:
            yield []
        yield from lines(explanation, full=arguments.full, show_secrets=arguments.show_secrets, width=width)


def _report_outcome(arguments: argparse.Namespace, explanations: Sequence[Explanation]) -> int:
    """Report the number of hidden values and any other reading of invalid input, and return the exit code."""
    if not arguments.show_secrets:
        report_hidden(TOOL, sum(explanation.hidden for explanation in explanations))
    if any(explanation.fault and not explanation.not_checked for explanation in explanations):
        report_other_text_readings(arguments)
    has_error = any(explanation.fault is not None for explanation in explanations)
    return FAILURE if has_error else SUCCESS


def _show_capture(arguments: argparse.Namespace, schemas: SchemaSet, parts: Iterator[Capture]) -> int:
    """List the requests of a capture, or show one in full if it is the only one or ``--open`` selects it."""
    formatter = ExchangeFormatter(schemas, show_secrets=arguments.show_secrets, note=partial(print_error, TOOL))
    outdated = OutdatedClients(formatter)
    first_part = _merge_first_parts(parts)
    all_parts = _report_and_count_parts(chain([first_part], parts), outdated)

    if arguments.open is not None or len(first_part.exchanges) == 1:
        number = 1 if arguments.open is None else arguments.open
        exchange = _find_exchange(all_parts, number, formatter)
        return _show_exchange(arguments, schemas, formatter, exchange)

    if arguments.format == "json":
        _list_exchanges_as_json(all_parts, formatter, outdated)
    else:
        width = None if arguments.full else terminal_width()
        _, first_exchange = first_part.exchanges[0]
        start_time, _ = first_exchange.begin
        _list_exchanges_as_text(all_parts, formatter, outdated, width=width, start_time=start_time)
    report_hidden(TOOL, formatter.hidden)
    return SUCCESS


def _list_exchanges_as_json(parts: Iterator[Capture], formatter: ExchangeFormatter, outdated: OutdatedClients) -> None:
    for connection, exchange in _iter_exchanges(parts):
        print(json_text(exchange_object(exchange.number, connection, exchange, formatter)))
    for line in outdated.summary():
        print_error(TOOL, line)


def _list_exchanges_as_text(
    parts: Iterator[Capture],
    formatter: ExchangeFormatter,
    outdated: OutdatedClients,
    *,
    width: int | None,
    start_time: float,
) -> None:
    listing = chain.from_iterable(capture_lines(part, formatter, width, start_time) for part in parts)
    # The summary is evaluated lazily, after the listing has counted all requests.
    summary = ([("fault", line)] for line in outdated.summary())
    print_lines(chain(listing, summary))


def _merge_first_parts(parts: Iterator[Capture]) -> Capture:
    """Merge the first parts of a capture, until they have two exchanges or the capture ends.

    A second exchange tells the caller to print a listing instead of one request in full. Raises ``InputError`` if the
    capture has no exchange.
    """
    merged = Capture()
    omitted_count = 0
    for part in parts:
        merged.extend(part)
        if len(merged.exchanges) > 1:
            break
        omitted_count += len(merged.notes[_MAX_NOTES:])
        del merged.notes[_MAX_NOTES:]

    if omitted_count:
        merged.notes.append(f"{omitted_count} more notes omitted")
    if not merged.exchanges:
        raise InputError("; ".join(["found no Kafka request or response", *merged.notes]))
    return merged


def _report_and_count_parts(parts: Iterator[Capture], outdated: OutdatedClients) -> Iterator[Capture]:
    """Yield each part, after printing its notes and counting its outdated requests."""
    for part in parts:
        for note in part.notes:
            print_error(TOOL, note)
        for connection, exchange in part.exchanges:
            outdated.add(connection, exchange)
        yield part
        # Free the frames of this part before the next one is read.
        part.exchanges.clear()


def _iter_exchanges(parts: Iterator[Capture]) -> Iterator[tuple[CapturedConnection, Exchange]]:
    for part in parts:
        yield from part.exchanges


def _find_exchange(parts: Iterator[Capture], number: int, formatter: ExchangeFormatter) -> Exchange:
    """Return the exchange with this number. Raises ``UsageError`` if the capture has none."""
    count = 0
    for _, exchange in _iter_exchanges(parts):
        if exchange.number == number:
            return exchange
        # The formatter learns topic names from the earlier responses that it summarizes.
        formatter.summarize_response(exchange)
        count += 1
    raise UsageError(f"--open {number}: the requests are numbered from 1 to {count}")


def _show_exchange(
    arguments: argparse.Namespace, schemas: SchemaSet, formatter: ExchangeFormatter, exchange: Exchange
) -> int:
    """Print a request and its response in full, and return the exit code."""
    if exchange.request is None and exchange.response is not None:
        return _show_unmatched_response(arguments, schemas, exchange.response.data)

    request, response = formatter.explain(exchange)
    explanations = [explanation for explanation in (request, response) if explanation is not None]
    if arguments.format == "json":
        print_json({"request": _stream_json(arguments, request), "answer": _stream_json(arguments, response)})
    else:
        _print_text(arguments, explanations)
    return _report_outcome(arguments, explanations)


def _show_unmatched_response(arguments: argparse.Namespace, schemas: SchemaSet, data: bytes) -> int:
    """Explain a response as ``--response-frame`` says, or else list the APIs and versions that match its bytes."""
    if arguments.response_frame:
        explain_frame = _select_frame_explainer(arguments, schemas)
        return _show_message(arguments, schemas, explain_frame(data))

    candidates = list(detect_responses(schemas, data))
    if not candidates:
        raise InputError(f"{len(data)} bytes that are neither a request nor a response of a known API")
    if arguments.format == "json":
        _print_candidates_as_json(schemas, candidates)
    else:
        print(f"A response does not identify its API. These {len(data)} bytes match {len(candidates)}:")
        _print_candidates_as_text(arguments, schemas, candidates)
    return SUCCESS


def _print_candidates_as_json(schemas: SchemaSet, candidates: Sequence[ResponseCandidate]) -> None:
    entries: JsonValue = [
        {"api": api_name(schemas, candidate.api_key), "apiKey": candidate.api_key, "versions": list(candidate.versions)}
        for candidate in candidates
    ]
    print(json_text({"answers": entries}, indent=1))


def _print_candidates_as_text(
    arguments: argparse.Namespace, schemas: SchemaSet, candidates: Sequence[ResponseCandidate]
) -> None:
    """Print the command that explains each candidate, and a summary of the response that it would show."""
    summarizer = Summarizer(schemas)
    for candidate in candidates:
        response = candidate.response
        *other_versions, version = candidate.versions
        has_secrets = hide_in_form(response, schemas.to_json(response, version)) > 0
        command = _suggest_command(arguments, api_name(schemas, candidate.api_key), version, has_secrets=has_secrets)

        summary = summarizer.outcome(response)
        if other_versions:
            summary += f" (or version {', '.join(map(str, other_versions))})"
        print(f"  {command}\n      {summary}")


def _suggest_command(arguments: argparse.Namespace, api: str, version: int, *, has_secrets: bool) -> str:
    """Return the original command line, with the option that selects this API and version.

    Inline data is replaced by ``DATA`` if it is long or holds a secret.
    """
    argv: list[str] = arguments.argv
    inline_data = set(arguments.positionals) - {STDIN}
    is_long = sum(map(len, inline_data)) > _MAX_REPEATED_DATA_LENGTH
    if inline_data and (has_secrets or is_long):
        argv = [argument for argument in argv if argument not in inline_data]
        argv.append("DATA")

    options_start = argv.index("explain") + 1
    return shlex.join([TOOL, *argv[:options_start], "--response-frame", api, str(version), *argv[options_start:]])
