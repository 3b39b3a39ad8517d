"""Apache Kafka's own ``kafka-cluster`` gets the success and the three rejections of README.md."""

import pytest

from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

pytestmark = pytest.mark.core


def test_readme_examples_print_what_they_show_with_real_kafka(kafka_tools, tmp_path):
    # Downloads the release, or skips the test on a machine that cannot run it.
    kafka_tools(NEWEST)
    page, _, _ = (ROOT / "README.md").read_text("utf-8").partition("## Encode and decode")
    assert page.count(f"$ real-kafka {NEWEST} kafka-cluster ") == 4

    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)
