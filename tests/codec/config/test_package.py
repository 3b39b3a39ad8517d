"""Tests the lazy exports of ``kafkaproto.config``."""

from __future__ import annotations

import doctest
import importlib

import pytest

from kafkaproto import config
from tests.support.codec.loaded_modules import list_loaded_modules


def test_every_export_resolves_to_its_module() -> None:
    for name in config.__all__:
        exported = getattr(config, name)
        module = importlib.import_module(f"kafkaproto.config.{config._MODULE_BY_EXPORT[name]}")
        assert exported is getattr(module, name)


def test_dir_lists_the_lazy_exports() -> None:
    assert {"ConfigDef", "collect_static_configs", "load_constraints"} <= set(dir(config))


def test_unknown_name_raises_attribute_error() -> None:
    with pytest.raises(AttributeError, match="no_such"):
        _ = config.no_such


def test_importing_the_package_loads_no_submodule() -> None:
    loaded = {name for name in list_loaded_modules("import kafkaproto.config") if name.startswith("kafkaproto.")}
    assert loaded == {"kafkaproto.config"}


def test_docstring_example_passes() -> None:
    statement_count = config.__doc__.count(">>> ")
    assert statement_count > 0
    assert doctest.testmod(config) == doctest.TestResults(failed=0, attempted=statement_count)
