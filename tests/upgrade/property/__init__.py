"""Executes upgrade plans on generated mock clusters, and observes the outcome without the planner's rules."""
