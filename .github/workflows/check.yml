name: Check
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  linux:
    runs-on: ubuntu-24.04
    # The tests need Debian's packages, and root for their network namespaces.
    container:
      image: rust:1-bookworm
      options: --privileged --init --shm-size=2g --volume /var/lib/containers --volume /tmp
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  # Windows and macOS are in previews.yml, because a release waits for every job of this file.
  linux-arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: >-
          cargo xtask cross linux-arm64 test --no-fail-fast --lib
          -p covey-cli -p covey-blobs -p covey-runner -p covey-os
