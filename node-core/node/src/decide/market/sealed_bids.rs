//! Storage of sealed-bid openings for this node's user: encrypted, one file each.

use std::{fs, io, path::PathBuf, sync::Arc};

use covey_os::{folder, volume};
use covey_types::{
    ClusterId,
    ids::{hex, unhex},
};
use p256::SecretKey;
use serde::{Deserialize, Serialize};

use super::seal::{self, BidOpening, SealError, SealedOpening};

/// Encrypted openings and their private key; cheap to clone.
#[derive(Clone)]
pub(crate) struct SealedBidStore(Arc<SealedBidStoreInner>);

struct SealedBidStoreInner {
    folder: PathBuf,
    secret: SecretKey,
}

/// File format of a sealed opening.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredOpening {
    commitment: String,
    opening: SealedOpening,
}

impl SealedBidStore {
    const KEY: &str = "key";

    /// Opens the store in `folder`, and creates the folder and the key if missing.
    pub(crate) fn open(folder: PathBuf) -> io::Result<Self> {
        folder::create_private(&folder)?;
        let path = folder.join(Self::KEY);
        let secret = match fs::read(&path) {
            Ok(bytes) => SecretKey::from_slice(&bytes).ok().ok_or(io::ErrorKind::InvalidData)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let secret = seal::fresh_secret().map_err(io::Error::other)?;
                volume::replace_private(&path, &secret.to_bytes())?;
                secret
            }
            Err(error) => return Err(error),
        };
        Ok(Self(Arc::new(SealedBidStoreInner { folder, secret })))
    }

    /// Returns the public key in hexadecimal.
    pub(crate) fn key(&self) -> String {
        seal::public_of(&self.0.secret)
    }

    /// Stores an opening, and returns once the file is synced to disk.
    pub(crate) async fn store(
        &self,
        (cluster, auction): (ClusterId, u64),
        commitment: &[u8; 32],
        opening: SealedOpening,
    ) -> Result<(), StoreOpeningError> {
        // An opening that cannot be decrypted would cost the bidder the deposit.
        drop(seal::unseal(&self.0.secret, commitment, &opening)?);
        let path = self.path(cluster, auction, commitment);
        let text = crate::control::to_json(&StoredOpening { commitment: hex(commitment), opening });
        let write = move || volume::replace_private(&path, text.to_string().as_bytes());
        let written = tokio::task::spawn_blocking(write);
        Ok(written.await.map_err(io::Error::other)??)
    }

    /// Returns the decrypted opening of a commitment, if stored.
    pub(super) fn opening(
        &self,
        (cluster, auction): (ClusterId, u64),
        commitment: &[u8; 32],
    ) -> Option<BidOpening> {
        let text = fs::read(self.path(cluster, auction, commitment)).ok()?;
        let kept: StoredOpening = serde_json::from_slice(&text).ok()?;
        let commitment = unhex(&kept.commitment)?;
        seal::unseal(&self.0.secret, &commitment, &kept.opening).ok()
    }

    /// Deletes the openings of the auctions of `cluster` that satisfy `over`.
    pub(super) fn forget(&self, cluster: ClusterId, over: impl Fn(u64) -> bool) {
        let start = format!("{}-", hex(&cluster.0));
        let Ok(files) = fs::read_dir(&self.0.folder) else { return };
        for file in files.flatten() {
            let name = file.file_name();
            let rest = name.to_str().and_then(|name| name.strip_prefix(&start));
            let auction = rest.and_then(|rest| rest.split('-').next()?.parse().ok());
            if auction.is_some_and(&over)
                && let Err(error) = fs::remove_file(file.path())
            {
                tracing::warn!(%error, "an envelope that is not needed any more stays");
            }
        }
    }

    fn path(&self, cluster: ClusterId, auction: u64, commitment: &[u8; 32]) -> PathBuf {
        let (cluster, commitment) = (hex(&cluster.0), hex(commitment));
        self.0.folder.join(format!("{cluster}-{auction}-{commitment}"))
    }
}

/// Error in storing an opening.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreOpeningError {
    /// The opening cannot be decrypted: seal it again.
    #[error(transparent)]
    Seal(#[from] SealError),
    /// Disk error.
    #[error("the opening cannot be stored")]
    Disk(#[from] io::Error),
}

impl std::fmt::Debug for SealedBidStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SealedBidStore").field("folder", &self.0.folder).finish_non_exhaustive()
    }
}
