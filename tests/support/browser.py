"""Headless Chromium for the tests of HTML pages. Selenium is imported only when a test needs it."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.support.programs import require_program

if TYPE_CHECKING:
    from selenium import webdriver
    from selenium.webdriver.remote.webelement import WebElement

TIMEOUT_S = 30


@pytest.fixture(scope="module")
def browser() -> Iterator[webdriver.Chrome]:
    """A browser for all tests of a module. Without Chromium they are skipped, or fail in CI."""
    program = require_program("chromium")
    driver = require_program("chromedriver")
    from selenium import webdriver

    options = webdriver.ChromeOptions()
    options.binary_location = program
    for argument in ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--window-size=1100,900"):
        options.add_argument(argument)
    with webdriver.Chrome(options, webdriver.ChromeService(driver)) as chrome:
        yield chrome


def wait_for_text(browser: webdriver.Chrome, selector: str, text: str) -> WebElement:
    """Wait for an element that matches the CSS selector and contains the text, and return it."""
    from selenium.webdriver.common.by import By

    def find() -> WebElement | None:
        for element in browser.find_elements(By.CSS_SELECTOR, selector):
            if text in element.text:
                return element
        return None

    return wait_until(browser, find, f"no {text} in {selector}")


def read_texts(browser, selector):
    """Return the text of each element that matches the CSS selector, all at one moment."""
    script = "return [...document.querySelectorAll(arguments[0])].map((element) => element.innerText.trim())"
    return browser.execute_script(script, selector)


def wait_until(browser, condition, failure):
    """Return the first true result of ``condition``. It is tried again if the page replaces an element meanwhile."""
    from selenium.webdriver.support.ui import WebDriverWait

    wait = WebDriverWait(browser, TIMEOUT_S, poll_frequency=0.05, ignored_exceptions=[Exception])
    return wait.until(lambda _: condition(), message=failure)


def set_viewport(browser, width, height=900):
    """Give the page that many pixels. Chromium's own window cannot be narrower than 500."""
    metrics = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)


def open_at_width(browser: webdriver.Chrome, page: Path, width: int) -> None:
    """Open a file in a viewport of that many pixels."""
    set_viewport(browser, width)
    browser.get(page.as_uri())


def save_screenshot(view: webdriver.Chrome | WebElement, name: str) -> None:
    """Save what the browser or an element shows, if ``make pictures`` runs the test."""
    directory = os.environ.get("KAFKAPROTO_PICTURES")
    if directory:
        save = view.screenshot if hasattr(view, "screenshot") else view.save_screenshot
        save(f"{directory}/{name}.png")


def fits_its_window(browser: webdriver.Chrome) -> bool:
    """Whether nothing is beyond the right edge."""
    return bool(browser.execute_script("return document.documentElement.scrollWidth <= window.innerWidth"))


def is_in_view(element):
    """Whether the element is visible without scrolling, and nothing covers its middle."""
    script = """
    const { left, top, width, height } = arguments[0].getBoundingClientRect();
    return arguments[0].contains(document.elementFromPoint(left + width / 2, top + height / 2));
    """
    return element.parent.execute_script(script, element)
