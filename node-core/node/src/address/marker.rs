//! Empty file that exists while the address helper works for this node.
//!
//! It tells the next process that a missing helper is probably still starting, and that the helper
//! may have leases of addresses that were removed meanwhile. A node without the file or an address
//! leaves the helper alone, whose leases may belong to another node of the same user.

use std::{
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use tokio::fs;

/// The file, and whether it exists. The default is unset.
#[derive(Debug, Default)]
pub(super) struct Marker {
    path: PathBuf,
    is_set: AtomicBool,
}

impl Marker {
    pub(super) fn open(data_dir: &Path) -> Self {
        let path = data_dir.join("uses-address-helper");
        Self { is_set: AtomicBool::new(path.exists()), path }
    }

    pub(super) fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Relaxed)
    }

    /// Creates or removes the file. A failure is only logged: a full disk must cost no address.
    pub(super) async fn set(&self, is_set: bool) {
        let result = match (self.is_set.swap(is_set, Ordering::Relaxed), is_set) {
            (false, true) => fs::write(&self.path, b"").await,
            (true, false) => fs::remove_file(&self.path).await,
            _ => Ok(()),
        };
        if let Err(error) = result {
            tracing::warn!(%error, "cannot record the use of the address helper");
        }
    }
}
