//! Default names for new clusters, and for nodes that have the same host name.
//!
//! Computers that were set up alike often share a host name. The member that was admitted first
//! keeps the name, and each later member appends a number. A name that a user chose stays as it is.

use covey_types::{certificate::Certificate, ids::NodeId, time::Wall};

use crate::{
    node::Node,
    records::{SharedKey, SharedValue},
};

/// Returns the name of the cluster that the node `founder` creates.
pub(super) fn cluster_name(founder: &str) -> String {
    const SUFFIX: &str = "'s cluster";
    let founder: String = founder.chars().take(Node::MAX_NAME_LEN - SUFFIX.len()).collect();
    founder + SUFFIX
}

impl Node {
    /// Renames this node, such as to `raspberrypi-2`, if its name comes from the host name and an
    /// older member has the same name.
    pub(super) fn resolve_name_conflict(&mut self) {
        let Some(host_name) = self.machine.host_name.as_deref() else {
            return;
        };

        let own_admission = self.admission_order(self.me);
        let mut others = Vec::new();
        for (node, _) in self.roster.iter().filter(|(node, _)| *node != self.me) {
            let shared_name = self.gossip.shared().get(&SharedKey::NodeName(node));
            if let Some(SharedValue::NodeName(name)) = shared_name {
                let is_older = self.admission_order(node) < own_admission;
                others.push(OtherMember { name: name.as_str(), is_older });
            }
        }

        if let Some(name) = name_after_conflict(host_name, &self.profile.name, &others) {
            // This cannot fail: `covey-node` shortens the host name to leave room for a number.
            let _ = self.rename(self.now, &name);
        }
    }

    /// Orders members by the time at which their certificates were issued, then by id.
    fn admission_order(&self, node: NodeId) -> (Option<Wall>, NodeId) {
        (self.certificate_of(node).and_then(Certificate::issued), node)
    }
}

struct OtherMember<'a> {
    name: &'a str,
    /// Whether the member was admitted before this node.
    is_older: bool,
}

/// Returns the first free numbered name, if `own` is a default name that an older member has too.
fn name_after_conflict(host_name: &str, own: &str, others: &[OtherMember<'_>]) -> Option<String> {
    let suffix = own.strip_prefix(host_name)?;
    let is_numbered = suffix
        .strip_prefix('-')
        .is_some_and(|text| text.parse::<u32>().is_ok());
    let is_default = suffix.is_empty() || is_numbered;
    let is_taken = others.iter().any(|other| other.is_older && other.name == own);
    if !is_default || !is_taken {
        return None;
    }

    // There is one more candidate than there are other members, so one is always free.
    (2..=others.len() + 2)
        .map(|number| format!("{host_name}-{number}"))
        .find(|candidate| others.iter().all(|other| other.name != candidate.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn older(name: &str) -> OtherMember<'_> {
        OtherMember { name, is_older: true }
    }

    fn newer(name: &str) -> OtherMember<'_> {
        OtherMember { name, is_older: false }
    }

    #[test]
    fn later_member_takes_the_first_free_number() {
        let others = [older("pi"), older("pi-2"), newer("pi-4")];

        assert_eq!(name_after_conflict("pi", "pi", &others).as_deref(), Some("pi-3"));
        assert_eq!(name_after_conflict("pi", "pi-2", &others).as_deref(), Some("pi-3"));
    }

    #[test]
    fn earlier_member_and_chosen_name_stay() {
        assert_eq!(name_after_conflict("pi", "pi", &[newer("pi")]), None);
        assert_eq!(name_after_conflict("pi", "pi-attic", &[older("pi-attic")]), None);
        assert_eq!(name_after_conflict("pi", "attic", &[older("attic")]), None);
    }

    #[test]
    fn cluster_name_fits_the_limit_of_names() {
        assert_eq!(cluster_name("studio"), "studio's cluster");
        assert_eq!(cluster_name(&"a".repeat(40)).len(), Node::MAX_NAME_LEN);
    }
}
