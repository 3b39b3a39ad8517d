name: Release

# A tag such as v0.11.0 publishes that version, once the tests have passed. docs/dev/building.md says what this needs.
on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release

jobs:
  tests:
    name: Tests
    permissions:
      contents: read
    # actionlint rejects the newer syntax that zizmor asks for.
    uses: ./.github/workflows/tests.yml # zizmor: ignore[self-repository]

  build:
    name: Build
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make dist
        env:
          KAFKAPROTO_URL: ${{ github.server_url }}/${{ github.repository }}
      - name: The tag names the version that was built
        run: test -f "dist/kafkaproto-${GITHUB_REF_NAME#v}.tar.gz"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: dist
          path: dist
          if-no-files-found: error

  publish:
    name: Publish
    needs: [tests, build]
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write # PyPI trusts this workflow, so there is no password
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: dist
          path: dist
      - uses: pypa/gh-action-pypi-publish@dc37677b2e1c63e2034f94d8a5b11f265b73ba33 # v1.14.2
