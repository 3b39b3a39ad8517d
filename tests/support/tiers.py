"""The pytest plugin that gives each test the markers of its directory.

``pyproject.toml`` explains the markers. Each target of the Makefile selects its tests by those alone.
"""

import pytest

from tests.support.seeding import IS_SOAK, ROUNDS, SEED

_QUICK = "not extended"
_BACK_ENDS = ("pure", "sanitized")
MARKERS_BY_DIRECTORY = {
    "interop": ("extended",),
    "soak": ("extended", "soak"),
    "property": ("soak",),
    "interop/differential": ("soak",),
    "golden": _BACK_ENDS,
    "codec/compiler": _BACK_ENDS,
    "codec/property": _BACK_ENDS,
    "codec/records": _BACK_ENDS,
    "mock/containment": (*_BACK_ENDS, "soak"),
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
    """Give the tests of ``.ci/run`` a further worker, for the time that the others wait for timers and the disk."""
    processor_count = yield
    return processor_count + 1 if config.getoption("markexpr") in (_QUICK, "core") else processor_count


def pytest_report_header():
    return f"KAFKAPROTO_SEED={SEED} KAFKAPROTO_ROUNDS={ROUNDS}"


def pytest_ignore_collect(collection_path, config):
    """Save the time that importing a module takes, if none of its tests can have the selected marker."""
    if not collection_path.match("test_*.py"):
        return None
    expression = config.getoption("markexpr")
    directory_markers = list_directory_markers(collection_path, config)
    if expression == _QUICK and "extended" in directory_markers:
        required = "quick"
    elif expression in ("core", "debian", "pure", "sanitized", "soak"):
        required = expression
    else:
        return None
    may_match = required in directory_markers or f"mark.{required}" in collection_path.read_text("utf-8")
    return None if may_match else True


def pytest_itemcollected(item):
    names = list_directory_markers(item.path, item.config)
    if item.get_closest_marker("quick"):
        names = [name for name in names if name != "extended"]
    if "browser" in item.fixturenames:
        names.append("extended")
    if item.get_closest_marker("soak_only"):
        names += ["extended", "soak"]
        item.add_marker(pytest.mark.skipif(not IS_SOAK, reason="it takes many minutes, so only make soak runs it"))
    for name in names:
        item.add_marker(name)
