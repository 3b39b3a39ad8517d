"""Generates a reference page for each installed command from its argument parser.

argparse's own layout is not used, since it depends on the Python version and the terminal's width.
"""

# argparse has no public access to a parser's arguments.
# ruff: noqa: SLF001

from __future__ import annotations

import argparse
import re
import textwrap
from collections.abc import Collection, Iterator
from pathlib import Path

from everyfault.command.parser import PROGRAM as EVERY_FAULT_PROGRAM
from everyfault.command.parser import describe_mock_defaults
from kafkaproto.tools.inspect.command_completion import build_parsers, find_subparsers
from kafkaupgrade.text.phrases import capitalize
from mockcontroller.command.process import PROGRAM as MOCK_PROGRAM
from mockcontroller.options.table import GROUPS, OPTIONS, Option, Scope
from scripts.pages import MARKER, REFERENCE

_UNLISTED_ACTIONS = (argparse._HelpAction, argparse._SubParsersAction)
_FIRST_WORD = re.compile(r"[a-z]+(?=[ ,;]|'s? |$)")
"""An ordinary word, as opposed to a name such as ``broker.rack``."""
_MARKUP = re.compile(r"[\\`*<\[]|(?<![^\W_])_|_(?![^\W_])")
"""The characters that Markdown would interpret. An underscore within a word is not one of them."""
_HARMFUL_CHANGES = "[the checks for harmful changes](../tools.md#harmful-changes)"
_TOPICS_FOUND_ELSEWHERE = {
    "fault parameters, as in": "[the parameters of a fault](../faults.md#parameters)",
    "output:\n  Once clients can connect": "[the ready line](../mock.md#ready-line)",
    "controller registrations:": "[the states of a registration](kafka-cluster.md#kafka-cluster-unregister-controller)",
    "with Kafka's own software alone": "[how Kafka alone can do this](../decommissioning.md#with-kafkas-own-software)",
    "examples:\n  kafkaproto explain": "the examples under each subcommand",
    "Nothing is sent if the broker": _HARMFUL_CHANGES,
    "Nothing is sent in these cases": _HARMFUL_CHANGES,
    "Enabling eligible.leader.replicas.version": _HARMFUL_CHANGES,
    "kraft.version=1 makes a static quorum": _HARMFUL_CHANGES,
}
"""The reference that replaces a paragraph of a command's notes, by the start of that paragraph."""


def render_command_pages() -> dict[Path, str]:
    """Return the text of each page."""
    parsers = build_parsers()
    pages = {}
    for name, parser in parsers.items():
        blocks = _render_command(name, parser, programs=parsers.keys(), described={})
        pages[REFERENCE / f"commands/{name}.md"] = MARKER + "\n\n".join(blocks) + "\n"
    return pages


def _render_command(
    name: str,
    parser: argparse.ArgumentParser,
    *,
    programs: Collection[str],
    described: dict[tuple[str, str], str],
    summary: str = "",
    invocation: str = "",
) -> Iterator[str]:
    """Yield the Markdown blocks of a command and its subcommands.

    ``programs`` have pages of their own. ``invocation`` replaces the name in the usage line. ``described`` gathers
    the command under which the page first describes each option, by the option's form and help, and likewise each
    paragraph of its texts.
    """
    # A parser may complete its texts only when it formats them.
    parser.format_help()
    invocation = invocation or name
    heading = "#" * len(name.split())
    yield f"{heading} {name}"
    description = parser.description or capitalize(summary) + "."
    # A subcommand's help repeats the exit codes at the top of the page.
    for paragraph in _split_paragraphs(description):
        if described.setdefault(("description", paragraph), name) == name:
            yield from _render_text(paragraph)
    yield f"```text\n{_format_usage(name, invocation, parser)}\n```"
    if name == MOCK_PROGRAM:
        yield from _render_overview(parser)
    yield from _render_arguments(name, parser, heading + "#", described)
    if name == EVERY_FAULT_PROGRAM:
        yield f"{heading}# Options of the mock"
        yield f"Most options of [{MOCK_PROGRAM}]({MOCK_PROGRAM}.md) apply too. `{name} --help` lists those that do."
        yield from _render_text(describe_mock_defaults())
    if parser.epilog:
        yield f"{heading}# Notes"
        yield from _render_notes(name, parser.epilog, described)

    subparsers = find_subparsers(parser)
    if subparsers is None:
        return
    # A command's own options precede its subcommand, unless its usage says otherwise.
    if not parser.usage and any(map(_is_listed, parser._get_optional_actions())):
        invocation += " [GLOBAL OPTIONS]"
    for choice in subparsers._choices_actions:
        if choice.dest not in programs:
            subparser = subparsers.choices[choice.dest]
            yield from _render_command(
                f"{name} {choice.dest}",
                subparser,
                programs=programs,
                described=described,
                summary=choice.help or "",
                invocation=f"{invocation} {choice.dest}",
            )


def _render_text(text: str) -> Iterator[str]:
    """Yield the paragraphs of a help text. Indented lines are examples or tables, so they keep their layout."""
    for paragraph in _split_paragraphs(text):
        if any(line.startswith(" ") for line in paragraph.splitlines()):
            yield f"```text\n{textwrap.dedent(paragraph)}\n```"
        else:
            yield _escape(paragraph)


def _split_paragraphs(text: str) -> list[str]:
    return list(filter(None, text.strip("\n").split("\n\n")))


