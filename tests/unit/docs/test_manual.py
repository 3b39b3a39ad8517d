"""The manual's pages can be found, and the errors that it quotes exist."""

import re

from .console import ROOT
from .pages import read_manual

MANUAL = read_manual()


def test_index_of_commands_links_to_each_command():
    names = {path.name for path in (ROOT / "docs/reference/commands").iterdir()} - {"README.md"}

    assert set(re.findall(r"\]\(([\w-]+\.md)\)", MANUAL["docs/reference/commands/README.md"])) == names


def test_each_error_under_troubleshooting_occurs_in_the_source():
    first_cells = re.findall(r"^\| (`.*?) \|", MANUAL["docs/guides/upgrades/troubleshooting.md"], re.MULTILINE)
    errors = re.findall(r"`(.+?)`", " ".join(first_cells))
    paths = [path for name in ("kafkaproto", "kafkaupgrade", "server") for path in (ROOT / name).rglob("*.py")]
    source = "".join(path.read_text("utf-8") for path in paths)

    assert errors
    assert [error for error in errors if error not in source] == ["only supports versions"], "that one is Kafka's"
