"""Builds the site from ``docs``. Any warning, such as a broken link, is an error.

The table of all messages and the API reference are generated here. CONTRIBUTING.md and CHANGELOG.md are copied in.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from kafkaproto import SchemaSet
from scripts.site.api_reference import render_reference

ROOT = Path(__file__).resolve().parents[2]
PAGES = ROOT / "build/pages"
SITE = ROOT / "build/site"


def main() -> int:
    """Build the site, and return Sphinx's exit code."""
    _collect_pages()
    options = ["--fail-on-warning", "--keep-going", "--quiet", "--jobs", "auto", "-c", str(Path(__file__).parent)]
    sphinx = subprocess.run([sys.executable, "-m", "sphinx", *options, PAGES, SITE], check=False)
    if sphinx.returncode == 0:
        print(f"written: {SITE.relative_to(ROOT)}/index.html")
    return sphinx.returncode


def _collect_pages() -> None:
    """Write the sources of the site into `PAGES`."""
    shutil.rmtree(PAGES, ignore_errors=True)
    shutil.copytree(ROOT / "docs", PAGES)
    shutil.copy(Path(__file__).with_name("index.md"), PAGES)
    with (PAGES / "scenarios/README.md").open("a", encoding="utf-8") as scenarios:
        # Sphinx requires every page to be in a table of contents.
        scenarios.write("\n```{toctree}\n:hidden:\n:glob:\n\n*\n```\n")
    (PAGES / "messages.md").write_text("\n".join(_render_messages()), "utf-8")
    (PAGES / "api.md").write_text("\n".join(render_reference()), "utf-8")
    for name in ("CONTRIBUTING", "CHANGELOG"):
        text = (ROOT / f"{name}.md").read_text("utf-8")
        (PAGES / f"{name.lower()}.md").write_text(text.replace("](docs/", "]("), "utf-8")


def _render_messages() -> Iterator[str]:
    yield "# All messages"
    yield ""
    yield "Their classes are in `kafkaproto.messages`. [The codec](guides/libraries/codec.md) says how they are used."
    yield ""
    yield "| message | kind | API key | versions |"
    yield "| --- | --- | --- | --- |"
    schemas = SchemaSet.bundled()
    for name in schemas.names:
        schema = schemas.schema(name)
        api_key = "" if schema.api_key is None else schema.api_key
        versions = schema.valid_versions or "removed"
        yield f"| `{schema.name}` | {schema.kind.value} | {api_key} | {versions} |"
    yield ""


if __name__ == "__main__":
    sys.exit(main())
