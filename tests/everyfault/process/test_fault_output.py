"""The lines around a position of an output are read whole, and without secrets."""

import io

import pytest

from everyfault.process.fault_output import read_fault_output
from everyfault.process.secrets import Scope, Secret, Secrets

SECRET = "Mk7first\nsecond\nthirdQz9"


def read(earlier, later):
    with Secrets([Secret(SECRET, Scope.ANYWHERE)]).activate():
        return read_fault_output(io.BytesIO((earlier + later).encode()), len(earlier.encode()))


@pytest.mark.parametrize(
    ("earlier", "later", "lines"),
    [
        ("", "a\n", ([], ["a"])),
        ("a\r\n", "\x1b[31mé\x1b[0m\n\nc", (["a"], ["é", "c"])),
        ("a\nb\nc\nunfini", "shed\n", (["b", "c"], ["unfinished"])),
        ("startup\n" * 10_000 + "b\n", "c\n", (["startup", "b"], ["c"])),
    ],
    ids=["at the start", "colours", "within a line", "after a long log"],
)
def test_two_earlier_lines_and_the_later_ones_are_kept(earlier, later, lines):
    assert read(earlier, later) == lines


@pytest.mark.extended
def test_error_is_kept_although_a_long_log_follows():
    assert read("", "ERROR\n" + "debug\n" * 1_000_000).after[0] == "ERROR"


@pytest.mark.parametrize("split", range(len(SECRET) + 1))
def test_secret_is_hidden_wherever_the_fault_splits_it(split):
    before, after = read(f"a\nkey {SECRET[:split]}", f"{SECRET[split:]}\nb\n")

    assert [line for line in (*before, *after) if any(part in line for part in SECRET.split())] == []


@pytest.mark.extended
def test_secret_is_hidden_if_the_end_of_the_kept_output_splits_it():
    for padding in range(len(SECRET) + 1):
        assert "Mk7" not in "".join(read("", "x" * padding + f"{SECRET}\n" * 17_000).after)
