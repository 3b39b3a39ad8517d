name: Tests

# Both tiers of CONTRIBUTING.md, every night.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: tests

jobs:
  tests:
    name: Both tiers
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # The tests are to run on the Python that Debian 12 ships today, so the image has no digest.
      image: debian:12 # zizmor: ignore[unpinned-images]
      # Tests wait for orphaned processes to end, so something must reap them.
      options: --init
    env:
      LANG: C.UTF-8
    steps:
      - name: Install what the checkout and .ci/run need
        run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates git python3
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: First tier
        run: .ci/run
      - name: Second tier
        if: ${{ !cancelled() }}
        run: make --keep-going test-nightly
