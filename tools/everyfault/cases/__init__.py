"""What a case is in both modes: faults at requests, the syntax of ``--faults``, and the outcomes."""
