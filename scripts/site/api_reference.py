"""The API reference: which names it has, and its page for Sphinx."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from importlib import import_module
from inspect import isclass
from typing import NamedTuple

_UNDOCUMENTED_BASES = "int, str, tuple, dict, BaseException"
"""The built-in base classes whose members are omitted, such as ``dict.popitem`` of a TypedDict."""


class Section(NamedTuple):
    """The documented names of one module. Without ``names``, they are its ``__all__``."""

    title: str
    module: str
    names: Sequence[str] = ()

    def list_names(self) -> Sequence[str]:
        """Return the names that the section documents."""
        return self.names or import_module(self.module).__all__


SECTIONS = (
    Section("Mocks inside a program", "mockcontroller"),
    Section(
        "Faults of a mock", "mockcontroller.embedded.handle", ["MockFault", "AsyncMockFault", "FaultNotTriggeredError"]
    ),
    Section("Received requests", "mockcontroller.exchange.received", ["ReceivedRequest"]),
    Section(
        "pytest fixtures",
        "mockcontroller.testing.plugin",
        [
            "mock_controller",
            "make_mock_controller",
            "make_mock_cluster",
            "received",
            "kafka_tools",
            "real_broker",
            "real_controller",
        ],
    ),
    Section("The every_fault fixture", "everyfault.plugin", ["every_fault"]),
    Section("Kafka's own tools", "mockcontroller.real_kafka.tools", ["KafkaTools", "Completed", "KafkaUnavailable"]),
    Section("Real nodes", "mockcontroller.real_kafka.quorum_member", ["JoiningNode"]),
    Section(
        "Errors of a cluster", "mockcontroller.node.cluster", ["ClusterStateError", "RealBrokerError", "RealNodeError"]
    ),
    Section("Planning and applying upgrades", "kafkaupgrade"),
    Section("Messages, bytes and JSON", "kafkaproto"),
    Section("Explanations as text", "kafkaproto.explanation.text", ["plain_text", "lines"]),
    Section("Nested contents of an explanation", "kafkaproto.contents", ["expand_nested"]),
    Section("The admin client for trio", "kafkaproto.client"),
    Section("The blocking admin client", "kafkaproto.client.blocking", ["AdminClient"]),
    Section("The admin client for asyncio", "kafkaproto.client.asyncio", ["AdminClient"]),
    Section("Config definitions and constraints", "kafkaproto.config"),
    Section("Record batches", "kafkaproto.records"),
    Section("Metadata logs", "kafkaproto.records.log", ["read_log"]),
    Section("Records of the metadata log", "kafkaproto.records.entries", ["read_entries"]),
)


def render_reference() -> Iterator[str]:
    """Yield the lines of the page, in MyST Markdown."""
    yield "# API reference"
    yield ""
    yield "These are the [public names](reference/compatibility.md#public-names)."
    yield "The message classes have [their own page](messages.md)."
    for section in SECTIONS:
        yield f"\n## {section.title}\n"
        yield "```{eval-rst}"
        yield f".. automodule:: {section.module}\n"
        for name in section.list_names():
            yield _render_directive(section.module, name)
        yield "```"


def _render_directive(module: str, name: str) -> str:
    value = getattr(import_module(module), name)
    if isclass(value):
        directive = f".. autoclass:: {module}.{name}\n   :members:\n   :inherited-members: {_UNDOCUMENTED_BASES}\n"
        # Sphinx would link the built-in `type` in every signature to an indexed attribute of that name.
        if hasattr(value, "type"):
            directive += "   :no-index:\n"
        return directive
    if callable(value):
        return f".. autofunction:: {module}.{name}\n"
    return f".. autodata:: {module}.{name}\n   :no-value:\n"
