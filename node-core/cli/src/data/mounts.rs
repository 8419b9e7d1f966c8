//! Mounts of stacks: their classes in a plan, their protection, and `covey data mounts`.

use covey_import::{ImportedAgent, PlannedMount};
use covey_node::control::{ListMounts, MountView, SetMountClass};
use covey_os::clock;
use covey_types::{Name, agent::MountClass};

use super::tables::size;
use crate::{
    CliResult,
    client::{Client, MAX_TIMEOUT},
    out::{Out, table},
    text,
};

/// Changes a class if one is chosen, and lists the mounts of a stack.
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

/// Describes the mounts of a planned stack; `None` if it has none.
pub(crate) fn plan_text(agent: &ImportedAgent) -> Option<String> {
    let row = |mount: &PlannedMount| {
        let [bytes, needed] = [mount.bytes, mount.needed_bytes].map(size_or_dash);
        vec![mount.source.clone(), mount.class.to_string(), bytes, needed, mount.reason.clone()]
    };
    let rows: Vec<_> = agent.mounts.iter().map(row).collect();
    if rows.is_empty() {
        return None;
    }

    let mut lines = vec![table(&["MOUNT", "CLASS", "SIZE", "ON EACH COMPUTER", "WHY"], &rows)];
    let has = |class| agent.mounts.iter().any(|mount| mount.class == class);
    if has(MountClass::StaysHere) || has(MountClass::NetworkShare) {
        lines.push("Only data gets snapshots: back up the other files yourself.".to_owned());
    }
    if agent.is_pinned() {
        lines.push(format!("{} has no failover: it stays on one computer.", agent.spec.name));
    }
    if agent.mounts.iter().any(|mount| mount.choices.len() > 1) {
        let advice =
            "To change a class, add `--mount MOUNT=data`, `stays_here` or `network_share`.";
        lines.push(advice.to_owned());
    }
    Some(lines.join("\n"))
}

/// Describes the protection of mounts; `None` if there are none.
pub(crate) fn protection_text(mounts: &[MountView]) -> Option<String> {
    let now = clock::wall();
    let row = |mount: &MountView| {
        let absent = match mount.class {
            MountClass::Data => "not yet",
            MountClass::NetworkShare | MountClass::StaysHere => "no",
            MountClass::System => "-",
        };
        let export = match mount.backup {
            Some(at) => text::ago(now, at) + " old",
            None if mount.class == MountClass::Data => "none known".to_owned(),
            None => absent.to_owned(),
        };
        vec![
            mount.source.clone(),
            mount.class.to_string(),
            size_or_dash(mount.bytes),
            if mount.snapshot.is_some() { "yes" } else { absent }.to_owned(),
            if mount.has_second_copy { "yes" } else { absent }.to_owned(),
            export,
            mount.reason.clone(),
        ]
    };

    let rows: Vec<_> = mounts.iter().map(row).collect();
    let head = ["MOUNT", "CLASS", "SIZE", "HISTORY", "SECOND COMPUTER", "LAST EXPORT", "WHY"];
    (!rows.is_empty()).then(|| table(&head, &rows))
}

fn size_or_dash(bytes: Option<u64>) -> String {
    bytes.map_or_else(|| "-".to_owned(), size)
}
