"""Builds container images from Kafka's jars, this machine's JDK and BusyBox, since the cluster has no registry."""

from __future__ import annotations

import hashlib
import io
import json
import platform
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.java import find_java
from tests.upgrade.real_clusters.node import VERSIONS

from .namespaces import PACKAGES

OLD, NEW = VERSIONS["3.9"], VERSIONS["4.4"]
BROKEN_TAG = f"{NEW}-broken"
"""The image of the new release without the jar of its Raft client, so that its container crashes at each start."""
SANDBOX_IMAGE = "localhost/sandbox:1"
_REPOSITORY = "localhost/kafka"
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
_JAVA_MODULES = "java.se,jdk.management,jdk.unsupported"


def write_images(archive):
    """Write all images into one archive, in the format of ``docker save``."""
    shell = _pack_shell()
    java = _pack_java(archive.with_name("java"))
    start = ["/bin/sh", "/opt/kafka/start-kafka.sh"]
    images = {
        SANDBOX_IMAGE: ([shell], ["/bin/sleep", "infinity"]),
        f"{_REPOSITORY}:{OLD}": ([shell, java, _pack_kafka(OLD)], start),
        f"{_REPOSITORY}:{NEW}": ([shell, java, _pack_kafka(NEW)], start),
        f"{_REPOSITORY}:{BROKEN_TAG}": ([shell, java, _pack_kafka(NEW, omitted=f"kafka-raft-{NEW}.jar")], start),
    }
    files = {}
    manifest = []
    for name, (layers, entry_point) in images.items():
        digests = [hashlib.sha256(layer).hexdigest() for layer in layers]
        config_name = f"config-{len(manifest)}.json"
        files |= dict(zip(digests, layers, strict=True))
        files[config_name] = _format_config(digests, entry_point)
        manifest.append({"Config": config_name, "RepoTags": [name], "Layers": digests})
    files["manifest.json"] = json.dumps(manifest).encode()
    archive.write_bytes(_pack(files))


def _format_config(digests, entry_point):
    config = {
        "architecture": _ARCHITECTURES[platform.machine()],
        "os": "linux",
        "config": {"Entrypoint": entry_point, "Env": ["PATH=/bin:/opt/java/bin", "CLASSPATH=/opt/kafka/libs/*"]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}" for digest in digests]},
    }
    return json.dumps(config).encode()


def _pack_shell():
    busybox = next((PACKAGES / "debian").glob("**/bin/busybox"))
    links = {f"bin/{name}": "busybox" for name in ("sh", "sleep", "cat")}
    return _pack({"bin/busybox": busybox.read_bytes()}, links)


def _pack_java(directory):
    """Return a layer with a Java runtime, and the system libraries that it needs."""
    jlink = find_java().resolve().with_name("jlink")
    subprocess.run([jlink, "--add-modules", _JAVA_MODULES, "--output", directory], check=True)
    paths = [path for path in directory.rglob("*") if path.is_file()]
    files = {f"opt/java/{path.relative_to(directory)}": path.read_bytes() for path in paths}
    binaries = [directory / name for name in ("bin/java", "lib/server/libjvm.so", "lib/libzip.so")]
    dependencies = subprocess.check_output(["ldd", *binaries], text=True)
    for library in map(Path, re.findall(r"(/\S+) \(0x", dependencies)):
        if not library.is_relative_to(directory):
            files[str(library.relative_to("/"))] = library.read_bytes()
    shutil.rmtree(directory)
    return _pack(files)


def _pack_kafka(version, omitted=None):
    jars = [jar for jar in KafkaDistribution.fetch(version).jars if jar.name != omitted]
    files = {f"opt/kafka/libs/{jar.name}": jar.read_bytes() for jar in jars}
    files["opt/kafka/start-kafka.sh"] = Path(__file__).with_name("start-kafka.sh").read_bytes()
    return _pack(files)


def _pack(files, links=None):
    """Return a tar archive of these contents and symbolic links, by path. Every file is executable."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for path, content in files.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(content)
            entry.mode = 0o755
            archive.addfile(entry, io.BytesIO(content))
        for path, target in (links or {}).items():
            entry = tarfile.TarInfo(path)
            entry.type = tarfile.SYMTYPE
            entry.linkname = target
            archive.addfile(entry)
    return buffer.getvalue()
