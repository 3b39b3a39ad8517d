"""Turns the ledger of a run into a verdict. These functions are pure, so they are tested without brokers.

A verdict takes four steps:

1. `baseline` finds the link of each output, in the two runs without faults.
2. `comparison` lists the records that a run lacks. It compares ids where the link is certain, and otherwise texts.
3. `rules` has the reasons why such a missing record does not make a case wrong. A record that no rule covers does.
4. `judge` derives the outcome from those rules, and from how the application has ended.

Some absent records never reach the rules, since an earlier step accepts them:

- `comparison` and `id_comparison` accept other batches, and skip what no baseline shows for generated inputs.
- `acknowledgements` accepts records that were compacted or deleted, and `other_topics` those that vary without faults.
- `changes`, `unexpected_records` and `replays` accept some records whose text has changed.
- `delivery.controls` rules out a backlog whose copies the service rejects.
"""
