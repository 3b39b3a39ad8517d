"""Tests of carrying out a plan."""
