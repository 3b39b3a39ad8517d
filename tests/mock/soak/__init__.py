"""Tests that run the mock for many rounds, on failing disks, or beside real nodes."""
