name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  check:
    uses: ./.github/workflows/check.yml

  bundle:
    strategy:
      matrix:
        include:
          # The app needs the glibc of its builder or a later one.
          - { kind: desktop, runner: ubuntu-24.04, container: "rust:1-bookworm" }
          - { kind: linux-x64, runner: ubuntu-24.04, container: "rust:1-bookworm" }
          - { kind: linux-arm64, runner: ubuntu-24.04, container: "rust:1-bookworm" }
          - { kind: windows, runner: ubuntu-24.04, container: "rust:1-bookworm" }
          - { kind: desktop, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
      - name: Compare the tag with the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: ./.github/actions/setup
      - run: cargo xtask bundle ${{ matrix.kind }}
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.kind }}-${{ matrix.runner }}
          path: target/packages
          if-no-files-found: error

  draft:
    needs: [check, bundle]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      - run: sha256sum [Cc]ovey* > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
