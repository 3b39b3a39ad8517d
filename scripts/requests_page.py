"""Generates ``docs/reference/requests.md`` from the mock's handlers."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator
from typing import Any

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import FORWARDED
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

| request | API key | versions | not simulated |
| --- | --- | --- | --- |
"""

_FORWARDED_HEADER = """
A broker forwards the following APIs to the active controller, so [the controller's table](#as-a-controller) has their
versions and omissions:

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
    forwarded_keys = []
    data_plane_keys = []
    for key, handler in _iter_handlers("broker"):
        if handler.function.__module__ == data_plane.__name__:
            data_plane_keys.append(key)
        elif key in FORWARDED and not handler.left_out:
            forwarded_keys.append(key)
        else:
            page += f"| {_render_api_cells(key)} | {handler.left_out} |\n"

    page += _FORWARDED_HEADER + _render_api_list(forwarded_keys)
    return page + _DATA_PLANE_HEADER + _render_api_list(data_plane_keys)


def _iter_handlers(listener: ListenerKind) -> Iterator[tuple[ApiKey, Handler[Any]]]:
    for key in sorted(ApiKey):
        handler = handler_of(key, listener)
        if handler is not None:
            yield key, handler


def _render_api_cells(key: ApiKey) -> str:
    api = _APIS[key]
    versions = str(api.min) if api.min == api.max else f"{api.min} to {api.max}"
    return f"{api.name} | {key} | {versions}"


def _render_api_list(keys: Iterable[ApiKey]) -> str:
    apis = ", ".join(f"{_APIS[key].name} ({key})" for key in keys)
    return textwrap.fill(f"{apis}.", _LINE_WIDTH) + "\n"
