//! Account of what a failover has lost. It is shown to people, and decides nothing.
//!
//! The standby measures the lag of its copy, and publishes it once the primary is offline. The
//! successor records that estimate at its start. When the lost primary is back, it compares its
//! folder with the agent's data, and replaces the estimate with a verdict.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    DurationExt as _,
    agent::{Change, DataLoss, DataStart, PrimaryState},
    event::EventKind,
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use super::{DataService, Evaluation};
use crate::{
    data_folders::{local::LocalData, status::conflict},
    message::{LagMessage, Message},
    outbox::{Effect, Outbox},
    records::FailoverRecord,
    supervision::{Lineage, LocalView},
};

/// Copies whose lag is to be measured, by their primary.
pub(super) type LagRequests = BTreeMap<NodeId, Vec<(Name, Change)>>;

impl DataService {
    /// Interval between measurements of the lag, which adds to the reported bound.
    const LAG_INTERVAL: Duration = Duration::from_secs(2);
    /// Time for which a failover stays published after the lost primary's return. It covers the
    /// retries of the closing notification; the events remain.
    const FAILOVER_RETENTION: Duration = Duration::from_mins(10);

    /// Sends each primary one request for all of its agents.
    pub(super) fn request_lags(&mut self, now: Now, requests: LagRequests, out: &mut Outbox) {
        for (to, copies) in requests {
            self.measure_at = now.at + Self::LAG_INTERVAL;
            let message = Message::CopyLag(LagMessage::Request { at_us: now.at.0, copies });
            out.effect(Effect::Send { to, message });
        }
    }

    /// Handles a message about the lag of copies.
    pub(crate) fn on_lag_message(
        &mut self,
        now: Now,
        from: NodeId,
        message: LagMessage,
        out: &mut Outbox,
    ) {
        match message {
            LagMessage::Request { at_us, copies } => {
                let mut lags_ms = Vec::new();
                for (name, change) in copies {
                    if let Some(local) = self.agents.get(&name)
                        && let Some(lag) = local.meter.lag_of(now.at, change)
                    {
                        lags_ms.push((name, lag.saturating_micros().div_ceil(1_000)));
                    }
                }

                let message = Message::CopyLag(LagMessage::Reply { at_us, lags_ms });
                out.effect(Effect::Send { to: from, message });
            }
            LagMessage::Reply { at_us, lags_ms } => {
                for (name, lag_ms) in lags_ms {
                    if let Some(local) = self.agents.get_mut(&name) {
                        local
                            .meter
                            .on_reply(from, Instant(at_us), Duration::from_millis(lag_ms));
                    }
                }
            }
        }
    }

    /// Reports what `start` may lack, if the primary has vanished without releasing its folder.
    pub(super) fn record_failover(
        &mut self,
        name: &Name,
        start: &DataStart,
        lineage: &Lineage<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(primary) = lineage.primary() else { return };
        let is_unreleased = matches!(primary.state, PrimaryState::Open | PrimaryState::Lost(_));
        if !is_unreleased || view.membership.is_present(primary.node) {
            return;
        }

        let lag = start.snapshot.as_ref().map(|snapshot| lineage.lag_of(snapshot));
        let loss = if lineage.leased_verdicts().any(|verdict| verdict == primary) {
            DataLoss::Replicated
        } else {
            lag.map_or(DataLoss::Unknown, |lag| lag.loss)
        };

        if let Some(lag) = lag {
            out.event(EventKind::DataRestored {
                name: name.clone(),
                node: primary.node,
                current_at: lag.current_at,
                loss,
            });
        }
        self.mark_dirty(view.now, name).failover = Some(FailoverRecord {
            from: primary.node,
            term: primary.term,
            base: start.version(),
            loss,
        });
    }
}

