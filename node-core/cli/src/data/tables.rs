//! Formats snapshots and their files for `covey data` and `covey show`.
//!
//! The *primary* of an agent's data is the node that used its folder last. A *conflict* is a
//! snapshot with changes that the running agent lacks; it is kept until a person decides.

use covey_node::control::{
    DataHistory, DataWaitView, FileChanges, FileListing, ListedKind, PathChangeKind,
    SnapshotStanding, SnapshotView,
};
use covey_types::{Name, NodeId, Wall, backup::BackupView};

use super::newest;
use crate::{
    backup_age::agent_age,
    out::table,
    text::{self, NodeNameTable, size},
};

/// Formats a row for each agent that has data, including agents that were removed.
pub(super) fn agents(
    histories: &[DataHistory],
    backup: &BackupView,
    names: &NodeNameTable,
    now: Wall,
) -> String {
    if histories.is_empty() {
        return "No agent has snapshots. To get them, start an agent with `--keep-data`, \
             `--keep-state` or a named volume."
            .to_owned();
    }

    let mut rows = Vec::new();
    for data in histories {
        let latest = newest(data).or(data.snapshots.first());
        rows.push(vec![
            data.name.to_string(),
            text::or_dash(latest.map(|snapshot| text::format_time(snapshot.taken))),
            text::or_dash(latest.map(|snapshot| size(snapshot.size))),
            text::or_dash(latest.map(|snapshot| join_node_names(&snapshot.nodes, names, ", "))),
            text::or_dash(data.has_agent.then(|| agent_age(backup, &data.name, now))),
            agent_notes(data),
        ]);
    }

    table(&["NAME", "NEWEST", ">SIZE", "COMPUTERS", "BACKUP", "NOTE"], &rows)
}

/// Lists in a few words what needs attention about the data of an agent.
fn agent_notes(data: &DataHistory) -> String {
    let mut notes = Vec::new();
    if data.holds_state {
        notes.push("state");
    }
    if data.wait.is_some() {
        notes.push("waits");
    }
    if data.risk.is_some() {
        notes.push("at risk");
    }
    if data
        .snapshots
        .iter()
        .any(|snapshot| snapshot.standing == SnapshotStanding::Conflict)
    {
        notes.push("conflict");
    }
    if data
        .snapshots
        .iter()
        .any(|snapshot| snapshot.standing == SnapshotStanding::Removed)
    {
        notes.push("data of a removed agent or volume");
    }

    notes.join(", ")
}

/// Formats a row for each snapshot.
pub(super) fn snapshots(history: &DataHistory, names: &NodeNameTable) -> String {
    if history.snapshots.is_empty() {
        return format!("There is no snapshot of {}.", history.name);
    }

    let mut rows = Vec::new();
    for snapshot in &history.snapshots {
        let standing = match snapshot.standing {
            SnapshotStanding::Newest => "newest",
            SnapshotStanding::Earlier => "",
            SnapshotStanding::Conflict => "conflict",
            SnapshotStanding::LastSeconds => "conflict (last seconds)",
            SnapshotStanding::Unreplicated => "unreplicated changes",
            SnapshotStanding::FailedUpdate => "failed update",
            SnapshotStanding::Removed => "removed agent",
            SnapshotStanding::Superseded => "other history",
        };
        let mut notes: Vec<&str> = vec![standing, &snapshot.cause];
        notes.retain(|note| !note.is_empty());

        rows.push(vec![
            snapshot.short_id().to_owned(),
            text::format_time(snapshot.taken),
            text::or_dash((!history.holds_state).then_some(snapshot.files)),
            size(snapshot.size),
            join_node_names(&snapshot.nodes, names, ", "),
            notes.join(", "),
        ]);
    }

    table(&["ID", "TIME", ">FILES?", ">SIZE", "COMPUTERS", "NOTE"], &rows)
}

/// Describes the newest snapshot, followed by the `remarks` on the data.
pub(super) fn summary(data: &DataHistory, names: &NodeNameTable, now: Wall) -> String {
    let headline = match newest(data) {
        Some(snapshot) => newest_snapshot_text(data, snapshot, names, now),
        None if data.holds_state => "State: none saved yet.".to_owned(),
        None => "Data: no snapshot yet.".to_owned(),
    };

    let mut lines = vec![headline];
    lines.extend(remarks(data, names));
    lines.join("\n")
}

fn newest_snapshot_text(
    data: &DataHistory,
    snapshot: &SnapshotView,
    names: &NodeNameTable,
    now: Wall,
) -> String {
    let mut other_nodes = snapshot.nodes.clone();
    other_nodes.retain(|node| *node != snapshot.node);
    let copies = match other_nodes.as_slice() {
        // Without a risk, another computer has a snapshot from moments before.
        [] if data.risk.is_none() && data.wait.is_none() => "being copied".to_owned(),
        [] => "not copied yet".to_owned(),
        other_nodes => format!("copied to {}", join_node_names(other_nodes, names, " and ")),
    };

    let subject = if data.holds_state {
        format!("State: see `covey agent state {}`", data.name)
    } else {
        format!("Data: {}", files_and_size(snapshot))
    };
    format!(
        "{subject}; the newest snapshot was taken {} ago on {}, and is {copies}.",
        text::ago(now, snapshot.taken),
        names.of(snapshot.node),
    )
}

/// Returns one sentence for each problem of the data, with its remedy: the wait for a lost node, a
/// risk, and each conflict.
pub(super) fn remarks(data: &DataHistory, names: &NodeNameTable) -> Vec<String> {
    let mut remarks = Vec::new();
    if let Some(wait) = &data.wait {
        remarks.push(wait_remark(&data.name, wait, names));
    }
    if let Some(risk) = &data.risk {
        remarks.push(risk.clone());
    }

    for snapshot in &data.snapshots {
        if snapshot.standing == SnapshotStanding::Conflict {
            remarks.push(conflict_remark(data, snapshot, names));
        }
    }

    remarks
}

