//! Describes views and events in words.

mod cluster_events;
mod node_events;

pub(super) use cluster_events::account;

use std::{collections::BTreeMap, time::Duration};

use chrono::{DateTime, Utc};
use covey_core::{
    message::DiscoveryMethod,
    node::{AgentView, NodeState},
};
use covey_state::settings;
use covey_types::{
    NodeId, Wall,
    agent::{AgentPhase, ProgramPolicy},
    alert::Subject,
    certificate::Role,
    event::{
        AppEvent, DownCause, EventKind, EventRecord, PlacedFor, PlanPhase, Repeats, SettingLayer,
    },
    name_claim::NameBackend,
};

/// Names of nodes; nodes without an entry are shown by short id.
#[derive(Debug, Default)]
pub(super) struct NodeNameTable(pub(super) BTreeMap<NodeId, String>);

impl NodeNameTable {
    pub(super) fn of(&self, node: NodeId) -> String {
        self.0.get(&node).cloned().unwrap_or_else(|| node.short())
    }
}

pub(super) fn role(role: Role) -> &'static str {
    match role {
        Role::Observer => "observer",
        Role::Worker => "worker",
        Role::Operator => "operator",
        Role::Admin => "admin",
    }
}

pub(super) fn node_state(state: NodeState) -> &'static str {
    match state {
        NodeState::Alive => "alive",
        NodeState::Suspect => "suspect",
        NodeState::Down => "down",
        NodeState::Left => "left",
        NodeState::Sleeping => "sleeping",
        NodeState::Resuming => "resuming",
        NodeState::Unseen => "unseen",
    }
}

pub(super) fn agent_state(agent: &AgentView) -> &'static str {
    match agent.phase {
        Some(phase) => phase_label(phase),
        None if agent.should_run => "waiting",
        None => "stopped",
    }
}

pub(super) fn phase_label(phase: AgentPhase) -> &'static str {
    match phase {
        AgentPhase::Starting => "starting",
        AgentPhase::Running => "running",
        AgentPhase::Migrating => "migrating",
        AgentPhase::Arriving => "arriving",
        AgentPhase::BackingOff => "backing off",
        AgentPhase::Stopping => "stopping",
        AgentPhase::Finished => "finished",
        AgentPhase::Failed => "failed",
    }
}

pub(super) fn programs(programs: ProgramPolicy) -> &'static str {
    match programs {
        ProgramPolicy::Own => "own",
        ProgramPolicy::Cluster => "cluster",
    }
}

pub(super) fn discovery_method(by: DiscoveryMethod) -> &'static str {
    match by {
        DiscoveryMethod::Mdns => "LAN",
        DiscoveryMethod::Address => "address",
        DiscoveryMethod::AddressBook => "address book",
        DiscoveryMethod::SameMachine => "this machine",
        DiscoveryMethod::Inbound => "incoming request",
        DiscoveryMethod::Dns => "DNS",
        DiscoveryMethod::Referred => "a member",
    }
}

/// Names the source of an event: a node, or the cluster.
pub(super) fn source(event: &EventRecord, names: &NodeNameTable) -> String {
    if event.fact.is_cluster_change() { "cluster".to_owned() } else { names.of(event.origin) }
}

/// Returns an event as a sentence, with the number of occurrences if greater than one.
pub(super) fn event(event: &EventRecord, names: &NodeNameTable) -> String {
    let sentence = sentence(event, names);
    let Some(Repeats { times, since, names: agents }) = event.fact.repeats() else {
        return sentence;
    };
    if times == 1 {
        return format!("{sentence} (at {})", format_time(since));
    }
    let agents = match agents.len() {
        0 => String::new(),
        count => format!(", {count} agents"),
    };
    format!("{sentence} ({times} times since {}{agents})", format_time(since))
}

