"""No key of a scenario file is misread or silently ignored."""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import Plan
from mockcontroller.options.scenario import read_scenario
from mockcontroller.options.table import OPTIONS, PATH, Scope


@pytest.fixture
def write_scenario(tmp_path):
    def write(line):
        path = tmp_path / "scenario.toml"
        path.write_text(f"[options]\n{line}\n", encoding="utf-8")
        return str(path)

    return write


@pytest.mark.parametrize(
    "name", [name for name, option in OPTIONS.items() if option.type is PATH and name != "scenario"]
)
def test_every_path_expands_the_home_directory(name, write_scenario, tmp_path, monkeypatch):
    for variable in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(variable, str(tmp_path))
    assert read_scenario(write_scenario(f'{name} = "~/zz"')) == {name: str(tmp_path / "zz")}


def test_empty_path_is_an_error(write_scenario):
    with pytest.raises(OptionError, match="data_dir: expected a path"):
        read_scenario(write_scenario('data_dir = ""'))


def test_home_directory_of_an_unknown_user_is_an_error(write_scenario):
    with pytest.raises(OptionError, match="data_dir: unknown home directory ~no-such-user"):
        read_scenario(write_scenario('data_dir = "~no-such-user/zz"'))


@pytest.mark.parametrize("name", [name for name, option in OPTIONS.items() if option.scope is Scope.PROCESS])
def test_every_option_of_the_process_gets_a_warning(name, write_scenario, caplog):
    default = OPTIONS[name].default
    value = '"hunter2"' if default is None else repr(default).lower()
    Plan.of({"scenario": write_scenario(f"{name} = {value}")})
    assert f"{name} is ignored; give {OPTIONS[name].flag} on the command line" in caplog.text
    assert "hunter2" not in caplog.text


def test_empty_file_opens_with_a_warning(tmp_path, caplog):
    path = tmp_path / "scenario.toml"
    path.touch()
    assert read_scenario(str(path)) == {}
    assert caplog.messages == [f"--scenario {path} sets no options"]
