"""``kafkaproto decode`` and ``encode``: convert bytes to Kafka's JSON form and back."""

from __future__ import annotations

import argparse
import base64
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from kafkaproto.config.secrets import HIDDEN, count_hidden, hide_in_form
from kafkaproto.contents.messages import INT16_BYTES
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.newer_versions import describe_newer_request
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import Request, Response, check_length, peek
from kafkaproto.removed_versions import LABEL, is_removed, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.command_input import add_input, read_bytes, read_json
from kafkaproto.tools.inspect.command_subject import add_subject, join_data, read_response, read_subject, select_schemas
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.inspect.stored_input import retry_with_prefix
from kafkaproto.tools.inspect.unknown_tags import count_unknown_tags, describe_unknown_tags
from kafkaproto.tools.inspect.usage import TOOL, InputError, UsageError
from kafkaproto.tools.runner import SUCCESS, json_text, print_error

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
    parser.add_argument(
        "positionals", nargs="*", metavar="NAME VERSION [JSON]", help="message, version, and its JSON form"
    )
    parser.add_argument("--file", type=Path, metavar="FILE", help="read the JSON from this file")
    parser.add_argument("--frame", action="store_true", help="the whole frame of a request or a response")
    parser.add_argument(
        "--correlation-id", type=int, default=0, metavar="N", help="the frame's correlation id; default: %(default)s"
    )
    parser.add_argument("--client-id", metavar="TEXT", help="a request frame's client id; default: null")
    output_forms = parser.add_mutually_exclusive_group()
    output_forms.add_argument(
        "--hex", dest="form", action="store_const", const="hex", help="hexadecimal digits (default)"
    )
    output_forms.add_argument("--base64", dest="form", action="store_const", const="base64", help="padded base64")
    output_forms.add_argument("--raw", dest="form", action="store_const", const="raw", help="the bytes themselves")
    parser.set_defaults(command=_encode)


class _DecodedFrame(NamedTuple):
    frame: Request | Response
    api_key: int
    version: int


class _JsonConverter:
    """Converts messages to Kafka's JSON form, and counts the secrets that it hides."""

    def __init__(self, schemas: SchemaSet, *, show_secrets: bool) -> None:
        self._schemas = schemas
        self._show_secrets = show_secrets
        self.hidden_count = 0

    def convert(self, message: Message, version: int) -> dict[str, JsonValue]:
        document = self._schemas.to_json(message, version)
        if not self._show_secrets:
            self.hidden_count += hide_in_form(message, document)
        return document


