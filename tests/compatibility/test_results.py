"""Commands, routes and files give the results that the releases recorded."""

import pytest

from tests.compatibility.record import RECORDERS, record
from tests.compatibility.recordings import find_differences, load_recordings


@pytest.mark.core
@pytest.mark.extended
@pytest.mark.parametrize("kind", sorted(RECORDERS))
@pytest.mark.usefixtures("short_guard_waits")
def test_results_match_the_recordings(kind):
    current = record(kind)
    differences = []
    for release, released in load_recordings(kind).items():
        differences += find_differences(released, current, release)
    assert not differences, "\n".join(differences)


def test_new_key_is_compatible():
    assert not list(find_differences([{"id": 1}], [{"id": 1, "rack": "a"}]))


@pytest.mark.parametrize("current", [[], [{}], [{"id": 2}], [{"id": True}], [{"id": 1}, {"id": 1}], {"id": 1}])
def test_any_other_change_is_a_difference(current):
    assert len(list(find_differences([{"id": 1}], current))) == 1
