"""Uses the table of nodes on the control port's live page."""

from tests.support.browser import wait_until


def _find_row(browser, node_id):
    return browser.find_element("xpath", f"//table[@id='nodes']//tr[td[1]='{node_id}']")


def wait_for_node(browser, node_id, text):
    """Wait until the node's row contains the text, in which a space stands for any white space."""
    wait_until(browser, lambda: text in " ".join(_find_row(browser, node_id).text.split()), f"{node_id} is not {text}")


def list_enabled_actions(browser, node_id):
    return [button.text for button in _find_row(browser, node_id).find_elements("css selector", "button:enabled")]


def click_action(browser, node_id, action):
    """Click one of a node's buttons as soon as it is enabled."""

    def click():
        button = _find_row(browser, node_id).find_element("xpath", f".//button[text()='{action}']")
        if not button.is_enabled():
            return False
        button.click()
        return True

    wait_until(browser, click, f"{action} is not enabled for {node_id}")
