"""``make long`` with a table of tiny forms, in a git repository of its own. As a program, it runs that table."""

import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from scripts.drift import ROOT
from scripts.long_forms.command_line import main
from scripts.long_forms.form import Form
from scripts.long_forms.needs import require_program
from scripts.long_forms.state import State

PROGRAM = """
import os, signal, subprocess, sys
from pathlib import Path

from scripts.long_forms.parts import run_part

name, seed, *words = sys.argv[1:]

def call(name):
    with open("build/calls", "a") as calls:
        print(name, seed, file=calls)
    if name == "blocking" and Path("build/block").exists():
        node = subprocess.Popen([sys.executable, "-c", "import signal; signal.pause()"], start_new_session=True)
        try:
            print("blocked", os.getpid(), node.pid, flush=True)
            signal.pause()
        finally:
            Path("build/cleaned").touch()
    if name == "editing":
        Path("new.py").touch()
    return ["a wrong verdict"] if name == "failing" else []

print("words", words, "CI", os.environ["CI"], flush=True)
call(name)
if name == "divided":
    sys.exit(", ".join(problem for part in words for problem in run_part(part, call, part)) or 0)
if name == "writing":
    Path(words[0]).write_text(seed)
sys.exit(3 if name == "failing" else 0)
"""


def define_form(name, area, **options):
    command = f"python program.py {name} {{KAFKAPROTO_SEED}} {{CASES}}"
    return Form(name=name, area=area, summary="a stand-in", command=command, **options)


TABLE = (
    define_form("failing", "mixed"),
    define_form("lacking", "mixed", needs=(require_program("no-such-program"),)),
    define_form("passing", "mixed"),
    define_form("first", "slow"),
    define_form("blocking", "slow"),
    define_form("last", "slow"),
    define_form("divided", "parts"),
    Form(name="by-file", area="files", summary="a stand-in", command="python -m scripts.long_forms.pytest_parts suite"),
    define_form("writing", "pages", page="page.md"),
)


class Project:
    """A repository with the stand-ins' program."""

    def __init__(self, root):
        self.root = root
        self.state = State(root / "build/long")
        (root / "build").mkdir()
        (root / ".gitignore").write_text("/build/\n__pycache__/\n")
        (root / "page.md").write_text("results\n")
        (root / "program.py").write_text(PROGRAM)
        self.git("init")
        self.git("add", ".")
        self.git("-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--message", "Begin")

    def git(self, *arguments):
        environment = {"PATH": os.environ["PATH"]}
        return subprocess.check_output(["git", *arguments], cwd=self.root, env=environment, text=True).strip()

    def start(self, *arguments):
        command = [sys.executable, "-m", __name__, *arguments]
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
        """Yield the runner and the process ids of the form "blocking", which passes in later runs."""
        block = self.root / "build/block"
        block.touch()
        with self.start(*arguments) as runner:
            try:
                line = next(line for line in runner.stdout if line.startswith("blocked"))
                block.unlink()
                yield runner, [int(pid) for pid in line.split()[1:]]
            finally:
                runner.terminate()
                runner.communicate()

    def interrupt(self, *arguments):
        with self.run_until_blocked(*arguments):
            pass

    def list_seeds(self, name):
        """Return the seed of each call of a form's program."""
        calls = map(str.split, (self.root / "build/calls").read_text().splitlines())
        return [seed for called_name, seed in calls if called_name == name]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], TABLE, Path.cwd()))
