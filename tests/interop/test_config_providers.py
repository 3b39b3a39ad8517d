"""Checks the expected results of the config provider tests against real Kafka."""

from tests.unit.user_files.samples import PROVIDERS, set_up_provider_cases

from .java_programs import run_java


def test_kafka_resolves_provider_references_as_expected(kafka_tools, tmp_path, monkeypatch):
    cases = set_up_provider_cases(tmp_path, monkeypatch)
    lines = []
    for extra_settings, value, _ in cases:
        settings = PROVIDERS | extra_settings | {"value": value}
        lines.append("\t".join(f"{name}={text}" for name, text in settings.items()))

    results = run_java(kafka_tools("4.4.0"), "Providers.java", lines)

    for (_, value, expected), result in zip(cases, results, strict=True):
        if expected is None:
            # Kafka either fails or leaves the reference unresolved.
            assert result in ("error", value.encode().hex()), value
        else:
            assert result == expected.encode().hex(), value
