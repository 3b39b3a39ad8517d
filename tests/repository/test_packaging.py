"""The version and the lock files agree with each other."""

import re
import tomllib
from importlib.metadata import version

from tests.support.paths import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))


def read_pins(name):
    """Return the hashes of each pinned package of a lock file, by its ``name==version``."""
    requirements = (ROOT / name).read_text("utf-8").replace("\\\n", "").splitlines()
    return {line.split()[0]: re.findall(r"--hash=\S+", line) for line in requirements if not line.startswith("#")}


def test_changelog_begins_with_the_installed_version_and_descends():
    numbers = re.findall(r"^## (\S+)$", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)

    assert numbers[0] == PROJECT["project"]["version"] == version("kafkaproto")
    assert numbers == sorted(set(numbers), key=lambda number: list(map(int, number.split("."))), reverse=True)


def test_each_pinned_release_has_a_number_and_a_changelog_entry():
    table = (ROOT / "docs/dev/releases.md").read_text("utf-8")
    numbers_by_commit = {
        commit: number for number, commit in re.findall(r"^\| (\d\S+) \| (\w{7}) \|", table, re.MULTILINE)
    }
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")

    assert numbers_by_commit.keys() == {path.name[:7] for path in (ROOT / "tests/compatibility/data").glob("*.tar.gz")}
    assert [number for number in numbers_by_commit.values() if f"\n## {number}\n" not in changelog] == []


def test_make_serve_installs_a_part_of_what_make_setup_does():
    """Otherwise `make setup` would replace packages under a mock that is running."""
    serve_pins = read_pins("requirements-serve.lock")

    assert all(serve_pins.values()), "each has hashes"
    assert serve_pins.items() < read_pins("requirements.lock").items()
