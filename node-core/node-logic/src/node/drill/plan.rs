//! Choice of the stacks of a drill, and its start.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{
    address::AddressUse,
    ids::{Name, NodeId},
};

use super::ADDRESS_ADVICE;
use crate::{
    node::{FailoverTargetView, Node, headline::list_or_count, machine::local_view},
    outbox::CommandError,
    records::{DrillPhase, DrillRecord, DrilledStack, SharedKey, SharedValue},
    supervision::freeze_of,
};

/// Drill that could begin now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrillPlan {
    /// Standby of the group.
    pub to: NodeId,
    /// Stacks that move.
    pub stacks: Vec<Name>,
    /// What the drill does and stops, in whole sentences.
    pub warning: String,
}

impl Node {
    /// Returns the drill for the stacks of the computer `home`.
    ///
    /// # Errors
    ///
    /// `home` is not a member, none of its stacks would continue elsewhere, or a drill is in
    /// progress.
    pub fn drill_plan(&self, home: NodeId) -> Result<DrillPlan, CommandError> {
        let targets = self
            .failover_targets(home)
            .ok_or(CommandError::NoNode { node: home })?;
        self.plan_drill(home, &targets)
            .map_err(|reason| CommandError::NoDrill { reason })
    }

    /// Like [`Self::drill_plan`], given the verdict. The error is a phrase for people.
    pub(in crate::node) fn plan_drill(
        &self,
        home: NodeId,
        targets: &[FailoverTargetView],
    ) -> Result<DrillPlan, String> {
        let computer = self.computer_name(home);
        if self
            .drill_of(home)
            .is_some_and(|drill| drill.phase != DrillPhase::Ended)
        {
            return Err(format!("a drill of {computer} is in progress"));
        }
        if freeze_of(&self.gossip).is_some() {
            return Err("placement is frozen; end that with `covey node unfreeze`".to_owned());
        }

        let groups = self.supervision.failover_groups();
        let mut by_target: BTreeMap<Option<NodeId>, Vec<&FailoverTargetView>> = BTreeMap::new();
        for target in targets {
            let host = self.supervision.host_of(&target.agent, self.local_view());
            if groups.home_of(&target.agent) == Some(home) && host.is_some_and(|it| it.0 == home) {
                by_target.entry(target.to).or_default().push(target);
            }
        }

        let standbys = by_target
            .iter()
            .filter_map(|(to, stacks)| Some((stacks.len(), (*to)?)));
        let Some((_, to)) = standbys.max() else {
            return Err(format!(
                "no stack of {computer} would continue on another computer; `covey node what-if \
                 {computer}` says why"
            ));
        };
        let moving = by_target.remove(&Some(to)).unwrap_or_default();
        let staying: Vec<_> = by_target.into_values().flatten().collect();

        let warning = self.drill_warning(home, to, &moving, &staying);
        let stacks = moving.into_iter().map(|target| target.agent.clone()).collect();
        Ok(DrillPlan { to, stacks, warning })
    }

    fn drill_warning(
        &self,
        home: NodeId,
        to: NodeId,
        moving: &[&FailoverTargetView],
        staying: &[&FailoverTargetView],
    ) -> String {
        let failure = self.foreseen_address_failure(to, moving);
        let (home, to) = (self.computer_name(home), self.computer_name(to));
        let names = Vec::from_iter(moving.iter().map(|target| target.agent.as_str()));
        let mut sentences = Vec::from_iter(failure);
        sentences.push(format!(
            "Covey moves {} to {to}, checks the result, and moves everything back to {home}. Each \
             move is a short interruption, and loses no data.",
            list_or_count(&names, "stacks")
        ));

        let groups = self.supervision.failover_groups();
        let mut stopping = Vec::new();
        let mut remaining = Vec::new();
        for FailoverTargetView { agent, .. } in staying {
            if groups
                .providers(agent)
                .any(|provider| names.contains(&provider.as_str()))
            {
                stopping.push(agent.to_string());
            } else {
                remaining.push(agent.as_str());
            }
        }
        for FailoverTargetView { agent, without_services, .. } in moving {
            stopping.extend(without_services.iter().map(|service| format!("{agent}/{service}")));
        }

        if !stopping.is_empty() {
            sentences.push(format!("These stop until the end: {}.", stopping.join(", ")));
        }
        if !remaining.is_empty() {
            sentences.push(format!(
                "These are not tested, and may be unreachable meanwhile: {}.",
                remaining.join(", ")
            ));
        }
        sentences.join(" ")
    }

    /// Says that the drill will fail, if the cluster's address has to follow the stacks but cannot.
    fn foreseen_address_failure(
        &self,
        to: NodeId,
        moving: &[&FailoverTargetView],
    ) -> Option<String> {
        let ip = self.virtual_ip(&AddressUse::Cluster)?;
        let cause = self.cluster_address_fault(to, ip)?;

        let moves = moving.iter().map(|target| (&target.agent, to)).collect();
        let has_to_follow = self.supervision.main_site(&moves, self.local_view()) == Some(to);
        has_to_follow.then(|| {
            format!(
                "This drill will fail, because the address {ip} can't follow the stacks: {cause}. \
                 {ADDRESS_ADVICE}"
            )
        })
    }

    /// Begins a drill. The pins and the record are written in one step, so none exists alone.
    pub(in crate::node) fn start_drill(
        &mut self,
        actor: NodeId,
        home: NodeId,
    ) -> Result<(), CommandError> {
        let DrillPlan { to, stacks, .. } = self.drill_plan(home)?;
        self.supervision.move_stacks(
            actor,
            stacks.clone(),
            to,
            local_view!(self),
            &mut self.out,
        )?;

        let untested =
            |name| DrilledStack { name, worked_after_s: None, has_answered: false, fault: None };
        let drill = DrillRecord {
            by: self.me,
            to,
            started: self.now.wall,
            phase: DrillPhase::Leaving,
            since: self.now.wall,
            stacks: stacks.into_iter().map(untested).collect(),
        };
        self.store_drill(home, drill);
        Ok(())
    }

    /// Returns `true` if a drill of `home` has moved a stack, and has yet to bring it back.
    pub(in crate::node) fn is_in_drill(&self, name: &Name, home: NodeId) -> bool {
        self.drill_of(home).is_some_and(|drill| {
            drill.phase != DrillPhase::Ended && drill.stacks.iter().any(|it| it.name == *name)
        })
    }

    pub(super) fn drill_of(&self, home: NodeId) -> Option<&DrillRecord> {
        match self.gossip.shared().get(&SharedKey::Drill(home))? {
            SharedValue::Drill(drill) => Some(drill),
            _ => None,
        }
    }

    pub(super) fn store_drill(&mut self, home: NodeId, drill: DrillRecord) {
        self.out
            .write_shared(SharedKey::Drill(home), SharedValue::Drill(Arc::new(drill)));
    }
}
