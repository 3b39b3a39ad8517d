"""The expected results of the config provider tests are real Kafka's."""

from tests.unit.user_files.samples import PROVIDERS, provider_cases

from .java_programs import run_java


def test_kafka_resolves_the_same(kafka_tools, tmp_path, monkeypatch):
    cases = provider_cases(tmp_path, monkeypatch)
    lines = ["\t".join(map("=".join, (PROVIDERS | extra | {"value": value}).items())) for extra, value, _ in cases]
    results = run_java(kafka_tools("4.4.0"), "Providers.java", lines)
    for (_, value, expected), result in zip(cases, results, strict=True):
        assert result in (["error", value.encode().hex()] if expected is None else [expected.encode().hex()]), value
