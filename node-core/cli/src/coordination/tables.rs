//! Formats the state of the Raft group and of coordination.

use covey_raft::{CoordinationView, GroupView, RaftMemberView, RaftRole, RecoveryPreview};
use covey_state::coordination::{BarrierView, CounterView, DecisionView, LockView, VariableRow};
use covey_types::lease::LockKind;

use crate::{out::table, text::NodeNameTable};

pub(super) fn text(view: &CoordinationView, names: &NodeNameTable) -> String {
    let Some(group) = &view.group else {
        return "This node is not in a Raft group; its log has the reason.".to_owned();
    };
    let mut parts = vec![summary(group, names)];
    let mut part = |titles: &[&str], rows: Vec<Vec<String>>| {
        if !rows.is_empty() {
            parts.push(table(titles, &rows));
        }
    };
    let members = group.members.iter().map(|member| row(member, names));
    part(&["MEMBER", "ROLE", "ONLINE", "LAG"], members.collect());
    let locks = view.locks.iter().flat_map(|lock| leases(lock, names));
    part(&["NAME", "KIND", "HOLDER", "TOKEN", "QUEUE"], locks.collect());
    part(&["BARRIER", "ARRIVED", "PARTIES"], view.barriers.iter().map(barrier).collect());
    part(&["COUNTER", "SCOPE", "VALUE", "VERSION"], view.counters.iter().map(counter).collect());
    let variables = view.variables.iter().map(|row| variable(row, names));
    part(&["VARIABLE", "SCOPE", "STRATEGY", "BYTES", "VERSION", "BY"], variables.collect());
    let decisions = view.decisions.iter().map(|row| decision(row, names));
    part(&["DECISION", "ANSWER", "VERSION", "BY"], decisions.collect());
    parts.join("\n\n")
}

fn summary(group: &GroupView, names: &NodeNameTable) -> String {
    if let Some(reason) = &group.stopped {
        return format!("Consensus has stopped on this node: {reason}");
    }
    let GroupView { voters_reachable, voters_needed, term, applied, last, .. } = group;
    let leader = match group.leader {
        Some(leader) => format!("leader {}, term {term}", names.of(leader)),
        None => format!("no leader, term {term}"),
    };
    let reachability = if voters_reachable >= voters_needed {
        format!("{voters_reachable} voters reachable, {voters_needed} needed")
    } else {
        format!("NO QUORUM: {voters_reachable} voters reachable, {voters_needed} needed")
    };
    format!("{leader}; {reachability}; {applied} of {last} entries applied")
}

fn row(member: &RaftMemberView, names: &NodeNameTable) -> Vec<String> {
    let is = match member.role {
        RaftRole::Outside => "outside",
        RaftRole::Learner => "learner",
        RaftRole::Voter => "voter",
        RaftRole::Leader => "leader",
    };
    let reachable = if member.reachable { "yes" } else { "no" };
    let lag = member.lag.map_or_else(|| "–".to_owned(), |lag| lag.to_string());
    vec![names.of(member.node), is.to_owned(), reachable.to_owned(), lag]
}

/// Formats one row per lease; the first row shows the length of the queue.
fn leases(view: &LockView, names: &NodeNameTable) -> Vec<Vec<String>> {
    let kind = match view.lock.kind {
        LockKind::Lock => "lock".to_owned(),
        LockKind::Election => "election".to_owned(),
        LockKind::Agent => "agent".to_owned(),
        LockKind::Names => "names".to_owned(),
        LockKind::Semaphore => format!("semaphore of {}", view.permits),
    };
    let row = |(place, hold): (usize, &covey_state::coordination::LeaseView)| {
        let holder = format!("{} on {}", hold.holder.session, names.of(hold.holder.node));
        let line = if place == 0 { view.queue.len().to_string() } else { String::new() };
        let name = match view.lock.named_node() {
            Some(node) => names.of(node),
            None => view.lock.name.to_string(),
        };
        vec![name, kind.clone(), holder, hold.token.to_string(), line]
    };
    view.leases.iter().enumerate().map(row).collect()
}

fn barrier(view: &BarrierView) -> Vec<String> {
    vec![view.name.to_string(), view.arrived.len().to_string(), view.parties.to_string()]
}

fn counter(view: &CounterView) -> Vec<String> {
    let scope = view.scope.to_string();
    let version = view.version.to_string();
    vec![view.name.to_string(), scope, view.value.clone(), version]
}

fn variable(view: &VariableRow, names: &NodeNameTable) -> Vec<String> {
    let bytes = view.bytes.to_string();
    let version = view.version.to_string();
    let strategy = view.strategy.map_or_else(|| "–".to_owned(), |strategy| strategy.to_string());
    let merged = match view.writes {
        1 => strategy,
        writes => format!("{strategy}, {writes} concurrent writes"),
    };
    let name = view.name.to_string();
    let scope = view.scope.to_string();
    vec![name, scope, merged, bytes, version, names.of(view.by)]
}

fn decision(view: &DecisionView, names: &NodeNameTable) -> Vec<String> {
    let value: String = view.value.chars().take(40).collect();
    vec![view.question.to_string(), value, view.version.to_string(), names.of(view.by)]
}

/// Describes the outcome of a forced recovery.
pub(super) fn recovery(recovery: &RecoveryPreview, names: &NodeNameTable) -> String {
    let RecoveryPreview { voters_reachable, voters_needed, lost, revision, unconfirmed } = recovery;
    let lost: Vec<String> = lost.iter().map(|node| names.of(*node)).collect();
    format!(
        "{voters_reachable} of {voters_needed} required voters are reachable.\n\
         Kept: {revision} changes on this node, {unconfirmed} of them unconfirmed.\n\
         Lost: changes that {} acknowledged while this node was disconnected.",
        lost.join(", ")
    )
}
