"""``kafkaproto decode`` and ``encode``: convert bytes to Kafka's JSON form and back."""

from __future__ import annotations

import argparse
import base64
import sys
from collections.abc import Sequence
from pathlib import Path

from kafkaproto.config.secrets import HIDDEN, count_hidden, hide_in_form
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import Request, Response, check_length, peek
from kafkaproto.removed_versions import LABEL, is_removed, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.command_input import TOOL, UsageError, add_input, read_bytes, read_json
from kafkaproto.tools.inspect.command_subject import add_subject, data_word, read_response, read_subject, select_schemas
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.inspect.unknown_tags import count_unknown_tags, describe_unknown_tags
from kafkaproto.tools.runner import json_text, print_error

_DECODE_EXAMPLES = """\
  kafkaproto decode UnregisterControllerRequest 0 0000270600
  kafkaproto decode --request-frame --base64 AAAAEgBeAAAAAAAHAAJtZQAAACcGAA==

Secrets are [hidden]: use --show-secrets if the JSON will be encoded again. Tagged fields that the definition
does not know have no place in Kafka's JSON form. Both are reported on stderr."""

_ENCODE_EXAMPLES = """\
  kafkaproto encode UnregisterControllerRequest 0 '{"controllerId": 9990}'
  kafkaproto encode UnregisterControllerRequest 0 '{"controllerId": 9990}' --frame --client-id me --raw | nc HOST PORT
  kafkaproto decode MetadataResponse 12 --file old.bin | kafkaproto encode MetadataResponse 13 -

Keys are those of Kafka's JSON form; "kafkaproto schemas show NAME VERSION" lists the fields. Every field of the version
is required, except tagged ones."""


def add_decode(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``decode``."""
    parser.epilog = _DECODE_EXAMPLES
    add_subject(parser)
    add_input(parser)
    parser.add_argument("--compact", action="store_true", help="one line")
    add_show_secrets(parser)
    parser.set_defaults(command=_decode)


def add_encode(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``encode``."""
    parser.epilog = _ENCODE_EXAMPLES
    parser.usage = f"{parser.prog} [options] NAME VERSION [JSON | -]"
    parser.add_argument("words", nargs="*", metavar="NAME VERSION [JSON]", help="message, version, and its JSON form")
    parser.add_argument("--file", type=Path, metavar="FILE", help="read the JSON from this file")
    parser.add_argument("--frame", action="store_true", help="the whole frame of a request or a response")
    parser.add_argument("--correlation-id", type=int, default=0, metavar="N", help="of the frame (%(default)s)")
    parser.add_argument("--client-id", metavar="TEXT", help="of a request's frame (null)")
    forms = parser.add_mutually_exclusive_group()
    forms.add_argument("--hex", dest="form", action="store_const", const="hex", help="hexadecimal digits (default)")
    forms.add_argument("--base64", dest="form", action="store_const", const="base64", help="padded base64")
    forms.add_argument("--raw", dest="form", action="store_const", const="raw", help="the bytes themselves")
    parser.set_defaults(command=_encode)


# -- the commands


def _decode(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    shown: object
    hidden = 0

    def form(message: Message, version: int) -> dict[str, JsonValue]:
        nonlocal hidden
        found = schemas.to_json(message, version)
        hidden += 0 if arguments.show_secrets else hide_in_form(message, found)
        return found

    if arguments.request_frame or arguments.response_frame:
        frame: Request | Response
        if arguments.request_frame:
            data = read_bytes(arguments, data_word(arguments.words))
            check_length(data)
            key, version = peek(data)
            frame = schemas_for(schemas, key, version).decode_request(data)
        else:
            key, version = read_response(arguments, schemas)
            data = read_bytes(arguments, data_word(arguments.words))
            frame = schemas_for(schemas, key, version).decode_response(data, key, version)
        removed = is_removed(key, version)
        held: Sequence[Message] = (frame.header, frame.body)
        shown = {
            "name": frame.body.schema().name,
            "version": version,
            "headerVersion": frame.header_version,
            "header": form(frame.header, frame.header_version),
            "body": form(frame.body, version),
            "trailing": frame.trailing,
        }
    else:
        name, version, word = read_subject(arguments)
        schemas, removed = select_schemas(name, version, schemas)
        message = schemas.decode(name, version, read_bytes(arguments, word))
        held, shown = (message,), form(message, version)
    if removed:
        print_error(TOOL, f"{held[-1].NAME} version {version} was {LABEL}")
    _report_unknown_tags(held)
    print(json_text(shown, indent=None if arguments.compact else 2))
    report_hidden(TOOL, hidden)
    return 0


def _encode(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    name, version, word = read_subject(arguments)
    schemas, _ = select_schemas(name, version, schemas)
    kind = schemas.schema(name).kind
    if arguments.frame and kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
        raise UsageError(f"--frame: {name} is neither a request nor a response, so it has none")
    if not arguments.frame and (arguments.correlation_id or arguments.client_id is not None):
        raise UsageError("--correlation-id and --client-id go with --frame")
    if kind is MessageKind.RESPONSE and arguments.client_id is not None:
        raise UsageError(f"--client-id: {name} is a response, and has none")
    form = read_json(arguments.file, word)
    message = schemas.from_json(name, version, form)
    if count_hidden(message, form):
        print_error(TOOL, f"written as text: {HIDDEN}, which decode puts in place of a secret without --show-secrets")
    correlation_id = arguments.correlation_id
    if not arguments.frame:
        data = schemas.encode(message, version)
    elif kind is MessageKind.REQUEST:
        data = schemas.encode_request(
            message, version, correlation_id=correlation_id, client_id=arguments.client_id
        )  # fmt: skip
    else:
        data = schemas.encode_response(message, version, correlation_id=correlation_id)
    if arguments.form == "raw":
        sys.stdout.buffer.write(data)
    else:
        print(base64.b64encode(data).decode("ascii") if arguments.form == "base64" else data.hex())
    return 0


def _report_unknown_tags(messages: Sequence[Message]) -> None:
    count = sum(map(count_unknown_tags, messages))
    if count:
        print_error(TOOL, f"left out: {describe_unknown_tags(count)}")
