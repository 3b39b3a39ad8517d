"""The help of ``apply`` is grouped by task."""

import re

from tests.support.commands.command_lines import run_line


def list_options(help_text):
    return re.findall(r"^  (--[\w-]+)", help_text, re.MULTILINE)


def test_goal_precedes_all_other_options():
    _, help_text, _ = run_line("kafka-upgrade apply --help")
    ungrouped, _, grouped = help_text.partition("\nthe goal:\n")

    assert list_options(ungrouped) == []
    assert list_options(grouped)[:2] == ["--release-version", "--restart-all"]


def test_apply_has_each_option_of_a_plan_that_it_can_carry_out():
    _, plan_help, _ = run_line("kafka-upgrade plan --help")
    _, apply_help, _ = run_line("kafka-upgrade apply --help")

    assert set(list_options(plan_help)) - set(list_options(apply_help)) == {"--from", "--downgrade"}
