//! Formats join plans and archives, and replays archives.
//!
//! A node that joins another cluster leaves its own. The *join plan* tells people beforehand what
//! happens to their agents and shared state. State that cannot move along is saved in an *archive*,
//! and a *replay* restores its settings, counters, variables and decisions in the current cluster.

use covey_node::{
    control::{GetArchive, ListArchives, ReplayArchive},
    former_cluster::{Archive, ArchiveRow, ArchivedGroup, JoinPlan, Listed},
    handle::{ArchivedKind, Replayed},
};
use covey_types::{Wall, scope::ReplicationScope};

use super::{
    CliResult,
    client::Client,
    out::{Out, table},
    text,
};

/// Returns `true` if the node's current cluster has other members, or any state besides events.
pub(super) fn has_state(plan: &JoinPlan) -> bool {
    plan.others > 0 || rows(plan).iter().any(|row| row.items.count > 0)
}

/// Line of a join plan, about one kind of items.
struct PlanRow<'a> {
    label: &'static str,
    items: &'a Listed,
    /// Effect of the join on the items.
    outcome: &'static str,
}

fn rows(plan: &JoinPlan) -> [PlanRow<'_>; 11] {
    const MOVES: &str = "move with this computer";
    const STAYS: &str = "stay in the cluster";
    const ARCHIVED: &str = "are archived";
    const ENDS: &str =
        "stop working, unless this computer joins as an admin and the other cluster has none";
    const COPIED: &str = "are copied, so both clusters have them";

    // If other members stay behind, the old cluster lives on and keeps its agents and secrets.
    let (agents_outcome, secrets_outcome) = if plan.others > 0 {
        (COPIED, COPIED)
    } else {
        (
            "move with this computer if it joins as an admin",
            "are shared there if this computer joins as an admin",
        )
    };

    [
        PlanRow { label: "Your agents", items: &plan.agents, outcome: agents_outcome },
        PlanRow { label: "Your secrets", items: &plan.secrets, outcome: secrets_outcome },
        PlanRow { label: "Addresses", items: &plan.addresses, outcome: ENDS },
        PlanRow { label: "Local variables", items: &plan.locals, outcome: MOVES },
        PlanRow { label: "Agents of other users", items: &plan.foreign_agents, outcome: STAYS },
        PlanRow { label: "Settings", items: &plan.settings, outcome: ARCHIVED },
        PlanRow { label: "Locks, elections and semaphores", items: &plan.locks, outcome: ARCHIVED },
        PlanRow { label: "Barriers", items: &plan.barriers, outcome: ARCHIVED },
        PlanRow { label: "Counters", items: &plan.counters, outcome: ARCHIVED },
        PlanRow { label: "Variables", items: &plan.variables, outcome: ARCHIVED },
        PlanRow { label: "Decisions", items: &plan.decisions, outcome: ARCHIVED },
    ]
}

/// Formats a join plan.
pub(super) fn plan(plan: &JoinPlan) -> String {
    let mut lines = vec![format!("When this computer leaves “{}”:", plan.cluster_name)];

    for PlanRow { label, items, outcome } in rows(plan) {
        let Listed { count, names } = items;
        if *count == 0 {
            continue;
        }

        let has_more = usize::try_from(*count).is_ok_and(|count| count > names.len());
        let ellipsis = if has_more { ", …" } else { "" };
        lines.push(format!("  {label} ({count}) {outcome}: {}{ellipsis}", names.join(", ")));
    }

    lines.push(format!("  Events of this computer ({}) move with it", plan.events));
    if plan.others > 0 {
        lines.push(format!("  Other members ({}) stay in the cluster", plan.others));
    } else {
        let precedence = "Existing names in the other cluster take precedence; conflicts are \
                          recorded as events.";
        lines.push(precedence.to_owned());
    }

    lines.join("\n")
}

pub(super) async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let archives = client.request(&ListArchives {}).await?;

    out.result(&archives, || {
        if archives.is_empty() {
            return "No archives.".to_owned();
        }

        let mut rows = Vec::new();
        for ArchiveRow { id, cluster_name, others, path } in &archives {
            // The id of an archive is the time at which the node left the cluster.
            rows.push(vec![
                id.0.to_string(),
                text::format_time(*id),
                cluster_name.clone(),
                others.to_string(),
                path.clone(),
            ]);
        }
        table(&["ARCHIVE", "LEFT", "CLUSTER", ">OTHERS", "FILE"], &rows)
    });
    Ok(())
}

