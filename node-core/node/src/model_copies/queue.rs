//! Copies that this node receives, and the files that it offers; both outlast a restart.
//!
//! The handlers of queries add and remove copies, and `runner` works through the pending ones and
//! records their progress. An *offer* permits one member to read one GGUF file of this node;
//! without an offer, a request for a path is refused (invariant K3 in `model_copies`).
//! The whole table is saved as a JSON file when a copy or an offer is added, and when a copy ends.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_os::{clock, volume};
use covey_types::{NodeId, Wall};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::{Mutex, watch},
    task::spawn_blocking,
};

use super::message::{
    CopyError, CopySource, ModelCopyState, ModelCopyView, ModelListing, SourceItem,
};

/// Maximum number of copies. A further copy displaces the oldest complete copy, or is refused.
const MAX_COPIES: usize = 32;
/// Maximum number of offers; a further offer displaces the oldest.
const MAX_OFFERS: usize = 256;
/// Time for which a receiver may read an offered file: a week, for a laptop that is seldom on.
const OFFER_TTL: Duration = Duration::from_hours(7 * 24);
/// Number of attempts without progress after which a copy fails: at least a day of running.
const MAX_STALLS: u32 = 17_280;
/// Folder of incomplete files, within the folder of the models.
const DRAFTS: &str = "incomplete";

/// Copies and offers of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct CopyQueue {
    /// Subscribers are woken when a copy is added or removed, and when saving starts to fail. They
    /// are not woken by progress.
    table: watch::Sender<CopyTable>,
    /// File of the table; the lock orders the writes.
    file: Arc<Mutex<PathBuf>>,
    /// Folder of the received GGUF files.
    pub(super) folder: Arc<Path>,
}

/// Contents of the queue's file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct CopyTable {
    /// Copies, the oldest first.
    copies: Vec<CopyRecord>,
    offers: Vec<FileOffer>,
    /// Reason why the file is out of date.
    #[serde(skip)]
    save_error: Option<String>,
}

/// Request for a copy, and its state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct CopyRecord {
    pub(super) view: ModelCopyView,
    pub(super) item: SourceItem,
    /// Member that asked for the copy.
    pub(super) requester: NodeId,
    /// Files that the source listed in the last attempt. `view.done_bytes` is trusted only while
    /// the source lists the same files. Not saved, so all blocks are verified again after a crash.
    #[serde(skip)]
    listing: Option<ModelListing>,
    /// Number of attempts in a row without progress.
    #[serde(skip)]
    stalls: u32,
}

/// Permission for the member `to` to read the GGUF file at `path`.
#[derive(Debug, Serialize, Deserialize)]
struct FileOffer {
    to: NodeId,
    path: String,
    expires: Wall,
}

impl CopyTable {
    fn read(file: &Path) -> io::Result<Self> {
        let bytes = fs::read(file)?;
        Ok(serde_json::from_slice(&bytes)?)
    }

    /// Adds a copy unless the same request is pending, and returns the state of the copy.
    fn add(&mut self, record: CopyRecord) -> Result<ModelCopyView, CopyError> {
        let same_request = self
            .copies
            .iter()
            .find(|copy| copy.is_pending() && copy.is_same_request(&record));
        if let Some(copy) = same_request {
            return Ok(copy.view.clone());
        }

        self.copies.retain(|copy| copy.view.model != record.view.model);
        if self.copies.len() >= MAX_COPIES {
            let oldest_done = self
                .copies
                .iter()
                .position(|copy| copy.view.state == ModelCopyState::Done);
            let Some(index) = oldest_done else {
                return Err(CopyError::refused("the receiving computer has too many copies"));
            };
            self.copies.remove(index);
        }

        let view = record.view.clone();
        self.copies.push(record);
        Ok(view)
    }
}

impl CopyRecord {
    pub(super) fn new(view: ModelCopyView, item: SourceItem, requester: NodeId) -> Self {
        Self { view, item, requester, listing: None, stalls: 0 }
    }

    pub(super) fn source(&self) -> CopySource {
        CopySource { node: self.view.from, item: self.item.clone() }
    }

    /// Returns `true` if both records stand for the same request.
    fn is_same_request(&self, other: &Self) -> bool {
        self.view.from == other.view.from
            && self.item == other.item
            && self.requester == other.requester
    }

