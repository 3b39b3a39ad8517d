"""``kafkaproto explain``: show what the bytes of a message, frame, record batch or capture mean.

Unless the arguments specify it, the kind of input is detected. A single request is shown in full. A capture has a line
per request, and ``--open`` shows one in full.
"""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, islice

from kafkaproto.captures.capture import Capture
from kafkaproto.captures.conversations import Exchange, is_request
from kafkaproto.captures.formatter import ExchangeFormatter, api_name
from kafkaproto.captures.response_detection import ResponseCandidate, detect_responses
from kafkaproto.captures.summary import Summarizer
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.contents import expand_nested
from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.explanation.rows import Explanation
from kafkaproto.explanation.text import lines
from kafkaproto.jsonform import JsonValue
from kafkaproto.protocol.frames import with_length
from kafkaproto.removed_versions import add_label, explain_request, explain_response
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import add_format
from kafkaproto.tools.inspect.capture_text import OutdatedClients, capture_lines, exchange_object
from kafkaproto.tools.inspect.colours import print_lines, terminal_width
from kafkaproto.tools.inspect.command_input import (
    TOOL,
    InputError,
    UsageError,
    add_input,
    parse_traffic,
    read_bytes,
    read_packets_or_blocks,
)
from kafkaproto.tools.inspect.command_subject import (
    add_subject,
    data_word,
    names_message,
    read_response,
    read_subject,
    select_schemas,
)
from kafkaproto.tools.inspect.json_stream import Members, print_json
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.runner import json_text, print_error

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

Secrets are [hidden], with their bytes: see --show-secrets. Exit code: 0 valid input, 1 invalid input (the
last lines give the position and reason), 2 invalid arguments."""

_MAX_NOTES = 20
_LONG = 64
"""Data of more characters aren't repeated in a command that is proposed."""


