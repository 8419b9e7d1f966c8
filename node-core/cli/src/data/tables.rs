//! Formats snapshots and their files for people.

use covey_node::control::{
    DataHistory, DataWaitView, FileChanges, FileListing, ListedKind, PathChangeKind,
    SnapshotStanding, SnapshotView,
};
use covey_types::{Name, NodeId, Wall};

use super::newest;
use crate::{
    out::table,
    text::{self, NodeNameTable},
};

/// Formats a row for each name with data.
pub(super) fn agents(histories: &[DataHistory], names: &NodeNameTable) -> String {
    if histories.is_empty() {
        return "No agent has snapshots. `covey start --keep-data` gives an agent a folder."
            .to_owned();
    }
    let row = |data: &DataHistory| {
        let has = |standing| data.snapshots.iter().any(|snapshot| snapshot.standing == standing);
        let notes = [
            (data.wait.is_some(), "waits"),
            (data.risk.is_some(), "at risk"),
            (has(SnapshotStanding::Conflict), "conflict"),
            (has(SnapshotStanding::Removed), "data of a removed agent or volume"),
        ];
        let notes: Vec<&str> =
            notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note).collect();
        let latest = newest(data).or(data.snapshots.first());
        let cell = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        vec![
            data.name.to_string(),
            cell(latest.map(|snapshot| text::format_time(snapshot.taken))),
            cell(latest.map(|snapshot| size(snapshot.size))),
            cell(latest.map(|snapshot| join_node_names(&snapshot.nodes, names, ", "))),
            notes.join(", "),
        ]
    };
    table(
        &["NAME", "NEWEST", ">SIZE", "NODES", "NOTE"],
        &histories.iter().map(row).collect::<Vec<_>>(),
    )
}

/// Formats a row for each snapshot.
pub(super) fn snapshots(history: &DataHistory, names: &NodeNameTable) -> String {
    if history.snapshots.is_empty() {
        return format!("There is no snapshot of {}.", history.name);
    }
    let row = |snapshot: &SnapshotView| {
        let standing = match snapshot.standing {
            SnapshotStanding::Newest => "newest",
            SnapshotStanding::Earlier => "",
            SnapshotStanding::Conflict => "conflict",
            SnapshotStanding::LastSeconds => "conflict (last seconds)",
            SnapshotStanding::Removed => "removed agent",
            SnapshotStanding::Superseded => "other history",
        };
        let notes = [standing, &snapshot.cause].into_iter().filter(|note| !note.is_empty());
        vec![
            snapshot.short_id().to_owned(),
            text::format_time(snapshot.taken),
            snapshot.files.to_string(),
            size(snapshot.size),
            join_node_names(&snapshot.nodes, names, ", "),
            notes.collect::<Vec<_>>().join(", "),
        ]
    };
    let rows: Vec<_> = history.snapshots.iter().map(row).collect();
    table(&["ID", "TIME", ">FILES", ">SIZE", "NODES", "NOTE"], &rows)
}

/// Describes the newest snapshot, followed by the `remarks` on the data.
pub(super) fn summary(data: &DataHistory, names: &NodeNameTable, now: Wall) -> String {
    let headline = newest(data).map_or("Data: no snapshot yet.".to_owned(), |snapshot| {
        let mut other_nodes = snapshot.nodes.clone();
        other_nodes.retain(|node| *node != snapshot.node);
        let copies = match other_nodes.as_slice() {
            [] => "not copied yet".to_owned(),
            other_nodes => format!("copied to {}", join_node_names(other_nodes, names, " and ")),
        };
        format!(
            "Data: {}; the newest snapshot, {}, was taken {} ago on {}, and is {copies}.",
            files_and_size(snapshot),
            snapshot.short_id(),
            text::ago(now, snapshot.taken),
            names.of(snapshot.node),
        )
    });
    [headline].into_iter().chain(remarks(data, names)).collect::<Vec<_>>().join("\n")
}

