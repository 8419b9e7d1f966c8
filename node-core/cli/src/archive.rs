//! Formats join plans and archives, and replays archives.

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

/// Returns `true` if joining affects more than the events of this node.
pub(super) fn has_state(plan: &JoinPlan) -> bool {
    plan.others > 0 || rows(plan).iter().any(|(_, listed, _)| listed.count > 0)
}

/// Line of a join plan: the kind of items, their list, and what happens to them.
type ArchiveTableRow<'a> = (&'static str, &'a Listed, &'static str);

fn rows(plan: &JoinPlan) -> [ArchiveTableRow<'_>; 10] {
    const MOVES: &str = "move with this node";
    const STAYS: &str = "stay in the cluster";
    const ARCHIVED: &str = "are archived";
    const COPIED: &str = "are copied, so both clusters have them";

    let own = |when_joining| if plan.others > 0 { COPIED } else { when_joining };
    [
        ("Your agents", &plan.agents, own("move with this node if it joins as an operator")),
        ("Your secrets", &plan.secrets, own("are shared there if this node joins as an operator")),
        ("Local variables", &plan.locals, MOVES),
        ("Agents of other users", &plan.foreign_agents, STAYS),
        ("Settings", &plan.settings, ARCHIVED),
        ("Locks, elections and semaphores", &plan.locks, ARCHIVED),
        ("Barriers", &plan.barriers, ARCHIVED),
        ("Counters", &plan.counters, ARCHIVED),
        ("Variables", &plan.variables, ARCHIVED),
        ("Decisions", &plan.decisions, ARCHIVED),
    ]
}

/// Formats a join plan.
pub(super) fn plan(plan: &JoinPlan) -> String {
    let mut lines = vec![format!("When this computer leaves the cluster {}:", plan.cluster_name)];
    for (label, listed, outcome) in rows(plan).into_iter().filter(|(_, listed, _)| listed.count > 0)
    {
        let Listed { count, names } = listed;
        let has_more = usize::try_from(*count).is_ok_and(|count| count > names.len());
        let ellipsis = if has_more { ", …" } else { "" };
        lines.push(format!("  {label} ({count}) {outcome}: {}{ellipsis}", names.join(", ")));
    }
    lines.push(format!("  Events of this node ({}) move with it", plan.events));
    if plan.others > 0 {
        lines.push(format!("  Other members ({}) stay in the cluster", plan.others));
    } else {
        lines.push(
        "Existing names in the other cluster take precedence; conflicts are recorded as events."
            .to_owned(),
    );
    }
    lines.join("\n")
}

pub(super) async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let archives = client.request(&ListArchives {}).await?;
    out.result(&archives, || {
        if archives.is_empty() {
            return "No archives.".to_owned();
        }
        let row = |row: &ArchiveRow| {
            let ArchiveRow { id, cluster_name, others, path } = row;
            vec![
                id.0.to_string(),
                text::format_time(*id),
                cluster_name.clone(),
                others.to_string(),
                path.clone(),
            ]
        };
        let rows: Vec<_> = archives.iter().map(row).collect();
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
        format!("Left the cluster {} at {}.", state.cluster_name, text::format_time(*left_at)),
        format!("Agents of this node's user: {}.", join_or_none(&agents)),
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
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

fn content_rows(archive: &Archive, group: &ArchivedGroup) -> Vec<Vec<String>> {
    let row = |kind: &str, scope: ReplicationScope, name: String, value: &str| {
        vec![kind.to_owned(), scope.to_string(), name, value.to_owned()]
    };
    let cluster_scope = ReplicationScope::Cluster;
    let settings = group.settings.iter().map(|change| {
        row(
            "setting",
            cluster_scope,
            change.key.to_string(),
            change.value.as_deref().unwrap_or_default(),
        )
    });
    let locks = group.locks.iter().map(|lock| {
        let tokens: Vec<_> = lock.leases.iter().map(|lease| lease.token.to_string()).collect();
        row("held", cluster_scope, lock.lock.to_string(), &format!("token {}", tokens.join(", ")))
    });
    let barriers = group.barriers.iter().map(|item| {
        row(
            "barrier",
            cluster_scope,
            item.name.to_string(),
            &format!("{} of {}", item.arrived.len(), item.parties),
        )
    });
    let counters = group.counters.iter().chain(&archive.state.counters);
    let counters =
        counters.map(|item| row("counter", item.scope, item.name.to_string(), &item.value));
    let variables = group.variables.iter().chain(&archive.state.variables);
    let variables = variables.map(|item| {
        let value = item.value.as_deref().unwrap_or("concurrent writes");
        row("variable", item.scope, item.name.to_string(), value)
    });
    let decisions = group.decisions.iter().map(|decision| {
        row("decision", cluster_scope, decision.question.to_string(), &decision.value)
    });
    settings
        .chain(locks)
        .chain(barriers)
        .chain(counters)
        .chain(variables)
        .chain(decisions)
        .collect()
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
        let rows: Vec<_> = conflicts
            .iter()
            .map(|conflict| {
                let value =
                    |value: &Option<String>| value.clone().unwrap_or_else(|| "–".to_owned());
                vec![
                    kind_name(conflict.kind).to_owned(),
                    conflict.name.to_string(),
                    value(&conflict.archived),
                    value(&conflict.existing),
                    conflict.reason.clone(),
                ]
            })
            .collect();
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