pub(super) async fn show(client: &Client, out: &Out, id: u64) -> CliResult<()> {
    client.show(out, &GetArchive { id: Wall(id) }, archive_text).await
}

fn archive_text(archive: &Archive) -> String {
    let Archive { left: left_at, state, group } = archive;
    let agents: Vec<_> = state.agents.iter().map(|spec| spec.name.to_string()).collect();
    let mut lines = vec![
        format!("Left “{}” at {}.", state.cluster_name, text::format_time(*left_at)),
        format!("Agents of this computer's user: {}.", join_or_none(&agents)),
    ];
    if group.is_none() {
        lines.push("The cluster state could not be read.".to_owned());
    }

    let empty_group = ArchivedGroup::default();
    let rows = content_rows(archive, group.as_ref().unwrap_or(&empty_group));
    if !rows.is_empty() {
        lines.push(String::new());
        lines.push(table(&["KIND", "SCOPE", "NAME", "VALUE"], &rows));
    }

    lines.join("\n")
}

fn join_or_none(names: &[String]) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        names.join(", ")
    }
}

/// Returns a table row for each archived item. `group` holds the items that Raft replicated.
fn content_rows(archive: &Archive, group: &ArchivedGroup) -> Vec<Vec<String>> {
    let cluster = ReplicationScope::Cluster;
    let mut rows = Vec::new();

    for setting in &group.settings {
        let value = setting.value.as_deref().unwrap_or_default();
        rows.push(content_row("setting", cluster, &setting.key, value));
    }

    for lock in &group.locks {
        let tokens: Vec<_> = lock.leases.iter().map(|lease| lease.token.to_string()).collect();
        let value = format!("token {}", tokens.join(", "));
        rows.push(content_row("held", cluster, &lock.lock, &value));
    }

    for barrier in &group.barriers {
        let value = format!("{} of {}", barrier.arrived.len(), barrier.parties);
        rows.push(content_row("barrier", cluster, &barrier.name, &value));
    }

    for counter in group.counters.iter().chain(&archive.state.counters) {
        rows.push(content_row("counter", counter.scope, &counter.name, &counter.value));
    }

    for variable in group.variables.iter().chain(&archive.state.variables) {
        let value = variable.value.as_deref().unwrap_or("concurrent writes");
        rows.push(content_row("variable", variable.scope, &variable.name, value));
    }

    for decision in &group.decisions {
        rows.push(content_row("decision", cluster, &decision.question, &decision.value));
    }

    rows
}

fn content_row(
    kind: &str,
    scope: ReplicationScope,
    name: &impl ToString,
    value: &str,
) -> Vec<String> {
    vec![kind.to_owned(), scope.to_string(), name.to_string(), value.to_owned()]
}

pub(super) async fn replay(client: &Client, out: &Out, id: u64) -> CliResult<()> {
    client.show(out, &ReplayArchive { id: Wall(id) }, replay_text).await
}

fn replay_text(replayed: &Replayed) -> String {
    let Replayed { restored, existing, conflicts } = replayed;
    let mut lines = vec![format!(
        "{} restored, {} already present, {} conflicts",
        restored.len(),
        existing.len(),
        conflicts.len()
    )];

    if !conflicts.is_empty() {
        let mut rows = Vec::new();
        for conflict in conflicts {
            rows.push(vec![
                kind_name(conflict.kind).to_owned(),
                conflict.name.to_string(),
                conflict.archived.as_deref().unwrap_or("–").to_owned(),
                conflict.existing.as_deref().unwrap_or("–").to_owned(),
                conflict.reason.clone(),
            ]);
        }
        lines.push(table(&["CONFLICT", "NAME", "ARCHIVED", "CURRENT", "REASON"], &rows));
    }

    lines.join("\n")
}

fn kind_name(kind: ArchivedKind) -> &'static str {
    match kind {
        ArchivedKind::Setting => "setting",
        ArchivedKind::Counter => "counter",
        ArchivedKind::Variable => "variable",
        ArchivedKind::Decision => "decision",
    }
}
