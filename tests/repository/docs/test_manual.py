"""The manual's pages and files can be found, and the errors that it quotes exist."""

import re

import pytest

from scripts.site import conf
from scripts.site.contents import TOOL_GROUPS
from tests.support.docs.pages import find_files, read_manual
from tests.support.paths import ROOT

MANUAL = read_manual()
FIRST_GUIDE = "docs/guides/testing/delivery.md"


def test_index_of_commands_links_to_each_command():
    names = {path.name for path in (ROOT / "docs/reference/commands").iterdir()} - {"README.md"}

    assert set(re.findall(r"\]\(([\w-]+\.md)\)", MANUAL["docs/reference/commands/README.md"])) == names


def test_each_error_under_troubleshooting_occurs_in_the_source():
    first_cells = re.findall(r"^\| (`.*?) \|", MANUAL["docs/guides/upgrades/troubleshooting.md"], re.MULTILINE)
    errors = re.findall(r"`(.+?)`", " ".join(first_cells))
    paths = [path for name in ("kafkaproto", "server", "tools") for path in (ROOT / name).rglob("*.py")]
    source = "".join(path.read_text("utf-8") for path in paths)

    assert errors
    assert [error for error in errors if error not in source] == ["only supports versions"], "that one is Kafka's"


def test_text_before_a_file_states_its_name():
    unnamed = []
    for path in [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]:
        for part in path.read_text("utf-8").split("\n```\n"):
            file = re.search(r"^```\w+ (?!test:)(\S+)$", part, re.MULTILINE)
            if file and f"`{file[1]}`" not in part[: file.start()]:
                unnamed.append((path.name, file[1]))

    assert unnamed == [], "name each file in the text, or write test:NAME if no reader needs the name"


def test_no_page_relies_on_a_name_that_only_tests_see():
    for page in MANUAL.values():
        names = re.findall(r"^```\w+ test:(\S+)$", page, re.MULTILINE)

        assert [name for name in names if page.count(name) > 1] == []


@pytest.mark.parametrize("name", ["README.md", FIRST_GUIDE, *(name for name in MANUAL if "/start/" in name)])
def test_ellipsis_of_a_first_page_stands_for_whole_lines(name):
    blocks = re.findall(r"^```.*?^```$", MANUAL[name], re.MULTILINE | re.DOTALL)

    assert [line for block in blocks for line in block.splitlines() if "…" in line and line != "…"] == []


def test_first_guide_shows_the_service_of_the_examples():
    assert find_files(MANUAL[FIRST_GUIDE])["billing.py"] == (ROOT / "examples/billing.py").read_text("utf-8")


@pytest.mark.parametrize("name", ["README.md", "docs/start/every-fault.md"])
def test_example_of_every_fault_is_installed_as_in_the_first_guide(name):
    assert find_files(MANUAL[FIRST_GUIDE])["example.sh"].startswith(find_files(MANUAL[name])["example.sh"])


def test_site_has_the_title_of_the_readme():
    assert MANUAL["README.md"].startswith(f"# {conf.html_title}\n")


@pytest.mark.parametrize("group", TOOL_GROUPS)
def test_start_page_links_to_each_page_of_its_tool(group):
    start_page, *pages = TOOL_GROUPS[group]
    linked_pages = re.findall(r"\]\(\.\./([\w/-]+)\.md", MANUAL[f"docs/{start_page}.md"])

    assert f"](docs/{start_page}.md)" in MANUAL["README.md"]
    # The table of all messages exists only on the site, so a link to it would be dead in the repository.
    assert set(pages) - set(linked_pages) <= {"messages"}
