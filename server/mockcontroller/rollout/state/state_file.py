"""Reads and writes the state file: the fields of `State` as JSON, and a version."""

from __future__ import annotations

import json
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import asdict, is_dataclass
from enum import StrEnum
from functools import cache
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, get_args, get_origin, get_type_hints

from kafkaproto.records.files import write_atomically
from mockcontroller.rollout.errors import RolloutError
from mockcontroller.rollout.state.records import State

VERSION = 1


def read_state(path: Path) -> State:
    """Return the stored state, or an empty one if there is no file. Raises ``RolloutError``."""
    try:
        return _parse_state(json.loads(path.read_bytes()))
    except FileNotFoundError:
        return State()
    except OSError as error:
        raise RolloutError(f"--state-file {path}: {error.strerror}") from None
    except (ValueError, RecursionError) as error:
        raise RolloutError(f"--state-file {path} is invalid: {error}") from None


def write_state(path: Path, state: State) -> None:
    """Store the state durably, or delete the file if there is nothing to remember. Raises ``RolloutError``."""
    try:
        if state.approval is None and not state.snapshot_node_ids:
            path.unlink(missing_ok=True)
        else:
            text = json.dumps({"version": VERSION, **asdict(state)}, default=sorted)
            write_atomically(path, f"{text}\n".encode())
    except OSError as error:
        raise RolloutError(f"--state-file {path} cannot be written: {error.strerror}") from None


def _parse_state(document: object) -> State:
    if not isinstance(document, dict) or "version" not in document:
        raise ValueError("it is not a state file of kafka-upgrade")
    version = document.pop("version")
    if version != VERSION:
        raise ValueError(f"it has version {version!r}, and this release reads version {VERSION}")
    state: State = _convert(document, State, "")
    if state.cluster_id is None:
        raise ValueError(".cluster_id is null")
    if state.approval is None and state.progress.pending:
        raise ValueError(".approval is null")
    return state


def _convert(value: Any, expected: Any, path: str) -> Any:
    """Convert a JSON value to a type. Raises ``ValueError`` with the ``path`` of the first invalid field."""
    container = get_origin(expected)
    parameters = get_args(expected)
    if container is UnionType:
        assert parameters[1] is NoneType
        return None if value is None else _convert(value, parameters[0], path)
    if is_dataclass(expected) and isinstance(value, dict):
        return _convert_fields(value, expected, path)
    if container in (dict, Mapping) and isinstance(value, dict):
        return {
            _convert_key(key, parameters[0], path): _convert(item, parameters[1], f"{path}.{key}")
            for key, item in value.items()
        }
    if container in (list, set, tuple, AbstractSet) and isinstance(value, list):
        items = [_convert(item, parameters[0], f"{path}[{index}]") for index, item in enumerate(value)]
        return frozenset(items) if container is AbstractSet else container(items)
    is_member = container is None and issubclass(expected, StrEnum) and value in list(expected)
    if is_member or type(value) is expected:
        return expected(value)
    raise ValueError(f"{path} has an invalid value")


def _convert_key(key: str, expected: type, path: str) -> object:
    if expected is int and not key.isdecimal():
        raise ValueError(f"{path} has a key that is not a node id")
    return expected(key)


def _convert_fields(fields: Mapping[str, object], record_type: Any, path: str) -> object:
    types = _get_field_types(record_type)
    # A default in place of a lost field could forget a node that is down.
    for name in sorted(types.keys() ^ fields.keys()):
        raise ValueError(f"{path}.{name} is {'unknown' if name in fields else 'missing'}")
    return record_type(**{name: _convert(value, types[name], f"{path}.{name}") for name, value in fields.items()})


@cache
def _get_field_types(record_type: type) -> dict[str, Any]:
    return get_type_hints(record_type)
