//! Choice of the members with which this node shares the Raft log.
//!
//! A member whose log versions do not match is *refused*: no Raft message passes in either
//! direction. Its connection stays open for heartbeats and gossip, which every version can read.
//! If it were closed, each side would take the other for lost, and start its agents a second time.

use covey_types::{alert::Subject, ids::NodeId, time::Now};

use crate::{
    message::LogVersion,
    node::{Node, NodeView},
    outbox::StoreRecord,
    problems::{ProblemKind, ProblemView, Remedy},
};

impl Node {
    /// Returns `true` once `member` has stated log versions that match those of this node.
    #[must_use]
    pub fn shares_log_with(&self, member: NodeId) -> bool {
        self.log_version_of(member)
            .is_some_and(|log| log.matches(self.log_version()))
    }

    /// Returns `true` if `member` is online, and its log versions do not match.
    #[must_use]
    pub fn refuses_version_of(&self, member: NodeId) -> bool {
        self.membership.is_present(member)
            && self
                .log_version_of(member)
                .is_some_and(|log| !log.matches(self.log_version()))
    }

    /// Returns the log versions that this node states.
    pub(super) fn log_version(&self) -> LogVersion {
        let own = self.machine.log;
        LogVersion { writes: own.writes.max(self.profile.log_received), ..own }
    }

    /// Makes this node state the version that `member` writes, if it is newer and accepted. A
    /// leader passes on the entries of all members, also after their author has left.
    pub(super) fn adopt_log_version(&mut self, now: Now, member: NodeId) {
        let own = self.log_version();
        let Some(log) = self.log_version_of(member) else { return };
        if log.writes <= own.writes || !log.matches(own) {
            return;
        }

        self.profile.log_received = log.writes;
        self.out.record(StoreRecord::Profile(self.profile.clone()));
        self.membership.log = self.log_version();
        self.update_pairing(now);
    }

    /// Returns a problem for each computer that is too old for another. Both sides of a refusal
    /// name the same computer.
    pub(super) fn version_problems(&self, nodes: &[NodeView]) -> Vec<ProblemView> {
        let own = self.log_version();
        let (newer, older): (Vec<&NodeView>, Vec<&NodeView>) = nodes
            .iter()
            .filter(|node| self.refuses_version_of(node.id))
            .partition(|node| self.log_version_of(node.id).is_some_and(|log| own.is_behind(log)));

        let mut problems = Vec::new();
        if let Some(node) = newer.first() {
            problems.push(too_old(self.me, &self.profile.name, &node.name));
        }
        for node in older {
            problems.push(too_old(node.id, &node.name, &self.profile.name));
        }
        problems
    }

    fn log_version_of(&self, member: NodeId) -> Option<LogVersion> {
        self.membership.peer(member)?.log
    }
}

fn too_old(node: NodeId, name: &str, other_name: &str) -> ProblemView {
    let text = format!("Covey on {name} is too old for this cluster");
    ProblemView::new(ProblemKind::VersionRefused, Subject::Node(node), text)
        .detail(format!(
            "Update Covey on {name}. Its version could misread the changes that {other_name} \
             stores, so the two share no jobs, schedules, locks or settings until then. Neither \
             takes over the other's agents."
        ))
        .remedy(Remedy::view_node(node, name))
}
