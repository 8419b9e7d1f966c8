//! Data of one agent on this node.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use covey_types::{
    ContentId,
    agent::{Catalog, DataOperation, DataOutcome, DataReport, Holder, Version},
    time::Instant,
};

use crate::records::{DataRecord, SpecVersion};

/// Catalog of one agent as the host reported it, and the state of this node's work on it.
#[derive(Debug, Default)]
pub(super) struct LocalData {
    pub(super) catalog: Arc<Catalog>,
    /// Latest known holder; ahead of the catalog until the host has written it.
    pub(super) holder: Option<Holder>,
    /// Versions of the open folder, oldest first, each with the last time at which the host
    /// verified that the folder had this version.
    verified: VecDeque<(Version, Instant)>,
    /// Time of the last verification, while it is younger than [`Self::FRESH_TIME`].
    fresh_since: Option<Instant>,
    /// Reason for the failure of the last snapshot.
    failure: Option<String>,
    /// Damaged trees of the content store.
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
    /// `true` if the host may keep files ready for a takeover.
    pub(super) is_standby: bool,
    /// Start of the wait for an absent holder.
    pub(super) waiting_since: Option<Instant>,
    /// Time at which the agent began to run on a provisional folder.
    pub(super) provisional_since: Option<Instant>,
    /// Time from which the missing second copy is reported as a risk.
    pub(super) risk_from: Option<Instant>,
    /// `true` while the host takes a step of a replacement.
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
    /// Time for which a verification supports the statement that all data is copied: three default
    /// intervals. A snapshot that takes longer is usually reading large changes.
    const FRESH_TIME: Duration = Duration::from_secs(15);

    pub(super) fn new(now: Instant, catalog: Arc<Catalog>) -> Self {
        let holder = catalog.holder.clone();
        let is_standby = !catalog.snapshots.is_empty();
        Self { catalog, holder, is_standby, fetch_at: Some(now), ..Self::default() }
    }

    /// Applies a report of the host. Reports of concurrent operations arrive in any order.
    pub(super) fn on_report(&mut self, now: Instant, report: DataReport) {
        let DataReport { catalog, outcome } = report;
        match outcome {
            DataOutcome::Verified => {
                self.failure = None;
                self.fresh_since = Some(now);
                if let Some(folder) = &catalog.folder {
                    let version = &folder.version;
                    self.verified
                        .retain(|(older, _)| older != version && version.descends_from(older));
                    self.verified.push_back((version.clone(), now));
                }
            }
            DataOutcome::SnapshotFailed(reason) => self.failure = Some(reason),
            // A node that cannot get an old snapshot still serves as the standby.
            DataOutcome::Unavailable | DataOutcome::Refused(_) if self.is_fetching_way_back => {
                (self.fetch_at, self.way_back_at) = (Some(now), now + Self::REFUSAL_DURATION);
            }
            DataOutcome::Fetched => self.fetch_at = Some(now),
            DataOutcome::Unavailable => self.fetch_at = Some(now + Self::FETCH_PAUSE),
            DataOutcome::Refused(reason) => {
                let until = now + Self::REFUSAL_DURATION;
                (self.refusal, self.fetch_at) = (Some((reason, until)), Some(until));
            }
            DataOutcome::ReplacementStep { id, failure } => {
                self.is_replacing = false;
                self.replacement_failure = failure.map(|reason| (id, reason));
            }
            DataOutcome::HistoryShed(_) | DataOutcome::Done => {}
        }
        self.is_fetching_way_back &= self.is_fetching();
        if catalog.revision >= self.catalog.revision {
            if let Some(holder) = &catalog.holder {
                self.adopt_holder(holder);
            }
            self.catalog = catalog;
        }
        if self.catalog.folder.is_none() {
            self.failure = None;
        }
    }

    /// Adopts a holder from the catalog if it supersedes the known one, or if the catalog has
    /// switched to another data set.
    fn adopt_holder(&mut self, holder: &Holder) {
        let is_new = Some(holder) != self.catalog.holder.as_ref();
        if self.holder.as_ref().is_none_or(|known_holder| {
            holder.supersedes(known_holder) || is_new && known_holder.set != holder.set
        }) {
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
        let is_watched =
            self.failure.is_none() && folder.as_ref().is_some_and(|folder| folder.is_open());
        let is_tip =
            |content: &ContentId| self.catalog.tips().any(|tip| tip.files.content == *content);
        let record = DataRecord {
            holder: self.holder.clone(),
            tips: self.catalog.tips().cloned().collect(),
            current: self
                .verified
                .front()
                .filter(|_| is_watched)
                .map(|(version, _)| version.clone()),
            folder,
            ways_back: self
                .catalog
                .ways_back()
                .take(SpecVersion::CAPACITY.into())
                .cloned()
                .collect(),
            is_unverified: is_watched && self.fresh_since.is_none(),
            damaged: self.damaged.iter().copied().filter(is_tip).collect(),
            stashed: self.catalog.stashed.iter().cloned().collect(),
            failure: self.failure.clone(),
            refusal: self.refusal.as_ref().map(|(reason, _)| reason.clone()),
            replacement: self.catalog.replacement,
        };
        (record != DataRecord::default()).then_some(record)
    }

    /// Begins a fetch; returns `false` if one is in progress, or failed a moment ago.
    pub(super) fn begin_fetch(&mut self, now: Instant) -> bool {
        self.fetch_at.take_if(|at| *at <= now).is_some()
    }

    /// Like [`Self::begin_fetch`], for a snapshot from before an update.
    pub(super) fn begin_way_back_fetch(&mut self, now: Instant) -> bool {
        let has_begun = self.way_back_at <= now && self.begin_fetch(now);
        self.is_fetching_way_back |= has_begun;
        has_begun
    }

    /// Returns `true` during a fetch.
    pub(super) fn is_fetching(&self) -> bool {
        self.fetch_at.is_none()
    }

    /// Records the request of an operation; returns `false` if it was requested recently.
    pub(super) fn begin_operation(&mut self, now: Instant, operation: &DataOperation) -> bool {
        let is_new = self
            .recent_operations
            .iter()
            .all(|(recent_operation, _)| recent_operation != operation);
        if is_new {
            self.recent_operations.push((operation.clone(), now + Self::RETRY_INTERVAL));
        }
        is_new
    }
}
