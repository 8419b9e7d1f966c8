//! Data of one agent on this node.
//!
//! The runner does the work on the disk. After each operation it reports the agent's *catalog*: the
//! list of snapshots and the state of the folder. `LocalData` keeps the latest report, paces
//! further operations, and builds the record that other members see.
//!
//! A folder is *open* while a program may be changing it. The runner then *verifies* it regularly,
//! which establishes that the folder matches its newest snapshot at that moment.
//!
//! The *primary* is the node that used the folder last, a *tip* is a snapshot without a descendant,
//! and a *way back* is a snapshot from before an update, kept for a rollback.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use covey_types::{
    ContentId, NodeId,
    agent::{
        Catalog, DataFolder, DataOperation, DataOutcome, DataReport, Primary, PrimaryState, Version,
    },
    time::{Instant, Wall},
};

use crate::{
    data_folders::{lag::LagMeter, replicator::Replicator, takeover_lease::TakeoverLease},
    outbox::TakeoverDelay,
    records::{CopyLag, DataRecord, FailoverRecord, ReplicationRecord, SpecVersion},
};

/// Catalog of one agent as the runner reported it, and the state of this node's work on it.
#[derive(Debug, Default)]
pub(super) struct LocalData {
    pub(super) catalog: Arc<Catalog>,
    /// Latest known primary; ahead of the catalog until the runner has written it.
    pub(super) primary: Option<Primary>,
    /// Versions of the open folder, oldest first, each with the last time at which the runner
    /// verified that the folder had this version.
    verified: VecDeque<(Version, Instant)>,
    /// Time of the last verification, while it is younger than [`Self::FRESH_TIME`].
    fresh_since: Option<Instant>,
    /// Interval to which a large file has slowed the snapshots, and the time at which that expires.
    slowdown: Option<(Duration, Instant)>,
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
    /// Time at which the agent began to wait for a primary that is offline.
    pub(super) waiting_since: Option<Instant>,
    /// Reason for that wait, as last logged.
    pub(super) logged_delay: Option<TakeoverDelay>,
    /// Time at which the agent began to run on a provisional folder. A folder is provisional after
    /// a restart of this node, while it is unknown whether another node took over in between.
    pub(super) provisional_since: Option<Instant>,
    /// Time from which the missing second copy is reported as a risk.
    pub(super) risk_from: Option<Instant>,
    /// `true` while the runner prepares or applies a replacement of the files, such as a restore.
    pub(super) is_replacing: bool,
    /// Id of the replacement whose latest step has failed, and the reason.
    pub(super) replacement_failure: Option<(u64, String)>,
    /// Time since which a newer version runs here, while no online node has the rolled-back files.
    pub(super) awaits_rollback_since: Option<Instant>,
    /// Catalog after the latest commit. It waits for the next sweep, so that commits cause no
    /// gossip of their own.
    committed: Option<Arc<Catalog>>,
    /// Synchronous replication, if this node is the primary.
    pub(super) replicator: Replicator,
    /// Takeover lease, if this node is the standby of synchronous replication.
    pub(super) lease: Option<TakeoverLease>,
    /// Latest statement about the primary that this node made or checked since its start or sleep.
    pub(super) verdict: Option<Primary>,
    /// Statement that this node guarantees; see [`DataRecord::is_guarantor`].
    pub(super) guarantee: Option<Primary>,
    /// Primary and term whose successor this node cannot have missed in a restart or a sleep.
    pub(super) watched_term: Option<(NodeId, u64)>,
    /// See [`DataRecord::leased_verdict`].
    pub(super) leased_verdict: Option<Primary>,
    pub(super) meter: LagMeter,
    /// See [`DataRecord::lag`].
    pub(super) lag: Option<CopyLag>,
    /// See [`DataRecord::failover`].
    pub(super) failover: Option<FailoverRecord>,
    /// Time since which the lost primary of `failover` has been back.
    pub(super) returned_at: Option<Instant>,
    /// Term and version of the folder when it was last closed.
    pub(super) last_closed: Option<(u64, Version)>,
    /// Time of the last evaluation, for which the floor of the history is published.
    pub(super) evaluated_at: Wall,
    /// See [`ReplicationRecord::is_delayed`].
    is_commit_delayed: bool,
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

