"""The operator's account and shell, in the case's own namespaces."""

from __future__ import annotations

import re
import subprocess
import time
from pathlib import Path

from tests.support.docs.console import PATH

from .guides import FILES
from .image import USER
from .isolation import mount
from .network import format_hosts_file


class Workstation:
    """A home directory with an ssh key and the guides' files. Commands and their output go to ``commands.log``."""

    def __init__(self, directory, image, log_directory):
        self._home = directory / "home"
        self._log_path = log_directory / "commands.log"
        self._environment = {"HOME": str(self._home), "LANG": "C.UTF-8", "PATH": PATH, "TMPDIR": str(directory)}
        self._home.mkdir(parents=True)
        self._replace_system_files(directory)
        self._configure_ssh(image)
        # The upgrade guide names this file, and these listeners need no settings.
        (self._home / "admin.properties").touch()
        for name, text in FILES.items():
            (self._home / name).write_text(text, "utf-8")

    @property
    def public_key(self):
        return (self._home / ".ssh/id_ed25519.pub").read_text()

    def try_to_run(self, command, typed=""):
        """Run a command line with this input. The result's stdout includes stderr."""
        self.log(f"$ {command}")
        lines = []
        with subprocess.Popen(
            ["sh", "-c", command],
            cwd=self._home,
            env=self._environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as process:
            process.stdin.write(typed)
            process.stdin.close()
            # Each line is logged at once, so that the log also shows a command that never ends.
            for line in process.stdout:
                self.log(line.rstrip("\n"))
                lines.append(line)
        self.log(f"exit code {process.returncode}")
        return subprocess.CompletedProcess(command, process.returncode, "".join(lines))

    def run(self, command, typed=""):
        """Run a command line that must succeed, and return its output."""
        result = self.try_to_run(command, typed)
        assert result.returncode == 0, f"exit code {result.returncode} from {command}\n{result.stdout}"
        return result.stdout

    def log(self, text):
        with self._log_path.open("a", encoding="utf-8") as log:
            print(time.strftime("%T"), text, file=log)

    def _replace_system_files(self, directory):
        """Make the hosts' names known, and move root's home, which ssh and Ansible look up in /etc/passwd."""
        accounts = Path("/etc/passwd").read_text()
        texts = {
            "hosts": format_hosts_file(),
            "passwd": re.sub(r"(?m)^root:.*$", f"root:x:0:0::{self._home}:/bin/sh", accounts),
        }
        for name, text in texts.items():
            (directory / name).write_text(text)
            mount("--bind", directory / name, f"/etc/{name}")

    def _configure_ssh(self, image):
        directory = self._home / ".ssh"
        directory.mkdir(mode=0o700)
        self.run("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
        (directory / "config").write_text(f"User {USER}\n")
        host_key = (image / "etc/ssh/ssh_host_ed25519_key.pub").read_text()
        (directory / "known_hosts").write_text(f"kafka? {host_key}")
