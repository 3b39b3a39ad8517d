"""Generates ``docs/reference/requests.md`` from the mock's handlers."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from typing import Any

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import FORWARDED, forward_to_leader
from mockcontroller.handlers import data_plane
from mockcontroller.handlers.registry import Handler, handler_of
from mockcontroller.options.listener_config import ListenerKind
from scripts.pages import MARKER, REFERENCE

REQUESTS_PAGE = REFERENCE / "requests.md"

_APIS = release_facts(RELEASES[-1]).apis
_LINE_WIDTH = 130

_CONTROLLER_HEADER = f"""\
{MARKER}# Requests that mock-controller serves

The versions are those of Kafka {RELEASES[-1]}; a mock of an older release supports that release's versions.
The last column lists what a real node does and the mock does not.

## As a controller

| request | API key | versions | not simulated |
| --- | --- | --- | --- |
"""

_BROKER_HEADER = """
## As a broker

These APIs are served by nodes with the broker role, as at `--broker-listen` ([setups](../guides/testing/setups.md)).

| request | API key | versions | handled by | not simulated |
| --- | --- | --- | --- | --- |
"""

_DATA_PLANE_HEADER = """
The following APIs need records, group members or transactions. They return a retriable error, so that clients wait for
a [real broker](../guides/testing/real-brokers.md):

"""


def render_requests_page() -> str:
    """Return the page of all requests that have a handler."""
    page = _CONTROLLER_HEADER
    for key, handler in _iter_handlers("controller"):
        page += f"| {_render_api_cells(key)} | {handler.left_out} |\n"

    page += _BROKER_HEADER
    data_plane_apis = []
    for key, handler in _iter_handlers("broker"):
        if handler.function.__module__ == data_plane.__name__:
            data_plane_apis.append(f"{_APIS[key].name} ({key})")
        else:
            page += f"| {_render_api_cells(key)} | {_describe_handling(key, handler)} | {handler.left_out} |\n"

    page += _DATA_PLANE_HEADER
    return page + textwrap.fill(", ".join(data_plane_apis) + ".", _LINE_WIDTH) + "\n"


def _iter_handlers(listener: ListenerKind) -> Iterator[tuple[ApiKey, Handler[Any]]]:
    for key in sorted(ApiKey):
        handler = handler_of(key, listener)
        if handler is not None:
            yield key, handler


def _render_api_cells(key: ApiKey) -> str:
    api = _APIS[key]
    versions = str(api.min) if api.min == api.max else f"{api.min} to {api.max}"
    return f"{api.name} | {key} | {versions}"


def _describe_handling(key: ApiKey, handler: Handler[Any]) -> str:
    if handler.function is forward_to_leader:
        return "the active controller"
    if key in FORWARDED:
        return "the active controller, after the broker's own checks"
    return "the broker"
