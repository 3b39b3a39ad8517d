name: Nightly

# Both tiers of CONTRIBUTING.md. The second tier is divided, since as a whole it exceeds the six hours of one job.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: nightly

jobs:
  first-tier:
    name: Tests
    permissions:
      contents: read
    # actionlint rejects the newer syntax that zizmor asks for.
    uses: ./.github/workflows/tests.yml # zizmor: ignore[self-repository]

  second-tier:
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        include:
          - run: make workflows
          - run: make sanitize
          - run: make test-pure
          - run: make test-extended AREA=interop
          - run: make test-extended AREA=everyfault
          - run: make test-extended AREA=upgrade
          - run: make test-extended AREA=client
          - run: make test-extended AREA="codec compatibility golden mock repository"
          - run: make long NAME=plan-test
          - run: make long NAME=replan-test
          - run: make long NAME=gate-test
          - run: make long NAME=resume-test
          - run: make long NAME=batch-test
          - run: make long NAME=account-test
    # The same container as in tests.yml, which gives the reasons.
    container:
      image: debian:12 # zizmor: ignore[unpinned-images]
      options: --init
    env:
      LANG: C.UTF-8
    steps:
      - name: Install what the checkout and .ci/install need
        run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates git python3
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Let root use the checkout, which the runner's user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/install
      - run: sh -c "$COMMAND"
        env:
          COMMAND: ${{ matrix.run }}
