"""Checks the expected results of the config provider tests against real Kafka."""

from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST
from tests.support.user_files.samples import PROVIDERS, set_up_provider_cases


def test_kafka_resolves_provider_references_as_expected(kafka_tools, tmp_path, monkeypatch):
    cases = set_up_provider_cases(tmp_path, monkeypatch)
    lines = []
    for extra_settings, value, _ in cases:
        settings = PROVIDERS | extra_settings | {"value": value}
        lines.append("\t".join(f"{name}={text}" for name, text in settings.items()))

    results = run_java(kafka_tools(NEWEST), "Providers.java", lines)

    for (_, value, expected), result in zip(cases, results, strict=True):
        assert result in list_accepted_results(value, expected=expected), value


def list_accepted_results(value, *, expected):
    """List the valid outputs of ``Providers.java``, which prints a value in hex, or ``error``.

    ``expected`` is ``None`` for an unresolvable reference. Kafka then either fails or leaves the value unchanged.
    """
    if expected is None:
        return ["error", value.encode().hex()]
    return [expected.encode().hex()]
