"""The live page follows the list of clusters, and never shows the data of a lost mock or cluster as current."""

import signal
from urllib.parse import urlsplit

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.support.select import Select

from tests.support.browser import is_in_view, read_texts, wait_for_text, wait_until
from tests.support.live_page import click_action, list_enabled_actions, wait_for_node
from tests.support.mocks.control_port import ControlPortClient, control_port
from tests.support.mocks.controller_process import MockProcess

NODES = ("--nodes", "1=4.4,2=4.4,3=4.4", "--seed", "1")
"""With the seed, each mock has the same cluster id."""


@pytest.fixture
def port():
    """A control port without the clusters of other tests."""
    with control_port() as own_port:
        yield own_port


def assert_data_is_marked_as_old(browser, notice):
    assert is_in_view(wait_for_text(browser, "#notice", notice))
    assert "The data below is from " in browser.find_element(By.ID, "notice").text
    for dimmed_id in ("view", "quorum"):
        assert float(browser.find_element(By.ID, dimmed_id).value_of_css_property("opacity")) < 1
    assert browser.find_elements(By.CSS_SELECTOR, "main button")
    assert not browser.find_elements(By.CSS_SELECTOR, "main button:enabled")


def wait_until_current(browser):
    wait_until(browser, lambda: browser.find_elements(By.CSS_SELECTOR, "#view:enabled"), "the view stays disabled")
    assert read_texts(browser, "#notice") == [""]


def wait_for_clusters(browser, *numbers):
    def list_numbers():
        return [text.partition(":")[0] for text in read_texts(browser, "#clusters option:enabled")]

    wait_until(browser, lambda: list_numbers() == list(map(str, numbers)), f"the clusters are not {numbers}")


def list_statuses(url):
    return [node["status"] for node in ControlPortClient(url).request("GET", "/clusters/1/status").body["nodes"]]


def test_ended_mock_is_marked_and_its_successor_is_shown_only_on_request(browser):
    with MockProcess(*NODES, "--control", "127.0.0.1:0") as mock:
        url = mock.ready["control"]
        browser.get(url)
        wait_until_current(browser)
    assert_data_is_marked_as_old(browser, "The mock does not respond")

    with MockProcess(*NODES, "--control", urlsplit(url).netloc):
        assert_data_is_marked_as_old(browser, "another one now runs at this address")
        wait_for_text(browser, "#notice button", "Show cluster 1").click()
        click_action(browser, 3, "Kill")
        wait_for_node(browser, 3, "down")
        assert list_statuses(url) == ["running", "running", "down"]


def test_click_before_the_page_has_noticed_another_mock_does_not_reach_it(browser):
    with MockProcess(*NODES, "--control", "127.0.0.1:0") as mock:
        url = mock.ready["control"]
        browser.get(url)
        wait_until_current(browser)
        # The polls stay pending from here on, as if the mock restarted between two of them.
        browser.execute_script("""
        const send = fetch;
        window.fetch = (path, options) => options.method === "GET"
          ? new Promise(() => window.isPollHeld = true)
          : send(path, options).then((response) => (window.actionStatus = response.status, response));
        """)
        wait_until(browser, lambda: browser.execute_script("return window.isPollHeld"), "the page does not poll")

    with MockProcess(*NODES, "--control", urlsplit(url).netloc):
        click_action(browser, 3, "Kill")
        assert wait_until(browser, lambda: browser.execute_script("return window.actionStatus"), "no action") == 412
        assert list_statuses(url) == ["running"] * 3


def test_page_recovers_once_a_suspended_mock_responds_again(browser):
    with MockProcess(*NODES, "--control", "127.0.0.1:0") as mock:
        browser.get(mock.ready["control"])
        wait_until_current(browser)
        mock.process.send_signal(signal.SIGSTOP)
        try:
            assert_data_is_marked_as_old(browser, "The mock does not respond")
        finally:
            mock.process.send_signal(signal.SIGCONT)

        wait_until_current(browser)
        assert "Kill" in list_enabled_actions(browser, 1)


def test_deleted_cluster_is_marked_until_another_is_selected(browser, port):
    port.start_cluster(node_id=1)
    port.start_cluster(node_id=2)
    browser.get(port.url)
    wait_for_node(browser, 2, "leader")

    port.request("DELETE", "/clusters/2")

    assert_data_is_marked_as_old(browser, "Cluster 2 has ended.")
    wait_for_clusters(browser, 1)
    Select(browser.find_element(By.ID, "clusters")).select_by_value("1")
    wait_for_node(browser, 1, "leader")
    wait_until_current(browser)


def test_list_follows_the_api_and_the_selection_survives_a_reload(browser, port):
    browser.get(port.url)
    wait_for_text(browser, "#notice", "no cluster yet")

    port.start_cluster(node_id=1)
    wait_for_node(browser, 1, "leader")
    port.start_cluster(node_id=2)
    wait_for_clusters(browser, 1, 2)
    wait_for_node(browser, 1, "leader")

    browser.refresh()
    wait_for_node(browser, 1, "leader")

    browser.find_element(By.ID, "create").click()
    wait_for_node(browser, 3000, "leader")
    browser.refresh()
    wait_for_node(browser, 3000, "leader")


def test_address_of_a_missing_cluster_shows_no_other_one(browser, port):
    port.start_cluster()
    browser.get(f"{port.url}/?cluster=7")
    wait_for_text(browser, "#notice", "The mock has no cluster 7.")
    assert read_texts(browser, "#nodes td") == []


@pytest.mark.parametrize("token", ["a+b/c==", "100% a&b"])
def test_token_can_be_appended_in_an_open_tab_and_survives_a_reload(browser, token):
    with control_port(token) as port:
        port._replace(token=token).start_cluster()
        browser.get(port.url)
        wait_for_text(browser, "#notice", "#token=")

        browser.execute_script("location.hash = arguments[0]", f"token={token}")

        click_action(browser, 3000, "Pause")
        wait_for_node(browser, 3000, "paused")
        browser.refresh()
        wait_for_node(browser, 3000, "paused")
