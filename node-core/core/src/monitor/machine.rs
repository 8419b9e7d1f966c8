//! Decisions of stewards to raise and clear alerts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_state::settings::Values;
use covey_types::{
    alert::{AlertRule, Subject},
    certificate::Role,
    event::EventKind,
    ids::NodeId,
    time::{Instant, Wall},
};

use super::AlertView;
use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{
        Acknowledged, Alert, AlertChange, AlertSilence, Breach, Muted, NodeRecord, NodeRecordKey,
        PeerState, SharedKey, SharedValue,
    },
    supervision::{LocalView, placement},
};

/// Breaches found by this node, and members that are down.
#[derive(Debug)]
pub struct AlertMonitor {
    me: NodeId,
    /// Breaches that this node published last.
    published: Vec<Breach>,
    /// Members that are down, with the time of their failure.
    down_members: BTreeMap<NodeId, Instant>,
    /// Time that a member has to be down before an alert.
    lost_after: Duration,
}

/// Command of a user for the alerts of a rule and a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AlertCommand {
    /// Mutes notifications until a time, or until unmuted.
    Mute(Option<Wall>),
    /// Unmutes notifications.
    Unmute,
    /// Acknowledges the active alert.
    Acknowledge,
}

/// Notification that the steward of an alert has to send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertNotice {
    pub alert: AlertView,
    pub change: AlertChange,
    /// Identifies the alert among those of the same rule and subject.
    pub episode: u64,
}

/// Evidence for an alert: its episode, and the measured value if there is one.
#[derive(Clone, Copy, Debug)]
struct Evidence {
    episode: u64,
    value: Option<i64>,
}

type AlertKey = (AlertRule, Subject);

impl AlertMonitor {
    /// Maximum number of published breaches of a node: more would add no information.
    pub const MAX_BREACHES: usize = 256;

