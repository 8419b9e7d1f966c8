//! Data of one agent on this node.
//!
//! The runner does the work on the disk. After each operation it reports the agent's *catalog*: the
//! list of snapshots and the state of the folder. `LocalData` keeps the latest report, paces
//! further operations, and builds the record that other members see.
//!
//! A folder is *open* while a program may be changing it. The runner then *verifies* it regularly,
//! which establishes that the folder matches its newest snapshot at that moment.
//!
//! The *holder* is the node that used the folder last, a *tip* is a snapshot without a descendant,
//! and a *way back* is a snapshot from before an update, kept for a rollback.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use covey_types::{
    ContentId,
    agent::{Catalog, DataOperation, DataOutcome, DataReport, Holder, Version},
    time::Instant,
};

use crate::records::{DataRecord, SpecVersion};

/// Catalog of one agent as the runner reported it, and the state of this node's work on it.
#[derive(Debug, Default)]
pub(super) struct LocalData {
    pub(super) catalog: Arc<Catalog>,
    /// Latest known holder; ahead of the catalog until the runner has written it.
    pub(super) holder: Option<Holder>,
    /// Versions of the open folder, oldest first, each with the last time at which the runner
    /// verified that the folder had this version.
    verified: VecDeque<(Version, Instant)>,
    /// Time of the last verification, while it is younger than [`Self::FRESH_TIME`].
    fresh_since: Option<Instant>,
    /// Reason for the failure of the last snapshot.
    failure: Option<String>,
    /// File trees that the blob store has found damaged, whichever agent they belong to.
    pub(super) damaged: Vec<ContentId>,
    /// Reason why this node refuses to fetch snapshots, and the end of the refusal.
    refusal: Option<(String, Instant)>,
    /// Earliest time of the next fetch; `None` during a fetch.
    fetch_at: Option<Instant>,
    /// `true` during the fetch of a snapshot from before an update.
    is_fetching_way_back: bool,
    /// Earliest time of the next such fetch.
    way_back_at: Instant,
    /// Recent operations, each with the time from which it may be repeated.
    recent_operations: Vec<(DataOperation, Instant)>,
    /// `true` if the runner may keep files ready for a takeover.
    pub(super) is_standby: bool,
    /// Time at which the agent began to wait for a holder that is offline.
    pub(super) waiting_since: Option<Instant>,
    /// Time at which the agent began to run on a provisional folder. A folder is provisional after
    /// a restart of this node, while it is unknown whether another node took over in between.
    pub(super) provisional_since: Option<Instant>,
    /// Time from which the missing second copy is reported as a risk.
    pub(super) risk_from: Option<Instant>,
    /// `true` while the runner prepares or applies a replacement of the files, such as a restore.
    pub(super) is_replacing: bool,
    /// Id of the replacement whose latest step has failed, and the reason.
    pub(super) replacement_failure: Option<(u64, String)>,
}

impl LocalData {
    /// Interval at which an operation is repeated if it had no effect. The interval is long,
    /// because a snapshot may read every file.
    const RETRY_INTERVAL: Duration = Duration::from_secs(30);
    /// Pause after a fetch that no source completed.
    const FETCH_PAUSE: Duration = Duration::from_secs(1);
    /// Duration of a refusal. A node with a full disk may fetch many files before it refuses again,
    /// so retries should be rare.
    const REFUSAL_DURATION: Duration = Duration::from_mins(2);
    /// How long after a verification the data may still be shown as fully copied. This is three
    /// default snapshot intervals; a snapshot that takes longer is usually reading large changes.
    const FRESH_TIME: Duration = Duration::from_secs(15);

    pub(super) fn new(now: Instant, catalog: Arc<Catalog>) -> Self {
        let holder = catalog.holder.clone();
        let is_standby = !catalog.snapshots.is_empty();
        Self { catalog, holder, is_standby, fetch_at: Some(now), ..Self::default() }
    }

    /// Applies a report of the runner.
    pub(super) fn on_report(&mut self, now: Instant, report: DataReport) {
        let DataReport { catalog, outcome } = report;

        self.on_outcome(now, outcome, &catalog);
        if !self.is_fetching() {
            self.is_fetching_way_back = false;
        }

        // Reports of concurrent operations arrive in any order, so the catalog may be outdated.
        if catalog.revision >= self.catalog.revision {
            if let Some(holder) = &catalog.holder {
                self.adopt_holder(holder);
            }
            self.catalog = catalog;
        }

        // A failed snapshot no longer matters once its folder is gone.
        if self.catalog.folder.is_none() {
            self.failure = None;
        }
    }