    fn is_pending(&self) -> bool {
        !matches!(self.view.state, ModelCopyState::Done | ModelCopyState::Failed)
    }
}

impl CopyQueue {
    /// Reads the table in `file`. If the file is damaged, the queue starts empty: that loses only
    /// requests, which can be repeated.
    pub(super) fn open(file: PathBuf, folder: PathBuf) -> Self {
        let mut table = CopyTable::read(&file).unwrap_or_else(|error| {
            if error.kind() != ErrorKind::NotFound {
                tracing::warn!(%error, "cannot read the copies of models");
            }
            CopyTable::default()
        });

        // The restart has ended all attempts, so the unfinished copies wait for their turn again.
        for copy in table.copies.iter_mut().filter(|copy| copy.is_pending()) {
            copy.view.state = ModelCopyState::Queued;
            copy.view.reason = None;
        }

        let table = watch::Sender::new(table);
        Self { table, file: Arc::new(Mutex::new(file)), folder: folder.into() }
    }

    /// Returns the copies, the oldest first.
    pub(crate) fn views(&self) -> Vec<ModelCopyView> {
        self.table
            .borrow()
            .copies
            .iter()
            .map(|copy| copy.view.clone())
            .collect()
    }

    /// Returns the reason why the latest change is not stored.
    pub(crate) fn save_error(&self) -> Option<String> {
        self.table.borrow().save_error.clone()
    }

    /// Lets the member `to` read the GGUF file at `path`.
    pub(crate) async fn offer(&self, to: NodeId, path: String) -> Result<(), CopyError> {
        let now = clock::wall();
        self.edit_silently(|table| {
            table.offers.retain(|offer| offer.expires > now);
            if table.offers.len() >= MAX_OFFERS {
                table.offers.remove(0);
            }
            table.offers.push(FileOffer { to, path, expires: now + OFFER_TTL });
        });

        self.save().await
    }

    pub(super) fn is_offered(&self, to: NodeId, path: &str) -> bool {
        let now = clock::wall();
        let table = self.table.borrow();
        table
            .offers
            .iter()
            .any(|offer| offer.to == to && offer.path == path && offer.expires > now)
    }

    /// Adds a copy, and returns its state. Repeating a pending request changes nothing. Any other
    /// request replaces the existing copy with the same model name.
    pub(super) async fn add(&self, record: CopyRecord) -> Result<ModelCopyView, CopyError> {
        // `send_modify` returns nothing, so the closure overwrites this value.
        let mut result = Ok(record.view.clone());
        self.table.send_modify(|table| result = table.add(record));

        if result.is_ok() {
            self.try_save().await;
        }
        result
    }

    /// Ends and forgets the copy of `model`. A complete model stays.
    pub(super) async fn remove(&self, model: &str) -> Result<(), CopyError> {
        let is_removed = self.table.send_if_modified(|table| {
            let Some(index) = table.copies.iter().position(|copy| copy.view.model == model) else {
                return false;
            };
            table.copies.remove(index);
            true
        });
        if !is_removed {
            return Err(CopyError::Refused(format!("the computer has no copy of {model}")));
        }

        self.save().await
    }

    /// Returns a receiver that notices added and removed copies.
    pub(super) fn changes(&self) -> watch::Receiver<CopyTable> {
        self.table.subscribe()
    }

    pub(super) fn pending(&self) -> Vec<CopyRecord> {
        self.table
            .borrow()
            .copies
            .iter()
            .filter(|copy| copy.is_pending())
            .cloned()
            .collect()
    }

    /// Waits until `record` is removed or replaced.
    pub(super) async fn withdrawn(&self, record: &CopyRecord) {
        let mut changes = self.changes();
        // Waiting cannot fail, because this queue holds the sender.
        let _ = changes
            .wait_for(|table| !table.copies.iter().any(|copy| copy.is_same_request(record)))
            .await;
    }

    /// Starts an attempt. Returns the number of bytes that earlier attempts have received, or 0 if
    /// the source's model has changed since then.
    pub(super) fn begin(&self, record: &CopyRecord, listing: &ModelListing, total: u64) -> u64 {
        let mut done = 0;
        self.update(record, |copy| {
            if copy.listing.as_ref() == Some(listing) {
                done = copy.view.done_bytes;
            }

            copy.listing = Some(listing.clone());
            copy.view.state = ModelCopyState::Copying;
            copy.view.reason = None;
            copy.view.done_bytes = done;
            copy.view.total_bytes = total;
        });

        done
    }