    /// Number of published snapshots of the floor. Ordinary folders have one or two.
    const MAX_FLOOR_LEN: usize = 8;

    pub(super) fn new(now: Instant, catalog: Arc<Catalog>) -> Self {
        let primary = catalog.primary.clone();
        let is_standby = !catalog.snapshots.is_empty();
        let replicator = Replicator::after_restart(now, catalog.synchronous_standby);
        Self { catalog, primary, is_standby, replicator, fetch_at: Some(now), ..Self::default() }
    }

    /// Keeps the catalog of a commit for [`Self::apply_commits`].
    pub(super) fn on_commit(&mut self, catalog: Arc<Catalog>) {
        if catalog.revision >= self.latest_catalog().revision {
            self.committed = Some(catalog);
        }
    }

    /// Applies the commits since the last call.
    pub(super) fn apply_commits(&mut self, now: Instant) {
        if let Some(catalog) = self.committed.take() {
            self.on_report(now, DataReport { catalog, outcome: DataOutcome::Committed });
        }
    }

    /// Returns the catalog with the commits that are not applied yet.
    pub(super) fn latest_catalog(&self) -> &Catalog {
        self.committed.as_ref().unwrap_or(&self.catalog)
    }

    pub(super) fn is_folder_open(&self) -> bool {
        self.catalog.folder.as_ref().is_some_and(|folder| folder.is_open())
    }

    /// Returns `true` if this node would know of a member that has started after `primary`.
    pub(super) fn has_watched(&self, primary: &Primary) -> bool {
        self.watched_term == Some((primary.node, primary.term))
    }

    /// See [`DataRecord::is_guarantor`].
    fn is_guarantor(&self) -> bool {
        let Some(primary) = &self.primary else { return false };
        let is_closed = matches!(primary.state, PrimaryState::Closed(_));

        self.guarantee == self.primary || (is_closed && self.has_watched(primary))
    }