    /// Records how an operation ended. `catalog` is the catalog from the same report.
    fn on_outcome(&mut self, now: Instant, outcome: DataOutcome, catalog: &Catalog) {
        match outcome {
            DataOutcome::Verified => {
                self.failure = None;
                self.fresh_since = Some(now);

                if let Some(folder) = &catalog.folder {
                    // Earlier verifications still count only for ancestors of this version.
                    let version = &folder.version;
                    self.verified
                        .retain(|(older, _)| older != version && version.descends_from(older));
                    self.verified.push_back((version.clone(), now));
                }
            }
            DataOutcome::SnapshotFailed(reason) => self.failure = Some(reason),
            // Failing to get a way back must not stop this node from fetching new snapshots, so
            // only the fetches of ways back are paused.
            DataOutcome::Unavailable | DataOutcome::Refused(_) if self.is_fetching_way_back => {
                self.fetch_at = Some(now);
                self.way_back_at = now + Self::REFUSAL_DURATION;
            }
            DataOutcome::Fetched => self.fetch_at = Some(now),
            DataOutcome::Unavailable => self.fetch_at = Some(now + Self::FETCH_PAUSE),
            DataOutcome::Refused(reason) => {
                let until = now + Self::REFUSAL_DURATION;
                self.refusal = Some((reason, until));
                self.fetch_at = Some(until);
            }
            DataOutcome::ReplacementStep { id, failure } => {
                self.is_replacing = false;
                self.replacement_failure = failure.map(|reason| (id, reason));
            }
            DataOutcome::HistoryShed(_) | DataOutcome::Done => {}
        }
    }

    /// Adopts a holder from the catalog if it supersedes the known holder, or if the catalog has
    /// switched to another data set, as when the agent was removed and created again.
    fn adopt_holder(&mut self, holder: &Holder) {
        let Some(known_holder) = &self.holder else {
            self.holder = Some(holder.clone());
            return;
        };

        let is_new_in_catalog = Some(holder) != self.catalog.holder.as_ref();
        let has_switched_set = is_new_in_catalog && known_holder.set != holder.set;
        if holder.supersedes(known_holder) || has_switched_set {
            self.holder = Some(holder.clone());
        }
    }

    /// Drops expired verifications, refusals and requests. A verification is valid for `max_loss`.
    pub(super) fn expire(&mut self, now: Instant, max_loss: Duration) {
        self.verified.retain(|(_, at)| now.since(*at) <= max_loss);
        self.fresh_since.take_if(|at| now.since(*at) > Self::FRESH_TIME);
        self.refusal.take_if(|(_, until)| *until <= now);
        self.recent_operations.retain(|(_, until)| now < *until);
    }

    /// Returns the record to publish; `None` if this node knows nothing about the data.
    pub(super) fn record(&self) -> Option<DataRecord> {
        let folder = self.catalog.folder.clone();

        // `current` tells the others which snapshot is recent enough for a takeover: the oldest
        // version whose verification has not expired. This node can vouch for that only while the
        // folder is open and its snapshots succeed.
        let is_open = folder.as_ref().is_some_and(|folder| folder.is_open());
        let is_watched = is_open && self.failure.is_none();
        let current = match self.verified.front() {
            Some((oldest_version, _)) if is_watched => Some(oldest_version.clone()),
            _ => None,
        };

        let ways_back = self.catalog.ways_back().take(SpecVersion::CAPACITY.into());
        let record = DataRecord {
            holder: self.holder.clone(),
            tips: self.catalog.tips().cloned().collect(),
            current,
            folder,
            ways_back: ways_back.cloned().collect(),
            is_unverified: is_watched && self.fresh_since.is_none(),
            damaged: self
                .damaged
                .iter()
                .copied()
                .filter(|content| self.is_tip(content))
                .collect(),
            stashed: self.catalog.stashed.iter().cloned().collect(),
            failure: self.failure.clone(),
            refusal: self.refusal.as_ref().map(|(reason, _)| reason.clone()),
            replacement: self.catalog.replacement,
        };

        if record == DataRecord::default() {
            None
        } else {
            Some(record)
        }
    }

    /// Returns `true` if `content` holds the files of a tip.
    fn is_tip(&self, content: &ContentId) -> bool {
        self.catalog.tips().any(|tip| tip.files.content == *content)
    }

    /// Begins a fetch; returns `false` if one is in progress, or failed a moment ago.
    pub(super) fn begin_fetch(&mut self, now: Instant) -> bool {
        let Some(fetch_at) = self.fetch_at else { return false };
        if now < fetch_at {
            return false;
        }

        self.fetch_at = None;
        true
    }

    /// Like [`Self::begin_fetch`], for a snapshot from before an update.
    pub(super) fn begin_way_back_fetch(&mut self, now: Instant) -> bool {
        if now < self.way_back_at || !self.begin_fetch(now) {
            return false;
        }

        self.is_fetching_way_back = true;
        true
    }

    /// Returns `true` during a fetch.
    pub(super) fn is_fetching(&self) -> bool {
        self.fetch_at.is_none()
    }

    /// Records the request of an operation; returns `false` if it was requested recently.
    pub(super) fn begin_operation(&mut self, now: Instant, operation: &DataOperation) -> bool {
        if self.recent_operations.iter().any(|(recent, _)| recent == operation) {
            return false;
        }

        self.recent_operations
            .push((operation.clone(), now + Self::RETRY_INTERVAL));
        true
    }
}