def _render_notes(name: str, epilog: str, described: dict[tuple[str, str], str]) -> Iterator[str]:
    """Yield the text after a command's options. A paragraph whose topic stands elsewhere gets only a link."""
    links = []
    for paragraph in _split_paragraphs(epilog):
        first_command = described.setdefault(("notes", paragraph), name)
        link = next((link for start, link in _TOPICS_FOUND_ELSEWHERE.items() if paragraph.startswith(start)), None)
        if link:
            links.append(link)
        elif first_command != name:
            links.append(_link_heading(f"the notes of {first_command}", first_command))
        else:
            yield from _render_text(paragraph)
    if links:
        yield f"See also {' and '.join(dict.fromkeys(links))}."


def _format_usage(name: str, invocation: str, parser: argparse.ArgumentParser) -> str:
    if parser.usage:
        return parser.usage % {"prog": name}
    words = [invocation]
    for group in parser._mutually_exclusive_groups:
        if group.required:
            flags = [action.option_strings[0] for action in group._group_actions if _is_listed(action)]
            words.append(f"({' | '.join(flags)})")
    required_options = [action for action in parser._get_optional_actions() if action.required]
    words += [f"{action.option_strings[0]} {_format_value(action)}" for action in required_options]
    words.append("[OPTIONS]")
    words += map(_format_value, parser._get_positional_actions())
    return " ".join(words)


def _render_overview(parser: argparse.ArgumentParser) -> Iterator[str]:
    """Yield links to the groups of the mock's options, and what holds for all of those options."""
    groups = [group for group in parser._action_groups if any(map(_is_listed, group._group_actions))]
    titles = [capitalize(group.title or "") for group in groups]
    yield "## Overview"
    yield "The options have these groups: " + ", ".join(_link_heading(title, title) for title in titles) + "."
    yield (
        "Most options are also keywords of `running`, `running_cluster` and the pytest fixtures, with `_` in place "
        "of `-`.\nThere, `--from` is `from_`, and `listen` defaults to a free port."
    )
    yield (
        "With `--nodes`, an option applies to all nodes, unless its description says otherwise. "
        "Several nodes can start from a copy of a cluster, but cannot have a `--data-dir`."
    )


def _render_arguments(
    name: str, parser: argparse.ArgumentParser, heading: str, described: dict[tuple[str, str], str]
) -> Iterator[str]:
    """Yield each group of arguments. An option that the page has already described gets only a link."""
    for group in parser._action_groups:
        actions = sorted(filter(_is_listed, group._group_actions), key=lambda action: not _is_essential(parser, action))
        is_on_the_mocks_page = name == EVERY_FAULT_PROGRAM and group.title in GROUPS
        if not actions or is_on_the_mocks_page:
            continue
        yield f"{heading} {capitalize(group.title or 'options')}"
        yield from _render_text(group.description or "")

        flags_by_command: dict[str, list[str]] = {}
        blocks = []
        for action in actions:
            form = _format_form(action)
            # This expands placeholders such as %(default)s, as argparse does.
            help_text = (action.help or "") % vars(action)
            first_command = described.setdefault((form, help_text), name)
            if action.option_strings and first_command != name:
                flags_by_command.setdefault(first_command, []).append(f"`{action.option_strings[0]}`")
                continue
            blocks.append(f"{heading}# `{form}`")
            if help_text:
                blocks.append(_escape(_start_sentence(help_text, action).removesuffix(".") + "."))
            if name == MOCK_PROGRAM and action.dest in OPTIONS:
                blocks.extend(_describe_scope(OPTIONS[action.dest]))
        for command, flags in flags_by_command.items():
            yield f"As for {_link_heading(command, command)}: {', '.join(flags)}."
        yield from blocks


def _is_essential(parser: argparse.ArgumentParser, action: argparse.Action) -> bool:
    """Return whether the command needs this argument or an alternative to it."""
    groups = [group for group in parser._mutually_exclusive_groups if group.required]
    # kafka-features checks its bootstrap options itself, since its offline subcommands need none.
    is_bootstrap = action.dest in ("bootstrap_server", "bootstrap_controller")
    is_alternative = any(action in group._group_actions for group in groups)
    return not action.option_strings or action.required or is_bootstrap or is_alternative


def _start_sentence(text: str, action: argparse.Action) -> str:
    """Capitalize a help text, unless it begins with a name or with a value of its option."""
    first_word = _FIRST_WORD.match(text)
    values = re.findall(r"\w+", _format_value(action))
    return text if first_word is None or first_word[0] in values else capitalize(text)


def _link_heading(text: str, heading: str) -> str:
    anchor = re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
    return f"[{text}](#{anchor})"


def _format_form(action: argparse.Action) -> str:
    return f"{', '.join(action.option_strings)} {_format_value(action)}".strip()


def _is_listed(action: argparse.Action) -> bool:
    is_standard = isinstance(action, _UNLISTED_ACTIONS) or action.option_strings == ["--version"]
    return not is_standard and action.help != argparse.SUPPRESS


def _format_value(action: argparse.Action) -> str:
    """Return the placeholder for an argument's value, which is empty for a switch."""
    if action.nargs == 0:
        return ""
    if isinstance(action, argparse._SubParsersAction):
        return "COMMAND"
    if isinstance(action.metavar, tuple):
        return " ".join(action.metavar)
    choices = "|".join(map(str, action.choices or ()))
    value = str(action.metavar or choices or action.dest.upper())
    forms: dict[object, str] = {"?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}
    return forms.get(action.nargs, value)


def _describe_scope(option: Option) -> Iterator[str]:
    """Yield a paragraph if the option is an exception to what the overview says of all options."""
    if option.scope is Scope.PROCESS:
        yield "Only on the command line."
    elif option.scope is Scope.NODE:
        yield "For several nodes, set it in `--nodes`."
    elif option.in_nodes:
        yield "`--nodes` can set it per node."


def _escape(text: str) -> str:
    return _MARKUP.sub(r"\\\g<0>", text)
