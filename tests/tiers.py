"""The pytest plugin that divides the tests among `make test` and the targets for extended tests.

A test is quick unless it is marked ``extended``, which this plugin also does by its id. Two parts of the
extended tests run before each change lands too: the core, and the tests of ``apply`` that need only mocks.
"""

import pytest

QUICK_EXPRESSION = "not extended"
CORE_EXPRESSION = "core"
APPLY_EXPRESSION = "apply"

APPLY = (
    "tests/compatibility/test_state_files.py",
    "tests/property/upgrades/test_accounts.py",
    "tests/property/upgrades/test_batches.py",
    "tests/property/upgrades/test_repairs.py",
    "tests/property/upgrades/test_resumption.py",
    "tests/property/upgrades/test_transitions.py",
    "tests/unit/demo/",
    "tests/unit/kafkaupgrade/commands/test_kafka_upgrade_apply.py",
    "tests/unit/kafkaupgrade/rollout/test_rack_check.py",
)
"""The paths of `make test-apply`."""

EXTENDED = (
    *APPLY,
    "tests/differential/",
    "tests/interop/",
    "tests/soak/",
    "tests/unit/docs/test_pages.py",
    "tests/unit/client/test_item_calls_under_every_fault.py",
    "tests/unit/command/test_every_fault.py",
    "tests/unit/config/test_canary_cluster.py",
    "tests/unit/config/test_canary_errors.py",
    "tests/unit/docs/test_scenarios.py",
    "tests/unit/failure_points/test_plugin.py",
    "tests/unit/test_native_build.py",
    "tests/unit/test_platforms.py::test_the_code_type_checks",
    "tests/unit/test_type_checkers.py",
    "tests/unit/test_wheel.py",
)
"""Prefixes of the ids of tests that are too slow for `make test`."""

QUICK_INTEROP = ("tests/interop/test_mock_with_real_tools.py", "tests/interop/test_kafka_cluster_tool.py")
"""The exceptions, so that `make test` runs Kafka's own ``kafka-cluster``. They mark their own extended tests."""

_EXAMPLES = "tests/interop/test_other_languages.py::test_examples_print_the_documented_output"
CORE = {
    "Kafka's kafka-cluster": (
        "tests/interop/test_readme.py",
        "tests/interop/test_mock_with_real_tools.py::test_older_tools_work_with_their_own_and_the_newest_release[4.0",
    ),
    "Kafka's classes": ("tests/interop/test_fixtures.py", "tests/interop/test_batch_fixtures.py::test_kafka"),
    "an upgrade of real nodes with apply": ("tests/interop/test_upgrade_guide.py::test_guides_upgrade_a_secured",),
    "a real broker, with Java's client and confluent-kafka": ("tests/interop/test_mock_as_broker.py",),
    "a lossy and a correct service under every-fault": ("tests/interop/test_guide_service.py",),
    "Ansible": ("tests/interop/test_automation_recipes.py::test_the_play_stops_no_node_without_the_release",),
    "Chromium": ("tests/unit/control/test_page.py::test_submitted_fault_rejects_one_request",),
    "curl": (f"{_EXAMPLES}[reference/control-curl]",),
    "Go": (f"{_EXAMPLES}[guides/testing/go-go]",),
    "Node.js": (f"{_EXAMPLES}[guides/testing/nodejs-node]",),
    "kcat and kafka-python": ("tests/interop/test_admin_tools.py::test_admin_tool_output_matches_real_brokers",),
    "pip": ("tests/interop/test_installing.py::test_examples_run_in_a_fresh_installation[documented]",),
    "pyright": ("tests/unit/test_type_checkers.py::test_pyright_reports_exactly_the_marked_lines",),
    "kio": ("tests/interop/test_fixtures_with_kio.py::test_kio_reads_and_writes_nine_in_ten_unlabelled_vectors",),
    "MIT Kerberos": ("tests/interop/test_kerberos.py::test_tools_and_planner_authenticate_like_kafka[keytab-contr",),
    "tshark": ("tests/interop/test_wireshark.py::test_documented_tshark_commands_work",),
    "the README": ("tests/unit/docs/test_pages.py::test_examples_print_what_the_page_shows[README.md]",),
}
"""The extended tests that run before each change lands: prefixes of their ids, by the outside system that they use."""

_CORE_PREFIXES = tuple(prefix for prefixes in CORE.values() for prefix in prefixes)


def pytest_configure(config):
    config.addinivalue_line("markers", "extended: runs in `make test-extended` instead of `make test`")
    config.addinivalue_line("markers", "core: an extended test that `make test-core` runs too")
    config.addinivalue_line("markers", "apply: an extended test that `make test-apply` runs too")


@pytest.hookimpl(wrapper=True, optionalhook=True)
def pytest_xdist_auto_num_workers(config):
    """Give tests on mocks a further worker, which uses the time that the others wait for timers and the disk."""
    processor_count = yield
    return (
        processor_count + 1 if config.getoption("markexpr") in (QUICK_EXPRESSION, APPLY_EXPRESSION) else processor_count
    )


def pytest_ignore_collect(collection_path, config):
    """Save the time that importing the modules of other targets takes."""
    expression = config.getoption("markexpr")
    if expression in (QUICK_EXPRESSION, APPLY_EXPRESSION) and collection_path.is_file():
        path = collection_path.relative_to(config.rootpath).as_posix()
        if expression == APPLY_EXPRESSION and not path.startswith(APPLY):
            return True
        if expression == QUICK_EXPRESSION and path.startswith(EXTENDED) and path not in QUICK_INTEROP:
            return True
    return None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    for item in items:
        is_slow = (
            item.nodeid.startswith(EXTENDED) or item.get_closest_marker("interop") or "browser" in item.fixturenames
        )
        if is_slow and not item.nodeid.startswith(QUICK_INTEROP):
            item.add_marker("extended")
        if item.nodeid.startswith(_CORE_PREFIXES):
            item.add_marker("core")
        if item.nodeid.startswith(APPLY):
            item.add_marker("apply")

    collects_whole_core = config.getoption("markexpr") == CORE_EXPRESSION and not config.getoption("file_or_dir")
    if collects_whole_core:
        _require_each_core_test(items)


def _require_each_core_test(items):
    """Fail if a test of the core was renamed, since it would otherwise leave the core unnoticed."""
    for prefix in _CORE_PREFIXES:
        if not any(item.nodeid.startswith(prefix) for item in items):
            raise pytest.UsageError(f"tests/tiers.py: CORE has {prefix}, which matches no test")
