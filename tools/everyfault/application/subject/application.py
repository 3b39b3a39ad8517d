"""The application under test: its commands, its input and its output."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from everyfault.application.model.sources import Outputs
from everyfault.application.subject.input_records import load_input_records
from everyfault.process.client_under_test import Command
from everyfault.process.commands import parse_command
from everyfault.process.placeholders import (
    INPUT_TOPIC,
    INSTANCE,
    INSTANCE_PLACEHOLDER,
    OUTPUT_TOPIC,
    WORK_DIR,
    select_run_placeholders,
)
from kafkaproto.common.command_options import OptionError
from mockcontroller.options.table import flag

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings


class Application:
    """The application under test as the options describe it: its commands, its input and its outputs.

    Each topic is given by a fixed name or by a placeholder. The constructor raises `OptionError` for invalid options.
    """

    def __init__(self, command: Command, setup: Command | None, settings: DeliverySettings) -> None:
        self.command = command
        self.setup = setup
        self.input_command = build_command(settings, "input_command")
        self.output_command = build_command(settings, "output_command")
        self.settings = settings
        self.has_fixed_names = has_fixed_names(command, settings)
        self.is_unadapted = self.has_fixed_names or settings.service
        """Whether the application was not written for this test, so the runner must discover which topics it uses."""
        self.has_setup_per_run = setup is not None and (
            bool(setup.run_placeholders) or has_own_state(command, settings)
        )
        self.input_topics = list(settings.input_topic or command.run_placeholders & {INPUT_TOPIC})
        self.input_records = {
            topic: load_input_records(settings, index) for index, topic in enumerate(self.input_topics or [INPUT_TOPIC])
        }
        output_topics = list(settings.output_topic or command.run_placeholders & {OUTPUT_TOPIC})
        is_undecided = self.is_unadapted and not output_topics
        self.outputs = Outputs(
            output_topics,
            has_command=self.output_command is not None,
            is_undecided=is_undecided,
            has_http=settings.output_http is not None,
        )
        self._check_input()
        self._check_output()

    def describe(self) -> Iterator[str]:
        """Yield a warning for each placeholder that a command contains, but that the runner passes on unreplaced."""
        commands = filter(None, (self.command, self.setup, self.input_command, self.output_command))
        words = [word.replace(f"${WORK_DIR}", "") for command in commands for word in command.words]
        if any(WORK_DIR in select_run_placeholders(word).sub("", word) for word in words):
            yield (
                f"{WORK_DIR} was passed as it is to a script with a variable of that name; "
                f"for a new directory in each run, rename the variable"
            )
        if self.settings.service and self.settings.instances is None and any(map(INSTANCE_PLACEHOLDER.search, words)):
            yield f"{INSTANCE} was passed as it is, since only --instances replaces it"

    def _check_input(self) -> None:
        settings = self.settings
        for option, value in (("--input", settings.input), ("--keys", settings.keys)):
            if value is not None and not self.input_topics:
                raise OptionError(f"{option}: the command must contain {INPUT_TOPIC}, or --input-topic name one")
        may_fill = self.setup is not None and (self.has_fixed_names or INPUT_TOPIC in self.setup.run_placeholders)
        if not any(self.input_records.values()) and not may_fill:
            raise OptionError(f"--input {settings.input}: has no records, and no --setup fills {self.input_topics[0]}")

    def _check_output(self) -> None:
        if self.outputs.keyed_sources or self.outputs.is_undecided or self.settings.has_keyed_lines:
            return
        requirement = f"requires {OUTPUT_TOPIC} or --output-topic"
        if self.settings.needs_keys:
            raise OptionError(f"--compare: {requirement}; to compare a part of a line, use --compare-pattern")
        if self.settings.ordered:
            raise OptionError(f"--ordered: {requirement}, since a line has no key")


def has_fixed_names(client: Command, settings: DeliverySettings) -> bool:
    """Return whether an application sets its own broker address or topic names, instead of using placeholders."""
    return not client.wants_broker or bool(settings.input_topic or settings.output_topic)


def has_own_state(client: Command, settings: DeliverySettings) -> bool:
    """Return whether the options show that an application has state which ``--setup`` must reset for each run."""
    has_files = WORK_DIR in client.run_placeholders or settings.output_command is not None
    return has_files or bool(settings.dependency) or settings.forwards_http or has_fixed_names(client, settings)


def build_command(settings: DeliverySettings, name: str) -> Command | None:
    """Return the parsed command of the setting with this name, or ``None`` if that setting is not given."""
    value = getattr(settings, name)
    return None if value is None else parse_command(flag(name), value, needs_address=False)
