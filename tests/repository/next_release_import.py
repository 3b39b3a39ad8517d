"""Imports the next Kafka release into a copy of the source tree, by the steps of docs/dev/recipes.md."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from scripts.import_release import facts
from tests.support.next_release import NEXT, build_next_facts, read_next_definitions
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

BIN = Path(sys.executable).parent

_CHANGED_JARS = {f"kafka-clients-{NEWEST}.jar": "message", f"kafka-metadata-{NEWEST}.jar": "metadata"}
"""The module whose definitions each jar has."""


class SourceCopy:
    """A copy of the source tree with its own cache of releases, which runs in this virtual environment."""

    def __init__(self, directory: Path) -> None:
        self.root = directory / "source"
        self.cache = directory / "cache"
        shutil.copytree(ROOT, self.root, ignore=shutil.ignore_patterns(".git", ".venv", ".*_cache", "build", "dist"))
        self.env = {
            "PYTHONPATH": os.pathsep.join([str(self.root), str(self.root / "server"), str(self.root / "tools")]),
            # Otherwise `python -m` would prefer the packages in the working directory.
            "PYTHONSAFEPATH": "1",
            "KAFKAPROTO_CACHE": str(self.cache),
            "MAKEFLAGS": "",
        }

    def run(self, *command: str | Path, exit_code: int = 0) -> str:
        """Run a command, check its exit code, and return its output."""
        env = os.environ | self.env
        result = subprocess.run(command, cwd=self.root, env=env, capture_output=True, text=True, check=False)
        assert result.returncode == exit_code, result.stdout + result.stderr
        return result.stdout


def import_next_release(directory: Path) -> SourceCopy:
    """Return a copy of the source tree after the import and ``make generate``."""
    source = SourceCopy(directory)
    _cache_next_jars(source.cache / f"kafka-{NEXT}" / "lib")
    source.run(sys.executable, "-m", "scripts.import_release", NEXT)
    # The facts come from classes, which are still those of the newest release.
    facts_file = source.root / f"schemas/releases/kafka-{NEXT}.json"
    facts_file.write_text(facts.render(build_next_facts(facts.read(facts_file))), "utf-8")
    source.run("make", "--assume-old=setup", "generate", f"BIN={BIN}")
    return source


def _cache_next_jars(lib: Path) -> None:
    lib.mkdir(parents=True)
    for jar in KafkaDistribution.fetch(NEWEST).jars:
        target = lib / jar.name.replace(NEWEST, NEXT)
        if jar.name in _CHANGED_JARS:
            _copy_with_next_definitions(jar, target, _CHANGED_JARS[jar.name])
        else:
            target.symlink_to(jar)


def _copy_with_next_definitions(jar: Path, target: Path, module: str) -> None:
    members = {
        f"common/{file}": json.dumps(definition)
        for file, definition in read_next_definitions().items()
        if file.startswith(f"{module}/")
    }
    with zipfile.ZipFile(jar) as original, zipfile.ZipFile(target, "w") as copy:
        kept_members = {name: original.read(name) for name in original.namelist()}
        for name, content in (kept_members | members).items():
            copy.writestr(name, content)