    /// Handles the end of a sleep, which does not count as waiting, and may have hidden a takeover.
    pub(super) fn on_resumed(&mut self) {
        self.waiting_since = None;
        self.provisional_since = None;
        self.awaits_rollback_since = None;
        self.meter.on_resumed();

        self.lease = None;
        self.verdict = None;
        self.guarantee = None;
        self.watched_term = None;
        self.replicator.on_resumed(self.is_folder_open());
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
            if let Some(primary) = &catalog.primary {
                self.adopt_primary(primary);
            } else if let Some(forgotten) = self.catalog.primary.clone() {
                // A first commit that arrives before the news of its agent is deleted as a leftover,
                // and that deletion may overtake the record of the primary.
                self.permit_repeat(&DataOperation::RecordPrimary(forgotten));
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
            DataOutcome::Verified | DataOutcome::Scanned { .. } => {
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
            DataOutcome::Slowed(interval) => {
                // A much shorter interval waits its turn. Otherwise the previous snapshot would be
                // too old at once, before the new one has reached the standby.
                let until = now + interval.saturating_mul(3);
                if self.slowdown.is_none_or(|(_, earlier)| earlier <= until) {
                    self.slowdown = Some((interval, until));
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
            DataOutcome::CaughtUp { .. }
            | DataOutcome::InSync { .. }
            | DataOutcome::CommitStalled { .. } => self.replicator.on_outcome(now, outcome),
            DataOutcome::CommitDelayed(is_delayed) => self.is_commit_delayed = is_delayed,
            DataOutcome::HistoryShed(_) | DataOutcome::Committed | DataOutcome::Done => {}
        }
    }

    /// Adopts a primary from the catalog if it supersedes the known primary, or if the catalog has
    /// switched to another data set, as when the agent was removed and created again.
    fn adopt_primary(&mut self, primary: &Primary) {
        let Some(known_primary) = &self.primary else {
            self.primary = Some(primary.clone());
            return;
        };

        let is_new_in_catalog = Some(primary) != self.catalog.primary.as_ref();
        let has_switched_set = is_new_in_catalog && known_primary.set != primary.set;
        if primary.supersedes(known_primary) || has_switched_set {
            self.primary = Some(primary.clone());
        }
    }

    /// Drops expired verifications, refusals and requests. A verification is valid for as long as
    /// the agent's `folder` may lose changes.
    pub(super) fn expire(&mut self, now: Instant, folder: Option<&DataFolder>) {
        self.slowdown.take_if(|(_, until)| *until <= now);
        let interval = self.slowdown.map(|(interval, _)| interval).unwrap_or_default();
        let max_loss = folder.map(|folder| folder.max_loss_at(interval)).unwrap_or_default();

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
        let floor = self.catalog.floor(self.evaluated_at).into_iter();
        // Members rely on this node to ask the published standby, even after a restart.
        let standby = self.replicator.standby.filter(|standby| {
            self.catalog.synchronous_standby == Some(*standby) || self.replicator.absence.is_some()
        });

        let record = DataRecord {
            primary: self.primary.clone(),
            tips: self.catalog.tips().cloned().collect(),
            current,
            folder,
            ways_back: ways_back.cloned().collect(),
            is_unverified: is_watched && self.fresh_since.is_none(),
            interval_s: self
                .slowdown
                .filter(|_| is_open)
                .map(|(interval, _)| interval.as_secs()),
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
            replication: standby.map(|standby| ReplicationRecord {
                standby,
                is_unheard: self.replicator.absence.is_some(),
                status: self.replicator.status(),
                is_delayed: self.is_commit_delayed && is_open,
            }),
            is_guarantor: self.is_guarantor(),
            leased_verdict: self.leased_verdict.clone().filter(|_| self.primary.is_some()),
            lag: self.lag,
            failover: self.failover.clone(),
            floor: floor.take(Self::MAX_FLOOR_LEN).cloned().collect(),
        };

        if record == DataRecord::default() {
            None
        } else {
            Some(record)
        }
    }

    /// Returns the oldest version from which a takeover stays within the limit of loss, even if
    /// snapshots have begun to fail.
    pub(super) fn recent_version(&self) -> Option<&Version> {
        self.verified.front().map(|(version, _)| version)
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

    /// Lets [`Self::begin_operation`] accept an operation although it was requested recently.
    pub(super) fn permit_repeat(&mut self, operation: &DataOperation) {
        self.recent_operations.retain(|(recent, _)| recent != operation);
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

#[cfg(test)]
mod tests {
    use covey_types::agent::{DataSetId, DataStart};

    use super::*;

    #[test]
    fn slowed_snapshot_stays_current_for_three_intervals() {
        let start = Instant::default();
        let mut catalog = Catalog::default();
        catalog.open(NodeId([1; 32]), &DataStart::empty(DataSetId(1)));
        let catalog = Arc::new(catalog);
        let mut local = LocalData::new(start, Arc::clone(&catalog));

        for outcome in [DataOutcome::Slowed(Duration::from_secs(100)), DataOutcome::Verified] {
            local.on_report(start, DataReport { catalog: Arc::clone(&catalog), outcome });
        }

        let states = [299, 301].map(|seconds| {
            local.expire(start + Duration::from_secs(seconds), Some(&DataFolder::default()));
            let record = local.record().unwrap();
            (record.current.is_some(), record.interval_s)
        });
        assert_eq!(states, [(true, Some(100)), (false, None)]);
    }
}
