"""The situations: the input of a service arrives in parts, and something happens between them."""
