//! Memory of a standby that is smaller than the computer that it stands in for.
//!
//! If all stacks of a server started on a Raspberry Pi, it would swap, and serve none of them. The
//! stacks therefore claim its memory in the order of their importance, and those that don't fit wait.
//! Every node computes the same order from the working sets that the hosts have published.

use covey_types::ids::{Name, NodeId};

use crate::supervision::{DecisionInputs, DesiredState, HoldReason, status_of};

/// Part of a standby's memory that stays free for the page cache and for peaks: a tenth.
const RESERVE_DIVISOR: u32 = 10;

impl DecisionInputs<'_> {
    /// Returns the reason why a stack does not fit on the standby `node`, beside the more important
    /// stacks of its group. A stack always fits at home, and where a person has moved it.
    pub(in crate::supervision) fn memory_shortage(
        &self,
        desired: &DesiredState<'_>,
        node: NodeId,
    ) -> Option<HoldReason> {
        let home = self.groups().home_of(&desired.name)?;
        let is_there = self.host_of(&desired.name).is_some_and(|(host, _)| host == node);
        let needed_mib = self.working_set_mib(&desired.name);
        if node == home || desired.intent.pin == Some(node) || is_there || needed_mib == 0 {
            return None;
        }
        let candidate = self.candidate(node)?;
        let summary = candidate.summary?;

        let usable_mib = summary.memory_mib - summary.memory_mib / RESERVE_DIVISOR;
        let mut free_mib = usable_mib.saturating_sub(summary.load.used_mib);
        let mut claims = Vec::new();
        for (name, member) in self.groups().members().filter(|(_, it)| it.home == home) {
            let mib = self.working_set_mib(name);
            match self.host_of(name).map(|(host, _)| host) {
                // A stack that has just started there is still growing to its usual size.
                Some(host) if host == node => {
                    let present = status_of(self.view.gossip, node, name);
                    let growth = mib.saturating_sub(present.map_or(0, |status| status.memory_mib));
                    free_mib = free_mib.saturating_sub(growth);
                }
                Some(host) if self.keeps_agents(host) => {}
                Some(_) | None => claims.push((member.importance, mib, name)),
            }
        }
        if claims.iter().map(|(_, mib, _)| u64::from(*mib)).sum::<u64>() <= u64::from(free_mib) {
            return None;
        }

        // Among equally important stacks, the small ones come first, so that most of them run.
        claims.sort();
        for (_, mib, name) in claims.into_iter().take_while(|(_, _, name)| **name != desired.name) {
            let would_start = self.groups().is_movable(name)
                && self
                    .desired_state(name)
                    .is_some_and(|other| other.intent.run && self.is_equipped(candidate, &other));
            if would_start && mib <= free_mib {
                free_mib -= mib;
            }
        }

        (needed_mib > free_mib).then_some(HoldReason::NoMemory { node, needed_mib })
    }

    /// Returns the largest working set that a member, online or not, reports for a stack.
    fn working_set_mib(&self, name: &Name) -> u32 {
        let statuses = self.reporters.all(name, self.view.gossip);
        statuses.map(|(_, status)| status.memory_mib).max().unwrap_or(0)
    }
}
