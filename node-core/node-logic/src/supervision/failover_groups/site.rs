//! Choice of the *site*: the one node on which a set of tied stacks should run.
//!
//! The site is a goal, not a lock. A stack without a host starts there, and `migration` gathers the
//! running ones there. Each history therefore ends with the set on one node, even if two nodes have
//! disagreed on the way, and no order of moves can deadlock.

use std::{cmp::Reverse, collections::BTreeMap, slice};

use covey_types::{
    agent::AgentPhase,
    ids::{Name, NodeId},
};

use super::{FailoverGroups, index::Importance};
use crate::{
    records::{SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, Lineage, TargetChoice, exclusions_of, is_leaving,
        move_trial::failed_move,
        placement::{self, Exclusion, MemberReachability, PlacementCandidate},
        step_down,
    },
};

impl<'a> DecisionInputs<'a> {
    /// Returns the index of the failover groups.
    #[must_use]
    pub fn groups(&self) -> &'a FailoverGroups {
        &self.relations.failover_groups
    }

    /// Returns the target that the ties of a stack dictate; `None` if they leave a choice.
    pub(in crate::supervision) fn target_by_ties(
        &self,
        desired: &DesiredState<'_>,
    ) -> Option<TargetChoice> {
        let member = self.groups().member(&desired.name)?;
        if member.is_pinned {
            return None;
        }
        if let Some(target) = self.target_by_providers(desired, member.home) {
            return Some(target);
        }

        let site = match self.site_of(&desired.name)? {
            Ok(site) => site,
            Err(hold) => return Some(TargetChoice::Nowhere(hold)),
        };

        // What cannot run at the site may still run at home, like a stack that needs a device there.
        let target = [site, member.home]
            .into_iter()
            .find(|node| self.can_run_on(desired, *node));
        Some(match target {
            Some(node) => TargetChoice::Node(node),
            None => TargetChoice::Nowhere(HoldReason::Nowhere),
        })
    }

    /// Returns the reason why the ties of a stack keep it off each node that `target_by_ties` does
    /// not choose, and the nodes that remain.
    pub(in crate::supervision) fn tie_exclusion(
        &self,
        desired: &DesiredState<'_>,
    ) -> Option<(Exclusion, [NodeId; 2])> {
        let home = self.groups().home_of(&desired.name)?;
        let site = self.site_of(&desired.name)?.ok()?;
        let neighbours = self.groups().neighbours_of(&desired.name, self.view.gossip);
        let (other, part) = neighbours.first()?;

        Some((Exclusion::Tied((*other).clone(), (*part).to_owned()), [site, home]))
    }

    /// Returns the site to which a stack on this node should move at once, because a stack of its
    /// set runs there already.
    #[must_use]
    pub fn gathering_site(&self, name: &Name) -> Option<NodeId> {
        let site = self.site_of(name)?.ok().filter(|site| *site != self.me)?;

        // A stack that could not have run here waits at home, and is no reason to hurry there.
        let has_begun = self.tied_stacks(name).iter().any(|other| {
            self.host_of(&other.name).is_some_and(|(host, _)| host == site)
                && (self.can_run_on(other, self.me)
                    || self.has_stepped_down(slice::from_ref(other), self.me))
        });
        has_begun.then_some(site)
    }

    /// Returns the node that runs the largest failover group. While that group is apart, it is the
    /// node with its proxies and DNS servers, whose ports no other node can forward, and otherwise the
    /// node with most of its movable stacks. The stacks in `moves` count for the node given there.
    #[must_use]
    pub fn main_site(&self, moves: &BTreeMap<&Name, NodeId>) -> Option<NodeId> {
        let mut sizes: BTreeMap<NodeId, usize> = BTreeMap::new();
        for (_, member) in self.groups().members() {
            *sizes.entry(member.home).or_default() += 1;
        }
        let (home, _) = sizes.into_iter().max_by_key(|(home, size)| (*size, *home))?;

        let mut counts: BTreeMap<NodeId, (usize, usize)> = BTreeMap::new();
        for (name, member) in self.groups().members().filter(|(_, it)| it.home == home) {
            if let Some((host, _)) = self.host_of(name) {
                let host = moves.get(name).copied().unwrap_or(host);
                let (entrances, movable) = counts.entry(host).or_default();
                *entrances += usize::from(member.importance <= Importance::Proxy);
                *movable += usize::from(!member.is_pinned);
            }
        }

        let best = counts
            .into_iter()
            .max_by_key(|(node, counts)| (*counts, *node == home, *node));
        best.map(|(node, _)| node)
    }

    /// Returns `true` if a stack is tied to other stacks that move with it.
    #[must_use]
    pub fn is_tied(&self, name: &Name) -> bool {
        self.groups().tied_set(name, self.view.gossip).len() > 1
    }

    fn tied_stacks(&self, name: &Name) -> Vec<DesiredState<'a>> {
        let names = self.groups().tied_set(name, self.view.gossip);
        names
            .into_iter()
            .filter_map(|name| self.desired_state(name))
            .collect()
    }

    /// Returns the site of the set of `name`, or why it has none; `None` for a stack without a tie.
    fn site_of(&self, name: &Name) -> Option<Result<NodeId, HoldReason>> {
        let stacks = self.tied_stacks(name);
        if stacks.len() < 2 {
            return None;
        }
        let home = self.groups().home_of(name)?;

        let preferred = self.preferred_site(&stacks, home);
        if let Some(candidate) = self.candidate(preferred) {
            if candidate.reachability == MemberReachability::Awaited
                && self.busiest_host(&stacks).is_none()
            {
                return Some(Err(HoldReason::Awaited(preferred)));
            }
            if self.accepts_set(candidate, &stacks) {
                return Some(Ok(self.held_back_at(&stacks, candidate, home).unwrap_or(preferred)));
            }
        }

        let site = self.busiest_host(&stacks).or_else(|| self.standby_for(&stacks, home));
        Some(site.ok_or(HoldReason::Nowhere))
    }

    /// Returns the node that most stacks of a set are pinned to, or else their home.
    fn preferred_site(&self, stacks: &[DesiredState<'_>], home: NodeId) -> NodeId {
        // A move that fails for one stack is undone for all.
        let gossip = self.view.gossip;
        if let Some(stack) = stacks.iter().find(|it| failed_move(gossip, &it.name).is_some()) {
            return stack.intent.pin.unwrap_or(home);
        }

        let mut votes: BTreeMap<NodeId, usize> = BTreeMap::new();
        for pin in stacks.iter().filter_map(|stack| stack.intent.pin) {
            *votes.entry(pin).or_default() += 1;
        }

        // A new stack is pinned to its home by default, whereas any other pin is a person's choice.
        let winner = votes
            .into_iter()
            .max_by_key(|(node, count)| (*node != home, *count, *node));
        winner.map_or(home, |(node, _)| node)
    }

    /// Returns `true` if a node may be the site. A cordon keeps new sets away, but not one that runs
    /// there already.
    fn accepts_set(&self, candidate: &PlacementCandidate<'_>, stacks: &[DesiredState<'_>]) -> bool {
        self.keeps_agents(candidate.node)
            && !self.has_stepped_down(stacks, candidate.node)
            && (!candidate.cordoned || self.count_on(stacks, candidate.node) > 0)
    }

    /// Returns `true` if `node` has stepped down for one of `stacks`, which takes the others along.
    fn has_stepped_down(&self, stacks: &[DesiredState<'_>], node: NodeId) -> bool {
        stacks
            .iter()
            .any(|stack| step_down(self.view.gossip, node, &stack.name).is_some())
    }

    /// Returns `true` if a node is online, and is not giving its agents up.
    pub(super) fn keeps_agents(&self, node: NodeId) -> bool {
        let scheduling = self.view.gossip.shared().get(&SharedKey::Scheduling(node));
        let is_draining =
            matches!(scheduling, Some(SharedValue::Scheduling(it)) if it.drain_until.is_some());
        let is_present = self.candidate(node).is_some_and(|candidate| {
            matches!(
                candidate.reachability,
                MemberReachability::Present | MemberReachability::Resuming
            )
        });

        is_present && !is_draining && !is_leaving(self.view, node)
    }

    /// Returns the standby at which a set has to remain, because one of its stacks cannot go from
    /// there to the `preferred` node. An edit in its original folders is the usual cause.
    fn held_back_at(
        &self,
        stacks: &[DesiredState<'_>],
        preferred: &PlacementCandidate<'_>,
        home: NodeId,
    ) -> Option<NodeId> {
        stacks.iter().find_map(|stack| {
            // The checks of a stack that is on its way describe a passing state.
            let location = match self.host_of(&stack.name) {
                Some((_, status)) if status.phase == AgentPhase::Migrating => return None,
                Some((host, _)) => host,
                None => Lineage::of(&stack.name, self.view).home()?,
            };
            let is_away = location != preferred.node && location != home;
            if !is_away
                || !self.keeps_agents(location)
                || self.reporters.migration_target(&stack.name, self.view).is_some()
            {
                return None;
            }

            let is_stuck = !exclusions_of(self.view, stack, preferred).is_empty();
            is_stuck.then_some(location)
        })
    }

    /// Returns the node that runs most stacks of a set, and keeps them.
    fn busiest_host(&self, stacks: &[DesiredState<'_>]) -> Option<NodeId> {
        self.candidates
            .iter()
            .filter(|it| self.keeps_agents(it.node) && !self.has_stepped_down(stacks, it.node))
            .map(|candidate| (self.count_on(stacks, candidate.node), candidate.node))
            .max()
            .filter(|(count, _)| *count > 0)
            .map(|(_, node)| node)
    }

    fn count_on(&self, stacks: &[DesiredState<'_>], node: NodeId) -> usize {
        let hosts = stacks.iter().filter_map(|stack| self.host_of(&stack.name));
        hosts.filter(|(host, _)| *host == node).count()
    }

    /// Returns the node on which most stacks of a set could start. Among equals, it is the one that
    /// the group's other stacks choose too, and that therefore has the snapshots.
    fn standby_for(&self, stacks: &[DesiredState<'_>], home: NodeId) -> Option<NodeId> {
        let available = self
            .candidates
            .iter()
            .filter(|it| it.present() && !it.cordoned && !self.has_stepped_down(stacks, it.node));
        let best = available.max_by_key(|candidate| {
            let suited = stacks
                .iter()
                .filter(|stack| self.is_equipped(candidate, stack))
                .count();
            let is_portable = candidate.summary.is_none_or(|summary| summary.portable);
            let score = placement::group_score(home, candidate);
            (suited, Reverse(is_portable), score, candidate.node)
        })?;
        Some(best.node)
    }

    /// Returns `true` if a node has all that a stack needs. This leaves out the state of its data,
    /// which changes by the second.
    pub(super) fn is_equipped(
        &self,
        candidate: &PlacementCandidate<'_>,
        stack: &DesiredState<'_>,
    ) -> bool {
        let lacks_something = match (candidate.unmet, self.groups().member(&stack.name)) {
            (Some(unmet), Some(member)) => member
                .requirements
                .iter()
                .any(|requirement| unmet.contains_key(requirement)),
            _ => false,
        };
        !lacks_something && placement::exclusions(stack.spec, &stack.intent, candidate).is_empty()
    }

    pub(super) fn can_run_on(&self, desired: &DesiredState<'_>, node: NodeId) -> bool {
        self.candidate(node)
            .is_some_and(|candidate| exclusions_of(self.view, desired, candidate).is_empty())
    }
}
