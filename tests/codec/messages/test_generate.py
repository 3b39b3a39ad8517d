"""Tests that the checked-in generated code is current, and that the generator detects and repairs drift."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.generate import __main__ as generate
from kafkaproto.generate.clients import client_files
from kafkaproto.generate.render import rendered_files


@pytest.fixture(scope="module")
def generated_files() -> dict[str, str]:
    return generate.formatted(rendered_files() | client_files())


def stub_generator_output(monkeypatch: pytest.MonkeyPatch, files: dict[str, str]) -> None:
    """Make the generator produce these files, without rendering or formatting them again."""
    monkeypatch.setattr(generate, "rendered_files", lambda: files)
    monkeypatch.setattr(generate, "client_files", dict)
    monkeypatch.setattr(generate, "formatted", lambda sources: sources)


def test_checked_in_files_are_current(
    generated_files: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    stub_generator_output(monkeypatch, generated_files)
    assert generate.main(["--check"]) == 0
    assert capsys.readouterr() == ("", "")


def test_changed_file_is_named(
    generated_files: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    path = "messages/unregister_controller_request.py"
    stub_generator_output(monkeypatch, generated_files | {path: generated_files[path] + "\n"})
    assert generate.main(["--check"]) == 1
    assert capsys.readouterr().err == f"drifted: kafkaproto/{path} (run `make generate`)\n"


def test_missing_and_stale_files_are_named(
    generated_files: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    other_files = {path: text for path, text in generated_files.items() if path != "messages/fetch_request.py"}
    stub_generator_output(monkeypatch, other_files | {"messages/new_request.py": ""})
    assert generate.main(["--check"]) == 1
    stderr = capsys.readouterr().err
    assert "kafkaproto/messages/fetch_request.py" in stderr
    assert "kafkaproto/messages/new_request.py" in stderr


def test_generating_repairs_drift_and_keeps_handwritten_files(
    generated_files: dict[str, str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    for path, text in generated_files.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text, encoding="utf-8")
    (tmp_path / "messages" / "base.py").write_text("by hand", encoding="utf-8")
    (tmp_path / "messages" / "stale_request.py").write_text("", encoding="utf-8")
    (tmp_path / "messages" / "fetch_request.py").write_text("", encoding="utf-8")
    monkeypatch.setattr(generate, "_PACKAGE", tmp_path)
    stub_generator_output(monkeypatch, generated_files)
    assert generate.main(["--check"]) == 1
    assert generate.main([]) == 0
    assert generate.main(["--check"]) == 0
    assert (tmp_path / "messages" / "base.py").read_text(encoding="utf-8") == "by hand"
    assert not (tmp_path / "messages" / "stale_request.py").exists()