/// Names the node that an agent waits for, and what a start without that node would lose.
fn wait_remark(name: &Name, wait: &DataWaitView, names: &NodeNameTable) -> String {
    let primary = names.of(wait.primary);
    if wait.needs_primary {
        return format!("{name} waits for {primary}: no reachable computer has its files.");
    }

    // The offer is the snapshot from which the agent could start without the primary.
    let loss = match &wait.offer {
        Some(offer) => format!(
            "on {} from the snapshot of {}. It {}",
            names.of(offer.node),
            text::format_time(offer.taken),
            offer.forecast
        ),
        None => "without any data".to_owned(),
    };
    format!("{name} waits for {primary}. `covey data accept-loss {name}` starts it {loss}.")
}

/// Describes the changes that a conflict holds, and the commands that resolve it.
fn conflict_remark(data: &DataHistory, snapshot: &SnapshotView, names: &NodeNameTable) -> String {
    let name = &data.name;
    let node = names.of(snapshot.node);
    let id = snapshot.short_id();
    let until = text::format_time(snapshot.taken);
    let period = match snapshot.since {
        Some(since) => format!("from {} until {until}", text::format_time(since)),
        None => format!("until {until}"),
    };

    if data.holds_state {
        return format!(
            "{name} continues without its changes on {node} {period}. Two states can't be merged.\n\
             `covey agent state {name}` prints the current one, and with `--snapshot {id}` the \
             other.\n\
             `covey data restore {name} {id}` continues with the other, and `discard` deletes it."
        );
    }

    format!(
        "{name} continues without its changes on {node} {period}: `covey data diff {name} {id}`.\n\
         In place of `diff`, `restore` continues with those changes, and `discard` deletes them."
    )
}

/// Describes the outcome of `covey data accept-loss`: where the agent starts, and which changes it
/// may lack.
pub(super) fn accepted_loss(name: &Name, wait: &DataWaitView, names: &NodeNameTable) -> String {
    let primary = names.of(wait.primary);
    let start = match &wait.offer {
        Some(offer) => format!(
            "starting {name} on {} from the snapshot of {}; it {}",
            names.of(offer.node),
            text::format_time(offer.taken),
            offer.forecast,
        ),
        None => format!("starting {name} without any data"),
    };

    format!("{start}\nif {primary} returns with other data, that is kept as a conflict")
}

/// Formats the files of a folder.
pub(crate) fn files(listing: &FileListing) -> String {
    if listing.total == 0 {
        return "The folder is empty.".to_owned();
    }

    let mut rows = Vec::new();
    for file in &listing.entries {
        let (suffix, size) = match file.kind {
            // A backup does not know the sizes of its folders.
            ListedKind::Folder if file.size == 0 => ("/", "-".to_owned()),
            ListedKind::Folder => ("/", size(file.size)),
            ListedKind::File => ("", size(file.size)),
            ListedKind::Link => ("", "link".to_owned()),
        };
        // A backup stores an unknown time as zero.
        let modified = file.modified.filter(|time| time.0 > 0);
        let time = text::or_dash(modified.map(text::format_time));
        rows.push(vec![time, size, format!("{}{suffix}", file.name)]);
    }

    table(&["CHANGED", ">SIZE", "NAME"], &rows) + &omitted_line(listing.total, rows.len())
}

/// Formats the differences between two snapshots.
pub(super) fn changes(changes: &FileChanges) -> String {
    if changes.total == 0 {
        return "Both snapshots have the same files.".to_owned();
    }

    let mut rows = Vec::new();
    for change in &changes.changes {
        let kind = match change.kind {
            PathChangeKind::Added => "added",
            PathChangeKind::Removed => "removed",
            PathChangeKind::Changed => "changed",
        };
        rows.push(vec![kind.to_owned(), change.path.clone()]);
    }

    table(&["CHANGE", "PATH"], &rows) + &omitted_line(changes.total, rows.len())
}

/// Formats the number and the size of the files of a snapshot.
pub(super) fn files_and_size(snapshot: &SnapshotView) -> String {
    format!("{} ({})", count_with_noun(snapshot.files, "file"), size(snapshot.size))
}

/// Names a snapshot by its id and time.
pub(super) fn snapshot_label(snapshot: &SnapshotView) -> String {
    format!("snapshot {} of {}", snapshot.short_id(), text::format_time(snapshot.taken))
}

pub(crate) fn count_with_noun(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns the line "and N more" if only `shown_count` of `total` rows were listed.
fn omitted_line(total: u64, shown_count: usize) -> String {
    match total.saturating_sub(shown_count as u64) {
        0 => String::new(),
        more => format!("\nand {more} more"),
    }
}

fn join_node_names(nodes: &[NodeId], names: &NodeNameTable, separator: &str) -> String {
    let nodes: Vec<String> = nodes.iter().map(|node| names.of(*node)).collect();
    if nodes.is_empty() {
        "no computer".to_owned()
    } else {
        nodes.join(separator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_start_is_offered_only_if_it_is_possible() {
        for needs_primary in [false, true] {
            let data = DataHistory {
                name: Name::new("wiki").unwrap(),
                has_agent: true,
                holds_state: false,
                snapshots: Vec::new(),
                silent: Vec::new(),
                wait: Some(DataWaitView { primary: NodeId([1; 32]), offer: None, needs_primary }),
                risk: None,
                snapshots_fail: false,
            };

            let text = remarks(&data, &NodeNameTable::default()).concat();

            assert_eq!(text.contains("accept-loss"), !needs_primary, "{text}");
        }
    }
}
