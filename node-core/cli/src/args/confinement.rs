//! Arguments that confine an agent or a job.

use std::path::PathBuf;

use clap::Args;
use covey_types::agent::Confinement;

#[derive(Debug, Args)]
pub(crate) struct ConfinementArgs {
    /// Run the program in a sandbox, away from your files and Covey's. It can only read installed
    /// software and write to its own folders. Needs Linux 6.12 or later
    #[arg(long)]
    confine: bool,
    /// Let the sandboxed program read this file or folder
    #[arg(long, value_name = "PATH", requires = "confine", value_parser = absolute_path)]
    allow_read: Vec<String>,
    /// Let the sandboxed program change this file or folder
    #[arg(long, value_name = "PATH", requires = "confine", value_parser = absolute_path)]
    allow_write: Vec<String>,
}

impl ConfinementArgs {
    /// Returns the confinement; `None` without `--confine`.
    pub(crate) fn confinement(&self) -> Option<Confinement> {
        if !self.confine {
            return None;
        }
        Some(Confinement { read: self.allow_read.clone(), write: self.allow_write.clone() })
    }
}

/// Resolves a relative path on this computer. An absolute path may exist only on another computer.
fn absolute_path(text: &str) -> Result<String, String> {
    if text.starts_with('/') {
        return Ok(text.to_owned());
    }

    let path = PathBuf::from(text)
        .canonicalize()
        .map_err(|error| error.to_string())?;
    Ok(path.display().to_string())
}
