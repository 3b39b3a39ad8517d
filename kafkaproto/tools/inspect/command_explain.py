"""``kafkaproto explain``: show what bytes mean, whatever people have of them.

If the arguments don't say what the bytes are, it is found out. A single request is shown whole. Of a capture each
request has a line, and ``--open`` shows one of them whole.
"""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Callable, Sequence
from itertools import chain, islice

from kafkaproto.captures.capture import Capture, read_input
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.formatter import ExchangeFormatter, api_name
from kafkaproto.captures.response_detection import ResponseCandidate, detect_responses
from kafkaproto.captures.summary import Summarizer
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.contents import expand_nested
from kafkaproto.explanation.rows import Explanation
from kafkaproto.explanation.text import lines
from kafkaproto.jsonform import JsonValue
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import add_format
from kafkaproto.tools.inspect.capture_text import capture_lines, exchange_object
from kafkaproto.tools.inspect.colours import print_lines, terminal_width
from kafkaproto.tools.inspect.command_input import TOOL, InputError, UsageError, add_input, read_blocks, read_bytes
from kafkaproto.tools.inspect.command_subject import (
    add_subject,
    check_version,
    data_word,
    names_message,
    read_response,
    read_subject,
)
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.runner import json_text, print_error

_EXAMPLES = """\
what you have, in any form: a capture, or what tcpdump, Wireshark, xxd, hexdump or a log printed:
  kafkaproto explain --file capture.pcap             a line for each request, with what came of it
  kafkaproto explain --file capture.pcap --open 17   all of request 17 and of its answer
  tcpdump -r capture.pcap -x | kafkaproto explain -
  kafkaproto explain 00000012005e00000000000700026d65000000270600
an answer, which doesn't say what it is:
  kafkaproto explain --response-frame UnregisterController 0 --file answer.bin
a message without its frame:
  kafkaproto explain UnregisterControllerRequest 0 "00 00 27 06 00"

Secrets are [hidden], with their bytes: see --show-secrets. Exit code: 0 the bytes are right, 1 they are broken (the
last lines say where and why), 2 wrong arguments."""

_LONG = 64
"""Data of more characters aren't repeated in a command that is proposed."""


