"""The third step: the rules by which a missing record does not make a case wrong, and the evidence for them."""
