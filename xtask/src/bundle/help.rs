//! Manual pages and completion scripts, which `covey` generates.

use std::{fs, path::Path};

use crate::{
    files,
    shell::{Cmd, Failure, io_failure},
};

/// Writes the folder `man1` and the files `completion.SHELL` into `folder`.
///
/// `covey` returns a command that runs the program.
pub(super) fn write(covey: impl Fn() -> Cmd, folder: &Path) -> Result<(), Failure> {
    let manual_folder = files::empty_folder(folder.join("man1"))?;
    covey().arg("manual").arg(manual_folder).run()?;

    for shell in ["bash", "zsh", "fish"] {
        let script = covey().arg("completion").arg(shell).read()?;
        let path = folder.join(format!("completion.{shell}"));
        fs::write(&path, script).map_err(|source| io_failure(&path, source))?;
    }

    Ok(())
}
