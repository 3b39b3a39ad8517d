"""The packages and files that the contributor's pages name exist, and `make` lists its targets."""

import re
import subprocess
import tomllib

import pytest

from tests.support.paths import ROOT

CONTRIBUTING = (ROOT / "CONTRIBUTING.md").read_text("utf-8")
ARCHITECTURE = (ROOT / "docs/dev/architecture.md").read_text("utf-8")
RECIPES = (ROOT / "docs/dev/recipes.md").read_text("utf-8")
MOCK = ROOT / "server" / "mockcontroller"
TOOLS = ROOT / "tools"


def list_documented_packages():
    (listing,) = re.findall(r"which `make lint` checks:\n\n```text\n(.*?)```", ARCHITECTURE, re.DOTALL)
    return [line.split()[0] for line in listing.splitlines()]


def read_layer_numbers():
    """Return the layer of each package of the mock, as the import linter enforces it. The top layer is 0."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    contracts = settings["tool"]["importlinter"]["contracts"]
    (contract,) = [contract for contract in contracts if contract.get("containers") == ["mockcontroller"]]
    numbers = {}
    for number, layer in enumerate(contract["layers"]):
        numbers |= dict.fromkeys(layer.split(" | "), number)
    return numbers


def list_make_targets():
    return set(re.findall(r"^([a-z-]+):.*##", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE))


def test_architecture_lists_every_package_of_the_mock():
    packages = {path.parent.name for path in MOCK.glob("*/__init__.py")}

    assert set(list_documented_packages()) == packages


def test_architecture_lists_the_packages_in_the_order_of_their_layers():
    layer_numbers = read_layer_numbers()

    assert [layer_numbers[package] for package in list_documented_packages()] == sorted(layer_numbers.values())


@pytest.mark.parametrize("page", [CONTRIBUTING, ARCHITECTURE, RECIPES], ids=["contributing", "architecture", "recipes"])
def test_named_files_exist(page):
    names = set(re.findall(r"`([\w./-]+)`", page))
    # These two stand for several modules each.
    names -= {"node.py", "cluster.py"}
    paths = [name for name in sorted(names) if "/" in name or name.endswith((".py", ".toml"))]

    missing = [path for path in paths if not any((base / path).exists() for base in (ROOT, MOCK, *TOOLS.glob("*/")))]

    assert len(paths) > 10, "each page names many files, so the pattern must have missed them"
    assert missing == []


def test_contributing_links_to_each_recipe():
    linked_anchors = re.findall(r"\(docs/dev/recipes\.md#([\w-]+)\)", CONTRIBUTING)
    headings = re.findall(r"^## (.*)$", RECIPES, re.MULTILINE)

    assert sorted(linked_anchors) == sorted(heading.lower().replace(" ", "-") for heading in headings)


def test_make_help_lists_each_target_in_one_group():
    help_text = subprocess.check_output(["make", "--no-print-directory", "help"], cwd=ROOT, text=True)

    listed_targets = re.findall(r"^  make (\S+)", help_text, re.MULTILINE)

    assert sorted(listed_targets) == sorted(list_make_targets())
    assert re.findall(r"^(\S.*):$", help_text, re.MULTILINE) == ["Daily work", "Long tests", "Releases"]
