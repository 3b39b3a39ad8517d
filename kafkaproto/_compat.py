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

_moved_modules: dict[str, str] = {}
_renamed_members: dict[str, dict[str, str]] = {}


def install(package: str, modules: dict[str, str], names: dict[str, dict[str, str]]) -> None:
    """Register the aliases of a top-level package.

    ``modules`` maps old to new module names. ``names`` maps, per module, an old name to ``[MODULE:]NAME``.
    """
    _moved_modules.update(modules)
    _renamed_members.update(names)
    _add_aliases(sys.modules[package])


def alias_attribute(path: str) -> Any:
    """Return a property that reads and writes another attribute. ``path`` may have dots, as in ``state.racks``."""
    owner_path, _, name = path.rpartition(".")

    def set_value(instance: object, value: object) -> None:
        owner = attrgetter(owner_path)(instance) if owner_path else instance
        setattr(owner, name, value)

    return property(attrgetter(path), set_value, doc=f"An alias of ``{path}``.")


def _add_aliases(module: ModuleType) -> None:
    """Give the module a ``__getattr__`` that resolves its old names, if it has any."""
    members = vars(module)
    module_name = module.__name__
    if "__path__" in members:
        _watch_submodules(module)
    if module_name not in _renamed_members and module_name not in _moved_modules:
        return

    if "__all__" in members:
        # An explicit list would hide the old names from `import *`.
        members["__all__"] = sorted({*members["__all__"], *_renamed_members.get(module_name, ())})
    original_getattr = members.get("__getattr__")

    def resolve(attribute: str) -> object:
        if attribute == "__all__":
            return _list_star_names(module)
        if target := _renamed_members.get(module_name, {}).get(attribute):
            target_module, _, target_name = target.rpartition(":")
            return getattr(import_module(target_module or module_name), target_name)
        if original_getattr is not None:
            return original_getattr(attribute)
        if module_name in _moved_modules and not attribute.startswith("_"):
            from importlib.util import find_spec

            # A module that became a package keeps its members, unless a submodule has the name.
            if find_spec(f"{module_name}.{attribute}") is None:
                return getattr(import_module(_moved_modules[module_name]), attribute)
        raise AttributeError(f"module {module_name!r} has no attribute {attribute!r}")

    members["__getattr__"] = resolve


def _watch_submodules(package: ModuleType) -> None:
    """Make the package add the aliases to each of its submodules."""
    package.__class__ = _Package
    # The submodules that the package imported while it was loading are bound again, so that they get their aliases.
    for name, value in list(vars(package).items()):
        if type(value) is ModuleType:
            setattr(package, name, value)


def _list_star_names(module: ModuleType) -> list[str]:
    """Return the names for ``import *``, which without an ``__all__`` would miss the module's old names."""
    module_name = module.__name__
    names = {*vars(module), *_renamed_members.get(module_name, ())}
    if module_name in _moved_modules:
        successor = import_module(_moved_modules[module_name])
        names.update(getattr(successor, "__all__", vars(successor)))
    return sorted(name for name in names if not name.startswith("_"))


class _Package(ModuleType):
    """A package that adds the aliases to a submodule when the import system binds the submodule to it."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if type(value) is ModuleType and value.__name__ == f"{self.__name__}.{name}":
            _add_aliases(value)


class _MovedModuleImporter:
    """Finds and loads a moved module by its old name.

    The importer is last on ``sys.meta_path``, so it only sees modules that have no file.
    """

    # `self` is Any because type checkers require a loader to inherit from importlib.abc.Loader.
    def find_spec(self: Any, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name not in _moved_modules:
            return None
        from importlib.machinery import ModuleSpec

        is_package = any(old_name.startswith(f"{name}.") for old_name in _moved_modules)
        return ModuleSpec(name, self, origin=name, is_package=is_package)

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        # An old package keeps its empty path. With the new package's path, its submodules would load a second time.
        if hasattr(module, "__path__"):
            return
        successor = import_module(_moved_modules[module.__name__])
        is_in_other_package = successor.__name__.partition(".")[0] != module.__name__.partition(".")[0]
        if is_in_other_package:
            # It may have been imported before the package of the old name had installed its aliases.
            _add_aliases(successor)
        sys.modules[module.__name__] = successor

    def get_code(self, name: str) -> CodeType:
        """Support ``python -m OLD_NAME``."""
        source = f"import runpy; runpy.run_module({_moved_modules[name]!r}, run_name='__main__')"
        return compile(source, name, "exec")


sys.meta_path.append(_MovedModuleImporter())
