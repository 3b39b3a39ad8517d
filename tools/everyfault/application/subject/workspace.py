"""The names, directories and environment that the commands of one run share."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from everyfault.application.model.output import OutputReader
from everyfault.process.client_process import ClientProcess
from everyfault.process.client_result import ClientResult
from everyfault.process.client_under_test import Command
from everyfault.process.placeholders import (
    GROUP,
    INPUT_TOPIC,
    INSTANCE_PLACEHOLDER,
    OUTPUT_TOPIC,
    WORK_DIR,
    select_run_placeholders,
)

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings
    from mockcontroller.embedded.cluster import AsyncMockCluster

_TEMP_DIR = "{temp_dir}"
"""The placeholder that replaces the path of a service's temporary directory in the service's output.

This placeholder is not expanded in a command line. A command finds the directory in TMPDIR instead.
"""


@contextmanager
def open_workspace(mock: AsyncMockCluster, settings: DeliverySettings, run_number: int) -> Iterator[Workspace]:
    """Yield the workspace of a run. Its directories are removed afterwards, without following symbolic links."""
    with tempfile.TemporaryDirectory(prefix="every-fault-", ignore_cleanup_errors=True) as directory:
        yield Workspace(mock, settings, run_number, Path(directory))


class Workspace:
    """Replaces the placeholders of a run, and runs its commands."""

    def __init__(self, mock: AsyncMockCluster, settings: DeliverySettings, run_number: int, directory: Path) -> None:
        self._mock = mock
        self._timeout = settings.timeout
        # The names are distinctive and of equal length, so that they can be found and replaced in any output.
        prefix = f"every-fault-{run_number:05}"
        generated = {INPUT_TOPIC: f"{prefix}-input", OUTPUT_TOPIC: f"{prefix}-output", GROUP: f"{prefix}-group"}
        for placeholder, name in ((WORK_DIR, "work"), (_TEMP_DIR, "temp")):
            (directory / name).mkdir()
            generated[placeholder] = str(directory / name)
        self.reader = OutputReader(settings, generated)
        fixed = {INPUT_TOPIC: settings.input_topic, OUTPUT_TOPIC: settings.output_topic}
        self._values = generated | {placeholder: names[0] for placeholder, names in fixed.items() if names}
        self._has_instances = settings.instances is not None
        self._temp_directories = {1: generated[_TEMP_DIR]} if settings.service else {}
        if settings.instances == 2:
            self._temp_directories[2] = tempfile.mkdtemp(prefix="second-", dir=directory)

    def expand(self, text: str) -> str:
        """Return the text with this run's values in place of the placeholders."""
        return select_run_placeholders(text).sub(lambda match: self._values[match[0]], text)

    def restore(self, text: str) -> str:
        """Return the text with placeholders in place of the values that differ between runs."""
        return self.reader.restore_placeholders(text)

    async def run(
        self,
        command: Command,
        process: ClientProcess | None = None,
        *,
        keeps_stdout: bool,
        is_unbuffered: bool = False,
        instance: int = 1,
    ) -> ClientResult:
        """Run a command, by default in a process with ``--timeout``. Raises `OptionError` if it cannot start."""
        arguments = list(map(self.expand, command.resolve(self._mock)))
        if self._has_instances:
            arguments = [INSTANCE_PLACEHOLDER.sub(str(instance), argument) for argument in arguments]
        process = process or ClientProcess(self._timeout)
        environment = _build_environment(self._temp_directories[instance]) if self._temp_directories else None
        if is_unbuffered:
            environment = {**(environment or os.environ), "PYTHONUNBUFFERED": "1"}
        return await process.run(arguments, keeps_stdout=keeps_stdout, environment=environment)


def _build_environment(temp_directory: str) -> dict[str, str]:
    """Return the environment variables that make a process use ``temp_directory`` for its temporary files.

    Kafka Streams keeps its state there by default, and that state must not carry over to another run.
    """
    # Java ignores TMPDIR.
    java_options = f'{os.environ.get("JAVA_TOOL_OPTIONS", "")} "-Djava.io.tmpdir={temp_directory}"'
    return {**os.environ, "TMPDIR": temp_directory, "JAVA_TOOL_OPTIONS": java_options.strip()}
