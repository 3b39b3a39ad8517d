"""The pytest plugin with which several machines share a run: ``--part 2/5`` selects the second of five parts."""

import argparse
import re

import pytest


def parse_part(text):
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"expected a part and the number of parts, such as 2/5, but got {text!r}")
    return int(match[1]), int(match[2])


def pytest_addoption(parser):
    parser.addoption("--part", type=parse_part, metavar="N/COUNT", help="run only that part of the selected tests")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Deal out the files in turn, after the other selections. A file stays whole, since its tests share nodes."""
    if config.getoption("part") is None:
        return
    number, count = config.getoption("part")
    paths = sorted({item.path for item in items})
    own_paths = set(paths[number - 1 :: count])
    config.hook.pytest_deselected(items=[item for item in items if item.path not in own_paths])
    items[:] = [item for item in items if item.path in own_paths]
