//! Groups: names with several owners at once.
//!
//! A node publishes its memberships by gossip, in the same record type as its claims on names. But
//! whereas only one claim on a name can win, a group can have any number of members. A membership
//! counts while its node is live. If an agent joined, the membership also ends with that agent;
//! `paused` has the exception for topics.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    ids::{Name, NodeId},
    name_claim::NameClaimRecord,
};

use crate::name_registry::{
    MemberView,
    changes::{ChangedItem, RecentChanges, member_view},
};

/// Group member: a node, or one of its agents.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct GroupMember {
    pub(super) node: NodeId,
    /// `None` if the node itself is the member.
    pub(super) agent: Option<Name>,
}

/// Every group with its members, live or not.
#[derive(Debug, Default)]
pub struct Groups {
    groups: BTreeMap<Name, BTreeMap<GroupMember, Arc<NameClaimRecord>>>,
    /// Memberships of each node: the group, and the agent that joined.
    by_node: BTreeMap<NodeId, BTreeSet<(Name, Option<Name>)>>,
}

impl Groups {
    /// Returns the record with which a member joined `group`.
    pub(super) fn claim(
        &self,
        group: &Name,
        member: &GroupMember,
    ) -> Option<&Arc<NameClaimRecord>> {
        self.groups.get(group)?.get(member)
    }

    /// Returns the memberships of `node`: the group, and the agent that joined.
    pub(super) fn of(&self, node: NodeId) -> impl Iterator<Item = &(Name, Option<Name>)> {
        self.by_node.get(&node).into_iter().flatten()
    }

    /// Returns the members of `group` that are on live nodes.
    pub(super) fn members(
        &self,
        group: &Name,
        is_live: impl Fn(NodeId) -> bool,
    ) -> Vec<MemberView> {
        let Some(members) = self.groups.get(group) else {
            return Vec::new();
        };

        members
            .iter()
            .filter(|(member, _)| is_live(member.node))
            .map(|(member, claim)| member_view(member, claim))
            .collect()
    }

    /// Returns every group with a live member, and the number of live members.
    pub(super) fn sizes(&self, is_live: impl Fn(NodeId) -> bool) -> Vec<(Name, u32)> {
        let mut sizes = Vec::new();
        for (group, members) in &self.groups {
            let live_count = members.keys().filter(|member| is_live(member.node)).count();
            if live_count > 0 {
                sizes.push((group.clone(), u32::try_from(live_count).unwrap_or(u32::MAX)));
            }
        }
        sizes
    }

    /// Replaces the membership of `member` in `group`; `None` removes it. Watchers are notified
    /// only if the node of the member is live (`is_live`).
    pub(super) fn put(
        &mut self,
        group: &Name,
        member: GroupMember,
        claim: Option<Arc<NameClaimRecord>>,
        is_live: bool,
        changes: &mut RecentChanges,
    ) {
        let old = match &claim {
            Some(claim) => self.insert(group, &member, Arc::clone(claim)),
            None => self.remove(group, &member),
        };
        if !is_live || old == claim {
            return;
        }

        // Watchers see a changed membership as a member that leaves and joins again.
        if let Some(old) = old {
            changes.push(group, ChangedItem::Left(member.clone(), old));
        }
        if let Some(claim) = claim {
            changes.push(group, ChangedItem::Joined(member, claim));
        }
    }

    /// Adds a membership to both maps, and returns the record that it replaces.
    fn insert(
        &mut self,
        group: &Name,
        member: &GroupMember,
        claim: Arc<NameClaimRecord>,
    ) -> Option<Arc<NameClaimRecord>> {
        self.by_node
            .entry(member.node)
            .or_default()
            .insert((group.clone(), member.agent.clone()));
        self.groups
            .entry(group.clone())
            .or_default()
            .insert(member.clone(), claim)
    }

    /// Removes a membership from both maps, and returns its record.
    fn remove(&mut self, group: &Name, member: &GroupMember) -> Option<Arc<NameClaimRecord>> {
        if let Some(memberships) = self.by_node.get_mut(&member.node) {
            memberships.remove(&(group.clone(), member.agent.clone()));
            if memberships.is_empty() {
                self.by_node.remove(&member.node);
            }
        }

        let members = self.groups.get_mut(group)?;
        let claim = members.remove(member);
        if members.is_empty() {
            self.groups.remove(group);
        }
        claim
    }

    /// Notifies watchers that the members on `node` joined or left their groups, because the node
    /// became live or is no longer live.
    pub(super) fn on_liveness_change(
        &self,
        node: NodeId,
        is_live: bool,
        changes: &mut RecentChanges,
    ) {
        for (group, agent) in self.of(node) {
            let member = GroupMember { node, agent: agent.clone() };
            let Some(claim) = self.claim(group, &member).map(Arc::clone) else {
                continue;
            };

            let change = if is_live {
                ChangedItem::Joined(member, claim)
            } else {
                ChangedItem::Left(member, claim)
            };
            changes.push(group, change);
        }
    }
}
