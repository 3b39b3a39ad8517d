"""A codec for the Kafka protocol, compiled from Kafka's message definitions.

The functions of this module use the bundled Kafka definitions. To use other definitions, create a ``SchemaSet``
from a directory, a jar or overlays; it has the same functions as methods.

Messages are typed objects from ``kafkaproto.messages``. The messages of an overlay know their own definitions, so they
work with every function that takes a class or an object.

    >>> import kafkaproto
    >>> from kafkaproto.messages import UnregisterControllerRequest
    >>> kafkaproto.encode(UnregisterControllerRequest(controller_id=9990), 0).hex()
    '0000270600'
    >>> kafkaproto.decode(UnregisterControllerRequest, 0, bytes.fromhex("0000270600"))
    UnregisterControllerRequest(controller_id=9990)

Importing this module loads no other. Each exported name is imported when it is first used.

Type checkers know the class of a result if you pass a class. With a name or an API key, and for the body of a request,
they know only ``Message``: narrow it with ``isinstance``. Import messages by name, since ``import *`` loads all their
modules. The bundled overlays' classes are in ``kafkaproto.messages.decommission`` and
``kafkaproto.messages.static_configs``.
"""

from __future__ import annotations

import importlib as _importlib
import typing as _typing

if _typing.TYPE_CHECKING:
    from kafkaproto.backends.native import backend as backend
    from kafkaproto.bundled import decode as decode
    from kafkaproto.bundled import decode_prefix as decode_prefix
    from kafkaproto.bundled import decode_request as decode_request
    from kafkaproto.bundled import decode_response as decode_response
    from kafkaproto.bundled import encode as encode
    from kafkaproto.bundled import encode_request as encode_request
    from kafkaproto.bundled import encode_response as encode_response
    from kafkaproto.bundled import explain as explain
    from kafkaproto.bundled import explain_request as explain_request
    from kafkaproto.bundled import explain_response as explain_response
    from kafkaproto.bundled import from_json as from_json
    from kafkaproto.bundled import to_json as to_json
    from kafkaproto.errors import DecodeError as DecodeError
    from kafkaproto.errors import EncodeError as EncodeError
    from kafkaproto.errors import JsonFormError as JsonFormError
    from kafkaproto.errors import KafkaProtoError as KafkaProtoError
    from kafkaproto.errors import SchemaError as SchemaError
    from kafkaproto.errors import UnknownMessageError as UnknownMessageError
    from kafkaproto.errors import UnsupportedVersionError as UnsupportedVersionError
    from kafkaproto.explanation.rows import Explanation as Explanation
    from kafkaproto.messages.base import Message as Message
    from kafkaproto.messages.base import Struct as Struct
    from kafkaproto.messages.base import UnknownTag as UnknownTag
    from kafkaproto.protocol.frames import Request as Request
    from kafkaproto.protocol.frames import Response as Response
    from kafkaproto.sets import SchemaSet as SchemaSet

# The module that defines each exported name.
_HOME = {
    "DecodeError": "kafkaproto.errors",
    "EncodeError": "kafkaproto.errors",
    "Explanation": "kafkaproto.explanation.rows",
    "JsonFormError": "kafkaproto.errors",
    "KafkaProtoError": "kafkaproto.errors",
    "Message": "kafkaproto.messages.base",
    "Request": "kafkaproto.protocol.frames",
    "Response": "kafkaproto.protocol.frames",
    "SchemaError": "kafkaproto.errors",
    "SchemaSet": "kafkaproto.sets",
    "Struct": "kafkaproto.messages.base",
    "UnknownMessageError": "kafkaproto.errors",
    "UnknownTag": "kafkaproto.messages.base",
    "UnsupportedVersionError": "kafkaproto.errors",
    "backend": "kafkaproto.backends.native",
    "decode": "kafkaproto.bundled",
    "decode_prefix": "kafkaproto.bundled",
    "decode_request": "kafkaproto.bundled",
    "decode_response": "kafkaproto.bundled",
    "encode": "kafkaproto.bundled",
    "encode_request": "kafkaproto.bundled",
    "encode_response": "kafkaproto.bundled",
    "explain": "kafkaproto.bundled",
    "explain_request": "kafkaproto.bundled",
    "explain_response": "kafkaproto.bundled",
    "from_json": "kafkaproto.bundled",
    "to_json": "kafkaproto.bundled",
}

# Type checkers can't compute this list from the table.
__all__ = [
    "DecodeError",
    "EncodeError",
    "Explanation",
    "JsonFormError",
    "KafkaProtoError",
    "Message",
    "Request",
    "Response",
    "SchemaError",
    "SchemaSet",
    "Struct",
    "UnknownMessageError",
    "UnknownTag",
    "UnsupportedVersionError",
    "backend",
    "decode",
    "decode_prefix",
    "decode_request",
    "decode_response",
    "encode",
    "encode_request",
    "encode_response",
    "explain",
    "explain_request",
    "explain_response",
    "from_json",
    "to_json",
]

# Hidden from type checkers, which accept any name from a module with __getattr__.
if not _typing.TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        module_name = _HOME.get(name)
        if module_name is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = getattr(_importlib.import_module(module_name), name)
        globals()[name] = value
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *_HOME})
