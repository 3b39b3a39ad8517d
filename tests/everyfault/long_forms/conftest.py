from unittest.mock import Mock

import pytest

from scripts.long_forms.table import FORMS
from tests.everyfault.long_forms import recording, results


@pytest.fixture
def empty_results(tmp_path, monkeypatch):
    """Replace the committed results by empty files, in a checkout of the commit 0123abcd."""
    monkeypatch.setattr(recording, "CHECKOUT", Mock(find_exact_commit=lambda: "0123abcd"))
    monkeypatch.setattr(results, "ROOT", tmp_path)
    for form in FORMS:
        if form.results:
            path = tmp_path / form.results
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
