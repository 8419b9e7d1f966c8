//! Record of the changes to accounts, so that an undo takes back only what `covey setup` gave.
//!
//! Units and firewall rules need no record, because they carry Covey's name.

use std::{collections::BTreeSet, fs, io, path::Path};

use serde::{Deserialize, Serialize};

use super::install::replace_file;
use crate::{CliError, CliResult};

const PATH: &str = "/etc/covey-setup.json";

/// Ids of the users that were changed.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Record {
    /// Users that were added to Docker's group.
    pub(super) docker_members: BTreeSet<u32>,
    /// Users whose own systemd was made to run without a login.
    pub(super) lingering: BTreeSet<u32>,
}

impl Record {
    /// Reads the record. Without a readable one, an undo leaves the accounts as they are.
    pub(super) fn read() -> Self {
        let bytes = fs::read(PATH).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// Applies `change`, which returns `true` if it has changed anything.
    pub(super) fn change(change: impl FnOnce(&mut Self) -> bool) -> CliResult<()> {
        let mut record = Self::read();
        if !change(&mut record) {
            return Ok(());
        }

        let outcome = if record == Self::default() {
            fs::remove_file(PATH)
        } else {
            serde_json::to_vec_pretty(&record)
                .map_err(io::Error::from)
                .and_then(|bytes| replace_file(Path::new(PATH), &bytes, 0o644))
        };
        outcome.map_err(|source| CliError::Io { what: "write /etc/covey-setup.json", source })
    }
}
