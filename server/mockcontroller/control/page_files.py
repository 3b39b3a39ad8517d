"""Locates the files of the live page, without the packages that the control port needs."""

from pathlib import Path

PAGE = Path(__file__).with_name("page")
STYLE_SHEET = PAGE / "base.css"
"""The styles that the live page shares with the HTML report of ``every-fault``."""
