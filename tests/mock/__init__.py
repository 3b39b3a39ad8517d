"""The mock, and the model of a KRaft cluster that it simulates."""
