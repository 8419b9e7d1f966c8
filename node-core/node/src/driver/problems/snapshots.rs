//! Snapshots on this node that the disk has damaged, and that no reachable member can repair.

use std::collections::BTreeMap;

use covey_blobs::DamagedTree;
use covey_node_logic::problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy};
use covey_types::{Name, alert::Subject};

/// Returns a problem for each agent with snapshots among the `damaged` trees.
pub(super) fn problems(damaged: &[DamagedTree]) -> Vec<ProblemView> {
    let mut counts = BTreeMap::<Name, usize>::new();
    for tree in damaged {
        // The blob store labels each file tree with an owner, which is `data/NAME` for the
        // snapshots of the agent NAME. Other trees are not snapshots.
        if let Some(agent) = tree.owner.strip_prefix("data/")
            && let Ok(name) = Name::new(agent)
        {
            *counts.entry(name).or_default() += 1;
        }
    }

    counts.into_iter().map(|(name, count)| problem(name, count)).collect()
}

fn problem(name: Name, count: usize) -> ProblemView {
    let text = match count {
        1 => format!("A snapshot of {name} is damaged on this computer"),
        _ => format!("{count} snapshots of {name} are damaged on this computer"),
    };
    let remedy = Remedy::view_snapshots(&name);

    ProblemView::new(ProblemKind::DataDamaged, Subject::Agent(name), text)
        .severity(ProblemSeverity::Warning)
        .detail(
            "Check its disk, and start the other computers: one of them may have the missing \
             parts. The intact files can still be downloaded.",
        )
        .remedy(remedy)
}
