//! Measurement of how far the copy on a standby is behind the folder of the primary.
//!
//! The age of a snapshot does not tell, because an idle folder keeps its snapshot for days. The
//! standby therefore asks how long ago the folder last equalled the copy. It counts from its
//! request, so a slow network only enlarges the result, and the two clocks need not agree.

use std::{collections::VecDeque, time::Duration};

use covey_types::{
    DurationExt as _, NodeId,
    agent::{Change, DataLoss, Primary, Version},
    limits::HEARTBEAT_INTERVAL,
    time::{Instant, Now, Wall},
};

use crate::{membership::Loss, records::CopyLag, supervision::LocalView};

/// Both sides of the measurement for one agent.
#[derive(Debug, Default)]
pub(super) struct LagMeter {
    /// On the primary: recent versions, oldest first, with the start of the last scan of each.
    scans: VecDeque<(Version, Instant)>,
    /// On the standby: the request that awaits its reply.
    pending: Option<LagRequest>,
    /// On the standby: the last request that was answered, and the lag in the reply.
    answered: Option<(LagRequest, Duration)>,
    /// `true` if this node has slept since that reply; its monotonic clock may have stood still.
    has_slept: bool,
}

#[derive(Clone, Copy, Debug)]
struct LagRequest {
    primary: NodeId,
    term: u64,
    change: Change,
    sent: Now,
}

impl LagMeter {
    /// Number of remembered versions: five minutes of snapshots at the default interval. A copy
    /// that is further behind keeps its earlier measurement.
    const MAX_SCANS: usize = 64;

    /// Records that `version` has all changes from before the time `began`.
    pub(super) fn on_scanned(&mut self, now: Now, began: Wall, version: &Version) {
        self.scans
            .retain(|(older, _)| older != version && version.descends_from(older));
        self.scans
            .push_back((version.clone(), now.at.ago(now.wall.since(began))));

        if self.scans.len() > Self::MAX_SCANS {
            self.scans.pop_front();
        }
    }

    /// Returns the time since the folder last equalled the copy that ends with `change`.
    pub(super) fn lag_of(&self, now: Instant, change: Change) -> Option<Duration> {
        self.scans
            .iter()
            .find(|(version, _)| version.contains(change) && version.position() == change.count)
            .map(|(_, began)| now.since(*began))
    }

    pub(super) fn on_request_sent(&mut self, sent: Now, primary: &Primary, change: Change) {
        self.pending = Some(LagRequest { primary: primary.node, term: primary.term, change, sent });
    }

    pub(super) fn on_reply(&mut self, from: NodeId, sent_at: Instant, lag: Duration) {
        let request = self
            .pending
            .take_if(|request| request.primary == from && request.sent.at == sent_at);

        if let Some(request) = request {
            self.answered = Some((request, lag));
            self.has_slept = false;
        }
    }

    pub(super) fn on_resumed(&mut self) {
        *self = Self { answered: self.answered, has_slept: true, ..Self::default() };
    }

    /// Returns what the copy on this node may lack; `None` while `primary` is online.
    pub(super) fn behind(&self, primary: &Primary, view: LocalView<'_>) -> Option<CopyLag> {
        let (request, lag) = self.answered?;
        if (request.primary, request.term) != (primary.node, primary.term) {
            return None;
        }

        let is_seen = view.membership.loss(view.now, primary.node)? != Loss::Unseen;
        let loss = match view.membership.absent_for(view.now, primary.node) {
            Some(silence) if is_seen && !self.has_slept => {
                // The primary ran until its next heartbeat was due, and that one may be lost.
                let lost_at = view.now.at.ago(silence) + HEARTBEAT_INTERVAL * 2;
                let span = lost_at.since(request.sent.at).saturating_add(lag);
                DataLoss::AtMost { seconds: span.saturating_millis().div_ceil(1_000) }
            }
            _ => DataLoss::Unknown,
        };

        let current_at = Wall(request.sent.wall.0.saturating_sub(lag.saturating_millis()));
        Some(CopyLag { change: request.change, current_at, loss })
    }
}