    /// Creates a monitor without measurements.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        let lost_after = Values::default().alert_node_lost;
        Self { me, published: Vec::new(), down_members: BTreeMap::new(), lost_after }
    }

    /// Sets the time that a member has to be down before an alert.
    pub fn set_lost_after(&mut self, span: Duration) {
        self.lost_after = span;
    }

    /// Publishes the breaches found by this node, and decides on the alerts of which this node is
    /// the steward.
    pub fn on_measured(
        &mut self,
        mut breaches: Vec<Breach>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        breaches.sort();
        breaches.truncate(Self::MAX_BREACHES);
        if breaches != self.published {
            let record =
                (!breaches.is_empty()).then(|| NodeRecord::Breaches(Arc::new(breaches.clone())));
            out.publish_record(NodeRecordKey::Breaches, record);
            self.published = breaches;
        }
        self.update_down_members(view);
        self.decide(view, out);
    }

    /// Executes a command for a rule and a subject; returns `false` if no such alert exists, or if
    /// no alert is active to acknowledge.
    pub fn on_command(
        actor: NodeId,
        rule: AlertRule,
        subject: Subject,
        command: &AlertCommand,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let Some(alert) = alert_of(view.gossip, rule, &subject) else { return false };
        let mut silence = silence_of(view.gossip, rule, &subject).cloned().unwrap_or_default();
        let kind = match command {
            AlertCommand::Mute(until) => {
                silence.muted = Some(Muted { by: actor, until: *until });
                EventKind::AlertMuted { rule, subject: subject.clone(), until: *until }
            }
            AlertCommand::Unmute => {
                silence.muted = None;
                EventKind::AlertUnmuted { rule, subject: subject.clone() }
            }
            AlertCommand::Acknowledge if !alert.is_active() => return false,
            AlertCommand::Acknowledge => {
                let episode = alert.episode;
                let acknowledged = Acknowledged { by: actor, at: view.now.wall, episode };
                silence.acknowledged = Some(acknowledged);
                EventKind::AlertAcknowledged { rule, subject: subject.clone() }
            }
        };
        let key = SharedKey::AlertSilence(rule, subject);
        out.write_shared(key, SharedValue::AlertSilence(Arc::new(silence)));
        out.event_by(actor, kind);
        true
    }

    /// Returns all alerts, active ones first, then by time, the latest first.
    #[must_use]
    pub fn view(gossip: &GossipState, now: Wall) -> Vec<AlertView> {
        let mut rows: Vec<AlertView> = alerts(gossip)
            .map(|((rule, subject), alert)| {
                let silence = silence_of(gossip, rule, subject);
                AlertView::new(rule, subject, alert, silence, now)
            })
            .collect();
        rows.sort_by_key(|row| std::cmp::Reverse((row.cleared.is_none(), row.raised)));
        rows
    }

    /// Returns the notifications that this node has to send as a steward. Notifications of a muted
    /// alert are held back until the mute ends.
    #[must_use]
    pub fn notices(&self, inputs: LocalView<'_>) -> Vec<AlertNotice> {
        let candidates = self.steward_candidates(inputs);
        let due_notice = |((rule, subject), alert): ((AlertRule, &Subject), &Alert)| {
            let change = alert.unreported()?;
            let silence = silence_of(inputs.gossip, rule, subject);
            let view = AlertView::new(rule, subject, alert, silence, inputs.now.wall);
            let is_due = view.muted.is_none() && self.is_steward(rule, subject, &candidates);
            is_due.then_some(AlertNotice { alert: view, change, episode: alert.episode })
        };
        alerts(inputs.gossip).filter_map(due_notice).collect()
    }

    /// Records in the alert that its change was notified, so that a later steward does not notify
    /// it again.
    pub fn on_notified(notice: &AlertNotice, gossip: &GossipState, out: &mut Outbox) {
        let AlertNotice { alert: AlertView { rule, subject, .. }, change, episode } = notice;
        let stored_alert =
            alert_of(gossip, *rule, subject).filter(|alert| alert.episode == *episode);
        let Some(stored_alert) = stored_alert else { return };
        let alert = Alert { notified: Some(*change), ..stored_alert.clone() };
        let key = SharedKey::Alert(*rule, subject.clone());
        out.write_shared(key, SharedValue::Alert(Arc::new(alert)));
    }

    /// Updates the members that are down. A member without a heartbeat since the start of this node
    /// does not count as down.
    fn update_down_members(&mut self, inputs: LocalView<'_>) {
        let is_down = |node: &NodeId| inputs.membership.state(*node) == PeerState::Down;
        let down_nodes: BTreeSet<NodeId> =
            inputs.roster.members().into_iter().filter(is_down).collect();
        self.down_members.retain(|node, _| down_nodes.contains(node));
        for node in down_nodes {
            self.down_members.entry(node).or_insert(inputs.now.at);
        }
    }

    /// Raises and clears the alerts of which this node is the steward.
    fn decide(&self, inputs: LocalView<'_>, out: &mut Outbox) {
        let candidates = self.steward_candidates(inputs);
        let evidence = self.evidence(inputs);
        let active_alerts = alerts(inputs.gossip).filter(|(_, alert)| alert.is_active());
        let active_alerts: BTreeMap<AlertKey, &Alert> = active_alerts
            .map(|((rule, subject), alert)| ((rule, subject.clone()), alert))
            .collect();
        let keys: BTreeSet<&AlertKey> = evidence.keys().chain(active_alerts.keys()).collect();
        for (rule, subject) in keys {
            if !self.is_steward(*rule, subject, &candidates) {
                continue;
            }
            let alert_key = (*rule, subject.clone());
            match (evidence.get(&alert_key), active_alerts.get(&alert_key)) {
                (Some(alert_evidence), None) => raise(inputs, alert_key, *alert_evidence, out),
                (None, Some(alert)) if !self.remains_active(*rule, subject, inputs) => {
                    clear(inputs, alert_key, alert, out);
                }
                (Some(_), Some(_)) | (None, _) => {}
            }
        }
    }

    /// Returns the members that can be stewards: the present operators and admins, which can read
    /// the credentials of notifications, or without any of them the present workers.
    fn steward_candidates(&self, inputs: LocalView<'_>) -> Vec<NodeId> {
        let candidates = |min_role: Role| -> Vec<NodeId> {
            let is_eligible = |(node, role): &(NodeId, Role)| {
                *role >= min_role && (*node == self.me || inputs.membership.is_present(*node))
            };
            inputs.roster.iter().filter(is_eligible).map(|(node, _)| node).collect()
        };
        let operators = candidates(Role::Operator);
        if operators.is_empty() { candidates(Role::Worker) } else { operators }
    }

    /// Returns `true` if this node is the steward of a rule and a subject.
    fn is_steward(&self, rule: AlertRule, subject: &Subject, candidates: &[NodeId]) -> bool {
        // A node cannot be the steward of its own loss.
        let candidates = candidates
            .iter()
            .copied()
            .filter(|node| rule != AlertRule::NodeLost || subject.node() != Some(*node));
        placement::steward(&steward_key(rule, subject), candidates) == Some(self.me)
    }

    /// Returns `true` if the alert of a lost member stays active without evidence.
    ///
    /// That is the case if the member is down, but this node has not yet seen it down for
    /// `lost_after`, or if this node has received no heartbeat of the member since its start.
    fn remains_active(&self, rule: AlertRule, subject: &Subject, inputs: LocalView<'_>) -> bool {
        let node = subject.node().filter(|_| rule == AlertRule::NodeLost);
        node.is_some_and(|node| {
            let is_unseen = inputs.membership.state(node) == PeerState::Unseen
                && inputs.roster.role(node).is_some();
            is_unseen || self.down_members.contains_key(&node)
        })
    }

    /// Returns the evidence for alerts: breaches published by reachable members, and lost members.
    fn evidence(&self, inputs: LocalView<'_>) -> BTreeMap<AlertKey, Evidence> {
        let mut evidence_by_key: BTreeMap<AlertKey, Evidence> = BTreeMap::new();
        for (node, _) in inputs.roster.iter() {
            if node != self.me && !inputs.membership.is_present(node) {
                continue;
            }
            let record = inputs.gossip.record_of(node, &NodeRecordKey::Breaches);
            let Some(NodeRecord::Breaches(breaches)) = record else { continue };
            for breach in breaches.iter() {
                let value = (breach.value != Breach::UNMEASURED).then_some(breach.value);
                let evidence = Evidence { episode: breach.since.0, value };
                let key = (breach.rule, breach.subject.clone());
                let earliest = evidence_by_key.entry(key).or_insert(evidence);
                // Two nodes may measure one agent while a partition heals: the earlier breach
                // counts.
                if evidence.episode < earliest.episode {
                    *earliest = evidence;
                }
            }
        }
        // An isolated node cannot judge the state of other members.
        let is_cut_off = inputs.is_isolated();
        for (node, since) in self.down_members.iter().filter(|_| !is_cut_off) {
            if inputs.now.at.since(*since) >= self.lost_after {
                let incarnation =
                    inputs.membership.peer(*node).map_or(0, |peer| peer.stamp.incarnation.0);
                let evidence = Evidence { episode: incarnation, value: None };
                evidence_by_key.insert((AlertRule::NodeLost, Subject::Node(*node)), evidence);
            }
        }
        evidence_by_key
    }
}

