"""A command's reference page has each option that its help shows."""

import re

import pytest

from kafkaproto.tools.inspect.command_completion import build_parsers, find_subparsers
from tests.support.paths import ROOT

PARSERS = build_parsers()


@pytest.mark.parametrize("program", PARSERS)
def test_page_has_a_heading_for_each_option_of_the_help(program):
    subparsers = find_subparsers(PARSERS[program])
    subcommands = subparsers.choices if subparsers else {}
    parsers = [PARSERS[program], *(parser for name, parser in subcommands.items() if name not in PARSERS)]
    help_text = "".join(parser.format_help() for parser in parsers)
    options = set(re.findall(r"^  (--[\w-]+)[ ,\n]", help_text, re.MULTILINE)) - {"--version"}

    page = (ROOT / f"docs/reference/commands/{program}.md").read_text("utf-8")
    headings = " ".join(re.findall(r"^#+ `.*", page, re.MULTILINE))

    assert options
    assert options <= set(re.findall(r"--[\w-]+", headings))


@pytest.mark.parametrize("program", PARSERS)
def test_no_heading_shows_its_placeholders_as_a_tuple(program: str) -> None:
    page = (ROOT / f"docs/reference/commands/{program}.md").read_text("utf-8")

    assert re.findall(r"^#+ `.*\('.*", page, re.MULTILINE) == []


@pytest.mark.parametrize("usage", ["mock-broker [OPTIONS]", "kafka-features [GLOBAL OPTIONS] describe [OPTIONS]"])
def test_usage_shows_subcommands_only_where_they_belong(usage):
    program = usage.split()[0]

    assert usage in (ROOT / f"docs/reference/commands/{program}.md").read_text("utf-8").splitlines()


def test_shared_options_are_described_once_and_after_the_bootstrap_options():
    page = (ROOT / "docs/reference/commands/kafka-upgrade.md").read_text("utf-8")
    flags = re.findall(r"^#+ `(--[\w-]+)", page, re.MULTILINE)

    assert flags[:2] == ["--bootstrap-server", "--bootstrap-controller"]
    assert flags.count("--connect-to") == 1


def test_page_of_every_fault_links_to_the_options_of_the_mock_instead_of_repeating_them() -> None:
    page = (ROOT / "docs/reference/commands/every-fault.md").read_text("utf-8")

    assert "](mock-controller.md)" in page
    assert "--guards" not in page


def test_overview_of_the_mock_links_to_each_group_of_options():
    page = (ROOT / "docs/reference/commands/mock-controller.md").read_text("utf-8")
    own_part, _, _ = page.partition("\n## mock-controller ")

    linked_groups = re.findall(r"\[([^]]+)\]\(#", own_part)

    assert linked_groups
    assert linked_groups == re.findall(r"^## (.+)\n\n### ", own_part, re.MULTILINE)
