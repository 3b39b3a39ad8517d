"""A client with an old protocol version gets its refused request named, and both hints work."""

import pytest

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import RELAY_ARGUMENTS, build_command

pytestmark = pytest.mark.usefixtures("newest_kafka")


def judge(version, **options):
    command = build_command("pinned_relay.py", *RELAY_ARGUMENTS, version)
    return every_fault(command, real_brokers=1, faults="no-fault", **options)


def test_old_fetch_is_named_with_the_release_that_accepts_it():
    with pytest.raises(BaselineFailedError, match=r"(?s)refuse: Fetch v3 .*raise the protocol.*--release 3\.9$"):
        judge("0.10.2")


@pytest.mark.parametrize(("version", "options"), [("3.0", {}), ("0.10.2", {"release": "3.9"})])
def test_client_passes_without_a_warning_after_either_hint(version, options):
    report = judge(version, **options)

    assert (report.wrong, report.error, report.warnings) == ([], None, [])
