"""Turns the ledger of a run into a verdict. These functions are pure, so they are tested without brokers.

A verdict takes four steps:

1. `baseline` finds the link of each output, in the two runs without faults.
2. `comparison` lists the records that a run lacks. It compares ids where the link is certain, and otherwise texts.
3. `rules` has every reason why a missing record does not make a case wrong. A record that no rule covers is lost.
4. `judge` derives the outcome from those rules, and from how the application has ended.
"""
