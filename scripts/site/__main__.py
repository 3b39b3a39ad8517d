"""Builds the site from ``docs``. Any warning, such as a broken link, is an error.

The table of all messages and the API reference are generated here. README.md is the first page.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from kafkaproto import SchemaSet
from scripts.site.api_reference import render_reference
from scripts.site.contents import PROJECT_PAGES, SUBPAGES, TOOL_GROUPS

ROOT = Path(__file__).resolve().parents[2]
PAGES = ROOT / "build/pages"
SITE = ROOT / "build/site"

_NO_SEARCH = "---\nno-search: true\n---\n\n"
"""The front matter that keeps a page out of the search results."""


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
    # Sphinx would keep the HTML of a page that has been moved.
    shutil.rmtree(SITE, ignore_errors=True)
    shutil.copytree(ROOT / "docs", PAGES)
    (PAGES / "messages.md").write_text("\n".join(_render_messages()), "utf-8")
    (PAGES / "api.md").write_text("\n".join(render_reference()), "utf-8")
    for name in ("CONTRIBUTING.md", "CHANGELOG.md"):
        (PAGES / name).write_text(_read_root_page(name), "utf-8")
    (PAGES / "index.md").write_text(_read_root_page("README.md"), "utf-8")
    for path in PAGES.rglob("*.md"):
        path.write_text(_add_captions(path.read_text("utf-8")), "utf-8")
    # The contributors' pages share most words with the manual, and would bury it in the search results.
    for path in (PAGES / "dev").rglob("*.md"):
        path.write_text(_NO_SEARCH + path.read_text("utf-8"), "utf-8")
    _add_sidebar()


def _add_sidebar() -> None:
    """List each tool's start page, guides and reference. The last two are folded, so that all tools fit on a screen."""
    for group, (start_page, *pages) in TOOL_GROUPS.items():
        guides = [page for page in pages if page.startswith("guides/")]
        reference = [page for page in pages if page not in guides]
        entries = [start_page]
        for label, section_pages in (("Guides", guides), ("Reference", reference)):
            # The theme folds pages only below another page.
            section = f"{start_page}-{label.lower()}"
            lines = [f"# {group}: {label.lower()}", "", "```{toctree}", ":maxdepth: 1", ""]
            lines += [*(f"/{page}" for page in section_pages), "```", ""]
            (PAGES / f"{section}.md").write_text(_NO_SEARCH + "\n".join(lines), "utf-8")
            entries.append(f"{label} <{section}>")
        _append_toctree("index.md", f":caption: {group}", entries)
    _append_toctree("index.md", ":caption: Project", PROJECT_PAGES)
    for name, patterns in SUBPAGES.items():
        _append_toctree(name, ":glob:", patterns)


def _read_root_page(name: str) -> str:
    return (ROOT / name).read_text("utf-8").replace("](docs/", "](")


def _add_captions(page: str) -> str:
    """Show the file name that follows a code block's language, unless only the tests need it."""
    page = re.sub(r"^(```\w+) test:\S+$", r"\1", page, flags=re.MULTILINE)
    return re.sub(r"^```(\w+) (\S+)$", r"```{code-block} \1\n:caption: \2\n", page, flags=re.MULTILINE)


def _append_toctree(name: str, option: str, pages: Sequence[str]) -> None:
    with (PAGES / name).open("a", encoding="utf-8") as page:
        page.write("\n".join(["", "```{toctree}", ":hidden:", option, "", *pages, "```", ""]))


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
