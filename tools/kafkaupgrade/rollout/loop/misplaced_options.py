"""Keeps an option of ``apply`` that follows ``--`` from going to COMMAND unnoticed."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import replace

from kafkaupgrade.rollout.command_line import OMITTED_ARGUMENTS, CommandLine
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.rollback_script import name_script
from kafkaupgrade.rollout.errors import RefusalError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.processes.trailing_options import TrailingOption, list_trailing_options
from kafkaupgrade.text.document import Detail, Item


def review_command(context: RunContext) -> None:
    """Raise ``RefusalError`` if COMMAND would swallow an option that restrains the run, and name any other."""
    line = context.command_line
    if line is None:
        return
    options = [option for option in list_trailing_options(line.command) if option.name in line.known_options]
    rejected = [option for option in options if option.restrains and not _may_be_unchanged(context, option.name)]
    if rejected:
        refusal = RefusalError([_describe(rejected)])
        refusal.preparation = _offer_corrections(line, rejected)
        raise refusal
    if options:
        context.emit(EventKind.NOTICE, _describe(options))


def _describe(options: Sequence[TrailingOption]) -> str:
    names = ", ".join(dict.fromkeys(option.name for option in options))
    return f"COMMAND gets {names}, since apply reads only the options before --."


def _may_be_unchanged(context: RunContext, name: str) -> bool:
    """Return whether the rollout's COMMAND may have had this option before. A refusal could then strand a node."""
    if context.state.command_options is not None:
        return name in context.state.command_options
    # Earlier releases have kept COMMAND only in the rollback script, if at all.
    try:
        return f" {name}".encode() in name_script(context).read_bytes()
    except OSError:
        return True


def _offer_corrections(line: CommandLine, options: Sequence[TrailingOption]) -> Item:
    command = line.command
    positions = [position for option in options for position in option.positions]
    remainder = [argument for position, argument in enumerate(command) if position not in positions]
    moved = [command[position] for position in positions]
    line = replace(line, command=remainder)
    for_apply = line.format(moved)
    # The placeholders stay outside the script, so that no shell interprets their values.
    for_command = line.format(wrapper=["sh", "-c", f'exec "$@" {shlex.join(moved)}', "sh"])
    corrections = [
        Detail("If it is meant for apply, put it before --:", [for_apply]),
        Detail("If it is COMMAND's own, put it inside sh -c:", [for_command]),
    ]
    text = "Move each such option."
    if OMITTED_ARGUMENTS in for_apply:
        text += f" {OMITTED_ARGUMENTS} stands for the arguments of COMMAND without {shlex.join(moved)}."
    return Item(text, details=corrections)