#[expect(clippy::too_many_lines, reason = "one sentence for each fact")]
fn sentence(event: &EventRecord, names: &NodeNameTable) -> String {
    let node = |node: &NodeId| names.of(*node);
    match event.fact.known() {
        EventKind::NodeStarted { version } => format!("started, version {version}"),
        EventKind::NodeRenamed { old, new } => format!("renamed from {old} to {new}"),
        EventKind::ProgramsAllowed { cluster: true } => {
            "accepts agents from other computers".to_owned()
        }
        EventKind::ProgramsAllowed { cluster: false } => {
            "does not accept agents from other computers".to_owned()
        }
        EventKind::LabelsSet { labels } => format!("labels set to {}", labels.join(", ")),
        EventKind::MemberAdmitted { node: id, name, role: as_role } => {
            format!("admitted {name} ({}) as {}", id.short(), role(*as_role))
        }
        EventKind::RoleChanged { node: id, role: as_role } => {
            format!("changed the role of {} to {}", node(id), role(*as_role))
        }
        EventKind::MemberRevoked { node: id } => format!("removed {} from the cluster", node(id)),
        EventKind::MemberUp { node: id } => format!("{} is online", node(id)),
        EventKind::MemberSuspected { node: id } => format!("{} does not respond", node(id)),
        EventKind::MemberDown { node: id, cause } => {
            let cause = match cause {
                DownCause::Refused => "process exited",
                DownCause::Silent => "no response",
                DownCause::Left => "shut down",
            };
            format!("{} went offline: {cause}", node(id))
        }
        EventKind::MemberLeft { node: id } => format!("{} shut down", node(id)),
        EventKind::MemberSleeping { node: id } => format!("{} went to sleep", node(id)),
        EventKind::JoinRequested { node: id, name, code } => {
            format!("{name} ({}) wants to join, code {code}", id.short())
        }
        EventKind::JoinRefused { node: id } => format!("declined {}", node(id)),
        EventKind::InviteCreated { role: as_role } => {
            format!("created an invite as {}", role(*as_role))
        }
        EventKind::AgentStartRequested { name } => format!("started {name}"),
        EventKind::AgentStopRequested { name } => format!("stopped {name}"),
        EventKind::AgentRestartRequested { name } => format!("restarted {name}"),
        EventKind::AgentMoveRequested { name, to } => {
            format!("requested a move of {name} to {}", node(to))
        }
        EventKind::AgentRemoved { name } => format!("removed {name}"),
        EventKind::AgentPlaced { name, reason } => {
            let reason = match reason {
                PlacedFor::Unplaced => "it was not running",
                PlacedFor::NodeDown => "its node went offline",
                PlacedFor::Restart => "restart",
                PlacedFor::Requested => "requested",
                PlacedFor::Relation => "a sibling or dependency exited",
            };
            format!("{name} scheduled here: {reason}")
        }
        EventKind::AgentStarted { name } => format!("{name} is running"),
        EventKind::AgentExited { name, reason, next } => {
            format!("{name} ended: {reason}; it is {}", phase_label(*next))
        }
        EventKind::ClaimLost { name, winner, .. } => {
            format!("stopped a duplicate of {name}, which runs on {}", node(winner))
        }
        EventKind::AgentHandedOver { name, to } => format!("{name} moved to {}", node(to)),
        EventKind::HandOverFailed { name, to, reason } => {
            format!("{name} could not move to {}: {reason}", node(to))
        }
        EventKind::StateRestored { name, keeper } => {
            format!("{name} resumed from the snapshot on {}", node(keeper))
        }
        EventKind::StateLost { name, keeper } => {
            format!(
                "{name} restarted without state: the snapshot on {} is unreachable",
                node(keeper)
            )
        }
        EventKind::NodeCordoned { node: id, cordoned: true } => format!("cordoned {}", node(id)),
        EventKind::NodeCordoned { node: id, cordoned: false } => format!("uncordoned {}", node(id)),
        EventKind::DrainRequested { node: id, until } => {
            format!("started to drain {}, deadline {}", node(id), format_time(*until))
        }
        EventKind::Drained { moved } => format!("drained: {moved} agents moved"),
        EventKind::RebalanceSet { phase, moves } => {
            format!("{} a rebalance of {moves} moves", plan_verb(*phase))
        }
        EventKind::NamespaceSet { namespace, backend } => {
            format!("set the backend of {namespace} to {}", backend_label(*backend))
        }
        EventKind::NamespaceCleaned { namespace } => format!("cleaned up {namespace}"),
        EventKind::ClockAhead { node: id } => {
            format!("the clock of {} is ahead", node(id))
        }
        EventKind::Reported(report) => app_event(report),
        EventKind::Extended(fact) => {
            format!("unknown event of a later version: {}", fact.text())
        }
        EventKind::SettingChanged { key, layer, node: id, old, new, version: _ } => {
            let whom = match (layer, id) {
                (SettingLayer::Runtime, _) => "on this node until it stops".to_owned(),
                (_, Some(id)) => format!("for {}", node(id)),
                (_, None) => "for all nodes".to_owned(),
            };
            let was = old.as_deref().unwrap_or("unset");
            match new {
                Some(new) => format!("set {key} {whom} to {new} (was {was})"),
                None => format!("unset {key} {whom} (was {was})"),
            }
        }
        EventKind::SettingsQueued { change } => {
            format!("queued a change until there is a quorum: {change}")
        }
        EventKind::SettingsDropped { change, reason } => {
            format!("dropped a queued change: {change}; {reason}")
        }
        EventKind::StoreQuarantined { path } => {
            format!("moved a damaged store to {path}; other nodes refill it")
        }
        EventKind::EventsLost { from, to } => {
            format!("lost the events {from} to {to}, which only its disk had")
        }
        EventKind::GroupRecovered { revision } => {
            format!("recovered the Raft group by force, with {revision} changes")
        }
        told @ (EventKind::BreakerChanged { .. }
        | EventKind::RateReset { .. }
        | EventKind::CounterChanged { .. }
        | EventKind::VariableWritten { .. }
        | EventKind::EventsOmitted { .. }) => node_events::node_event(told),
        EventKind::SecretSet { name } => format!("set the secret {name}"),
        EventKind::SecretRemoved { name } => format!("removed the secret {name}"),
        EventKind::DataRestored { name, node: id, age_ms } => {
            let age = ago(Wall(*age_ms), Wall(0));
            format!("{name} continues with its data as of {age} earlier, copied on {}", node(id))
        }
        EventKind::DataConflicted { name, snapshot } => {
            format!(
                "keeps changes without which {name} continued, as the snapshot {}",
                snapshot.short()
            )
        }
        EventKind::DataDiscarded { name, snapshot } => {
            format!("discarded the snapshot {} of {name}", snapshot.short())
        }
        EventKind::DataLossAccepted { name, node: id } => {
            format!("let {name} continue without the data on {}", node(id))
        }
        EventKind::PlacementFrozen { frozen: true } => "froze placement".to_owned(),
        EventKind::PlacementFrozen { frozen: false } => "resumed placement".to_owned(),
        EventKind::ClusterEntered { from, agents } => {
            format!("joined from the cluster {from} with {agents} agents; other data is archived")
        }
        EventKind::AgentConflicted { name } => {
            format!("did not import {name}: the cluster has an agent with this name")
        }
        EventKind::AlertRaised { rule, subject: of, value, .. } => {
            let value = value.map(|value| format!(" at {}", rule.amount(value)));
            let value = value.unwrap_or_default();
            format!("alert {} of {}{value}", rule.name(), subject(of, names))
        }
        EventKind::AlertCleared { rule, subject: of, .. } => {
            format!("resolved: alert {} of {}", rule.name(), subject(of, names))
        }
        EventKind::AlertMuted { rule, subject: of, until } => {
            let until =
                until.map(|until| format!(" until {}", format_time(until))).unwrap_or_default();
            format!("muted alerts {} of {}{until}", rule.name(), subject(of, names))
        }
        EventKind::AlertUnmuted { rule, subject: of } => {
            format!("unmuted alerts {} of {}", rule.name(), subject(of, names))
        }
        EventKind::AlertAcknowledged { rule, subject: of } => {
            format!("acknowledged the alert {} of {}", rule.name(), subject(of, names))
        }
        agreed @ (EventKind::LeaseGranted { .. }
        | EventKind::LeaseEnded { .. }
        | EventKind::BarrierEnded { .. }
        | EventKind::CounterCreated { .. }
        | EventKind::CounterRemoved { .. }
        | EventKind::VariableChanged { .. }
        | EventKind::QuestionSettled { .. }
        | EventKind::QuestionReopened { .. }
        | EventKind::CreditsIssued { .. }
        | EventKind::AuctionOpened { .. }
        | EventKind::AuctionClosed { .. }
        | EventKind::AuctionCancelled { .. }
        | EventKind::AgentUnpaid { .. }
        | EventKind::SessionStarted { .. }
        | EventKind::SessionEnded { .. }
        | EventKind::ScheduleFailed { .. }
        | EventKind::ScheduleMissed { .. }
        | EventKind::PersonAsked { .. }
        | EventKind::PersonAnswered { .. }
        | EventKind::WorkflowDone { .. }
        | EventKind::WorkflowFailed { .. }
        | EventKind::ChangesOmitted { .. }) => cluster_events::change(agreed, event.actor, names),
    }
}

