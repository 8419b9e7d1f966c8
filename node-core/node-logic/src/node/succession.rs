//! Succession: a member becomes an admin of a cluster whose admins are lost.
//!
//! A certificate is a chain of signed *links*. The *successor* claims the admin role by adding a
//! link to its own certificate, and is a *claimant* until that claim is accepted.
//!
//! No node can prove that an admin is lost, so a succession counts only on the nodes whose users
//! confirm it. The cluster keeps its id, and with it all its state. The former admins stay admins
//! until a person removes them, and end the succession if they change the role of the successor.

use std::sync::Arc;

use covey_types::{
    alert::Subject,
    certificate::{Certificate, Role},
    event::EventKind,
    ids::NodeId,
    time::Now,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    membership::{limit_serial, successors_of},
    node::{Node, NodeView},
    outbox::{StoreRecord, SuccessionError},
    problems::{ProblemKind, ProblemView, Remedy},
    records::{SharedKey, SharedValue},
};

/// State of the succession of admins, as one node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SuccessionView {
    /// `true` if no admin is reachable, so that this node can accept a successor.
    pub is_possible: bool,
    /// Members that made themselves admins, and that this node's user has not confirmed.
    pub claimants: Vec<NodeId>,
    /// Members, other than admins, whose users have not confirmed the succession of this node.
    pub unconfirmed: Vec<NodeId>,
}

impl Node {
    /// Returns the state of the succession of admins.
    #[must_use]
    pub fn succession(&self) -> SuccessionView {
        SuccessionView {
            is_possible: self.available_admin().is_none(),
            claimants: self.claimants().collect(),
            unconfirmed: self.unconfirmed_members(),
        }
    }

    /// Returns the members, other than admins, that have not accepted this node as a successor.
    fn unconfirmed_members(&self) -> Vec<NodeId> {
        let Some(own_link) = self.profile.certificate.succession() else {
            return Vec::new();
        };

        let mut unconfirmed = Vec::new();
        for (node, role) in self.roster.iter() {
            if role == Role::Admin {
                continue;
            }

            // A member whose own certificate builds on the succession has accepted it too.
            let has_accepted = successors_of(self.gossip.shared(), node)
                .iter()
                .chain(self.certificate_of(node))
                .any(|certificate| certificate.links.contains(own_link));
            if !has_accepted {
                unconfirmed.push(node);
            }
        }

        unconfirmed
    }

    /// Accepts `node`, which may be this node, as the successor of the admins.
    pub(super) fn accept_successor(
        &mut self,
        now: Now,
        node: NodeId,
    ) -> Result<(), SuccessionError> {
        if let Some(admin) = self.available_admin() {
            return Err(SuccessionError::AdminPresent { admin });
        }

        let certificate = if node == self.me {
            self.claim_admin_role(now)?
        } else {
            match self.claim_of(node) {
                Some(claim) if claim.verify(self.cluster(), now.wall).is_ok() => claim.clone(),
                _ => return Err(SuccessionError::NotClaimed { node }),
            }
        };

        let mut successors = successors_of(self.gossip.shared(), self.me).to_vec();
        successors.push(certificate);
        let value = SharedValue::Successors(Arc::new(successors));
        self.gossip
            .share(now, SharedKey::Successors(self.me), value, &mut self.out);

        self.out
            .event_by(self.me, EventKind::RoleChanged { node, role: Role::Admin });
        self.on_roster(now);
        if node == self.me {
            self.limit_departed_successors(now);
        }
        Ok(())
    }

    /// Gives this node a certificate that ends with a succession, and returns it.
    fn claim_admin_role(&mut self, now: Now) -> Result<Certificate, SuccessionError> {
        if let Some(claimant) = self.claimants().find(|node| self.membership.is_present(*node)) {
            return Err(SuccessionError::AlreadyClaimed { claimant });
        }

        // The chain needs room for the succession, and for the link of a new member.
        let has_room = self.profile.certificate.links.len() + 2 <= Certificate::MAX_LINKS;
        let has_role = self.roster.revoked().role(&self.profile.certificate).is_some();
        if !has_room || !has_role {
            return Err(SuccessionError::NotEligible);
        }

        let serial = limit_serial(self.gossip.shared(), self.me);
        let certificate = self.profile.certificate.with_succession(&self.key, serial);
        self.profile.certificate = certificate.clone();
        self.out.record(StoreRecord::Profile(self.profile.clone()));

        let value = SharedValue::Member(Arc::new(certificate.clone()));
        self.gossip
            .share(now, SharedKey::Member(self.me), value, &mut self.out);
        Ok(certificate)
    }

    /// Writes a revocation for each earlier successor that has left the cluster.
    ///
    /// Nodes that join later have never confirmed that succession, so they would reject the members
    /// that the successor admitted. A revocation by an admin counts as proof that it was accepted.
    fn limit_departed_successors(&mut self, now: Now) {
        let revoked = self.roster.revoked();
        let departed: Vec<NodeId> = revoked
            .successions()
            .map(|link| link.node)
            .filter(|node| revoked.has_left(*node) && !revoked.is_revoked(*node))
            .collect();

        for node in departed {
            self.write_revocation(now, node, Some(Role::Observer));
        }
    }

    /// Returns an admin that cannot be considered lost: it is this node, it is online, or this node
    /// has started so recently that the admin may still connect.
    fn available_admin(&self) -> Option<NodeId> {
        self.roster
            .iter()
            .filter(|(_, role)| *role == Role::Admin)
            .map(|(node, _)| node)
            .find(|node| {
                self.membership.is_present(*node) || self.membership.is_awaited(self.now, *node)
            })
    }

    fn claimants(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.roster
            .iter()
            .map(|(node, _)| node)
            .filter(|node| self.claim_of(*node).is_some())
    }

    /// Returns the unconfirmed succession of a member. It lapses when an admin changes the role of
    /// the member. Its signatures are not verified yet.
    fn claim_of(&self, node: NodeId) -> Option<&Certificate> {
        let shared = self.gossip.shared();
        let certificate = successors_of(shared, node).last()?;
        let link = certificate.succession()?;

        let is_own_claim = link.node == node;
        let is_below_admin = self.roster.role(node).is_some_and(|role| role < Role::Admin);
        // A claim refers to the member's latest revocation, and a change of role writes a new one.
        let has_lapsed = link.serial != limit_serial(shared, node);
        let is_accepted = self.roster.revoked().successions().any(|accepted| accepted == link);
        if !is_own_claim || !is_below_admin || has_lapsed || is_accepted {
            return None;
        }

        Some(certificate)
    }

    /// Returns a problem for each succession that this node's user has not confirmed.
    pub(super) fn succession_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let mut problems = Vec::new();
        for node in nodes.iter().filter(|node| self.claim_of(node.id).is_some()) {
            let text = format!("{} has made itself an admin", node.name);
            let detail = if self.available_admin().is_some() {
                "That does not count here, because the cluster has an admin. On the admin, change \
                 the role of that computer, or remove it."
            } else {
                "That counts here only if you confirm it. Do so only if all admins are lost."
            };

            let problem = ProblemView::new(ProblemKind::AdminClaimed, Subject::Node(node.id), text);
            problems.push(problem.detail(detail).remedy(Remedy::view_succession()));
        }

        problems
    }
}
