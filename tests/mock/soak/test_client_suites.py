"""The integration suites of client libraries pass on real brokers under the mock, as they do on Kafka."""

import pytest

from tests.mock.clients.suites import SUITES, compare_setups
from tests.support.programs import require_program
from tests.support.releases import NEWEST

pytestmark = pytest.mark.soak_only


@pytest.mark.parametrize("name", SUITES)
def test_each_test_that_passes_on_kafka_passes_with_the_mock_and_its_proxy(name, kafka_tools):
    kafka_tools(NEWEST)
    require_program("go")
    assert compare_setups(name) == []
