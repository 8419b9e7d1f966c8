//! Problems that arise when a stack has moved away from its original folders.
//!
//! A stack starts with folders on its *home* computer, the *originals*. When it runs elsewhere, it
//! works on a copy, so the originals fall behind. If a person edits them meanwhile, the edits are
//! saved as a conflict.

use covey_types::{agent::DataSnapshot, alert::Subject, ids::Name};

use super::data::name_of;
use crate::{
    node::{Node, NodeView},
    problems::{DataAtStake, ProblemKind, ProblemView, Remedy},
    supervision::{self, Lineage, desired_state},
};

impl Node {
    /// Returns the problem of edited original folders, or else the notice about outdated ones.
    pub(super) fn originals_problem(&self, name: &Name, nodes: &[NodeView]) -> Option<ProblemView> {
        let desired = desired_state(&self.gossip, name)?;
        let home = desired.spec.home_of_data()?;
        let lineage = Lineage::of(name, self.local_view());
        let computer = supervision::name_of(&self.gossip, home).unwrap_or("its first computer");

        if let Some(conflict) = lineage.undecided_originals() {
            return Some(edited_problem(name, conflict, computer));
        }

        // A drill brings the stack back by itself, unless the home has gone offline.
        let returns_soon = self.is_in_drill(name, home) && self.membership.is_present(home);
        if !lineage.are_originals_outdated() || returns_soon {
            return None;
        }

        let text = format!("The original folders of {name} on {computer} are out of date");
        let notice =
            ProblemView::new(ProblemKind::OriginalsDiffer, Subject::Agent(name.clone()), text)
                .quiet()
                .waiting_for(home);
        let primary = lineage.primary()?.node;
        let location = format!("The current data is on {}.", name_of(primary, nodes));

        let is_home_gone = nodes.iter().all(|member| member.id != home);
        if is_home_gone {
            let detail = format!(
                "{location} The computer with the folders is not in this cluster. On the computer \
                 that replaces it, open the stack's Compose tab, or run `covey stack home {name}`."
            );
            return Some(notice.detail(detail).remedy(Remedy::view_snapshots(name)));
        }

        if primary == home {
            let detail = format!("Covey updates them when {name} starts.");
            return Some(notice.detail(detail).remedy(Remedy::resume_agent(name)));
        }

        let detail = format!(
            "{location} Covey updates the folders when {name} runs on {computer} again. Until \
             then, don't run `docker compose up` there."
        );
        let remedy = if self.membership.is_present(home) {
            let label = format!("Move back to {computer}");
            Remedy { label, ..Remedy::move_agent(name, home, computer) }
        } else {
            Remedy::view_node(home, computer)
        };
        Some(notice.detail(detail).remedy(remedy))
    }

    /// Warns that removing a stack now would leave its original folders outdated for good.
    pub(super) fn outdated_originals(
        &self,
        name: &Name,
        nodes: &[NodeView],
    ) -> Option<DataAtStake> {
        let lineage = Lineage::of(name, self.local_view());
        let home = lineage.original_node()?;
        if !lineage.are_originals_outdated() {
            return None;
        }
        let computer = &nodes.iter().find(|member| member.id == home)?.name;

        let text = format!(
            "The original folders of {name} on {computer} would stay out of date: run {name} there \
             first"
        );
        Some(DataAtStake { agent: name.clone(), text, is_lasting: true })
    }
}

/// Returns the problem of edited original folders; `conflict` is the snapshot that holds the edits.
fn edited_problem(name: &Name, conflict: &DataSnapshot, computer: &str) -> ProblemView {
    let text = format!(
        "The original folders of {name} on {computer} have changes that the stack doesn't have"
    );
    let mut problem =
        ProblemView::new(ProblemKind::OriginalsDiffer, Subject::Agent(name.clone()), text);
    if conflict.precedence.edits.is_some() {
        problem = problem.remedy(Remedy::send_edits(name));
    }

    let detail = format!(
        "Covey has saved them as a conflict. {name} won't return to {computer} until you use or \
         discard them."
    );
    let discard = Remedy::discard_edits(name, conflict.id(), computer);
    problem
        .detail(detail)
        .remedy(Remedy::view_conflicts(name))
        .remedy(discard)
}
