//! `cargo xtask site`: builds the documents as a web site, by the scripts in `site/`.

use std::path::PathBuf;

use crate::{
    javascript, packages, places,
    shell::{Failure, cargo, cmd},
};

/// Version of mdBook for which `site/book.toml` is written.
const MDBOOK_VERSION: &str = "0.5";

/// Builds the site into `site/html` in the target folder. A broken link fails the build.
pub(crate) fn site(arguments: &[String]) -> Result<(), Failure> {
    if !arguments.is_empty() {
        return Err(Failure::Usage("cargo xtask site takes no arguments".to_owned()));
    }

    let mdbook = find_or_install_mdbook()?;
    javascript::install("site")?;

    // The command-line reference is generated from the help of `covey`, so the program is needed.
    if std::env::var_os("COVEY_BIN").is_none() {
        packages::ensure(packages::COMPILER)?;
        cargo()
            .words("build --workspace --bin covey --bin covey-guard")
            .run()?;
    }

    javascript::js("node")?
        .arg("site/build.mjs")
        .env("MDBOOK", mdbook)
        .run()
}

/// Builds the site, and tests it with a browser and a real node.
pub(crate) fn check() -> Result<(), Failure> {
    site(&[])?;
    javascript::install("tests/panel")?;
    javascript::js("node")?.words("--test site/site.test.mjs").run()
}

/// Returns an installed mdBook, or else the build of conda-forge, or else compiles it.
fn find_or_install_mdbook() -> Result<PathBuf, Failure> {
    let installed = cmd("mdbook").arg("--version").try_read().unwrap_or_default();
    if installed.starts_with(&format!("mdbook v{MDBOOK_VERSION}.")) {
        return Ok("mdbook".into());
    }

    let folder = places::target().join(format!("mdbook-{MDBOOK_VERSION}"));
    let program = folder.join("bin/mdbook");
    if program.exists() {
        return Ok(program);
    }

    let install = if cmd("micromamba").arg("--version").succeeds() {
        cmd("micromamba")
            .words("create --yes --quiet --channel conda-forge --prefix")
            .arg(&folder)
            .arg(format!("mdbook={MDBOOK_VERSION}"))
    } else {
        cargo()
            .words("install --locked --root")
            .arg(&folder)
            .arg(format!("mdbook@^{MDBOOK_VERSION}"))
    };
    install.run()?;

    Ok(program)
}
