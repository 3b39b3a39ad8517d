"""Builds the commands that ``every-fault`` is given. An invalid one raises `OptionError`.

A command usually needs a placeholder for the cluster's address, or it would run against some other cluster.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from os import PathLike, fspath
from typing import Any

from everyfault.process.client_under_test import Command
from kafkaproto.common.command_options import OptionError


def has_fixed_address(options: Mapping[str, Any]) -> bool:
    """Whether real brokers listen at a port that an application's own configuration can name."""
    _, _, port = str(options.get("broker_listen") or "").rpartition(":")
    return bool(options.get("real_brokers")) and bool(port.strip("0"))


def build_client(words: Sequence[str], options: Mapping[str, Any]) -> Command:
    """Return the command under test. ``options`` are the options of the mock cluster."""
    is_application = bool(options.get("real_brokers"))
    command = Command(words, needs_address=not is_application)
    if is_application:
        check_broker_address(command, options)
    return command


def check_broker_address(application: Command, options: Mapping[str, Any]) -> None:
    """Raise `OptionError` if an application has no way to find the real brokers.

    Either its command must contain ``{bootstrap_server}``, or ``--broker-listen`` must give the brokers a fixed port.
    """
    if not application.wants_broker and not has_fixed_address(options):
        application.reject_misspelled_address()
        raise OptionError(
            "the application would not find the brokers: --broker-listen can give its fixed address, such as "
            "127.0.0.1:9092, or else the command must contain {bootstrap_server}"
        )


def read_words(value: object) -> list[str] | None:
    """Return the arguments of a command that is given as a list, or ``None`` for any other value."""
    if isinstance(value, list | tuple) and all(isinstance(word, str | PathLike) for word in value):
        return [fspath(word) for word in value]
    return None


def parse_command(option: str, value: object, *, needs_address: bool) -> Command:
    """Return the command of an option. A string is split as by a shell."""
    try:
        words = shlex.split(value) if isinstance(value, str) else read_words(value)
        if words is not None:
            return Command(words, needs_address=needs_address)
    except ValueError as error:
        raise OptionError(f"{option}: {error}") from None
    raise OptionError(f"{option}: expected a command as a list of strings")
