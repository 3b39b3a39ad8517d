"""The wheel is complete: the codec and the commands run from it, and its metadata links to the release's files.

The message definitions are inside the package (K2 in docs/dev/requirements.md).
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from kafkaproto.fixtures.files import build_batch_file
from scripts.metadata_hook import IndexHook
from tests.support.paths import ROOT

pytestmark = pytest.mark.extended


_URL = "https://example.com/kafkaproto"
_EXTERNAL_LINKS = set(re.findall(r"\]\((https://.*?)\)", (ROOT / "README.md").read_text("utf-8")))
_DEFINITION_COUNT = 286
"""The number of definitions in the bundled schema set with the decommission overlay."""

_CODEC_PROGRAM = """
import json, pathlib, sys
import kafkaproto
from kafkaproto.schema.directories import data_directory
home = pathlib.Path(sys.argv[1])
assert home in pathlib.Path(kafkaproto.__file__).parents, kafkaproto.__file__
assert home in data_directory().parents, data_directory()
# The controller id 9990, and no tagged fields.
message = kafkaproto.decode("UnregisterControllerRequest", 0, bytes.fromhex("0000270600"))
overlaid = kafkaproto.SchemaSet.bundled("decommission")
print(json.dumps({
    "controller_id": message.controller_id,
    "encoded": kafkaproto.encode(message, version=0).hex(),
    "definition_count": len(overlaid.names),
    "backend": kafkaproto.backend,
}))
"""


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked source distribution."""
    directory = tmp_path_factory.mktemp("source")
    archive = _build(ROOT, "sdist", directory, KAFKAPROTO_URL=_URL)
    subprocess.run(["tar", "-xf", str(archive), "-C", str(directory)], check=True, timeout=60)
    (unpacked,) = (path for path in directory.iterdir() if path.is_dir())
    return unpacked


@pytest.fixture(scope="module", params=["native", "pure"])
def backend(request: pytest.FixtureRequest) -> str:
    """The codec that the wheel has."""
    return str(request.param)


@pytest.fixture(scope="module")
def wheel(backend: str, source: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    pure = "1" if backend == "pure" else "0"
    return _build(source, "wheel", tmp_path_factory.mktemp("wheel"), KAFKAPROTO_PURE=pure)


@pytest.fixture(scope="module")
def installed(wheel: Path) -> Path:
    """The unpacked wheel. An editable install has no copy of the definitions, so it would prove nothing."""
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(wheel.parent / "site")
    return wheel.parent / "site"


def _build(source: Path, target: str, directory: Path, **environment: str) -> Path:
    build = [sys.executable, "-m", "hatchling", "build", "--target", target, "--directory", str(directory)]
    subprocess.run(build, cwd=source, env=os.environ | environment, check=True, capture_output=True, timeout=120)
    (built,) = directory.iterdir()
    return built


def _run(installed: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    # The wheel comes first on the path, and the working directory is outside the checkout.
    env = {**os.environ, "PYTHONPATH": str(installed)}
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=installed, env=env, capture_output=True, text=True, timeout=60, check=False)


def test_source_distribution_has_only_the_public_pages_on_defects(source: Path) -> None:
    assert {page.name for page in source.rglob("*defect*.md")} == {"patch-defects.md", "upstream-defects.md"}


def test_the_codec_runs_from_the_wheel(backend: str, installed: Path) -> None:
    """Definitions come from inside the package, and so does the codec in C."""
    result = _run(installed, "-c", _CODEC_PROGRAM, str(installed))
    assert result.returncode == 0, result.stderr
    assert json.loads(result.stdout) == {
        "controller_id": 9990,
        "encoded": "0000270600",
        "definition_count": _DEFINITION_COUNT,
        "backend": backend,
    }, result.stderr


def test_the_wheel_exports_the_same_record_batches(installed: Path, tmp_path: Path) -> None:
    """The compressed batches are a data file of the package."""
    command = ["-m", "kafkaproto.tools.inspect.kafkaproto_command", "fixtures", "--out", str(tmp_path), "RecordBatch"]
    result = _run(installed, *command)
    assert result.returncode == 0, result.stderr
    expected = build_batch_file()
    assert (tmp_path / expected.path).read_text("ascii") == expected.text


def test_only_the_native_wheel_is_tied_to_a_platform(backend: str, wheel: Path) -> None:
    tag_patterns = {"pure": r"-py3-none-any\.whl$", "native": r"-abi3-(?!any)\w+\.whl$"}
    assert re.search(tag_patterns[backend], wheel.name)


def test_the_commands_are_in_the_wheel(installed: Path) -> None:
    """Every console script names a module that the wheel has, and the pytest plugin is declared."""
    (entry_points,) = installed.glob("kafkaproto-*.dist-info/entry_points.txt")
    text = entry_points.read_text(encoding="utf-8")
    assert "[pytest11]\nmockcontroller = mockcontroller.testing.plugin" in text
    modules = re.findall(r" = ([\w.]+)", text)
    assert {
        "kafkaproto.tools.kafka.kafka_cluster",
        "kafkaproto.tools.kafka.kafka_features",
        "kafkaupgrade.commands.kafka_upgrade",
        "mockcontroller.testing.plugin",
    } <= set(modules)
    for module in modules:
        assert (installed / Path(*module.split("."))).with_suffix(".py").is_file(), module
    assert _run(installed, "-m", "mockcontroller", "--version").returncode == 0


def test_links_on_a_package_index_lead_to_the_files_of_the_release(installed: Path) -> None:
    (metadata,) = (path.read_text("utf-8") for path in installed.glob("kafkaproto-*.dist-info/METADATA"))
    (version,) = re.findall(r"^Version: (.*)$", metadata, re.MULTILINE)
    markdown_links = re.findall(r"\]\((.*?)\)", metadata)
    project_urls = re.findall(r"^Project-URL: \w+, (.*)$", metadata, re.MULTILINE)
    links = {*markdown_links, *project_urls} - _EXTERNAL_LINKS
    files = {re.sub(f"^{_URL}/(blob|raw)/v{version}/", "", link) for link in links} - {_URL, f"{_URL}/issues"}
    assert {"docs", "CHANGELOG.md", "docs/guides/installing.md"} <= files
    assert f"{_URL}/raw/v{version}/docs/pictures/lost-record.png" in links
    assert [file for file in files if not (ROOT / file.partition("#")[0]).exists()] == []


def test_metadata_has_no_links_to_files_without_a_project_url(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("KAFKAPROTO_URL", raising=False)
    metadata = {"version": "1.0"}
    IndexHook(root=str(ROOT), config={}).update(metadata)
    assert metadata.keys() == {"version", "readme"}
    assert set(re.findall(r"\]\((.*?)\)", str(metadata["readme"]))) == _EXTERNAL_LINKS