def add_explain(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``explain``."""
    parser.epilog = _EXAMPLES
    add_subject(parser, "")
    add_input(parser)
    parser.add_argument("--records", action="store_true", help="the input is record batches, however damaged")
    parser.add_argument("--open", type=int, metavar="N", help="show request N of a capture in full, with its response")
    parser.add_argument("--full", action="store_true", help="do not truncate long values")
    add_format(parser, "the rows with full values, or an object per line for a capture")
    add_show_secrets(parser)
    parser.set_defaults(command=_explain)


def _explain(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    if arguments.records:
        _check_records_option(arguments, schemas)
        return _show(arguments, explain_batches(schemas, read_bytes(arguments, data_word(arguments.words))))
    if arguments.open is None and (arguments.request_frame or arguments.response_frame):
        explain = _of_frames(arguments, schemas)
        return _show_message(arguments, schemas, explain(read_bytes(arguments, data_word(arguments.words))))
    if names_message(arguments.words, schemas):
        name, version, word = read_subject(arguments)
        selected, removed = select_schemas(name, version, schemas)
        explanation = selected.explain(name, version, read_bytes(arguments, word))
        key = selected.schema(name).api_key if removed else None
        return _show_message(arguments, schemas, add_label(explanation, key, version))
    content = read_packets_or_blocks(arguments, data_word(arguments.words))
    if isinstance(content, Sequence) and _are_batches(schemas, data := b"".join(content)):
        if arguments.open is not None:
            raise UsageError(f"--open {arguments.open}: the input is record batches, which have no requests")
        return _show(arguments, explain_batches(schemas, data))
    return _show_capture(arguments, schemas, parse_traffic(schemas, content))


def _check_records_option(arguments: argparse.Namespace, schemas: SchemaSet) -> None:
    selects_frame = arguments.request_frame or arguments.response_frame or arguments.open is not None
    if selects_frame or names_message(arguments.words, schemas):
        raise UsageError("--records cannot be used with NAME VERSION, --request-frame, --response-frame or --open")


def _are_batches(schemas: SchemaSet, data: bytes) -> bool:
    """A checksum is proof. A damaged batch only takes precedence over responses, which almost any bytes can match."""
    return starts_with_batch(data) or (resembles_batch(data) and not is_request(schemas, with_length(data)))


def _of_frames(arguments: argparse.Namespace, schemas: SchemaSet) -> Callable[[bytes], Explanation]:
    """The function that explains the kind of frame in the options, which are checked before input is read."""
    if arguments.request_frame:
        return lambda data: explain_request(schemas, data)
    key, version = read_response(arguments, schemas)
    return lambda data: explain_response(schemas, data, key, version)


def _show_message(arguments: argparse.Namespace, schemas: SchemaSet, explanation: Explanation) -> int:
    return _show(arguments, expand_nested(schemas, explanation))


def _show(arguments: argparse.Namespace, explanation: Explanation) -> int:
    if arguments.format == "json":
        print_json(_stream_json(arguments, explanation))
    else:
        _print(arguments, [explanation])
    return _end(arguments, [explanation])


def _stream_json(arguments: argparse.Namespace, explanation: Explanation) -> Members:
    return Members(explanation.iter_json(arguments.show_secrets, iter))


def _print(arguments: argparse.Namespace, shown: Sequence[Explanation]) -> None:
    """The explanations as text, with an empty line between them."""
    options = {"full": arguments.full, "show_secrets": arguments.show_secrets, "width": terminal_width()}
    views = (lines(explanation, **options) for explanation in shown)
    print_lines(islice(chain.from_iterable(chain([[]], view) for view in views), 1, None))


def _end(arguments: argparse.Namespace, shown: Sequence[Explanation]) -> int:
    report_hidden(TOOL, 0 if arguments.show_secrets else sum(explanation.hidden for explanation in shown))
    return int(any(explanation.fault is not None for explanation in shown))


def _show_capture(arguments: argparse.Namespace, schemas: SchemaSet, parts: Iterator[Capture]) -> int:
    formatter = ExchangeFormatter(schemas, show_secrets=arguments.show_secrets)
    outdated = OutdatedClients(formatter)
    first = _read_start(parts)
    is_single, begin = len(first.exchanges) == 1, first.exchanges[0][1].begin[0]

    def all_parts() -> Iterator[Capture]:
        for part in chain([first], parts):
            for note in part.notes:
                print_error(TOOL, note)
            for connection, exchange in part.exchanges:
                outdated.add(connection, exchange)
            yield part
            part.exchanges.clear()

    exchanges = (entry for part in all_parts() for entry in part.exchanges)
    if arguments.open is not None or is_single:
        wanted, count = 1 if arguments.open is None else arguments.open, 0
        for _, exchange in exchanges:
            if exchange.number == wanted:
                return _show_exchange(arguments, schemas, formatter, exchange)
            formatter.came(exchange)  # learns topic names
            count += 1
        raise UsageError(f"--open {wanted}: the requests are numbered from 1 to {count}")
    if arguments.format == "json":
        for connection, exchange in exchanges:
            print(json_text(exchange_object(exchange.number, connection, exchange, formatter)))
        for line in outdated.summary():
            print_error(TOOL, line)
    else:
        width = None if arguments.full else terminal_width()
        listing = chain.from_iterable(capture_lines(part, formatter, width, begin) for part in all_parts())
        print_lines(chain(listing, ([("fault", line)] for line in outdated.summary())))
    report_hidden(TOOL, formatter.hidden)
    return 0


def _read_start(parts: Iterator[Capture]) -> Capture:
    """Read until it is clear whether there are no exchanges, one, or more."""
    start, omitted = Capture(), 0
    for part in parts:
        start.extend(part)
        if len(start.exchanges) > 1:
            break
        omitted += len(start.notes[_MAX_NOTES:])
        del start.notes[_MAX_NOTES:]
    if omitted:
        start.notes.append(f"{omitted} more notes omitted")
    if not start.exchanges:
        raise InputError("; ".join(["found no Kafka request or response", *start.notes]))
    return start


def _show_exchange(
    arguments: argparse.Namespace, schemas: SchemaSet, teller: ExchangeFormatter, exchange: Exchange
) -> int:
    if exchange.request is None and exchange.answer is not None:
        data = exchange.answer.data
        if arguments.response_frame:
            return _show_message(arguments, schemas, _of_frames(arguments, schemas)(data))
        return _show_fits(arguments, schemas, list(detect_responses(schemas, data)), data)
    request, answer = teller.explain(exchange)
    shown = [explanation for explanation in (request, answer) if explanation is not None]
    if arguments.format == "json":
        names = {"request": request, "answer": answer}
        print_json({name: None if part is None else _stream_json(arguments, part) for name, part in names.items()})
    else:
        _print(arguments, shown)
    return _end(arguments, shown)


# -- Responses whose requests aren't known


def _show_fits(
    arguments: argparse.Namespace, schemas: SchemaSet, fits: Sequence[ResponseCandidate], data: bytes
) -> int:
    if not fits:
        raise InputError(f"{len(data)} bytes that are neither a request nor a response of a known API")
    digester = Summarizer(schemas)
    if arguments.format == "json":
        forms: JsonValue = [
            {"api": api_name(schemas, fit.api_key), "apiKey": fit.api_key, "versions": list(fit.versions)}
            for fit in fits
        ]
        print(json_text({"answers": forms}, indent=1))
        return 0
    print(f"A response does not identify its API. These {len(data)} bytes match {len(fits)}:")
    for fit in fits:
        *others, version = fit.versions
        has_secrets = hide_in_form(fit.answer, schemas.to_json(fit.answer, version)) > 0
        command = _command(arguments, api_name(schemas, fit.api_key), version, has_secrets)
        also = f" (or version {', '.join(map(str, others))})" if others else ""
        print(f"  {command}\n      {digester.outcome(fit.answer)}{also}")
    return 0


def _command(arguments: argparse.Namespace, api: str, version: int, has_secrets: bool) -> str:
    """The original command, with the option that selects this API and version."""
    words: list[str] = arguments.given
    data = set(arguments.words) - {"-"}
    if has_secrets or sum(map(len, data)) > _LONG:
        words = [word for word in words if word not in data] + ["DATA"] * bool(data)
    at = words.index("explain") + 1
    return shlex.join([TOOL, *words[:at], "--response-frame", api, str(version), *words[at:]])
