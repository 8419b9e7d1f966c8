//! Stores the openings of the sealed bids of this node's user, in one private file each.
//!
//! A sealed bid enters the Raft log only as a commitment. Its *opening*, the amount and the nonce,
//! must stay secret until the reveal phase, and must survive a restart of the node.

use std::{
    ffi::OsStr,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{folder, task::spawn_blocking, volume};
use covey_types::{ClusterId, Credits, ids::hex};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Amount and nonce from which the commitment of a sealed bid was computed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct BidOpening {
    pub amount: Credits,
    /// Nonce of the commitment, 64 hexadecimal digits.
    pub nonce: String,
}

/// Openings that this node reveals for its user; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct SealedBidStore {
    folder: Arc<Path>,
}

impl SealedBidStore {
    /// Opens the store in `folder`, and creates the folder if it is missing.
    pub(crate) fn open(folder: PathBuf) -> io::Result<Self> {
        folder::create_private(&folder)?;
        Ok(Self { folder: folder.into() })
    }

    /// Stores an opening, and returns once the file is synced to disk.
    pub(super) async fn store(
        &self,
        cluster: ClusterId,
        auction: u64,
        commitment: &[u8; 32],
        opening: &BidOpening,
    ) -> io::Result<()> {
        let path = self.path(cluster, auction, commitment);
        let bytes = serde_json::to_vec(opening)?;

        spawn_blocking(move || volume::replace_private(&path, &bytes))
            .await
            .map_err(io::Error::other)?
    }

    /// Returns the opening of a commitment, if stored.
    pub(super) fn opening(
        &self,
        cluster: ClusterId,
        auction: u64,
        commitment: &[u8; 32],
    ) -> Option<BidOpening> {
        let bytes = fs::read(self.path(cluster, auction, commitment)).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// Deletes the openings of the auctions of `cluster` that satisfy `is_closed`.
    pub(super) fn delete_where(&self, cluster: ClusterId, is_closed: impl Fn(u64) -> bool) {
        let prefix = format!("{}-", hex(&cluster.0));
        let Ok(files) = fs::read_dir(&self.folder) else { return };

        for file in files.flatten() {
            if let Some(auction) = auction_of(&file.file_name(), &prefix)
                && is_closed(auction)
                && let Err(error) = fs::remove_file(file.path())
            {
                tracing::warn!(%error, "cannot delete the opening of a closed auction");
            }
        }
    }

    fn path(&self, cluster: ClusterId, auction: u64, commitment: &[u8; 32]) -> PathBuf {
        let cluster = hex(&cluster.0);
        let commitment = hex(commitment);
        self.folder.join(format!("{cluster}-{auction}-{commitment}"))
    }
}

/// Returns the number of the auction in the name of an opening's file; `None` if the name does not
/// start with `cluster_prefix`.
fn auction_of(file_name: &OsStr, cluster_prefix: &str) -> Option<u64> {
    let rest = file_name.to_str()?.strip_prefix(cluster_prefix)?;
    rest.split('-').next()?.parse().ok()
}