def add_explain(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``explain``."""
    parser.epilog = _EXAMPLES
    add_subject(parser, "")
    add_input(parser)
    parser.add_argument("--open", type=int, metavar="N", help="show request N of a capture whole, with its answer")
    parser.add_argument("--full", action="store_true", help="cut no wide values")
    add_format(parser, "the rows, with values in full; of a capture an object a line")
    add_show_secrets(parser)
    parser.set_defaults(command=_explain)


def _explain(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    if arguments.open is None and (arguments.request_frame or arguments.response_frame):
        explain = _of_frames(arguments, schemas)
        return _show_message(arguments, schemas, explain(read_bytes(arguments, data_word(arguments.words))))
    if names_message(arguments.words, schemas):
        name, version, word = read_subject(arguments)
        check_version(name, version, schemas)
        return _show_message(arguments, schemas, schemas.explain(name, version, read_bytes(arguments, word)))
    capture = read_input(schemas, read_blocks(arguments, data_word(arguments.words)))
    if not capture.exchanges:
        raise InputError("; ".join(["no request or answer of Kafka's protocol was found", *capture.notes]))
    for note in capture.notes:
        print_error(TOOL, note)
    return _show_capture(arguments, schemas, capture)


def _of_frames(arguments: argparse.Namespace, schemas: SchemaSet) -> Callable[[bytes], Explanation]:
    """Explains frames of the kind that the options say. They are checked here, before anybody waits for data."""
    if arguments.request_frame:
        return schemas.explain_request
    key, version = read_response(arguments, schemas)
    return lambda data: schemas.explain_response(data, key, version)


def _show_message(arguments: argparse.Namespace, schemas: SchemaSet, explanation: Explanation) -> int:
    explanation = expand_nested(schemas, explanation)
    if arguments.format == "json":
        print(json_text(explanation.to_json(show_secrets=arguments.show_secrets), indent=1))
    else:
        _print(arguments, [explanation])
    return _end(arguments, [explanation])


def _print(arguments: argparse.Namespace, shown: Sequence[Explanation]) -> None:
    """The explanations as text, with an empty line between them."""
    options = {"full": arguments.full, "show_secrets": arguments.show_secrets, "width": terminal_width()}
    views = (lines(explanation, **options) for explanation in shown)
    print_lines(islice(chain.from_iterable(([], *view) for view in views), 1, None))


def _end(arguments: argparse.Namespace, shown: Sequence[Explanation]) -> int:
    report_hidden(TOOL, 0 if arguments.show_secrets else sum(explanation.hidden for explanation in shown))
    return int(any(explanation.fault is not None for explanation in shown))


def _show_capture(arguments: argparse.Namespace, schemas: SchemaSet, capture: Capture) -> int:
    exchanges = [exchange for _, exchange in capture.exchanges]
    teller = ExchangeFormatter(schemas, show_secrets=arguments.show_secrets)
    if arguments.open is not None:
        if not 1 <= arguments.open <= len(exchanges):
            raise UsageError(f"--open {arguments.open}: the requests are numbered from 1 to {len(exchanges)}")
        for earlier in exchanges[: arguments.open - 1]:
            # Later ones may have only the ids of topics that these name.
            teller.came(earlier)
        return _show_exchange(arguments, schemas, teller, exchanges[arguments.open - 1])
    if len(exchanges) == 1:
        return _show_exchange(arguments, schemas, teller, exchanges[0])
    if arguments.format == "json":
        for number, (dialogue, exchange) in enumerate(capture.exchanges, 1):
            print(json_text(exchange_object(number, dialogue, exchange, teller)))
    else:
        print_lines(capture_lines(capture, teller, None if arguments.full else terminal_width()))
    report_hidden(TOOL, teller.hidden)
    return 0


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
        forms = {
            name: None if part is None else part.to_json(show_secrets=arguments.show_secrets)
            for name, part in names.items()
        }
        print(json_text(forms, indent=1))
    else:
        _print(arguments, shown)
    return _end(arguments, shown)


# -- Answers whose requests aren't known


def _show_fits(
    arguments: argparse.Namespace, schemas: SchemaSet, fits: Sequence[ResponseCandidate], data: bytes
) -> int:
    if not fits:
        raise InputError(f"{len(data)} bytes that are neither a request nor an answer of an api that is known")
    digester = Summarizer(schemas)
    if arguments.format == "json":
        forms: JsonValue = [
            {"api": api_name(schemas, fit.api_key), "apiKey": fit.api_key, "versions": list(fit.versions)}
            for fit in fits
        ]
        print(json_text({"answers": forms}, indent=1))
        return 0
    print(f"An answer doesn't say what it is. These {len(data)} bytes can be {len(fits)} of them:")
    for fit in fits:
        *others, version = fit.versions
        has_secrets = hide_in_form(fit.answer, schemas.to_json(fit.answer, version)) > 0
        command = _command(arguments, api_name(schemas, fit.api_key), version, has_secrets)
        also = f" (or version {', '.join(map(str, others))})" if others else ""
        print(f"  {command}\n      {digester.outcome(fit.answer)}{also}")
    return 0


def _command(arguments: argparse.Namespace, api: str, version: int, has_secrets: bool) -> str:
    """The command that was given, with what the answer is said to be."""
    words: list[str] = arguments.given
    data = set(arguments.words) - {"-"}
    if has_secrets or sum(map(len, data)) > _LONG:
        words = [word for word in words if word not in data] + ["DATA"] * bool(data)
    at = words.index("explain") + 1
    return shlex.join([TOOL, *words[:at], "--response-frame", api, str(version), *words[at:]])
