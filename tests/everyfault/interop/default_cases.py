"""The default cases of a trial that has run only a few named ones."""

from unittest.mock import Mock

from everyfault.application import trial


def spy_on_selection(monkeypatch, select_cases):
    """Return a function that gives the cases that the last trial would have chosen without --faults."""
    spy = Mock(wraps=select_cases)
    monkeypatch.setattr(trial, select_cases.__name__, spy)

    def list_cases():
        baseline, *other_arguments = spy.call_args.args
        baseline.settings = baseline.settings._replace(faults=None)
        return select_cases(baseline, *other_arguments).cases

    return list_cases
