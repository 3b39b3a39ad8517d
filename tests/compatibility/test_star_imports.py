"""``from MODULE import *`` provides the classes, functions and constants that it provided in each release."""

from importlib import import_module
from types import ModuleType

import pytest

from tests.compatibility.released_surfaces import SURFACES
from tests.unit.codec.loaded_modules import list_loaded_modules


def import_star(module):
    namespace = {}
    exec(f"from {module} import *", namespace)
    return namespace


def list_released_names(surface, module):
    """Return the module's released ``__all__`` if it had one, and otherwise all names that it defined."""
    names = {*surface["definitions"].get(module, ()), *surface["constants"].get(module, "").split()}
    if module in surface["exports"]:
        return names.intersection(surface["exports"][module].split())
    # Dotted names are members of classes.
    return {name for name in names if "." not in name}


@pytest.mark.parametrize("release", sorted(SURFACES))
def test_star_import_provides_the_released_names(release):
    surface = SURFACES[release]
    missing = []
    for module in sorted({*surface["definitions"], *surface["constants"]}):
        provided = import_star(module)
        missing += [f"{module}.{name}" for name in list_released_names(surface, module) - provided.keys()]
    assert not missing


def test_star_import_provides_old_and_new_names_of_one_object():
    provided = import_star("kafkaproto.client.logins")
    assert provided["LoginError"] is provided["SaslError"]


def test_no_submodule_hides_a_released_class_or_function():
    for surface in SURFACES.values():
        for module, members in surface["definitions"].items():
            namespace = vars(import_module(module))
            callables = [name for name, parameters in members.items() if parameters is not None]
            assert not [name for name in callables if isinstance(namespace.get(name), ModuleType)], module


@pytest.mark.parametrize(
    ("package", "target"),
    [
        ("mockcontroller.controller", "mockcontroller.controller.controller"),
        ("mockcontroller.decisions.features", "kafkaproto.kraft.controller_rules.features"),
    ],
)
def test_module_that_became_a_package_loads_its_members_on_demand(package, target):
    assert target not in list_loaded_modules(f"import {package}")
    assert target in list_loaded_modules(f"from {package} import *")