fn raise(inputs: LocalView<'_>, (rule, subject): AlertKey, evidence: Evidence, out: &mut Outbox) {
    let Evidence { episode, value } = evidence;
    let severity = rule.severity();
    let raised = inputs.now.wall;
    let cleared = None;
    let previous = alert_of(inputs.gossip, rule, &subject);
    let times = previous.map_or(1, |previous| previous.times_with(episode, raised));
    let notified = previous.and_then(|previous| previous.notified_of(episode));
    let alert = Alert { episode, severity, value, raised, cleared, times, notified };
    let key = SharedKey::Alert(rule, subject.clone());
    out.write_shared(key, SharedValue::Alert(Arc::new(alert)));
    out.event(EventKind::AlertRaised { rule, subject, severity, value, episode });
}

fn clear(inputs: LocalView<'_>, (rule, subject): AlertKey, alert: &Alert, out: &mut Outbox) {
    let cleared = Alert { cleared: Some(inputs.now.wall), ..alert.clone() };
    let key = SharedKey::Alert(rule, subject.clone());
    out.write_shared(key, SharedValue::Alert(Arc::new(cleared)));
    let raised = alert.raised;
    let episode = alert.episode;
    out.event(EventKind::AlertCleared { rule, subject, raised, episode });
}

/// Iterates over all alerts.
fn alerts(gossip: &GossipState) -> impl Iterator<Item = ((AlertRule, &Subject), &Alert)> {
    let min_subject = Subject::Node(NodeId([0; 32]));
    // All `Alert` keys sort before the first `AlertSilence` key, which therefore ends the range.
    let keys = SharedKey::Alert(AlertRule::NodeLost, min_subject.clone())
        ..=SharedKey::AlertSilence(AlertRule::NodeLost, min_subject);
    gossip.shared().range(keys).filter_map(|entry| match entry {
        (SharedKey::Alert(rule, subject), SharedValue::Alert(alert)) => {
            Some(((*rule, subject), &**alert))
        }
        _ => None,
    })
}

fn alert_of<'a>(gossip: &'a GossipState, rule: AlertRule, subject: &Subject) -> Option<&'a Alert> {
    let value = gossip.shared().get(&SharedKey::Alert(rule, subject.clone()))?;
    if let SharedValue::Alert(alert) = value { Some(alert) } else { None }
}

fn silence_of<'a>(
    gossip: &'a GossipState,
    rule: AlertRule,
    subject: &Subject,
) -> Option<&'a AlertSilence> {
    let value = gossip.shared().get(&SharedKey::AlertSilence(rule, subject.clone()))?;
    if let SharedValue::AlertSilence(silence) = value { Some(silence) } else { None }
}

/// Returns the steward key of an alert.
fn steward_key(rule: AlertRule, subject: &Subject) -> String {
    format!("alert/{}/{subject}", rule.name())
}
