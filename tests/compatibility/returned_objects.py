"""The members of the objects that public names return.

Such a class may be renamed or moved, so it is identified by an access path and found through type annotations. For
example, ``kafkaupgrade:Assessment.checked_steps.restarts`` leads to the class of a step's restarts.
"""

import ast
import inspect
import re
import sys
from collections.abc import Iterable, Iterator
from functools import cache, cached_property
from pkgutil import resolve_name

from tests.compatibility.surface import (
    PACKAGES,
    list_class_members,
    list_instance_attributes,
    list_parameters,
    list_project_bases,
)

Members = dict[str, str | None]
"""The result of ``list_parameters`` for each member of a class."""

INTERNAL_ATTRIBUTES = ("class_archive", "cluster", "config_rules", "program", "situation")
"""The members that lead to the implementation instead of a result."""
NESTED_RESULTS = "kafkaupgrade:Assessment."
"""The prefix of the paths that are followed one step further, since programs read the parts of these results."""


@cache
def find_imports(module: str) -> dict[str, str]:
    """Return the origin of each name that a module imports, including those under ``TYPE_CHECKING``."""
    origins = {}
    for node in ast.walk(ast.parse(inspect.getsource(sys.modules[module]))):
        if isinstance(node, ast.ImportFrom):
            origins |= {alias.asname or alias.name: f"{node.module}:{alias.name}" for alias in node.names}
    return origins


def iter_annotated_classes(annotation: object, module: str) -> Iterator[type]:
    """Yield the classes of this project that an annotation in the module names."""
    for name in re.findall(r"\b[A-Z]\w+", str(annotation)):
        value = getattr(sys.modules[module], name, None)
        if value is None and name in find_imports(module):
            value = resolve_name(find_imports(module)[name])
        if inspect.isclass(value) and value.__module__.startswith(PACKAGES):
            yield value


def list_result_classes(value: object) -> list[type]:
    """Return the classes in the return annotation of a function, method or property."""
    if isinstance(value, property):
        value = value.fget
    if isinstance(value, cached_property):
        value = value.func
    if not inspect.isfunction(value) and not inspect.ismethod(value):
        return []
    return list(iter_annotated_classes(value.__annotations__.get("return"), value.__module__))


def list_member_classes(owner: type, member: str) -> list[type]:
    """Return the classes that an attribute holds, or that a method or property returns."""
    for base in list_project_bases(owner):
        annotations = inspect.get_annotations(base)
        if member in annotations:
            return list(iter_annotated_classes(annotations[member], base.__module__))
    return list_result_classes(getattr(owner, member, None))


def follow_path(path: str) -> list[type]:
    """Return the classes that an access path leads to."""
    module, _, names = path.partition(":")
    public_name, *members = names.split(".")
    value = resolve_name(f"{module}:{public_name}")
    classes = [value] if inspect.isclass(value) else list_result_classes(value)
    for member in members:
        classes = [found for owner in classes for found in list_member_classes(owner, member)]
    return classes


def list_members(classes: Iterable[type]) -> Members:
    """Return the methods and attributes of the classes. Programs do not call their constructors."""
    members: Members = {}
    for cls in classes:
        members |= {name: list_parameters(getattr(cls, name)) for name in list_class_members(cls)}
        members |= dict.fromkeys(list_instance_attributes(cls))
    return members


def extend_paths(paths: Iterable[str]) -> Iterator[str]:
    """Yield the path of each member of the objects at these paths."""
    for path in paths:
        members = list_members(follow_path(path))
        yield from (f"{path}.{member}" for member in members if member not in INTERNAL_ATTRIBUTES)


def list_returned_objects(public_paths: list[str]) -> dict[str, Members]:
    """Return the members of each returned class that has no public name, under the first path that leads to it."""
    member_paths = list(extend_paths(public_paths))
    nested_paths = extend_paths(path for path in member_paths if path.startswith(NESTED_RESULTS))
    pinned_classes = set(filter(inspect.isclass, map(resolve_name, public_paths)))
    returned = {}
    for path in (*public_paths, *member_paths, *nested_paths):
        classes = [cls for cls in follow_path(path) if cls not in pinned_classes]
        pinned_classes.update(classes)
        if members := list_members(classes):
            returned[path] = members
    return returned
