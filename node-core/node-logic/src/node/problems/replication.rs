//! Problem of an agent with synchronous replication whose writes reach no second computer.

use covey_types::{alert::Subject, ids::Name};

use super::data::name_of;
use crate::{
    data_folders::{DataStatus, ReplicationStatus},
    node::{Node, NodeView},
    problems::{ProblemKind, ProblemView, Remedy},
    supervision::Lineage,
};

impl Node {
    /// Returns the notice about responses that wait for the transfer of a large change.
    pub(super) fn delayed_writes_notice(
        &self,
        name: &Name,
        nodes: &[NodeView],
    ) -> Option<ProblemView> {
        let replication = Lineage::of(name, self.local_view()).replication()?;
        let is_in_sync = matches!(replication.status, ReplicationStatus::InSync { .. });
        if !replication.is_delayed || !is_in_sync {
            return None;
        }

        let standby = name_of(replication.standby, nodes);
        let text =
            format!("Writes to {name} are waiting: a large change is being copied to {standby}");
        let problem =
            ProblemView::new(ProblemKind::DataUnprotected, Subject::Agent(name.clone()), text);
        Some(
            problem
                .quiet()
                .detail("All writes wait for that copy, so that a failover loses none."),
        )
    }
}

/// Returns the problem of a running agent that acknowledges writes without its standby.
pub(super) fn replication_problem(
    name: &Name,
    status: &DataStatus,
    holds_state: bool,
    nodes: &[NodeView],
) -> Option<ProblemView> {
    let primary = name_of(status.primary?, nodes);
    let problem = |advice: &str| {
        let text = format!("Writes to {name} are not replicated");
        ProblemView::new(ProblemKind::DataUnprotected, Subject::Agent(name.clone()), text)
            .detail(format!("If {primary} fails, {name} waits for it. {advice}"))
    };

    let has_fixed_standby = nodes
        .iter()
        .any(|node| Some(node.id) != status.primary && !node.portable);

    Some(match status.replication.as_ref()? {
        ReplicationStatus::Unknown
        | ReplicationStatus::InSync { .. }
        | ReplicationStatus::Waiting { .. } => return None,
        ReplicationStatus::CatchingUp { standby } => {
            let advice = format!("{} is catching up.", name_of(*standby, nodes));
            problem(&advice).quiet().remedy(Remedy::view_snapshots(name))
        }
        ReplicationStatus::Alone { failure: Some((standby, reason)) } => {
            let computer = name_of(*standby, nodes);
            problem(&format!("Copies to {computer} fail: {reason}"))
                .waiting_for(*standby)
                .remedy(Remedy::view_node(*standby, &computer))
        }
        // Nobody has asked for the replication of a state, so a lack of computers is only a notice.
        ReplicationStatus::Alone { failure: None } if holds_state && !has_fixed_standby => {
            problem("A second computer that is not a laptop would take over without asking.")
                .quiet()
                .remedy(Remedy::connect_computer())
        }
        ReplicationStatus::Alone { failure: None } if nodes.len() == 1 => {
            problem("Add a second computer.").remedy(Remedy::connect_computer())
        }
        ReplicationStatus::Alone { failure: None } => {
            problem("Turn on a computer that is allowed to run it, and has room for its data.")
                .remedy(Remedy::view_placement(name))
        }
    })
}