/// Returns one sentence for each problem of the data, with its remedy: the wait for a lost node, a
/// risk, and each conflict.
pub(super) fn remarks(data: &DataHistory, names: &NodeNameTable) -> Vec<String> {
    let name = &data.name;
    let wait = data.wait.iter().map(|wait| {
        let holder = names.of(wait.holder);
        if wait.needs_holder {
            return format!("{name} waits for {holder}: no reachable computer has its files.");
        }

        let empty_start =
            || format!(" `covey data accept-loss {name}` starts it without any files.");
        let offer = wait.offer.as_ref().map_or_else(empty_start, |offer| {
            format!(
                " `covey data accept-loss {name}` starts it on {} without its changes after {}.",
                names.of(offer.node),
                text::format_time(offer.taken)
            )
        });
        format!("{name} waits for {holder}.{offer}")
    });
    let is_conflict = |snapshot: &&SnapshotView| snapshot.standing == SnapshotStanding::Conflict;
    let conflicts = data.snapshots.iter().filter(is_conflict).map(|snapshot| {
        let since = snapshot.since.map(|since| format!("from {} ", text::format_time(since)));
        format!(
            "{name} continues without its changes on {} {}until {}: `covey data diff {name} {}`.\n\
             In place of `diff`, `restore` continues with those changes, and `discard` deletes them.",
            names.of(snapshot.node),
            since.unwrap_or_default(),
            text::format_time(snapshot.taken),
            snapshot.short_id(),
        )
    });
    wait.chain(data.risk.clone()).chain(conflicts).collect()
}

/// Describes the outcome of `covey data accept-loss`: where the agent starts, and which changes it
/// lacks.
pub(super) fn accepted_loss(name: &Name, wait: &DataWaitView, names: &NodeNameTable) -> String {
    let holder = names.of(wait.holder);
    let start = wait.offer.as_ref().map_or(format!("starting {name} without any files"), |offer| {
        format!(
            "starting {name} on {} from the snapshot of {}, without the later changes on {holder}",
            names.of(offer.node),
            text::format_time(offer.taken),
        )
    });
    format!("{start}\nif {holder} returns, its files are kept as a conflict")
}

/// Formats the files of a folder.
pub(super) fn files(listing: &FileListing) -> String {
    if listing.total == 0 {
        return "The folder is empty.".to_owned();
    }
    let rows = listing.entries.iter().map(|file| {
        let (suffix, size) = match file.kind {
            ListedKind::Folder => ("/", size(file.size)),
            ListedKind::File => ("", size(file.size)),
            ListedKind::Link => ("", "link".to_owned()),
        };
        let time = file.modified.map_or("-".to_owned(), text::format_time);
        vec![time, size, format!("{}{suffix}", file.name)]
    });
    let rows: Vec<_> = rows.collect();
    table(&["CHANGED", ">SIZE", "NAME"], &rows) + &omitted_line(listing.total, rows.len())
}

/// Formats the differences between two snapshots.
pub(super) fn changes(changes: &FileChanges) -> String {
    if changes.total == 0 {
        return "Both snapshots have the same files.".to_owned();
    }
    let rows = changes.changes.iter().map(|change| {
        let kind = match change.kind {
            PathChangeKind::Added => "added",
            PathChangeKind::Removed => "removed",
            PathChangeKind::Changed => "changed",
        };
        vec![kind.to_owned(), change.path.clone()]
    });
    let rows: Vec<_> = rows.collect();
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

pub(super) fn count_with_noun(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns a last line that counts the rows beyond the `shown_count` listed ones, if there are any.
fn omitted_line(total: u64, shown_count: usize) -> String {
    match total.saturating_sub(shown_count as u64) {
        0 => String::new(),
        more => format!("\nand {more} more"),
    }
}

fn join_node_names(nodes: &[NodeId], names: &NodeNameTable, separator: &str) -> String {
    let nodes: Vec<String> = nodes.iter().map(|node| names.of(*node)).collect();
    if nodes.is_empty() { "no computer".to_owned() } else { nodes.join(separator) }
}

pub(crate) fn size(bytes: u64) -> String {
    match bytes.div_ceil(1_024) {
        kib @ 0..10_240 => format!("{kib} KiB"),
        kib @ 10_240..10_485_760 => format!("{} MiB", kib >> 10),
        kib => format!("{} GiB", kib >> 20),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_start_is_offered_only_if_it_is_possible() {
        for needs_holder in [false, true] {
            let data = DataHistory {
                name: Name::new("wiki").unwrap(),
                has_agent: true,
                snapshots: Vec::new(),
                silent: Vec::new(),
                wait: Some(DataWaitView { holder: NodeId([1; 32]), offer: None, needs_holder }),
                risk: None,
            };

            let text = remarks(&data, &NodeNameTable::default()).concat();

            assert_eq!(text.contains("accept-loss"), !needs_holder, "{text}");
        }
    }
}