impl Evaluation<'_> {
    /// Adds the copy on this node to `requests`, if the agent runs on another online member.
    pub(super) fn measure_lag(&self, local: &mut LocalData, requests: &mut LagRequests) {
        let Some((primary, head)) = self.lineage.primary().zip(self.lineage.head()) else {
            return;
        };
        let runs_elsewhere = primary.node != self.me
            && primary.state == PrimaryState::Open
            && self.view.membership.is_present(primary.node);
        if !runs_elsewhere {
            return;
        }

        let copy = local
            .catalog
            .tips()
            .find(|tip| head.version.descends_from(&tip.version));
        if let Some(change) = copy.map(|tip| tip.change) {
            local.meter.on_request_sent(self.view.now, primary, change);
            requests
                .entry(primary.node)
                .or_default()
                .push((self.name.clone(), change));
        }
    }

    /// Updates the lag and the failover that this node publishes.
    pub(super) fn account_for_loss(&self, local: &mut LocalData, out: &mut Outbox) {
        local.lag = self
            .lineage
            .primary()
            .and_then(|primary| local.meter.behind(primary, self.view));

        // The folder may be retired, or opened in a later term, before a verdict is possible.
        if let Some(folder) = &local.catalog.folder {
            if folder.is_open() {
                local.last_closed.take_if(|(term, _)| *term == folder.primary.term);
            } else {
                local.last_closed = Some((folder.primary.term, folder.version.clone()));
            }
        }

        if let Some(failover) = self.lineage.failover_from(self.me)
            && !failover.loss.is_final()
            && let Some(loss) = self.compare(failover, local)
        {
            out.event(EventKind::DataCompared { name: self.name.clone(), loss });
            local.failover = Some(FailoverRecord { loss, ..failover.clone() });
            local.returned_at = None;
        }

        self.follow_failover(local);
    }

    /// Returns the verdict about a failover from this node; `None` while it could still change.
    fn compare(&self, failover: &FailoverRecord, local: &LocalData) -> Option<DataLoss> {
        let lineage = &self.lineage;

        // A disk that was wiped, or restored from an old image, cannot tell what was lost.
        let (term, version) = local.last_closed.as_ref()?;
        if *term != failover.term || !version.descends_from(&failover.base) {
            return None;
        }

        // Every instance that has to stop must have published its last snapshot.
        let is_old_folder = local
            .catalog
            .folder
            .as_ref()
            .is_some_and(|folder| folder.primary.term == *term);
        let is_pending = (is_old_folder && self.is_in_use())
            || lineage.record(self.me) != local.record().as_ref()
            || lineage.present().any(|(node, _)| lineage.is_displaced(node));
        if is_pending {
            return None;
        }

        if failover.base.descends_from(version) {
            return Some(DataLoss::Nothing);
        }
        if lineage.head()?.version.descends_from(version) {
            let has_displaced = lineage.conflicts().any(|tip| tip.term > *term);
            return Some(if has_displaced {
                DataLoss::SuccessorConflict
            } else {
                DataLoss::Nothing
            });
        }

        let tip = lineage.conflicts().find(|tip| tip.version.descends_from(version))?;
        let side = conflict(tip, lineage);
        Some(if side.is_unreplicated && failover.loss == DataLoss::Replicated {
            DataLoss::Unacknowledged
        } else if side.is_minor {
            DataLoss::LastSeconds
        } else {
            DataLoss::Conflict
        })
    }

    /// Adopts the verdict about this node's failover, and withdraws a failover that is over.
    fn follow_failover(&self, local: &mut LocalData) {
        let Some(failover) = &mut local.failover else { return };
        if let Some(latest) = self.lineage.failover_from(failover.from)
            && latest.term == failover.term
            && latest.loss.is_final()
        {
            failover.loss = latest.loss;
        }

        let now = self.view.now.at;
        let is_over = if self.view.membership.is_present(failover.from) {
            let has_never_started = !self.is_in_use()
                && self
                    .lineage
                    .primary()
                    .is_some_and(|primary| primary.term == failover.term);
            let returned_at = *local.returned_at.get_or_insert(now);
            has_never_started || now.since(returned_at) >= DataService::FAILOVER_RETENTION
        } else {
            // A verdict says nothing about the next outage.
            local.returned_at = None;
            failover.loss.is_final() || self.view.roster.role(failover.from).is_none()
        };

        if is_over || !self.lineage.is_current(&failover.base) {
            local.failover = None;
        }
    }
}
