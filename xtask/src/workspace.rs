//! The crates of the workspace, and which of them this machine can compile.

use std::path::{Path, PathBuf};

use crate::{
    packages,
    shell::{Cmd, Failure, cargo, read},
};

/// A crate of the workspace.
#[derive(Debug)]
pub(crate) struct Member {
    /// Name of the package, such as `covey-raft`.
    pub(crate) name: String,
    pub(crate) folder: PathBuf,
}

/// Returns all crates of the workspace.
pub(crate) fn members() -> Result<Vec<Member>, Failure> {
    let metadata = cargo().words("metadata --no-deps --format-version 1").read()?;

    let mut members = Vec::new();
    for rest in metadata.split("\"manifest_path\":\"").skip(1) {
        let manifest = Path::new(rest.split('"').next().unwrap_or_default());
        let text = read(manifest)?;

        // The table `package` comes first, so the first name is that of the package.
        let name = text.lines().find_map(|line| line.strip_prefix("name = "));
        members.push(Member {
            name: name.unwrap_or_default().trim_matches('"').to_owned(),
            folder: manifest.with_file_name(""),
        });
    }

    Ok(members)
}

/// Returns `cargo SUBCOMMAND` for all crates that this machine can compile.
pub(crate) fn command(subcommand: &str) -> Cmd {
    let mut call = cargo().arg(subcommand).arg("--workspace");
    if require_linux().is_err() {
        call = call.words("--exclude covey-cluster --exclude covey-bench");
    }
    if !packages::missing(packages::WINDOW).is_empty() {
        call = call.words("--exclude covey-desktop");
    }

    call
}

/// Fails with `Failure::Unsupported` unless this is Linux, which makes a check skip the stage.
pub(crate) fn require_linux() -> Result<(), Failure> {
    if cfg!(target_os = "linux") {
        return Ok(());
    }

    Err(Failure::Unsupported("this is not Linux".to_owned()))
}
