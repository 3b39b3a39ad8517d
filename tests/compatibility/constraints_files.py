"""The meaning of constraints files: the metadata.version levels at which they reject each value."""

from pathlib import Path

from kafkaproto.config import broker_configs, load_constraints, topic_configs

CONSTRAINTS_DIRECTORY = Path(__file__).with_name("data") / "constraints"
METADATA_VERSION_LEVELS = range(7, 34)
"""The levels that Kafka 4.4 supports: 3.3-IV3 to 4.4-IV2."""
SAMPLE_VALUES = {
    ("broker", "acme.tier"): ("gold", "silver", "bronze", ""),
    ("broker", "broker.rack"): ("a", ""),
    ("topic", "acme.ratio"): ("0.4", "0.5", "text"),
    ("topic", "retention.ms"): ("9", "10", "100", "101"),
    ("topic", "cleanup.policy"): ("delete", "delete,compact"),
}
"""Values on both sides of each rule in the files, by resource type and config name."""


def record_constraints():
    """Return each file's rules, its defaults, and the levels that reject each sample value."""
    results = {}
    for path in sorted(CONSTRAINTS_DIRECTORY.glob("rules.*")):
        constraints_file = load_constraints(path)
        results[path.name] = [
            [rule.resource, rule.config, rule.level, rule.source] for rule in constraints_file.constraints
        ]
        definitions = {
            "broker": constraints_file.broker(broker_configs()),
            "topic": constraints_file.topic(topic_configs()),
        }
        for (resource, name), values in SAMPLE_VALUES.items():
            configs = definitions[resource]
            results[f"{path.name} {name} default"] = configs.keys[name].default_text
            for value in values:
                rejected_levels = [level for level in METADATA_VERSION_LEVELS if configs.violations(name, value, level)]
                results[f"{path.name} {name}={value}"] = rejected_levels
    return results
