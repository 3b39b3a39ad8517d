"""Runs the files and commands of statefulsets.md on the workstation, and compares their output with the page."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sysconfig
import threading

from tests.support.docs.console import Session, parse_steps
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT

from .cluster import TIMEOUT_S
from .namespaces import PATH, SCRATCH
from .release import CHART

PAGE = (ROOT / "docs/guides/upgrades/statefulsets.md").read_text("utf-8")
OPERATOR = "operator"
"""The user to whom the page binds its Role."""

_CONSOLE_BLOCK = re.compile(r"^```console\n(.*?)^```$", re.MULTILINE | re.DOTALL)
# The page leaves these to the administrator. Every other command has only the permissions of the Role.
_ADMINISTRATOR_COMMANDS = (
    "python3 helm-upgrade.py ",
    "kubectl get -n kafka statefulset/",
    "kubectl apply ",
    "kubectl create ",
    "sh set-image.sh ",
)
_COMMAND_TIMEOUT_S = 1800


def list_steps(heading):
    """Return the commands of the page's section that has this text in its heading."""
    sections = re.split(r"^##+ ", PAGE, flags=re.MULTILINE)
    (section,) = [text for text in sections if heading in text.partition("\n")[0]]
    return [step for block in _CONSOLE_BLOCK.findall(section) for step in parse_steps(block)]


def list_all_steps():
    return [step for block in _CONSOLE_BLOCK.findall(PAGE) for step in parse_steps(block)]


class Guide(Session):
    """A directory with the page's files and the chart. Commands and their output also go to stdout."""

    def __init__(self, kubernetes, chart=CHART):
        super().__init__(SCRATCH / "workstation")
        self._kubernetes = kubernetes
        self._operator_kubeconfig = kubernetes.credentials.write_kubeconfig(OPERATOR)
        self._forwards = None
        self.followed_steps = []
        self.chart = shutil.copytree(chart, self._directory / "chart")
        for name, text in find_files(PAGE).items():
            (self._directory / name).write_text(text, "utf-8")

    def follow(self, heading):
        """Run the commands of a section, which must succeed and print what the page shows."""
        for step in list_steps(heading):
            self.check(step)
            self.followed_steps.append(step)

    def run(self, command):
        """Run a command line to its end, and return the completed process. Its stdout includes its stderr."""
        process = self._start(command, subprocess.PIPE)
        deadline = threading.Timer(_COMMAND_TIMEOUT_S, os.killpg, [process.pid, signal.SIGKILL])
        deadline.daemon = True
        deadline.start()
        lines = []
        with process:
            for line in process.stdout:
                print(line, end="")
                lines.append(line)
        deadline.cancel()
        return subprocess.CompletedProcess(command, process.returncode, "".join(lines))

    def interrupt_forwards(self):
        """Press Ctrl-C in their terminal, and wait until none of its processes is left."""
        os.killpg(self._forwards.pid, signal.SIGINT)
        self._forwards.wait(TIMEOUT_S)
        self._kubernetes.wait_until(lambda: not _has_processes(self._forwards.pid), "the forwards have ended")

    def _run(self, step):
        if step.command.startswith("sh forward.sh "):
            return self._start_forwards(step.command)
        # No terminal is there to approve the plan.
        approval = " --yes" if step.command.startswith("sh upgrade.sh") else ""
        result = self.run(step.command + approval)
        assert result.returncode == 0, f"{step.command} exited with {result.returncode}"
        return result.stdout

    def _start_forwards(self, command):
        """Start the command as in a second terminal, and return its output once it has reported each forward."""
        log = self._kubernetes.log_directory / "forwards.log"
        with log.open("w") as output:
            self._forwards = self._start(command, output)

        def is_forwarding():
            options = self._directory / "forwards.txt"
            reported = set(re.findall(r"Forwarding from (127\S+)", log.read_text()))
            return reported and reported == set(re.findall(r"=(127\S+)", options.read_text()))

        self._kubernetes.wait_until(is_forwarding, "each port is forwarded")
        return log.read_text()

    def _start(self, command, output):
        is_administrator = command.startswith(_ADMINISTRATOR_COMMANDS)
        print(f"{'administrator' if is_administrator else OPERATOR}$ {command}")
        environment = {
            "PATH": os.pathsep.join([sysconfig.get_path("scripts"), PATH]),
            "HOME": str(self._directory),
            "LANG": "C.UTF-8",
            "KUBECONFIG": str(self._kubernetes.kubeconfig if is_administrator else self._operator_kubeconfig),
        }
        # A terminal delivers Ctrl-C even if this test runs in the background, where it is ignored.
        shell = ["env", "--default-signal=INT", "sh", "-c", command]
        return subprocess.Popen(
            self._kubernetes.workstation.wrap(*shell),
            cwd=self._directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )


def _has_processes(group_id):
    try:
        os.killpg(group_id, 0)
    except ProcessLookupError:
        return False
    return True
