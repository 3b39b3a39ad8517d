"""Formats requests and their responses, as a summary line or as complete JSON."""

from __future__ import annotations

from functools import lru_cache

from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.frames import Frame
from kafkaproto.captures.summary import Summarizer
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.contents import expand_nested
from kafkaproto.errors import KafkaProtoError, UnknownMessageError
from kafkaproto.explanation.rows import Explanation, Kind, Row
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages import EnvelopeRequest, EnvelopeResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from kafkaproto.removed_versions import RELEASE, explain_request, explain_response, is_removed, schemas_for
from kafkaproto.sets import SchemaSet

_MIN_HEADER = 8


@lru_cache(maxsize=1024)
def api_name(schemas: SchemaSet, api_key: int) -> str:
    """The name that the request and the response have in common."""
    try:
        return schemas.request(api_key).NAME.removesuffix("Request")
    except UnknownMessageError:
        return f"api {api_key}"


class ExchangeFormatter:
    """Formats exchanges. Pass them in order, since it learns topic names from earlier ones.

    ``hidden`` is how many secrets were left out of the JSON so far.
    """

    def __init__(self, schemas: SchemaSet, *, show_secrets: bool = False) -> None:
        self._schemas = schemas
        self._show_secrets = show_secrets
        self._digester = Summarizer(schemas)
        self.hidden = 0

    def api(self, exchange: Exchange) -> str:
        """The name of the API, or what the frames are instead of a request and its response."""
        if exchange.api_key is None:
            return "SASL token" if exchange.request else "answer"
        return api_name(self._schemas, exchange.api_key)

    def asked(self, exchange: Exchange) -> str:
        """A summary of the request, or why there is none."""
        request = self._request(exchange)
        if isinstance(request, EnvelopeRequest) and _wraps_request(request):
            within = _enveloped(request, None)
            return f"{self.api(within)} {within.version}: {self.asked(within)}"
        return request if isinstance(request, str) else self._digester.digest(request)

    def came(self, exchange: Exchange) -> str:
        """A summary of the response, or why there is none."""
        answer = self._answer(exchange)
        if isinstance(answer, EnvelopeResponse) and answer.response_data:
            request = self._request(exchange)
            if isinstance(request, EnvelopeRequest) and _wraps_request(request):
                return self.came(_enveloped(request, answer))
        return answer if isinstance(answer, str) else self._digester.outcome(answer)

    def explain(self, exchange: Exchange) -> tuple[Explanation | None, Explanation | None]:
        """Explain the request and its response, where present."""
        asked = answered = None
        topics = self._digester.topics
        if exchange.request is not None:
            data = exchange.request.data
            asked = _token(exchange.request) if exchange.api_key is None else explain_request(self._schemas, data)
            asked = expand_nested(self._schemas, asked, topics=topics)
        if exchange.answer is not None:
            key, version = exchange.api_key, exchange.answered_version
            if key is None or version is None:
                answered = _token(exchange.answer)
            else:
                answered = explain_response(self._schemas, exchange.answer.data, key, version)
            answered = expand_nested(self._schemas, answered, topics=topics, request=asked)
        return asked, answered

    def to_json(self, exchange: Exchange) -> dict[str, JsonValue]:
        """Both messages in Kafka's JSON form. An unreadable one is replaced by a string with the reason."""
        version = exchange.version
        request, answer = self._request(exchange), self._answer(exchange)
        return {
            "api": self.api(exchange),
            "version": version,
            **({"removedIn": RELEASE} if is_removed(exchange.api_key, version) else {}),
            "correlationId": exchange.correlation_id,
            "request": request if isinstance(request, str) else self._form(request, version or 0),
            "answer": answer if isinstance(answer, str) else self._form(answer, exchange.answered_version or 0),
        }

    def _form(self, message: Message, version: int) -> JsonValue:
        form = self._schemas.to_json(message, version)
        if not self._show_secrets:
            self.hidden += hide_in_form(message, form)
        return form

    def _request(self, exchange: Exchange) -> Message | str:
        frame = exchange.request
        if frame is None:
            return "not captured"
        data = frame.data
        if exchange.api_key is None or len(data) < frame.size:
            return _size(frame)
        try:
            return schemas_for(self._schemas, exchange.api_key, exchange.version).decode_request(data).body
        except KafkaProtoError as error:
            return f"broken: {error}"

    def _answer(self, exchange: Exchange) -> Message | str:
        frame, key, version = exchange.answer, exchange.api_key, exchange.answered_version
        if frame is None:
            return "no answer"
        data = frame.data
        if key is None or version is None or len(data) < frame.size:
            return _size(frame)
        try:
            return schemas_for(self._schemas, key, version).decode_response(data, key, version).body
        except KafkaProtoError as error:
            return f"broken: {error}"


def _wraps_request(message: EnvelopeRequest) -> bool:
    return len(message.request_data) >= _MIN_HEADER and int.from_bytes(message.request_data[:2]) != ApiKey.ENVELOPE


def _enveloped(request: EnvelopeRequest, answer: EnvelopeResponse | None) -> Exchange:
    """The request that a broker forwards for a client, and its response. Neither has a length prefix."""
    asked = with_length(request.request_data)
    answered = b"" if answer is None else with_length(answer.response_data or b"")
    return Exchange(Frame(0, 0.0, asked, len(asked)), Frame(0, 0.0, answered, len(answered)), *peek(asked))


def _token(frame: Frame) -> Explanation:
    """A SASL token after SaslHandshake version 0. It has no header, and is secret."""
    head, token = frame.data[:LENGTH_BYTES], frame.data[LENGTH_BYTES:]
    rows = (
        Row(0, head, 0, "length", "length", 0, Kind.FIELD, "int32", frame.size - LENGTH_BYTES),
        Row(LENGTH_BYTES, token, 0, "token", "token", 0, Kind.FIELD, "bytes", token, hidden=True),
    )
    return Explanation("SASL token", frame.data, rows, None)


def _size(frame: Frame) -> str:
    size = frame.size - LENGTH_BYTES
    return f"{size} bytes, {frame.missing} of them not captured" if frame.missing else f"{size} bytes"
