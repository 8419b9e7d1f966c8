//! Implements `covey data mounts`, and formats a stack's mounts for other commands.
//!
//! Each folder or volume that a stack mounts has a *class*. Only the class `data` gets snapshots
//! and a copy on a second computer, so these tables show people which files they have to back up
//! themselves.

use covey_adoption::SetMountClass;
use covey_import::{ImportedAgent, PlannedMount};
use covey_node::control::{ListMounts, MountView};
use covey_os::clock;
use covey_types::{
    Name, Wall,
    agent::{MountClass, Project, SystemPath},
};

use crate::{
    CliResult,
    client::{Client, MAX_TIMEOUT},
    out::{Out, table},
    text::{self, size},
};

/// Lists a stack's mounts. If `choice` has a mount's source and a class, sets that class first.
pub(crate) async fn run(
    client: &Client,
    out: &Out,
    name: Name,
    choice: Option<(String, MountClass)>,
) -> CliResult<()> {
    if let Some((source, class)) = choice {
        let request = SetMountClass { name: name.clone(), source, class };
        client.request_within(&request, MAX_TIMEOUT).await?;
    }

    let mounts = client.request(&ListMounts { name: name.clone() }).await?;
    out.result(&mounts, || {
        protection_text(&mounts).unwrap_or_else(|| format!("{name} has no mounts"))
    });
    Ok(())
}

/// Describes the mounts of the stacks that are about to be imported; `None` if they have none.
pub(crate) fn plan_text(agents: &[ImportedAgent]) -> Option<String> {
    let stacks: Vec<_> = agents.iter().filter(|agent| !agent.mounts.is_empty()).collect();
    if stacks.is_empty() {
        return None;
    }

    let mut head = vec!["MOUNT", "CLASS", "SIZE", "ON EACH COMPUTER", "WHY"];
    let mounts = || stacks.iter().flat_map(|stack| &stack.mounts);
    let mut rows: Vec<_> = mounts().map(plan_row).collect();
    if agents.len() > 1 {
        head.insert(0, "STACK");
        let names = stacks
            .iter()
            .flat_map(|stack| stack.mounts.iter().map(|_| &stack.spec.name));
        for (row, name) in rows.iter_mut().zip(names) {
            row.insert(0, name.to_string());
        }
    }
    let mut lines = vec![table(&head, &rows)];

    let has_unprotected_mount = mounts()
        .filter(|mount| !SystemPath::is_engine_socket(&mount.source))
        .any(|mount| matches!(mount.class, MountClass::StaysHere | MountClass::NetworkShare));
    if has_unprotected_mount {
        lines.push(
            "Only data gets snapshots: `covey backup` shows how to back up the rest.".to_owned(),
        );
    }
    for agent in stacks.iter().filter(|stack| stack.is_pinned()) {
        lines.push(format!("{} has no failover: it stays on one computer.", agent.spec.name));
    }
    let mut projects = stacks.iter().filter_map(|stack| stack.spec.compose_project());
    if let Some(socket) = projects.find_map(Project::own_engine_socket) {
        lines.push(format!(
            "If a stack may use another computer's Docker after a failover, add `--mount \
             {socket}=system`."
        ));
    }
    if mounts().any(|mount| mount.choices.len() > 1) {
        let advice =
            "To change a class, add `--mount MOUNT=data`, `stays_here` or `network_share`.";
        lines.push(advice.to_owned());
    }

    Some(lines.join("\n"))
}

fn plan_row(mount: &PlannedMount) -> Vec<String> {
    vec![
        mount.source.clone(),
        mount.class.to_string(),
        text::or_dash(mount.bytes.map(size)),
        text::or_dash(mount.needed_bytes.map(size)),
        mount.reason.clone(),
    ]
}

/// Shows for each mount whether it has snapshots, a second copy and a backup. Returns `None` if
/// there are no mounts.
pub(crate) fn protection_text(mounts: &[MountView]) -> Option<String> {
    if mounts.is_empty() {
        return None;
    }

    let now = clock::wall();
    let rows: Vec<_> = mounts.iter().map(|mount| protection_row(mount, now)).collect();
    let head = ["MOUNT", "CLASS", "SIZE", "HISTORY", "SECOND COMPUTER", "BACKUP", "WHY"];
    Some(table(&head, &rows))
}

fn protection_row(mount: &MountView, now: Wall) -> Vec<String> {
    // Text for a missing snapshot or copy. A data mount will get them later; other mounts never do.
    let absent = match mount.class {
        _ if SystemPath::is_engine_socket(&mount.source) => "-",
        MountClass::Data => "not yet",
        MountClass::NetworkShare | MountClass::StaysHere => "no",
        MountClass::System | MountClass::Shared => "-",
    };
    let history = if mount.snapshot.is_some() { "yes" } else { absent };
    let second_copy = if mount.has_second_copy { "yes" } else { absent };
    let backup = match mount.backup {
        Some(at) => text::ago(now, at) + " old",
        None if mount.class == MountClass::Data => "none".to_owned(),
        None => absent.to_owned(),
    };

    vec![
        mount.source.clone(),
        mount.class.to_string(),
        text::or_dash(mount.bytes.map(size)),
        history.to_owned(),
        second_copy.to_owned(),
        backup,
        mount.reason.clone(),
    ]
}
