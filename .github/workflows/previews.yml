# Windows and macOS. No other workflow depends on this one.
name: Previews
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: macos, runner: macos-15 }
          - { system: windows, runner: windows-2025 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: >-
          cargo xtask cross ${{ matrix.system }} test --no-fail-fast --lib
          -p covey-cli -p covey-blobs -p covey-runner -p covey-os

  bundle:
    if: github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: macos, kind: desktop, runner: macos-15 }
          - { system: windows, kind: windows, runner: ubuntu-24.04, container: "rust:1-bookworm" }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: cargo xtask bundle ${{ matrix.kind }}
      - uses: actions/upload-artifact@v4
        with:
          name: preview-${{ matrix.system }}
          path: target/packages
          if-no-files-found: error
