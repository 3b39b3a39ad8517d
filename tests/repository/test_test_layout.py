"""Test modules and their groups are independent: what several of them need is in a helper module."""

import ast
import re

import pytest

from tests.support.paths import ROOT

TESTS = ROOT / "tests"


def list_imported_names(path):
    """Return each part of each module path and each name that a file imports."""
    names = []
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.ImportFrom) and node.module:
            names += node.module.split(".")
        if isinstance(node, ast.Import | ast.ImportFrom):
            for alias in node.names:
                names += alias.name.split(".")
    return names


@pytest.mark.core
@pytest.mark.extended
def test_no_module_imports_a_test_module():
    importers = []
    for path in TESTS.rglob("*.py"):
        if any(name.startswith("test_") for name in list_imported_names(path)):
            importers.append(path.relative_to(TESTS))

    assert importers == []


def test_group_imports_no_other_group():
    importers = []
    for path in TESTS.glob("*/**/*.py"):
        group = path.relative_to(TESTS).parts[0]
        imported_groups = set(
            re.findall(r"^\s*(?:from|import) tests(?:\.| import )(\w+)", path.read_text("utf-8"), re.MULTILINE)
        )
        # These two measure and pin every product, with that product's helpers.
        if group not in ("bench", "compatibility") and imported_groups - {group, "support"}:
            importers.append(path.relative_to(TESTS))

    assert importers == []
