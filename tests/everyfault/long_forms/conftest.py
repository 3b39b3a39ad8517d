import pytest

from scripts.long_forms.table import FORMS
from tests.everyfault.long_forms import results


@pytest.fixture
def empty_results(tmp_path, monkeypatch):
    """Replace the committed results by empty files."""
    monkeypatch.setattr(results, "ROOT", tmp_path)
    for form in FORMS:
        if form.results:
            path = tmp_path / form.results
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
