"""The root directory from which each host boots: Debian, with the prerequisites of the systemd guide."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution

from .guides import NEW_VERSION, OLD_VERSION
from .isolation import run_isolated
from .packages import list_debian_sources

USER = "ops"
"""The operator's account on the hosts."""

_FILES = Path(__file__).with_name("files")
_PACKAGES = (
    "dbus",
    "default-jre-headless",
    "openssh-server",
    "python3",
    "sudo",
    "systemd-container",
    "systemd-sysv",
)
_INSTALL_TIMEOUT_S = 1800


def build_image(root, log_path):
    _install_debian(root, log_path)
    _add_accounts(root)
    for version in (OLD_VERSION, NEW_VERSION):
        _unpack_release(root, version)
    (root / "opt/kafka").symlink_to(format_release_directory(OLD_VERSION))
    (root / "etc/kafka").mkdir()
    shutil.copy(_FILES / "kafka.service", root / "etc/systemd/system")
    # The installation has copied the machine's name servers.
    (root / "etc/resolv.conf").unlink()


def format_release_directory(version):
    return f"/opt/kafka_2.13-{version}"


def _install_debian(root, log_path):
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    options = ["--mode=root", "--variant=apt", f"--include={','.join(_PACKAGES)}"]
    command = ["mmdebstrap", *options, suite, root, *list_debian_sources()]
    environment = os.environ | {"TMPDIR": str(root.parent)}
    with log_path.open("w") as log:
        exit_code = run_isolated(
            command, timeout_s=_INSTALL_TIMEOUT_S, env=environment, stdout=log, stderr=subprocess.STDOUT
        )
    if exit_code != 0:
        raise SystemExit(f"hosts-test: mmdebstrap has failed, see {log_path}")


def _add_accounts(root):
    useradd = ["chroot", root, "/usr/sbin/useradd", "--no-log-init"]
    subprocess.run([*useradd, "--system", "kafka"], check=True)
    subprocess.run([*useradd, "--create-home", "--shell", "/bin/bash", USER], check=True)
    sudoers = root / "etc/sudoers.d" / USER
    sudoers.write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
    sudoers.chmod(0o440)


def _unpack_release(root, version):
    """Lay out Maven's jars like Kafka's archive. Maven lacks Kafka's scripts, so two of ours replace them."""
    directory = root / format_release_directory(version).lstrip("/")
    (directory / "libs").mkdir(parents=True)
    for jar in KafkaDistribution.fetch(version).jars:
        shutil.copyfile(jar, directory / "libs" / jar.name)
    (directory / "bin").mkdir()
    for script in _FILES.glob("*.sh"):
        copy = shutil.copyfile(script, directory / "bin" / script.name)
        copy.chmod(0o755)
