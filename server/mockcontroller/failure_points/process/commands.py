"""Builds the commands that ``every-fault`` is given: the client, the setup and the output command.

A command needs a placeholder for the cluster's address, or it would run against some other cluster. The exceptions
are defined here. An invalid command raises `OptionError`.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from os import PathLike, fspath
from typing import TYPE_CHECKING, Any

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.process.client_under_test import WORK_DIR, Command

if TYPE_CHECKING:
    from mockcontroller.failure_points.settings import Settings


def has_fixed_address(options: Mapping[str, Any]) -> bool:
    """Whether real brokers listen at a port that an application's own configuration can name."""
    _, _, port = str(options.get("broker_listen") or "").rpartition(":")
    return bool(options.get("real_brokers")) and bool(port.strip("0"))


def has_fixed_names(client: Command, settings: Settings) -> bool:
    """Whether an application has its own address or topics, which are the same in each run."""
    return not client.wants_broker or bool(settings.input_topic or settings.output_topic)


def has_own_state(client: Command, settings: Settings) -> bool:
    """Whether the options show that an application has state which a setup must prepare anew for each run."""
    has_files = WORK_DIR in client.run_placeholders or settings.output_command is not None
    return has_files or has_fixed_names(client, settings)


def build_client(words: Sequence[str], settings: Settings, options: Mapping[str, Any]) -> Command:
    """Return the command under test. ``options`` are the mock's."""
    return Command(words, keeps_stdout=settings.compare_output, needs_address=not has_fixed_address(options))


def build_setup(value: str | Sequence[str], client: object, settings: Settings, options: Mapping[str, Any]) -> Command:
    """Return the command of ``--setup``. It needs no address if it may prepare only files or a database."""
    may_be_local = options.get("real_brokers") and isinstance(client, Command) and has_own_state(client, settings)
    return _parse_command("--setup", value, needs_address=not may_be_local)


def build_output_command(settings: Settings) -> Command | None:
    """Return the command of ``--output-command``, if there is one."""
    if settings.output_command is None:
        return None
    return _parse_command("--output-command", settings.output_command, needs_address=False)


def read_words(value: object) -> list[str] | None:
    """Return the arguments of a command that is given as a list, or ``None`` for any other value."""
    if isinstance(value, list | tuple) and all(isinstance(word, str | PathLike) for word in value):
        return [fspath(word) for word in value]
    return None


def _parse_command(option: str, value: object, *, needs_address: bool) -> Command:
    try:
        words = shlex.split(value) if isinstance(value, str) else read_words(value)
        if words is not None:
            return Command(words, needs_address=needs_address)
    except ValueError as error:
        raise OptionError(f"{option}: {error}") from None
    raise OptionError(f"{option}: expected a command as a list of strings")
