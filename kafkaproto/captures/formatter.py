"""Formats requests and their responses, as a summary line or as complete JSON.

An *exchange* is a request frame with its response frame. Either may be missing from a capture. An
*explanation* is the table of a frame's fields, with one row for each.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache

from kafkaproto.captures.conversations import Exchange, describe_newer_exchange, expects_response
from kafkaproto.captures.frames import Frame
from kafkaproto.captures.summary import Summarizer
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.contents import expand_nested
from kafkaproto.errors import KafkaProtoError, UnknownMessageError
from kafkaproto.explanation.frames import explain_newer_response
from kafkaproto.explanation.rows import Explanation, Kind, Row
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages import EnvelopeRequest, EnvelopeResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from kafkaproto.removed_versions import RELEASE, explain_request, explain_response, is_removed, schemas_for
from kafkaproto.sets import SchemaSet

_MIN_REQUEST_HEADER_BYTES = 8
"""The size of the API key, version and correlation id."""
_API_KEY_BYTES = 2

_NOT_CHECKED = "not checked: newer than the definitions"


@lru_cache(maxsize=1024)
def api_name(schemas: SchemaSet, api_key: int) -> str:
    """Return the name of an API, such as ``Fetch``, or a placeholder with the key if the API is unknown."""
    try:
        return schemas.request(api_key).NAME.removesuffix("Request")
    except UnknownMessageError:
        return f"api {api_key}"


class ExchangeFormatter:
    """Formats exchanges. Pass them in order, because topic names are learned from earlier exchanges.

    ``note`` is called once for each API version that a summary or JSON omits because it is newer than the definitions.
    """

    def __init__(
        self, schemas: SchemaSet, *, show_secrets: bool = False, note: Callable[[str], None] = lambda _: None
    ) -> None:
        self._note = note
        self._noted_reasons: set[str] = set()
        self._schemas = schemas
        self._show_secrets = show_secrets
        self._summarizer = Summarizer(schemas)
        self.hidden = 0
        """The number of secrets that were omitted from the JSON so far."""

    def api(self, exchange: Exchange) -> str:
        """Return the name of the API, or a label for a SASL token or for a response without a request."""
        if exchange.api_key is None:
            return "SASL token" if exchange.request else "answer"
        return api_name(self._schemas, exchange.api_key)

    def summarize_request(self, exchange: Exchange) -> str:
        """Return a summary of the request, or the reason why it cannot be decoded."""
        request = self._decode_request(exchange)
        if isinstance(request, str):
            return request
        if isinstance(request, EnvelopeRequest) and _wraps_request(request):
            forwarded = _unwrap_envelope(request, response=None)
            return f"{self.api(forwarded)} {forwarded.version}: {self.summarize_request(forwarded)}"
        return self._summarizer.digest(request)

    def summarize_response(self, exchange: Exchange) -> str:
        """Return a summary of the response, or the reason why it cannot be decoded."""
        if exchange.response is None and not expects_response(self._schemas, exchange):
            return "no response expected"
        response = self._decode_response(exchange)
        if isinstance(response, str):
            return response
        if isinstance(response, EnvelopeResponse) and response.response_data:
            request = self._decode_request(exchange)
            if isinstance(request, EnvelopeRequest) and _wraps_request(request):
                return self.summarize_response(_unwrap_envelope(request, response))
        return self._summarizer.outcome(response)

    def explain(self, exchange: Exchange) -> tuple[Explanation | None, Explanation | None]:
        """Return the explanations of the request and of the response, or ``None`` for a missing frame."""
        request = self._explain_request(exchange)
        response = self._explain_response(exchange, request)
        return request, response

    def to_json(self, exchange: Exchange) -> dict[str, JsonValue]:
        """Return the exchange with both messages in Kafka's JSON form.

        A message that cannot be decoded is replaced by a string with the reason.
        """
        request = self._decode_request(exchange)
        response = self._decode_response(exchange)

        document: dict[str, JsonValue] = {"api": self.api(exchange), "version": exchange.version}
        if is_removed(exchange.api_key, exchange.version):
            document["removedIn"] = RELEASE
        document["correlationId"] = exchange.correlation_id
        document["request"] = self._convert_to_json(request, exchange.version or 0)
        document["answer"] = self._convert_to_json(response, exchange.answered_version or 0)
        return document

    def _convert_to_json(self, message: Message | str, version: int) -> JsonValue:
        if isinstance(message, str):
            return message
        json_form = self._schemas.to_json(message, version)
        if not self._show_secrets:
            self.hidden += hide_in_form(message, json_form)
        return json_form

    def _explain_request(self, exchange: Exchange) -> Explanation | None:
        if exchange.request is None:
            return None
        if exchange.api_key is None:
            explanation = _explain_sasl_token(exchange.request)
        else:
            explanation = explain_request(self._schemas, exchange.request.data)
        return expand_nested(self._schemas, explanation, topics=self._summarizer.topics)

    def _explain_response(self, exchange: Exchange, request: Explanation | None) -> Explanation | None:
        if exchange.response is None:
            return None
        version = exchange.answered_version
        if exchange.api_key is None or version is None:
            explanation = _explain_sasl_token(exchange.response)
        elif reason := self._describe_newer_response(exchange):
            explanation = explain_newer_response(exchange.response.data, reason)
        else:
            explanation = explain_response(self._schemas, exchange.response.data, exchange.api_key, version)
        return expand_nested(self._schemas, explanation, topics=self._summarizer.topics, request=request)

    def _decode_request(self, exchange: Exchange) -> Message | str:
        """Return the body of the request, or a text to show instead."""
        frame = exchange.request
        if frame is None:
            return "not captured"
        if exchange.api_key is None or len(frame.data) < frame.size:
            return _describe_size(frame)
        try:
            schemas = schemas_for(self._schemas, exchange.api_key, exchange.version)
            return schemas.decode_request(frame.data).body
        except KafkaProtoError as error:
            return self._describe_failure(error, describe_newer_exchange(self._schemas, exchange))

    def _decode_response(self, exchange: Exchange) -> Message | str:
        """Return the body of the response, or a text to show instead."""
        frame = exchange.response
        if frame is None:
            return "no answer"
        api_key = exchange.api_key
        version = exchange.answered_version
        if api_key is None or version is None or len(frame.data) < frame.size:
            return _describe_size(frame)
        try:
            schemas = schemas_for(self._schemas, api_key, version)
            return schemas.decode_response(frame.data, api_key, version).body
        except KafkaProtoError as error:
            return self._describe_failure(error, self._describe_newer_response(exchange))

    def _describe_newer_response(self, exchange: Exchange) -> str:
        # A node rejects a newer version of ApiVersions in version 0, which can be checked.
        if exchange.answered_version != exchange.version:
            return ""
        return describe_newer_exchange(self._schemas, exchange)

    def _describe_failure(self, error: KafkaProtoError, newer_reason: str) -> str:
        if not newer_reason:
            return f"broken: {error}"
        if newer_reason not in self._noted_reasons:
            self._noted_reasons.add(newer_reason)
            self._note(newer_reason)
        return _NOT_CHECKED


def _wraps_request(envelope: EnvelopeRequest) -> bool:
    """Return whether the envelope holds the header of a request other than another Envelope."""
    if len(envelope.request_data) < _MIN_REQUEST_HEADER_BYTES:
        return False
    api_key = int.from_bytes(envelope.request_data[:_API_KEY_BYTES])
    return api_key != ApiKey.ENVELOPE


def _unwrap_envelope(request: EnvelopeRequest, response: EnvelopeResponse | None) -> Exchange:
    """Return the exchange that a broker forwards for a client, with the length prefixes that an envelope omits."""
    request_data = with_length(request.request_data)
    response_data = b""
    if response is not None:
        response_data = with_length(response.response_data or b"")

    api_key, version = peek(request_data)
    return Exchange(
        request=Frame(packet=0, time=0.0, data=request_data, size=len(request_data)),
        response=Frame(packet=0, time=0.0, data=response_data, size=len(response_data)),
        api_key=api_key,
        version=version,
    )


def _explain_sasl_token(frame: Frame) -> Explanation:
    """Explain a SASL token that follows SaslHandshake version 0. The token has no header, and is secret."""
    token = frame.data[LENGTH_BYTES:]
    length_row = Row(
        offset=0,
        raw=frame.data[:LENGTH_BYTES],
        head=0,
        path="length",
        name="length",
        depth=0,
        kind=Kind.FIELD,
        type="int32",
        value=frame.size - LENGTH_BYTES,
    )
    token_row = Row(
        offset=LENGTH_BYTES,
        raw=token,
        head=0,
        path="token",
        name="token",
        depth=0,
        kind=Kind.FIELD,
        type="bytes",
        value=token,
        hidden=True,
    )
    return Explanation("SASL token", frame.data, rows=(length_row, token_row), fault=None)


def _describe_size(frame: Frame) -> str:
    size = frame.size - LENGTH_BYTES
    if frame.missing:
        return f"{size} bytes, {frame.missing} of them not captured"
    return f"{size} bytes"
