"""Copies of a cluster's facts in which one fact is unknown. The type annotations say which facts can be.

A `Layout` has a partition's replicas and their state, such as the ISR.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from functools import cache
from types import UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

from kafkaupgrade.facts.partitions import Partitions
from kafkaupgrade.facts.unknown import Unknown

HIDDEN = Unknown("hidden by the test")

_read_annotations = cache(get_type_hints)


def hide_each_fact(value: Any, annotation: Any = None, path: str = "facts") -> Iterator[tuple[str, Any]]:
    """Yield the path of each fact in the value, with a copy of the value in which that fact is unknown."""
    if isinstance(value, Unknown):
        return
    alternatives = get_args(annotation) if get_origin(annotation) in (Union, UnionType) else (annotation,)
    if Unknown in alternatives:
        yield path, HIDDEN
    is_named_tuple = hasattr(value, "_fields")
    if dataclasses.is_dataclass(value) or is_named_tuple:
        yield from _hide_fields(value, path)
    elif isinstance(value, Partitions):
        yield from _hide_in_layouts(value, path)
    elif isinstance(value, Mapping):
        for alternative in alternatives:
            if get_origin(alternative) is Mapping:
                _, value_annotation = get_args(alternative)
                yield from _hide_values(value, value_annotation, path)


def _hide_fields(record: Any, path: str) -> Iterator[tuple[str, Any]]:
    for name, annotation in _read_annotations(type(record)).items():
        for inner_path, changed in hide_each_fact(getattr(record, name), annotation, f"{path}.{name}"):
            if dataclasses.is_dataclass(record):
                yield inner_path, dataclasses.replace(record, **{name: changed})
            else:
                yield inner_path, record._replace(**{name: changed})


def _hide_values(mapping: Mapping[Any, Any], annotation: Any, path: str) -> Iterator[tuple[str, Any]]:
    for key, value in mapping.items():
        for inner_path, changed in hide_each_fact(value, annotation, f"{path}[{key}]"):
            yield inner_path, {**mapping, key: changed}


def _hide_in_layouts(partitions: Partitions, path: str) -> Iterator[tuple[str, Partitions]]:
    for layout in partitions.layouts:
        # A layout has no name, so its first topic stands for it in the path.
        topic, *_ = partitions.list_topics([layout])
        for inner_path, changed in hide_each_fact(layout, path=f"{path}[{topic}]"):
            yield inner_path, partitions.replace_layouts({layout: changed})
