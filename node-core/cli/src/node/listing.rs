//! Formats the table of `covey nodes`, and the details of `covey node show`.
//!
//! The table has only what people compare computers by. A dash stands for a value that is not
//! measured.

use std::time::Duration;

use covey_node_logic::node::{NodeState, NodeView};
use covey_types::{Wall, agent::ProgramPolicy};

use crate::{
    out::table,
    text::{self, size},
};

pub(super) fn node_table(nodes: &[NodeView], now: Wall) -> String {
    let mut rows = Vec::new();
    for node in nodes {
        // Commands take an id where a name is ambiguous.
        let has_namesake = nodes
            .iter()
            .any(|other| other.name == node.name && other.id != node.id);

        // The last figures of a computer that is off would pass for current ones.
        let load = |percent: Option<u64>| share(percent.filter(|_| node.state == NodeState::Alive));

        rows.push(vec![
            title(node),
            text::or_dash(has_namesake.then(|| node.id.short())),
            state(node, now),
            text::role(node.role).to_owned(),
            node.agents.to_string(),
            load(cpu_percent(node)),
            load(percent_of(Some(node.used_mib), Some(node.memory_mib))),
            load(percent_of(node.disk_used_mib, node.disk_mib)),
            notes(node).join(", "),
        ]);
    }

    table(&["NAME", "ID?", "STATE", "ROLE", ">AGENTS", ">CPU", ">MEMORY", ">DISK", "NOTE?"], &rows)
}

/// Describes a member, with a line for each fact that is known.
pub(super) fn details(node: &NodeView, now: Wall) -> String {
    let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
    let labels: Vec<_> = node
        .labels
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    let accepted = match node.programs {
        ProgramPolicy::Own => "only its own agents",
        ProgramPolicy::Cluster => "agents from other computers",
        ProgramPolicy::Confined => "confined agents and containers from other computers",
    };
    let round_trip = node.link.map(|link| Duration::from_micros(link.rtt_us.into()));

    // The last figures of a computer that is off must not pass for current ones.
    let is_stale = node.state != NodeState::Alive;
    let staleness = is_stale.then(|| "from when it was last seen".to_owned());

    let mut facts = vec![
        ("name", Some(title(node))),
        ("state", Some(state(node, now))),
        ("note", non_empty(notes(node).join(", "))),
        ("role", Some(text::role(node.role).to_owned())),
        ("used by", node.person.clone()),
        ("system", non_empty(format!("{} {}", node.os, node.arch).trim().to_owned())),
        ("version", non_empty(node.version.clone())),
        ("labels", non_empty(labels.join(", "))),
        ("accepts", Some(accepted.to_owned())),
        ("figures", staleness),
        ("agents", Some(node.agents.to_string())),
        ("asks", node.ask.map(super::price)),
        ("cpu", cpu_percent(node).map(|used| format!("{used}% of {} cores", node.cpus))),
        ("heat", node.temperature_c.map(|degrees| format!("{degrees}°C"))),
        ("memory", usage(Some(node.used_mib), Some(node.memory_mib))),
        ("disk", usage(node.disk_used_mib, node.disk_mib)),
        ("network", node.network_bytes_per_s.map(|rate| format!("{}/s", size(rate)))),
        ("ping", round_trip.map(text::span)),
    ];
    for gpu in &node.gpus {
        let readings = [
            Some(gpu.name.clone()),
            gpu.percent.map(|percent| format!("{percent}%")),
            usage(gpu.used_mib, gpu.memory_mib),
            gpu.temperature_c.map(|degrees| format!("{degrees}°C")),
        ];
        facts.push(("gpu", Some(Vec::from_iter(readings.into_iter().flatten()).join(", "))));
    }

    let lines = facts
        .into_iter()
        .filter_map(|(label, fact)| Some(format!("{label:<9}{}", fact?)));
    Vec::from_iter(lines).join("\n")
}

fn title(node: &NodeView) -> String {
    if node.this {
        format!("{} (this)", node.name)
    } else {
        node.name.clone()
    }
}

/// Returns the state of a member, and for how long it has been missing.
fn state(node: &NodeView, now: Wall) -> String {
    let label = text::node_state(node.state);
    match node.state {
        NodeState::Down | NodeState::Sleeping => {
            format!("{label} for {}", text::ago(now, node.since))
        }
        NodeState::Left => format!("{label} {} ago", text::ago(now, node.since)),
        NodeState::Alive | NodeState::Suspect | NodeState::Resuming | NodeState::Unseen => {
            label.to_owned()
        }
    }
}

/// Returns the reasons for which a member gets fewer agents than others.
fn notes(node: &NodeView) -> Vec<String> {
    let mut notes = Vec::new();
    if node.away {
        notes.push("away from home".to_owned());
    } else if node.portable {
        notes.push("portable".to_owned());
    }

    if let Some(scheduling) = &node.scheduling {
        match scheduling.drain.as_ref().map(|drain| drain.remaining) {
            Some(remaining @ 1..) => notes.push(format!("draining: {remaining} to move")),
            _ if scheduling.cordoned => notes.push("takes no new agents".to_owned()),
            _ => {}
        }
    }

    notes
}

/// Returns the used share of all cores together. The view counts 100 for each busy core.
fn cpu_percent(node: &NodeView) -> Option<u64> {
    u64::from(node.cpu_percent).checked_div(u64::from(node.cpus))
}

fn percent_of(used: Option<u32>, total: Option<u32>) -> Option<u64> {
    (u64::from(used?) * 100).checked_div(u64::from(total?))
}

fn share(percent: Option<u64>) -> String {
    text::or_dash(percent.map(|percent| format!("{percent}%")))
}

/// Formats the used and the total size; `None` if the total is unknown.
fn usage(used_mib: Option<u32>, total_mib: Option<u32>) -> Option<String> {
    let size_of = |mib: u32| size(u64::from(mib) << 20);
    let total = size_of(total_mib.filter(|total| *total > 0)?);
    Some(format!("{} of {total}", text::or_dash(used_mib.map(size_of))))
}
