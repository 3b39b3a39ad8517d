"""The API reference has every name that the examples of the manual import."""

import re
from importlib import import_module

from scripts.site.api_reference import SECTIONS
from tests.support.paths import ROOT

IMPORT = re.compile(r"^(?:>>> )?from ((?:kafkaproto|mockcontroller)[\w.]*) import (.+)$", re.MULTILINE)


def list_imports_of_examples():
    """Return each imported module and name, except for messages, which have their own page."""
    imports = set()
    for page in [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]:
        for module, names in IMPORT.findall(page.read_text("utf-8")):
            if not module.startswith("kafkaproto.messages"):
                imports.update((module, name) for name in names.split(", "))
    return imports


def list_documented_names():
    names = set()
    for section in SECTIONS:
        names.update((section.module, name) for name in section.list_names())
    return names


def test_every_name_that_an_example_imports_is_documented():
    imports = list_imports_of_examples()

    assert ("kafkaproto.client.blocking", "AdminClient") in imports
    assert imports - list_documented_names() == set()


def test_every_documented_name_exists():
    missing = [(module, name) for module, name in list_documented_names() if not hasattr(import_module(module), name)]

    assert missing == []
