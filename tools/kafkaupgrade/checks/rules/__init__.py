"""The rules of the check stage, with one module for each subject. ``rule_sets`` selects when each rule applies.

A rule is named after the condition that it checks. Its docstring is the reason for the rule, which the JSON report and
the documentation quote.
"""
