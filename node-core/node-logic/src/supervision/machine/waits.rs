//! Log entries about agents that wait for their start.
//!
//! A waiting agent is evaluated every second, so its reason is logged only when it changes.

use std::time::Duration;

use covey_types::ids::Name;

use crate::{
    outbox::{LogEntry, Outbox},
    supervision::{
        HoldReason, LocalView, Supervision, decision::Decision, placement::PlacementCandidate,
    },
};

impl Supervision {
    /// Logs why an agent waits after `decision`, or that its wait has ended on another node.
    pub(super) fn log_wait(
        &mut self,
        name: &Name,
        decision: &Decision,
        view: LocalView<'_>,
        candidates: &[PlacementCandidate<'_>],
        out: &mut Outbox,
    ) {
        let hold = match decision {
            // These are short steps of an ordinary placement, which every member sees.
            Decision::Wait | Decision::Assign { .. } | Decision::Hold(HoldReason::Steward(_)) => {
                return;
            }
            Decision::Hold(hold) => hold.clone(),
            Decision::Claim(_) => match self.agent_leases.refused(name) {
                Some(node) => HoldReason::Lease(node),
                None => return,
            },
            _ => return self.end_wait(name, view, out),
        };

        let cause = without_countdown(hold.clone());
        if self.logged_waits.get(name) == Some(&cause) {
            return;
        }
        self.logged_waits.insert(name.clone(), cause);

        let reason = self.decision_inputs(view, candidates).sentence(&hold);
        out.log(LogEntry::Waits { name: name.clone(), reason });
    }

    fn end_wait(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        if self.logged_waits.remove(name).is_some()
            && let Some((host, _)) = self.host_of(name, view)
            && host != self.me
        {
            out.log(LogEntry::RunsElsewhere { name: name.clone(), host });
        }
    }
}

/// Clears the remaining time of a reason, which differs at every evaluation.
fn without_countdown(mut hold: HoldReason) -> HoldReason {
    if let HoldReason::Margin(left)
    | HoldReason::MayReturn { left, .. }
    | HoldReason::StackLease { left, .. } = &mut hold
    {
        *left = Duration::ZERO;
    }
    hold
}
