"""Tests that no rule is forgotten: ``@rule`` only defines one, and the planner applies those that a rule set lists."""

import importlib
import pkgutil

import kafkaupgrade
from kafkaupgrade.checks.findings import Rule
from kafkaupgrade.checks.rule_sets import list_all_rules


def collect_defined_rules():
    rules = set()
    for module_info in pkgutil.walk_packages(kafkaupgrade.__path__, prefix=f"{kafkaupgrade.__name__}."):
        module = importlib.import_module(module_info.name)
        rules.update(value for value in vars(module).values() if isinstance(value, Rule))
    return rules


def test_every_rule_is_in_a_rule_set():
    defined_names = sorted(rule.name for rule in collect_defined_rules())
    listed_names = sorted(rule.name for rule in list_all_rules())

    assert defined_names == listed_names, "list each rule in tools/kafkaupgrade/checks/rule_sets.py"
