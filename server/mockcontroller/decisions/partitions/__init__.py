"""Partitions: replica placement, leader election and ISR changes."""
