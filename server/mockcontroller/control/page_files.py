"""Locates the files of the live page, without the packages that the control port needs."""

from pathlib import Path

PAGE = Path(__file__).with_name("page")
STYLE_SHEET = PAGE / "page.css"
"""The HTML report of ``every-fault`` has this style too."""
