name: Nightly

# All tiers of CONTRIBUTING.md. The long ones are divided, since each as a whole exceeds the six hours of one job.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: nightly

jobs:
  tests:
    name: Tests
    permissions:
      contents: read
    # actionlint rejects the newer syntax that zizmor asks for.
    uses: ./.github/workflows/tests.yml # zizmor: ignore[self-repository]

  long-tests:
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        include:
          - run: make workflows dist
          - run: make test-extended AREA=interop
          - run: make test-extended AREA=everyfault
          - run: make test-extended AREA=upgrade
          - run: make test-extended AREA=client
          - run: make test-extended AREA="codec compatibility golden mock"
          - run: make test-extended AREA=repository
          - run: make soak AREA=interop
          - run: make soak AREA=upgrade
          - run: make soak AREA="codec mock"
          - run: make soak AREA="client everyfault repository"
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
