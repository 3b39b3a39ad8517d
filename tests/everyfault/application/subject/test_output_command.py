"""``--output-command`` and the directories of a run, with real processes and no cluster."""

from pathlib import Path

import pytest

from everyfault.application.model.settings import DeliverySettings
from everyfault.application.subject.output_command import OutputCommand, OutputCommandError
from everyfault.application.subject.workspace import open_workspace
from everyfault.process.client_under_test import Command

pytestmark = pytest.mark.trio


@pytest.fixture
def workspace():
    with open_workspace(None, DeliverySettings(), run_number=1) as workspace:
        yield workspace


@pytest.fixture
def rows(workspace):
    return Path(workspace.expand("{work_dir}/rows"))


@pytest.fixture
def command():
    return OutputCommand(Command(["cat", "{work_dir}/rows"], needs_address=False))


@pytest.mark.parametrize(("text", "texts"), [("id\n1\n", ["'1'"]), ("1", ["'1'", "the removal of 'id'"])])
async def test_only_the_changes_of_a_run_are_its_output(workspace, rows, command, text, texts):
    rows.write_text("id\n")
    await command.check_reset(workspace)
    rows.write_text(text)

    assert [entry.text for entry in await command.read(workspace, may_be_absent=False)] == texts


async def test_old_rows_are_rejected(workspace, rows, command):
    await command.check_reset(workspace)
    rows.write_text("1\n")

    with pytest.raises(OutputCommandError, match="it now has '1'"):
        await command.check_reset(workspace)


async def test_only_the_failure_from_before_the_first_run_means_no_rows(workspace, rows, command):
    with open_workspace(None, DeliverySettings(), run_number=2) as other:
        await command.check_reset(other)

    assert await command.read(workspace, may_be_absent=True) == []
    rows.mkdir()
    with pytest.raises(OutputCommandError, match="exits with 1"):
        await command.read(workspace, may_be_absent=True)
