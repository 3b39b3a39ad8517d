"""Writes the site from ``docs``. Any warning, such as a link that leads nowhere, is an error.

Some pages are made here: the table of all messages, the reference of what programs import, and those that have their
place at the top of the project.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from inspect import isclass
from pathlib import Path

from kafkaproto import SchemaSet
from kafkaproto.schema.model import MessageSchema

ROOT = Path(__file__).resolve().parents[2]
PAGES, SITE = ROOT / "build/pages", ROOT / "build/site"

REFERENCE = {
    "mockcontroller": "Mocks inside a program",
    "mockcontroller.planner": "The upgrade planner",
    "kafkaproto": "Messages, bytes and JSON",
    "kafkaproto.client": "The admin client",
    "kafkaproto.records": "Record batches, logs and snapshots",
}
"""The modules that programs import."""


def main() -> int:
    """Write the site. Returns the exit code."""
    shutil.rmtree(PAGES, ignore_errors=True)
    shutil.copytree(ROOT / "docs", PAGES)
    shutil.copy(Path(__file__).with_name("index.md"), PAGES)
    with (PAGES / "scenarios/README.md").open("a", encoding="utf-8") as scenarios:
        # Only the site needs to know their order.
        scenarios.write("\n```{toctree}\n:hidden:\n:glob:\n\n*\n```\n")
    (PAGES / "messages.md").write_text("\n".join(_messages()), "utf-8")
    (PAGES / "api.md").write_text("\n".join(_reference()), "utf-8")
    for name in ("CONTRIBUTING", "CHANGELOG"):
        text = (ROOT / f"{name}.md").read_text("utf-8").replace("](docs/", "](")
        (PAGES / f"{name.lower()}.md").write_text(text, "utf-8")
    options = ["--fail-on-warning", "--keep-going", "--quiet", "--jobs", "auto"]
    done = subprocess.run(
        [sys.executable, "-m", "sphinx", *options, "-c", str(Path(__file__).parent), PAGES, SITE], check=False
    )
    if done.returncode == 0:
        print(f"written: {SITE.relative_to(ROOT)}/index.html")
    return done.returncode


def _messages() -> Iterator[str]:
    yield "# All messages"
    yield ""
    yield "Their classes are in `kafkaproto.messages`. [The codec](codec.md) says how they are used."
    yield ""
    yield "| message | kind | api key | versions |"
    yield "| --- | --- | --- | --- |"
    schemas = SchemaSet.bundled()
    for schema in (schemas.schema(name) for name in schemas.names):
        yield f"| `{schema.name}` | {schema.kind.value} | {_text(schema.api_key)} | {_versions(schema)} |"
    yield ""


def _versions(schema: MessageSchema) -> str:
    return str(schema.valid_versions) if schema.valid_versions else "removed"


def _text(value: object) -> str:
    return "" if value is None else str(value)


def _reference() -> Iterator[str]:
    yield "# What programs import"
    for name, title in REFERENCE.items():
        module = import_module(name)
        yield f"\n## {title}\n"
        yield f"```{{eval-rst}}\n.. automodule:: {name}\n"
        for exported in module.__all__:
            found = getattr(module, exported)
            kind = "class" if isclass(found) else "function" if callable(found) else "data"
            yield f".. auto{kind}:: {name}.{exported}"
            # Omit members inherited from int and Exception.
            yield "   :members:\n   :inherited-members: int, BaseException\n" if kind == "class" else ""
        yield "```"


if __name__ == "__main__":
    sys.exit(main())
