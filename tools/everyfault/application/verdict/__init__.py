"""Turns the ledger of a run into a verdict. These functions are pure, so they are tested without brokers.

A verdict takes four steps. Each step imports only the earlier ones, and the shared types in `accounting`:

1. `reference` finds the link of each output, in the two runs without faults.
2. `comparison` lists the records that a run lacks. It compares ids where the link is certain, and otherwise texts.
3. `rulebook` has the reasons why such a missing record does not make a case wrong. A record that no rule covers does.
4. `outcome` judges the run by those rules, and by how the application has ended.

Some absent records never reach the rules, since other code accepts them:

- `compared_runs` and `id_comparison` accept other batches, and skip what no baseline shows for generated inputs.
- `acknowledgements` accepts records that were compacted or deleted, and `other_topics` those that vary without faults.
- `changes`, `unexpected_records` and `replays` accept some records whose text has changed.
- `application.controls` rules out a backlog whose copies the service rejects.
"""