/// Formats an application event on one line.
fn app_event(report: &AppEvent) -> String {
    let belongs = report.correlation.as_ref().map(|it| format!("  [{it}]")).unwrap_or_default();
    let source = report.source.as_ref().map(|it| format!("{it}: ")).unwrap_or_default();
    format!("{source}{}{belongs}  {}", report.kind, report.body)
}

fn plan_verb(phase: PlanPhase) -> &'static str {
    match phase {
        PlanPhase::Running => "started",
        PlanPhase::Paused => "paused",
        PlanPhase::Aborted => "stopped",
    }
}

/// Names the subject of a metric or an alert.
pub(super) fn subject(subject: &Subject, names: &NodeNameTable) -> String {
    match subject {
        Subject::Node(node) => names.of(*node),
        Subject::Agent(name) | Subject::Schedule(name) => name.to_string(),
        Subject::Cluster(_) => "the cluster".to_owned(),
    }
}

pub(super) fn backend_label(backend: NameBackend) -> &'static str {
    match backend {
        NameBackend::Local => "local",
        NameBackend::Replicated => "replicated",
        NameBackend::Consensus => "consensus",
    }
}

/// Formats a time in UTC with seconds (RFC 3339).
pub(super) fn format_time(wall: Wall) -> String {
    let seconds = i64::try_from(wall.0 / 1_000).unwrap_or(i64::MAX);
    format!("{:?}", DateTime::from_timestamp(seconds, 0).unwrap_or(DateTime::<Utc>::MAX_UTC))
}

/// Formats the time since `then` in the largest unit that fits.
pub(super) fn ago(now: Wall, then: Wall) -> String {
    let seconds = now.0.saturating_sub(then.0) / 1_000;
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3_600 => format!("{}m", seconds / 60),
        3_600..86_400 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// Formats a duration in a fitting unit: `850us`, `1.2ms`, `3.0s`.
pub(super) fn span(span: Duration) -> String {
    match span.as_micros() {
        us @ 0..1_000 => format!("{us}us"),
        1_000..1_000_000 => format!("{:.1}ms", span.as_secs_f64() * 1e3),
        _ => format!("{:.1}s", span.as_secs_f64()),
    }
}

/// Parses a duration such as `30s`, `10m`, `2h`, `1d` or `500ms`.
pub(super) fn parse_span(text: &str) -> Result<Duration, String> {
    settings::parse_span(text).ok_or_else(|| "expected a span like 30s, 10m or 2h".to_owned())
}

/// Returns the whole milliseconds of a span.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