def _decode(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    if arguments.request_frame or arguments.response_frame:
        _print_frame(arguments, schemas)
    else:
        _print_message(arguments, schemas)
    return SUCCESS


def _print_frame(arguments: argparse.Namespace, schemas: SchemaSet) -> None:
    frame, api_key, version = _read_frame(arguments, schemas)
    converter = _JsonConverter(schemas, show_secrets=arguments.show_secrets)
    document = {
        "name": frame.body.schema().name,
        "version": version,
        "headerVersion": frame.header_version,
        "header": converter.convert(frame.header, frame.header_version),
        "body": converter.convert(frame.body, version),
        "trailing": frame.trailing,
    }

    if is_removed(api_key, version):
        _report_removed_version(frame.body, version)
    _report_unknown_tags([frame.header, frame.body])
    _print_json(arguments, document, converter.hidden_count)


def _read_frame(arguments: argparse.Namespace, schemas: SchemaSet) -> _DecodedFrame:
    """Decode the input as the kind of frame that the options select."""
    inline_data = join_data(arguments.positionals)
    if arguments.request_frame:
        data = read_bytes(arguments, inline_data)
        check_length(data)
        api_key, version = peek(data)
        schemas = schemas_for(schemas, api_key, version)
        if reason := describe_newer_request(schemas.definitions, data):
            raise InputError(reason)
        return _DecodedFrame(schemas.decode_request(data), api_key, version)

    api_key, version = read_response(arguments, schemas)
    data = read_bytes(arguments, inline_data)
    response = schemas_for(schemas, api_key, version).decode_response(data, api_key, version)
    return _DecodedFrame(response, api_key, version)


def _print_message(arguments: argparse.Namespace, schemas: SchemaSet) -> None:
    name, version, inline_data = read_subject(arguments)
    selected_schemas, is_removed_version = select_schemas(name, version, schemas)
    message = _decode_bare_or_stored(selected_schemas, name, version, read_bytes(arguments, inline_data))
    converter = _JsonConverter(selected_schemas, show_secrets=arguments.show_secrets)
    document = converter.convert(message, version)

    if is_removed_version:
        _report_removed_version(message, version)
    _report_unknown_tags([message])
    _print_json(arguments, document, converter.hidden_count)


def _decode_bare_or_stored(schemas: SchemaSet, name: str, version: int, data: bytes) -> Message:
    """Decode a message, after its version or type prefix if it has one. Raises ``DecodeError``."""
    bare: Message | DecodeError
    try:
        bare = schemas.decode(name, version, data)
    except DecodeError as error:
        bare = error

    bare_error = bare if isinstance(bare, DecodeError) else None
    stored = retry_with_prefix(schemas.schema(name), version, data, bare_error)
    if stored is None:
        if isinstance(bare, DecodeError):
            raise bare
        return bare
    if stored.fault is not None:
        raise stored.fault

    message, size = schemas.decode_prefix(name, version, data, INT16_BYTES)
    trailing_bytes = len(data) - INT16_BYTES - size
    omission = f"; left out: {trailing_bytes} trailing bytes" if trailing_bytes else ""
    print_error(TOOL, f"read as {stored.subject}{omission}")
    return message


def _print_json(arguments: argparse.Namespace, document: object, hidden_count: int) -> None:
    indent = None if arguments.compact else 2
    print(json_text(document, indent=indent))
    report_hidden(TOOL, hidden_count)


def _report_removed_version(message: Message, version: int) -> None:
    print_error(TOOL, f"{message.NAME} version {version} was {LABEL}")


def _report_unknown_tags(messages: Sequence[Message]) -> None:
    count = sum(map(count_unknown_tags, messages))
    if count:
        print_error(TOOL, f"left out: {describe_unknown_tags(count)}")


def _encode(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    name, version, inline_json = read_subject(arguments)
    schemas, _ = select_schemas(name, version, schemas)
    kind = schemas.schema(name).kind
    _check_frame_options(arguments, name, kind)

    document = read_json(arguments.file, inline_json)
    message = schemas.from_json(name, version, document)
    if count_hidden(message, document):
        print_error(TOOL, f"written as text: {HIDDEN}, which decode puts in place of a secret without --show-secrets")

    correlation_id = arguments.correlation_id
    if not arguments.frame:
        data = schemas.encode(message, version)
    elif kind is MessageKind.REQUEST:
        data = schemas.encode_request(message, version, correlation_id=correlation_id, client_id=arguments.client_id)
    else:
        data = schemas.encode_response(message, version, correlation_id=correlation_id)
    _write_bytes(data, arguments.form)
    return SUCCESS


def _check_frame_options(arguments: argparse.Namespace, name: str, kind: MessageKind) -> None:
    if arguments.frame and kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
        raise UsageError(f"--frame: {name} is neither a request nor a response, so it has none")
    if not arguments.frame and (arguments.correlation_id or arguments.client_id is not None):
        raise UsageError("--correlation-id and --client-id go with --frame")
    if kind is MessageKind.RESPONSE and arguments.client_id is not None:
        raise UsageError(f"--client-id: {name} is a response, and has none")


def _write_bytes(data: bytes, output_form: str | None) -> None:
    if output_form == "raw":
        sys.stdout.buffer.write(data)
    elif output_form == "base64":
        print(base64.b64encode(data).decode("ascii"))
    else:
        print(data.hex())
