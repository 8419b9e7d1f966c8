//! Text output of `covey coordination`: the state of the Raft group, and one table for each kind of
//! primitive that is in use.

use covey_cluster_logic::coordination::{
    BarrierView, CounterView, DecisionView, LockView, VariableRow,
};
use covey_raft::{CoordinationView, GroupView, RaftMemberView, RaftRole, RecoveryPreview};
use covey_types::lease::LockKind;

use crate::{out::table, text::NodeNameTable};

/// Formats the whole output. Tables without rows are left out.
pub(super) fn text(view: &CoordinationView, names: &NodeNameTable) -> String {
    let Some(group) = &view.group else {
        return "Coordination isn't working on this computer; `covey node logs` shows why."
            .to_owned();
    };

    let members: Vec<_> = group.members.iter().map(|member| member_row(member, names)).collect();
    let leases = view.locks.iter().flat_map(|lock| lease_rows(lock, names)).collect();
    let barriers = view.barriers.iter().map(barrier_row).collect();
    let counters = view.counters.iter().map(counter_row).collect();
    let variables = view.variables.iter().map(|row| variable_row(row, names)).collect();
    let decisions = view.decisions.iter().map(|row| decision_row(row, names)).collect();

    let mut parts = vec![summary(group, names)];
    let mut add_table = |titles: &[&str], rows: Vec<Vec<String>>| {
        if !rows.is_empty() {
            parts.push(table(titles, &rows));
        }
    };
    add_table(&["MEMBER", "ROLE", "ONLINE", "LAG"], members);
    add_table(&["NAME", "KIND", "HOLDER", "TOKEN", "QUEUE"], leases);
    add_table(&["BARRIER", "ARRIVED", "PARTIES"], barriers);
    add_table(&["COUNTER", "SCOPE", "VALUE", "VERSION"], counters);
    add_table(&["VARIABLE", "SCOPE", "STRATEGY", "BYTES", "VERSION", "BY"], variables);
    add_table(&["DECISION", "ANSWER", "VERSION", "BY"], decisions);

    parts.join("\n\n")
}

/// Formats the first line: the leader, the quorum, and the progress through the log.
fn summary(group: &GroupView, names: &NodeNameTable) -> String {
    if let Some(reason) = &group.stopped {
        return format!("Consensus has stopped on this computer: {reason}");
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

fn member_row(member: &RaftMemberView, names: &NodeNameTable) -> Vec<String> {
    let role = match member.role {
        RaftRole::Outside => "outside",
        RaftRole::Learner => "learner",
        RaftRole::Voter => "voter",
        RaftRole::Leader => "leader",
    };
    let reachable = if member.reachable { "yes" } else { "no" };
    let lag = match member.lag {
        Some(lag) => lag.to_string(),
        None => "–".to_owned(),
    };

    vec![names.of(member.node), role.to_owned(), reachable.to_owned(), lag]
}

/// Formats one row per lease; the first row shows the length of the queue.
fn lease_rows(view: &LockView, names: &NodeNameTable) -> Vec<Vec<String>> {
    let kind = match view.lock.kind {
        LockKind::Lock => "lock".to_owned(),
        LockKind::Election => "election".to_owned(),
        LockKind::Agent => "agent".to_owned(),
        LockKind::Names => "names".to_owned(),
        LockKind::Semaphore => format!("semaphore of {}", view.permits),
    };
    // A lock of the kind `Names` is named after a node's id, so show that node's name instead.
    let name = match view.lock.named_node() {
        Some(node) => names.of(node),
        None => view.lock.name.to_string(),
    };

    let mut rows = Vec::new();
    for lease in &view.leases {
        let holder = format!("{} on {}", lease.holder.session, names.of(lease.holder.node));
        let queue_length = if rows.is_empty() {
            view.queue.len().to_string()
        } else {
            String::new()
        };
        rows.push(vec![name.clone(), kind.clone(), holder, lease.token.to_string(), queue_length]);
    }
    rows
}

fn barrier_row(view: &BarrierView) -> Vec<String> {
    vec![view.name.to_string(), view.arrived.len().to_string(), view.parties.to_string()]
}

fn counter_row(view: &CounterView) -> Vec<String> {
    let scope = view.scope.to_string();
    let version = view.version.to_string();
    vec![view.name.to_string(), scope, view.value.clone(), version]
}

fn variable_row(view: &VariableRow, names: &NodeNameTable) -> Vec<String> {
    let strategy = match view.strategy {
        Some(strategy) => strategy.to_string(),
        None => "–".to_owned(),
    };
    let strategy_text = match view.writes {
        1 => strategy,
        writes => format!("{strategy}, {writes} concurrent writes"),
    };

    vec![
        view.name.to_string(),
        view.scope.to_string(),
        strategy_text,
        view.bytes.to_string(),
        view.version.to_string(),
        names.of(view.by),
    ]
}

fn decision_row(view: &DecisionView, names: &NodeNameTable) -> Vec<String> {
    /// Number of characters at which an answer is cut off, to keep the table narrow.
    const MAX_ANSWER_LEN: usize = 40;

    let answer: String = view.value.chars().take(MAX_ANSWER_LEN).collect();
    vec![view.question.to_string(), answer, view.version.to_string(), names.of(view.by)]
}

/// Describes what would be kept and lost if this node rebuilt the Raft group from its own copy.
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
