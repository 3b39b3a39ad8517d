"""Tests the proxy of --proxy-brokers."""
