name: Tests

# What each change must pass. The release workflow calls this one for a tag.
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions: {}

# The group has the commit, so that a later push does not cancel the run of an earlier one.
concurrency:
  group: tests-${{ github.workflow }}-${{ github.ref }}-${{ github.sha }}

jobs:
  tests:
    name: Tests
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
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
      - name: Let root use the checkout, which the runner's user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
