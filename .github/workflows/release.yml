# CONTRIBUTING.md lists the secret and the variables that the publisher sets.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  check:
    uses: ./.github/workflows/check.yml

  release:
    runs-on: ubuntu-24.04
    # The app needs the glibc of its builder or a later one.
    container: rust:1-bookworm
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - name: Compare the tag with the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: ./.github/actions/setup
      - name: Store the signing key
        run: umask 077 && echo "${KEY:?set the secret RELEASE_KEY}" > "$RUNNER_TEMP/key.asc"
        env:
          KEY: ${{ secrets.RELEASE_KEY }}
      - run: >-
          cargo xtask release --key "$RUNNER_TEMP/key.asc"
          ${URL:+--url "$URL"} ${PREVIOUS:+--previous "$PREVIOUS"}
        env:
          URL: ${{ vars.APT_URL }}
          PREVIOUS: ${{ vars.APT_PREVIOUS }}
      - run: mv "target/release-${GITHUB_REF_NAME#v}" target/published
      - uses: actions/upload-artifact@v4
        with:
          name: downloads
          path: target/published/downloads
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        with:
          name: apt
          path: target/published/apt
          if-no-files-found: error

  draft:
    needs: [check, release]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: downloads
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
