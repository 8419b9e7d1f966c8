name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  deep:
    strategy:
      fail-fast: false
      matrix:
        run: [behaviour, platforms, soak]
    runs-on: ubuntu-24.04
    container:
      image: rust:1-bookworm
      options: --privileged --init --shm-size=2g --volume /var/lib/containers --volume /tmp
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - uses: mamba-org/setup-micromamba@v2
      - run: cargo xtask test deep ${{ matrix.run }}
        env:
          CARGO_INCREMENTAL: 0
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: times-${{ matrix.run }}
          path: target/deep-*.log

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: cargo install --locked cargo-deny --version '^0.19'
      - run: cargo deny --locked check advisories
      - run: npm audit --prefix ui
