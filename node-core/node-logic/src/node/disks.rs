//! Failing disks of this node: it steps down for the agents that can continue elsewhere, and a
//! person lets them return. See `supervision::step_down`.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{PrimaryState, SpecError},
    disk_fault::DiskFault,
    ids::{Name, NodeId},
};

use crate::{
    node::Node,
    outbox::CommandError,
    records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue, StepDown},
    supervision::{
        Lineage, desired_state, disk_faults, exclusions_of, freeze_of, step_down, step_downs,
    },
};

impl Node {
    /// Returns `true` if the last [`Input::DiskFaults`](crate::Input::DiskFaults) was not empty.
    #[must_use]
    pub fn has_disk_faults(&self) -> bool {
        !disk_faults(&self.gossip, self.me).is_empty()
    }

    /// Publishes the failing disks, and steps down where that is possible by now.
    pub(super) fn on_disk_faults(&mut self, faults: Vec<DiskFault>) {
        let needed = if faults.is_empty() {
            BTreeSet::new()
        } else {
            self.agents_held_here()
        };
        for name in needed {
            if let Some(fault) = faults.iter().find(|fault| fault.affects(&name))
                && let Some(decision) = self.plan_step_down(&name, fault)
            {
                let key = SharedKey::StepDown(self.me, name);
                self.out.write_shared(key, SharedValue::StepDown(Arc::new(decision)));
            }
        }

        if faults != disk_faults(&self.gossip, self.me) {
            let record = (!faults.is_empty()).then(|| NodeRecord::DiskFaults(Arc::new(faults)));
            self.out.publish_record(NodeRecordKey::DiskFaults, record);
        }
    }

    /// Returns the agents that this node hosts, and those that can only start here because their
    /// last snapshot is missing.
    fn agents_held_here(&self) -> BTreeSet<Name> {
        let is_held = |name: &&Name| {
            Lineage::of(name, self.local_view())
                .primary()
                .is_some_and(|it| it.node == self.me && it.state == PrimaryState::Open)
        };

        let hosted = self.gossip.agents_of(self.me).map(|(name, _)| name);
        hosted.chain(self.data.names().filter(is_held)).cloned().collect()
    }

    /// Returns the decision to give an agent up; `None` if it could not continue elsewhere.
    fn plan_step_down(&self, name: &Name, fault: &DiskFault) -> Option<StepDown> {
        let view = self.local_view();
        let desired = desired_state(&self.gossip, name)?;
        let stays =
            desired.spec.is_pinned() || desired.travels(view) || freeze_of(&self.gossip).is_some();
        if !desired.intent.run || stays || step_down(&self.gossip, self.me, name).is_some() {
            return None;
        }

        let has_successor = self.supervision.candidates(view).iter().any(|candidate| {
            candidate.node != self.me
                && !disk_faults(&self.gossip, candidate.node)
                    .iter()
                    .any(|it| it.affects(name))
                && exclusions_of(view, &desired, candidate).is_empty()
        });
        if !has_successor {
            return None;
        }

        let current = match desired.spec.stored_data() {
            Some(_) => Some(self.data.continuable_version(name, view)?),
            None => None,
        };
        let disk = Some(fault.disk.clone());
        Some(StepDown {
            set: desired.intent.data_set,
            disk,
            current,
            is_accepted: false,
            is_fence: false,
        })
    }

    /// Lets the agents return that have left `node` because of its storage.
    pub(super) fn confirm_disks(&mut self, node: NodeId) -> Result<(), CommandError> {
        let names: Vec<Name> = step_downs(&self.gossip)
            .filter(|(from, ..)| *from == node)
            .map(|(_, name, _)| name.clone())
            .collect();

        let faults = disk_faults(&self.gossip, node);
        let still_fails = faults
            .iter()
            .any(|fault| names.iter().any(|name| fault.affects(name)));
        if still_fails && self.membership.is_present(node) {
            return Err(SpecError::Needs {
                field: "this computer",
                needs: "a working disk first: repair or replace the one that `covey status` names",
            }
            .into());
        }

        for name in names {
            self.out
                .write_shared(SharedKey::StepDown(node, name), SharedValue::Deleted);
        }
        Ok(())
    }
}
