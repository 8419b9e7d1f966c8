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

use crate::name_registry::{
    MemberView,
    changes::{ChangedItem, RecentChanges, member_view},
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
    pub(super) fn claim(
        &self,
        group: &Name,
        member_id: &GroupMember,
    ) -> Option<&Arc<NameClaimRecord>> {
        self.groups.get(group)?.get(member_id)
    }

    /// Returns the memberships of `node`: the group, and the agent that joined.
    pub(super) fn of(&self, node: NodeId) -> impl Iterator<Item = &(Name, Option<Name>)> {
        self.by_node.get(&node).into_iter().flatten()
    }

    pub(super) fn members(
        &self,
        group: &Name,
        is_present: impl Fn(NodeId) -> bool,
    ) -> Vec<MemberView> {
        let members = self.groups.get(group).into_iter().flatten();
        let live_members = members.filter(|((node, _), _)| is_present(*node));
        live_members.map(|(member_id, claim)| member_view(member_id, claim)).collect()
    }

    /// Returns every group with a live member, and the number of live members.
    pub(super) fn sizes(&self, is_present: impl Fn(NodeId) -> bool) -> Vec<(Name, u32)> {
        let size = |members: &BTreeMap<GroupMember, Arc<NameClaimRecord>>| {
            let live_count = members.keys().filter(|(node, _)| is_present(*node)).count();
            u32::try_from(live_count).unwrap_or(u32::MAX)
        };
        let sizes = self.groups.iter().map(|(group, members)| (group.clone(), size(members)));
        sizes.filter(|(_, size)| *size > 0).collect()
    }

    /// Replaces the membership of `member_id` in `group`; `None` removes it. Watchers are notified
    /// only if the node of the member is live (`is_live`).
    pub(super) fn put(
        &mut self,
        group: &Name,
        member_id: GroupMember,
        claim: Option<Arc<NameClaimRecord>>,
        is_live: bool,
        changes: &mut RecentChanges,
    ) {
        let members = self.groups.entry(group.clone()).or_default();
        let membership = (group.clone(), member_id.1.clone());
        let old = match &claim {
            Some(claim) => {
                self.by_node.entry(member_id.0).or_default().insert(membership);
                members.insert(member_id.clone(), Arc::clone(claim))
            }
            None => {
                if let Some(memberships) = self.by_node.get_mut(&member_id.0) {
                    memberships.remove(&membership);
                    if memberships.is_empty() {
                        self.by_node.remove(&member_id.0);
                    }
                }
                members.remove(&member_id)
            }
        };
        if members.is_empty() {
            self.groups.remove(group);
        }
        if !is_live || old == claim {
            return;
        }
        if let Some(old) = old {
            changes.push(group, ChangedItem::Left(member_id.clone(), old));
        }
        if let Some(claim) = claim {
            changes.push(group, ChangedItem::Joined(member_id, claim));
        }
    }

    /// Notifies watchers that the members on `node` joined or left their groups, because the node
    /// became live or is no longer live.
    pub(super) fn on_liveness_change(
        &self,
        node: NodeId,
        present: bool,
        changes: &mut RecentChanges,
    ) {
        for (group, agent) in self.of(node) {
            let member_id = (node, agent.clone());
            let Some(claim) = self.claim(group, &member_id).map(Arc::clone) else { continue };
            let change = if present {
                ChangedItem::Joined(member_id, claim)
            } else {
                ChangedItem::Left(member_id, claim)
            };
            changes.push(group, change);
        }
    }
}
