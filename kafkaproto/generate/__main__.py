"""``python -m kafkaproto.generate [--check]``: write the generated files, or list the outdated ones.

Exits with 1 if ``--check`` finds an outdated file, and otherwise with 0.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from kafkaproto.generate.clients import client_files
from kafkaproto.generate.render import rendered_files

_PACKAGE = Path(__file__).resolve().parent.parent
_HAND_WRITTEN = {"base.py", "classes.py", "source.py"}
_MAX_LISTED_FILES = 10


def formatted(files: dict[str, str]) -> dict[str, str]:
    """Return the files with their imports sorted and their code formatted by the project's ruff settings."""
    config = _PACKAGE.parent / "pyproject.toml"
    with tempfile.TemporaryDirectory() as directory_name:
        directory = Path(directory_name)
        _write_files(directory, files)
        for command in (("check", "--select", "I", "--fix"), ("format",)):
            ruff = [sys.executable, "-m", "ruff", *command, "--quiet", "--config", str(config), directory_name]
            subprocess.run(ruff, check=True)
        return {path: (directory / path).read_text(encoding="utf-8") for path in files}


def main(arguments: list[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser = argparse.ArgumentParser(prog="python -m kafkaproto.generate", description=__doc__.splitlines()[0])
    parser.add_argument("--check", action="store_true", help="write nothing; name the files that differ, exit 1 if any")
    options = parser.parse_args(arguments)

    expected = formatted(rendered_files() | client_files())
    changed = sorted(path for path, text in expected.items() if not _has_text(path, text))
    obsolete = sorted(_list_generated_message_modules() - expected.keys())
    if options.check:
        _report_drift([*changed, *obsolete])
        return 1 if changed or obsolete else 0

    _write_files(_PACKAGE, {path: expected[path] for path in changed})
    for path in obsolete:
        (_PACKAGE / path).unlink()
    print(f"{len(expected)} files, {len(changed)} written, {len(obsolete)} removed")
    return 0


def _has_text(path: str, text: str) -> bool:
    file = _PACKAGE / path
    return file.is_file() and file.read_text(encoding="utf-8") == text


def _list_generated_message_modules() -> set[str]:
    files = (_PACKAGE / "messages").rglob("*.py")
    return {file.relative_to(_PACKAGE).as_posix() for file in files if file.name not in _HAND_WRITTEN}


def _write_files(directory: Path, files: dict[str, str]) -> None:
    for path, text in files.items():
        file = directory / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")


def _report_drift(paths: list[str]) -> None:
    for path in paths[:_MAX_LISTED_FILES]:
        print(f"drifted: kafkaproto/{path} (run `make generate`)", file=sys.stderr)
    if len(paths) > _MAX_LISTED_FILES:
        print(f"drifted: {len(paths) - _MAX_LISTED_FILES} more", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
