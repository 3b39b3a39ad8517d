"""The second stage: the rules, and the analyses that they share. ``rule_sets`` selects when each rule applies."""
