//! Check whether this version can read the files in which a host records its agents.
//!
//! A starting host rebuilds or discards an unreadable record. That is right after damage, but a
//! version that merely fails to decode the record should not replace one that works.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::Journal;
use covey_types::{agent::Catalog, wire};
use serde::de::DeserializeOwned;

use super::{
    CATALOG,
    disks::{self, DiskRecord},
    journal::JOURNAL,
    places::{self, PlaceRecord},
};
use crate::runtime::stack_table::{self, StackRecord};

/// Decodes the records of disks, snapshots, grants and running stacks in the node's folder `home`.
/// Changes nothing, and may run beside a host.
///
/// # Errors
///
/// The path of the first unreadable file, and the cause.
pub fn check_records(home: &Path) -> Result<(), (PathBuf, io::Error)> {
    let check = |path: PathBuf, read: fn(&Path) -> io::Result<()>| {
        read(&path).map_err(|error| (path, error))
    };

    check(home.join(disks::RECORD), read_json::<DiskRecord>)?;
    for agent in subfolders(&home.join("data")) {
        check(agent.join(CATALOG), read_json::<Catalog>)?;
        check(agent.join(JOURNAL), read_journal)?;
        check(agent.join(places::RECORD), read_json::<PlaceRecord>)?;
    }
    for stack in subfolders(&home.join("running")) {
        check(stack.join(stack_table::RECORD), read_json::<StackRecord>)?;
    }

    Ok(())
}

fn subfolders(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.is_dir())
}

fn read_json<T: DeserializeOwned>(path: &Path) -> io::Result<()> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        // A power failure leaves a file empty if it was not synced.
        Ok(bytes) if bytes.is_empty() => Ok(()),
        bytes => Ok(serde_json::from_slice::<T>(&bytes?).map(drop)?),
    }
}

fn read_journal(path: &Path) -> io::Result<()> {
    match Journal::last_state(path)? {
        Some(state) => wire::decode::<Catalog>(&state).map(drop).map_err(io::Error::other),
        None => Ok(()),
    }
}
