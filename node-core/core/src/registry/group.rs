//! Groups: names with several owners at once.
//!
//! A membership is an entry in the shard of its node, like a claim, but memberships do not exclude
//! each other. A membership counts while its node is live, and ends with the agent it was made for.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    ids::{Name, NodeId},
    name_claim::NameClaimRecord,
};

use crate::registry::{
    MemberView,
    changes::{ChangedItem, RecentChanges, member},
};

/// Group member: a node, or one of its agents.
pub(super) type GroupMember = (NodeId, Option<Name>);

/// Every group with its members, live or not.
#[derive(Debug, Default)]
pub struct Groups {
    groups: BTreeMap<Name, BTreeMap<GroupMember, Arc<NameClaimRecord>>>,
    /// Memberships by node.
    by_node: BTreeMap<NodeId, BTreeSet<(Name, Option<Name>)>>,
}

impl Groups {
    pub(super) fn claim(&self, group: &Name, who: &GroupMember) -> Option<&Arc<NameClaimRecord>> {
        self.groups.get(group)?.get(who)
    }

    /// Returns the memberships of `node`: the group, and the agent that joined.
    pub(super) fn of(&self, node: NodeId) -> impl Iterator<Item = &(Name, Option<Name>)> {
        self.by_node.get(&node).into_iter().flatten()
    }

    pub(super) fn members(
        &self,
        group: &Name,
        present: impl Fn(NodeId) -> bool,
    ) -> Vec<MemberView> {
        let members = self.groups.get(group).into_iter().flatten();
        let counted = members.filter(|((node, _), _)| present(*node));
        counted.map(|(who, claim)| member(who, claim)).collect()
    }

    /// Returns every group with a live member, and the number of live members.
    pub(super) fn sizes(&self, present: impl Fn(NodeId) -> bool) -> Vec<(Name, u32)> {
        let size = |members: &BTreeMap<GroupMember, Arc<NameClaimRecord>>| {
            let counted = members.keys().filter(|(node, _)| present(*node)).count();
            u32::try_from(counted).unwrap_or(u32::MAX)
        };
        let sizes = self.groups.iter().map(|(group, members)| (group.clone(), size(members)));
        sizes.filter(|(_, size)| *size > 0).collect()
    }

    /// Replaces the membership of `who`; watchers are notified if `counts` is `true`.
    pub(super) fn put(
        &mut self,
        group: &Name,
        who: GroupMember,
        claim: Option<Arc<NameClaimRecord>>,
        counts: bool,
        changes: &mut RecentChanges,
    ) {
        let members = self.groups.entry(group.clone()).or_default();
        let place = (group.clone(), who.1.clone());
        let old = match &claim {
            Some(claim) => {
                self.by_node.entry(who.0).or_default().insert(place);
                members.insert(who.clone(), Arc::clone(claim))
            }
            None => {
                if let Some(places) = self.by_node.get_mut(&who.0) {
                    places.remove(&place);
                    if places.is_empty() {
                        self.by_node.remove(&who.0);
                    }
                }
                members.remove(&who)
            }
        };
        if members.is_empty() {
            self.groups.remove(group);
        }
        if !counts || old == claim {
            return;
        }
        if let Some(old) = old {
            changes.push(group, ChangedItem::Left(who.clone(), old));
        }
        if let Some(claim) = claim {
            changes.push(group, ChangedItem::Joined(who, claim));
        }
    }

    /// Notifies watchers that the memberships of `node` count from now on, or no longer.
    pub(super) fn on_liveness_change(
        &self,
        node: NodeId,
        present: bool,
        changes: &mut RecentChanges,
    ) {
        for (group, agent) in self.of(node) {
            let who = (node, agent.clone());
            let Some(claim) = self.claim(group, &who).map(Arc::clone) else { continue };
            let what = if present {
                ChangedItem::Joined(who, claim)
            } else {
                ChangedItem::Left(who, claim)
            };
            changes.push(group, what);
        }
    }
}
