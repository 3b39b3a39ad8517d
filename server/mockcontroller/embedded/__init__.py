"""Mocks that run inside a program: how they start, their handles, and JSON views of them."""
