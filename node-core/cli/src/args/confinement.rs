//! Arguments that confine an agent or a job.

use std::path::PathBuf;

use clap::Args;
use covey_types::agent::Confinement;

#[derive(Debug, Args)]
pub(crate) struct ConfinementArgs {
    /// Keep the program from your files and from Covey's: it reads only installed software, and
    /// writes only to its own folders; runs on Linux 6.12 or later
    #[arg(long)]
    confine: bool,
    /// Folder or file of its computer that the confined program may read
    #[arg(long, value_name = "PATH", requires = "confine", value_parser = absolute_path)]
    allow_read: Vec<String>,
    /// Folder or file of its computer that the confined program may change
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

    let path = PathBuf::from(text).canonicalize().map_err(|error| error.to_string())?;
    Ok(path.display().to_string())
}
