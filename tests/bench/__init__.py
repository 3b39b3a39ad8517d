"""Benchmarks of the codec, the tools and the server: `make bench`. Results are ratios within one run."""
