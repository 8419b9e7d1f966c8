//! Snapshots on this node that the disk has damaged, and that no reachable member can repair, and
//! damaged journals of snapshots.

use std::collections::BTreeMap;

use covey_blobs::{DamagedJournal, DamagedTree, JournalDamage};
use covey_node_logic::problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy};
use covey_types::{Name, alert::Subject};

/// Returns a problem for each agent with snapshots among the `damaged` trees.
pub(super) fn problems(damaged: &[DamagedTree]) -> Vec<ProblemView> {
    let mut counts = BTreeMap::<Name, usize>::new();
    for tree in damaged {
        if let Some(name) = agent_of(&tree.owner) {
            *counts.entry(name).or_default() += 1;
        }
    }

    counts.into_iter().map(|(name, count)| problem(name, count)).collect()
}

/// Returns the problem of an agent's damaged journal.
pub(super) fn journal_problem(journal: &DamagedJournal) -> Option<ProblemView> {
    let name = agent_of(&journal.owner)?;
    let (text, consequence) = match journal.damage {
        JournalDamage::Repaired => (
            format!("Damaged snapshots of {name} were repaired on this computer"),
            "Nothing was lost, but the disk may be failing.",
        ),
        JournalDamage::LostRecords => (
            format!("The latest snapshots of {name} were damaged on this computer"),
            "Saved changes are missing from this computer's copy, until it gets them again from \
             the computer that made them.",
        ),
    };
    let detail = format!(
        "{consequence} Check the disk, and then delete {} to clear this problem.",
        journal.copy.display()
    );
    let remedy = Remedy::view_snapshots(&name);

    let problem = ProblemView::new(ProblemKind::DataDamaged, Subject::Agent(name), text);
    Some(
        problem
            .severity(ProblemSeverity::Warning)
            .detail(detail)
            .remedy(remedy),
    )
}

/// Returns the agent whose snapshots the blob store keeps under `owner`; `None` for other trees.
fn agent_of(owner: &str) -> Option<Name> {
    Name::new(owner.strip_prefix("data/")?).ok()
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
