"""The classes of the overlay static-configs, made by `make generate` from the definitions; do not edit.

Each is imported on first use; type checkers see them all.
"""

from __future__ import annotations

import importlib as _importlib
import typing as _typing

if _typing.TYPE_CHECKING:
    from kafkaproto.messages.static_configs.broker_registration_request import (
        BrokerRegistrationRequest as BrokerRegistrationRequest,
    )
    from kafkaproto.messages.static_configs.broker_registration_response import (
        BrokerRegistrationResponse as BrokerRegistrationResponse,
    )
    from kafkaproto.messages.static_configs.register_broker_record import RegisterBrokerRecord as RegisterBrokerRecord

_MODULES = {
    "BrokerRegistrationRequest": "broker_registration_request",
    "BrokerRegistrationResponse": "broker_registration_response",
    "RegisterBrokerRecord": "register_broker_record",
}

# Hidden from type checkers, which accept any name from a module with __getattr__, and can't compute __all__.
if not _typing.TYPE_CHECKING:
    __all__ = list(_MODULES)

    def __getattr__(name: str) -> object:
        module = _MODULES.get(name)
        if module is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        message_class = getattr(_importlib.import_module(f"{__name__}.{module}"), name)
        globals()[name] = message_class
        return message_class

    def __dir__() -> list[str]:
        return sorted({*globals(), *_MODULES})
