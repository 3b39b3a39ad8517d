"""The pytest plugin that gives each test the markers of its directory. ``pyproject.toml`` explains the markers.

Each target of the Makefile selects its tests by those markers alone.
"""

import re

import pytest

_BACK_ENDS = ("pure", "sanitized")
MARKERS_BY_DIRECTORY = {
    "interop": ("extended",),
    "soak": ("extended",),
    "golden": _BACK_ENDS,
    "codec/compiler": _BACK_ENDS,
    "codec/property": _BACK_ENDS,
    "codec/records": _BACK_ENDS,
    "mock/containment": _BACK_ENDS,
    "codec/messages": ("pure",),
    "codec/native": ("sanitized",),
    "codec/config": ("debian",),
    "secret_leaks": ("debian",),
    "security": ("debian",),
    "user_files": ("debian",),
}
"""An entry holds for each directory whose path ends with it, and for its subdirectories."""


def list_directory_markers(path, config):
    relative_path = f"/{path.relative_to(config.rootpath).as_posix()}"
    return [
        name for directory, names in MARKERS_BY_DIRECTORY.items() if f"/{directory}/" in relative_path for name in names
    ]


@pytest.hookimpl(wrapper=True, optionalhook=True)
def pytest_xdist_auto_num_workers(config):
    """Give tests on mocks a further worker, which uses the time that the others wait for timers and the disk."""
    processor_count = yield
    is_on_mocks = config.getoption("markexpr").endswith(("not extended", "apply"))
    return processor_count + 1 if is_on_mocks else processor_count


def pytest_ignore_collect(collection_path, config):
    """Save the time that importing a module takes, if it cannot have the marker of a small target."""
    match = re.fullmatch(r"(apply|core|debian|pure|sanitized)( and not extended)?", config.getoption("markexpr"))
    if match is None or not collection_path.match("test_*.py"):
        return None
    if match[1] in list_directory_markers(collection_path, config):
        return None
    return None if f"mark.{match[1]}" in collection_path.read_text("utf-8") else True


def pytest_itemcollected(item):
    names = list_directory_markers(item.path, item.config)
    if item.get_closest_marker("quick"):
        names = [name for name in names if name != "extended"]
    if "browser" in item.fixturenames:
        names.append("extended")
    for name in names:
        item.add_marker(name)
