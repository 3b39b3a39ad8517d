"""A real browser for tests of pages: headless Chromium, by selenium, which is only imported where one is wanted."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from selenium import webdriver
    from selenium.webdriver.remote.webelement import WebElement

TIMEOUT_S = 30


@pytest.fixture(scope="module")
def browser() -> Iterator[webdriver.Chrome]:
    """One for all tests of a module. Without Chromium the test is skipped; where the environment has CI it fails."""
    program = shutil.which("chromium")
    driver = shutil.which("chromedriver")
    if program is None or driver is None:
        assert "CI" not in os.environ, "chromium and chromedriver are needed"
        pytest.skip("chromium and chromedriver are not installed")
    from selenium import webdriver

    options = webdriver.ChromeOptions()
    options.binary_location = program
    for one in ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--window-size=1100,900"):
        options.add_argument(one)
    with webdriver.Chrome(options, webdriver.ChromeService(driver)) as found:
        yield found


def wait_for_text(browser: webdriver.Chrome, selector: str, text: str) -> WebElement:
    """The first element there that has the text."""
    from selenium.webdriver.common.by import By
    from selenium.webdriver.support.ui import WebDriverWait

    def find(_: object) -> WebElement | None:
        return next((one for one in browser.find_elements(By.CSS_SELECTOR, selector) if text in one.text), None)

    found = WebDriverWait(browser, TIMEOUT_S, ignored_exceptions=[Exception]).until(find, f"no {text} in {selector}")
    assert found is not None
    return found


def keep_picture(browser: webdriver.Chrome, name: str) -> None:
    """Save what the browser shows, if ``make pictures`` runs the test."""
    folder = os.environ.get("KAFKAPROTO_PICTURES")
    if folder:
        browser.save_screenshot(f"{folder}/{name}.png")


def fits_its_window(browser: webdriver.Chrome) -> bool:
    """Whether nothing is beyond the right edge."""
    return bool(browser.execute_script("return document.documentElement.scrollWidth <= window.innerWidth"))
