"""The meaning of constraints files: the metadata.version levels at which they reject each value."""

from pathlib import Path

from kafkaproto.config import broker_configs, load_constraints, topic_configs

CONSTRAINTS = Path(__file__).with_name("data") / "constraints"
LEVELS = range(7, 34)
VALUES = {
    ("broker", "acme.tier"): ("gold", "silver", "bronze", ""),
    ("broker", "broker.rack"): ("a", ""),
    ("topic", "acme.ratio"): ("0.4", "0.5", "text"),
    ("topic", "retention.ms"): ("9", "10", "100", "101"),
    ("topic", "cleanup.policy"): ("delete", "delete,compact"),
}


def record_constraints():
    results = {}
    for path in sorted(CONSTRAINTS.glob("rules.*")):
        loaded = load_constraints(path)
        results[path.name] = [[rule.resource, rule.config, rule.level, rule.source] for rule in loaded.constraints]
        definitions = {"broker": loaded.broker(broker_configs()), "topic": loaded.topic(topic_configs())}
        for (resource, name), values in VALUES.items():
            configs = definitions[resource]
            results[f"{path.name} {name} default"] = configs.keys[name].default_text
            for value in values:
                rejected_levels = [level for level in LEVELS if configs.violations(name, value, level)]
                results[f"{path.name} {name}={value}"] = rejected_levels
    return results
