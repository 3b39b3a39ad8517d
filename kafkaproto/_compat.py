"""Keeps released module, class and function names importable after a move or rename.

Each top-level package passes its ``_aliases`` tables to `install`. An old name yields the same object as the new one,
and its target is imported only when the old name is used.
"""

from __future__ import annotations

import sys
from importlib import import_module
from operator import attrgetter
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

_modules: dict[str, str] = {}
_names: dict[str, dict[str, str]] = {}


def install(package: str, modules: dict[str, str], names: dict[str, dict[str, str]]) -> None:
    """``modules`` maps old to new module names. ``names`` maps, per module, an old name to ``[MODULE:]NAME``."""
    _modules.update(modules)
    _names.update(names)
    _add_aliases(sys.modules[package])


def alias_attribute(path: str) -> Any:
    """Return a property that reads and writes another attribute. ``path`` may have dots, as in ``state.racks``."""
    owner_path, _, name = path.rpartition(".")

    def set_value(instance: object, value: object) -> None:
        owner = attrgetter(owner_path)(instance) if owner_path else instance
        setattr(owner, name, value)

    return property(attrgetter(path), set_value, doc=f"An alias of ``{path}``.")


def _add_aliases(module: ModuleType) -> None:
    members, name = vars(module), module.__name__
    if "__path__" in members:
        module.__class__ = _Package
        # Submodules that the package imported while it was loading.
        for key, value in list(members.items()):
            if type(value) is ModuleType:
                setattr(module, key, value)
    if name not in _names and name not in _modules:
        return
    if "__all__" in members:
        # An explicit list would hide the old names from `import *`.
        members["__all__"] = sorted({*members["__all__"], *_names.get(name, ())})
    fallback = members.get("__getattr__")

    def resolve(attribute: str) -> object:
        if attribute == "__all__":
            return _list_star_names(module)
        if target := _names.get(name, {}).get(attribute):
            home, _, new = target.rpartition(":")
            return getattr(import_module(home or name), new)
        if fallback is not None:
            return fallback(attribute)
        if name in _modules and not attribute.startswith("_"):
            from importlib.util import find_spec

            # A module that became a package keeps its members, unless a submodule has the name.
            if find_spec(f"{name}.{attribute}") is None:
                return getattr(import_module(_modules[name]), attribute)
        raise AttributeError(f"module {name!r} has no attribute {attribute!r}")

    members["__getattr__"] = resolve


def _list_star_names(module: ModuleType) -> list[str]:
    """The names for ``import *``, which without an ``__all__`` would miss those that ``__getattr__`` resolves."""
    name = module.__name__
    names = {*vars(module), *_names.get(name, ())}
    if name in _modules:
        successor = import_module(_modules[name])
        names.update(getattr(successor, "__all__", vars(successor)))
    return sorted(member for member in names if not member.startswith("_"))


class _Package(ModuleType):
    """The import system binds each loaded submodule to its package. That is when the submodule gets its aliases."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if type(value) is ModuleType and value.__name__ == f"{self.__name__}.{name}":
            _add_aliases(value)


class _MovedModuleImporter:
    """Last on ``sys.meta_path``, so it only sees modules that have no file."""

    def find_spec(self: Any, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name not in _modules:
            return None
        from importlib.machinery import ModuleSpec

        return ModuleSpec(name, self, origin=name, is_package=any(old.startswith(f"{name}.") for old in _modules))

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        # An old package keeps its empty path. With the new package's path, its submodules would load a second time.
        if not hasattr(module, "__path__"):
            sys.modules[module.__name__] = import_module(_modules[module.__name__])

    def get_code(self, name: str) -> CodeType:
        """Support ``python -m OLD_NAME``."""
        return compile(f"import runpy; runpy.run_module({_modules[name]!r}, run_name='__main__')", name, "exec")


sys.meta_path.append(_MovedModuleImporter())
