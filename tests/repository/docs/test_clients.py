"""Checks that the tests which docs/dev/client-tests.md cites exist (S1).

Requirement ids, such as S1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import re

from tests.support.paths import ROOT


def list_defined_tests() -> set[str]:
    names: set[str] = set()
    for path in (ROOT / "tests").rglob("test_*.py"):
        names.update(re.findall(r"^(?:async )?def (test_\w+)", path.read_text("utf-8"), re.MULTILINE))
    return names


def test_every_test_that_the_page_names_exists() -> None:
    page = (ROOT / "docs/dev/client-tests.md").read_text("utf-8")
    cited_tests = set(re.findall(r"`(test_\w+)`", page))

    assert len(cited_tests) > 3, "the page cites several tests, so the pattern must have missed them"
    assert cited_tests - list_defined_tests() == set()
