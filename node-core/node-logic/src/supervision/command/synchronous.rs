//! Refusal of edits and moves that would end a wait of synchronous replication.
//!
//! See `docs/internals/synchronous-replication.md`.

use covey_types::{
    agent::{AgentSpec, Intent},
    ids::{Name, NodeId},
};

use super::local_files::computer_name;
use crate::{
    outbox::DataError,
    supervision::{
        Lineage, LocalView, Supervision, desired_state, placement::travels_with, summary_of,
    },
};

impl Supervision {
    /// Checks that `node` can become portable, which ties the agents that are pinned there to it.
    pub(crate) fn check_may_travel<'a>(
        node: NodeId,
        names: impl Iterator<Item = &'a Name>,
        view: LocalView<'_>,
    ) -> Result<(), DataError> {
        for name in names {
            if let Some(desired) = desired_state(view.gossip, name)
                && desired.spec.is_synchronous()
                && desired.intent.pin == Some(node)
                && let Some(awaited) = Lineage::of(name, view).awaited_member()
            {
                let node = computer_name(awaited, view);
                return Err(DataError::AwaitsWrites { name: name.clone(), node });
            }
        }

        Ok(())
    }
}

/// Checks that each of `instances` that waits for a member with acknowledged writes would still do
/// so with `spec` and `pin`.
pub(super) fn check_keeps_waiting(
    spec: &AgentSpec,
    pin: Option<NodeId>,
    instances: impl Iterator<Item = Name>,
    view: LocalView<'_>,
) -> Result<(), DataError> {
    for name in instances {
        let desired = desired_state(view.gossip, &name).filter(|it| it.spec.is_synchronous());
        let Some(desired) = desired else { continue };
        let lineage = Lineage::of(&name, view);
        let Some(awaited) = lineage.awaited_member() else {
            continue;
        };

        // A primary to which the agent is tied assumes that no other member has run it.
        let intent = Intent { pin, ..desired.intent };
        let is_tied = lineage.primary().is_some_and(|primary| {
            let travels = summary_of(view.gossip, primary.node)
                .is_some_and(|summary| travels_with(spec, &intent, primary.node, summary));
            travels || (spec.is_pinned() && pin == Some(primary.node))
        });
        let becomes_tied = is_tied && pin != desired.intent.pin;
        let becomes_pinned = spec.is_pinned() && !desired.spec.is_pinned();

        if !spec.is_synchronous() || becomes_tied || becomes_pinned {
            return Err(DataError::AwaitsWrites { name, node: computer_name(awaited, view) });
        }
    }

    Ok(())
}
