"""``make long`` with a table of tiny forms, in a git repository of its own. As a program, it runs that table."""

import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from scripts.drift import ROOT
from scripts.long_forms.needs import require_program
from scripts.long_forms.runner import main
from scripts.long_forms.table import Form

PROGRAM = """
import signal, sys
from pathlib import Path

from scripts.long_forms.parts import run_part

def call(name):
    with open("build/calls", "a") as calls:
        print(name, file=calls)
    if name == "blocking" and Path("build/block").exists():
        try:
            print("blocked", flush=True)
            signal.pause()
        finally:
            Path("build/cleaned").touch()
    if name == "editing":
        Path("new.py").touch()
    return ["a wrong verdict"] if name == "failing" else []

# A shell's background job ignores SIGINT.
signal.signal(signal.SIGINT, signal.default_int_handler)
sys.exit(", ".join(problem for part in sys.argv[1:] for problem in run_part(part, call, part)) or 0)
"""
"""Its arguments are the names of its parts."""

TABLE = (
    Form(name="divided", summary="a stand-in", module="program"),
    Form(name="lacking", summary="a stand-in", module="program", needs=(require_program("no-such-program"),)),
)


class Project:
    """A repository with the stand-ins' program."""

    def __init__(self, root):
        self.root = root
        (root / "build").mkdir()
        (root / "build/calls").touch()
        (root / ".gitignore").write_text("/build/\n__pycache__/\n")
        (root / "program.py").write_text(PROGRAM)
        subprocess.run(["git", "init", "--quiet"], cwd=root, env={"PATH": os.environ["PATH"]}, check=True)

    def start(self, name, entries):
        command = [sys.executable, "-m", __name__, f"--name={name}", f"--entries={entries}"]
        environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT)}
        return subprocess.Popen(
            command, cwd=self.root, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )

    def run(self, *arguments, exit_code=0):
        with self.start(*arguments) as runner:
            output, _ = runner.communicate()
        assert runner.returncode == exit_code, output
        return output

    @contextmanager
    def run_until_blocked(self, *arguments):
        """Keep the runner in the part "blocking", which passes in later runs, and then interrupt it."""
        block = self.root / "build/block"
        block.touch()
        with self.start(*arguments) as runner:
            try:
                next(line for line in runner.stdout if line.startswith("blocked"))
                block.unlink()
                yield
            finally:
                runner.terminate()
                runner.communicate()
        assert runner.returncode == 130

    def interrupt(self, *arguments):
        with self.run_until_blocked(*arguments):
            pass

    def count_calls(self, *names):
        calls = (self.root / "build/calls").read_text().split()
        return [calls.count(name) for name in names]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], TABLE, Path.cwd()))