    pub(super) fn set_progress(&self, record: &CopyRecord, done_bytes: u64) {
        self.update(record, |copy| copy.view.done_bytes = done_bytes.min(copy.view.total_bytes));
    }

    /// Records the result of an attempt that began with `record`. A successful result holds the
    /// path of the GGUF file, if the model is one.
    pub(super) async fn settle(
        &self,
        record: &CopyRecord,
        result: Result<Option<String>, CopyError>,
    ) {
        let is_complete = result.is_ok();
        let mut has_ended = false;
        self.update(record, |copy| {
            let has_progress = copy.view.done_bytes > record.view.done_bytes;
            copy.stalls = if has_progress { 0 } else { copy.stalls + 1 };

            copy.view.reason = result.as_ref().err().map(ToString::to_string);
            copy.view.state = match result {
                Ok(path) => {
                    copy.view.path = path;
                    copy.view.done_bytes = copy.view.total_bytes;
                    ModelCopyState::Done
                }
                Err(CopyError::Interrupted(_)) if copy.stalls < MAX_STALLS => {
                    ModelCopyState::Waiting
                }
                Err(_) => ModelCopyState::Failed,
            };
            has_ended = !copy.is_pending();
        });

        if has_ended {
            tracing::info!(model = %record.view.model, is_complete, "copy of a model ended");
            self.try_save().await;
        }
    }

    /// Returns the folder for the incomplete files of `model`.
    pub(super) fn drafts(&self, model: &str) -> PathBuf {
        self.folder
            .join(DRAFTS)
            .join(blake3::hash(model.as_bytes()).to_hex().as_str())
    }

    /// Deletes the incomplete files of copies that are complete or cancelled.
    pub(super) async fn sweep(&self) {
        let kept: Vec<PathBuf> = self
            .views()
            .into_iter()
            .filter(|copy| copy.state != ModelCopyState::Done)
            .map(|copy| self.drafts(&copy.model))
            .collect();
        let drafts = self.folder.join(DRAFTS);

        // Whatever this sweep leaves behind is deleted by a later one.
        let _ = spawn_blocking(move || delete_drafts(&drafts, &kept)).await;
    }

    /// Changes the table's entry for `record`. Does nothing if the copy was removed or replaced.
    fn update(&self, record: &CopyRecord, change: impl FnOnce(&mut CopyRecord)) {
        self.edit_silently(|table| {
            if let Some(copy) = table.copies.iter_mut().find(|copy| copy.is_same_request(record)) {
                change(copy);
            }
        });
    }

    /// Changes the table without waking its subscribers.
    fn edit_silently(&self, change: impl FnOnce(&mut CopyTable)) {
        self.table.send_if_modified(|table| {
            change(table);
            false
        });
    }

    /// Saves the table. After a failure the copies continue, and [`Self::save_error`] returns the
    /// cause.
    pub(super) async fn try_save(&self) {
        let _ = self.save().await;
    }

    async fn save(&self) -> Result<(), CopyError> {
        // The guard moves into the blocking task, so writes stay in order even if this future is
        // dropped.
        let file = Arc::clone(&self.file).lock_owned().await;
        let table = self.table.clone();
        let write = spawn_blocking(move || {
            let bytes = serde_json::to_vec(&*table.borrow())?;
            volume::replace_private(&file, &bytes)
        });
        let result = write.await.map_err(io::Error::other).flatten();

        // The first failure wakes the runner, which repeats the write.
        self.table.send_if_modified(|table| {
            let is_first_failure = result.is_err() && table.save_error.is_none();
            table.save_error = result.as_ref().err().map(ToString::to_string);
            is_first_failure
        });

        result.map_err(|error| CopyError::Refused(format!("the change cannot be saved: {error}")))
    }
}

/// Deletes all folders in `drafts` except the `kept` ones. Blocks on the disk.
fn delete_drafts(drafts: &Path, kept: &[PathBuf]) {
    // The folder does not exist before the first download.
    let Ok(entries) = fs::read_dir(drafts) else { return };

    for entry in entries.flatten() {
        let folder = entry.path();
        if kept.contains(&folder) {
            continue;
        }

        if let Err(error) = covey_os::folder::remove(&folder) {
            tracing::warn!(%error, "cannot delete an incomplete model");
        }
    }
}
