"""A forked program behaves like one in a new interpreter."""

import subprocess
import sys

from tests.support.forked_programs import run_module

PROGRAM = """
import atexit, os, stat, sys
atexit.register(print, "at exit")
print(sys.argv[1:], os.environ["GREETING"], os.getcwd(), stat.S_ISFIFO(os.fstat(2).st_mode), sys.stdout.seekable())
print("more than a pipe holds " * 10_000, file=sys.stderr)
sys.exit(3)
"""


def test_arguments_environment_pipes_and_exit_match_a_subprocess(monkeypatch, tmp_path):
    (tmp_path / "probe.py").write_text(PROGRAM)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("GREETING", "hello")

    expected = subprocess.run([sys.executable, "-m", "probe", "a b"], capture_output=True, text=True, check=False)
    result = run_module("probe", "a b")

    assert (result.returncode, result.stdout, result.stderr) == (3, expected.stdout, expected.stderr)
