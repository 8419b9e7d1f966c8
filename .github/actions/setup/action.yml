name: Set up
description: Installs Rust and Node.js; `cargo xtask` installs all else.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)".*/\1/p' Cargo.toml)
        rustup toolchain install "$version" --profile minimal --component clippy,rustfmt --no-self-update
        rustup default "$version"
        git config --global --add safe.directory "$PWD"
    - uses: actions/setup-node@v6
      with:
        node-version: 26
