"""Tests how the field names of Kafka's definitions are spelled in Python and JSON."""

from __future__ import annotations

from kafkaproto.schema.names import attribute_name, json_name, snake_case


def test_field_names_are_converted_for_python_and_json() -> None:
    """KRaft is one word in Python, and in JSON only the first letter changes."""
    assert snake_case("KRaftVersionFeature") == "kraft_version_feature"
    assert snake_case("ISRs") == "is_rs"
    assert snake_case("TopicIDs") == "topic_i_ds"
    assert snake_case("ThrottleTimeMs") == "throttle_time_ms"
    assert json_name("KRaftVersionFeature") == "kRaftVersionFeature"
    attributes = [attribute_name(name) for name in ("From", "Self", "Schema", "Class", "Name")]
    assert attributes == ["from_", "self_", "schema_", "class_", "name"]
