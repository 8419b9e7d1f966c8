//! Default names: of a new cluster, and of a node whose host name another member has too.

use covey_types::{certificate::Certificate, ids::NodeId};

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
        let Some(host_name) = self.machine.host_name.as_deref() else { return };
        let name_of = |node: NodeId| match self.gossip.shared().get(&SharedKey::NodeName(node)) {
            Some(SharedValue::NodeName(name)) => Some(name.as_str()),
            Some(_) | None => None,
        };
        let admission =
            |node: NodeId| (self.certificate_of(node).and_then(Certificate::issued), node);
        let own_admission = admission(self.me);
        let other_members = self.roster.iter().filter(|(node, _)| *node != self.me);
        let others: Vec<(&str, bool)> = other_members
            .filter_map(|(node, _)| Some((name_of(node)?, admission(node) < own_admission)))
            .collect();
        if let Some(name) = replacement(host_name, &self.profile.name, &others) {
            // The shell shortens the host name, so that the numbered name is valid.
            drop(self.rename(self.now, &name));
        }
    }
}

/// Returns the first free numbered name if the name `own` has to be replaced. `others` has the names
/// of the other members, each with `true` for a member that was admitted earlier.
fn replacement(host_name: &str, own: &str, others: &[(&str, bool)]) -> Option<String> {
    let suffix = own.strip_prefix(host_name)?;
    let is_number = |text: &str| text.parse::<u32>().is_ok();
    let is_default = suffix.is_empty() || suffix.strip_prefix('-').is_some_and(is_number);
    if !is_default || !others.contains(&(own, true)) {
        return None;
    }
    let mut candidates = (2..=others.len() + 2).map(|number| format!("{host_name}-{number}"));
    candidates.find(|candidate| others.iter().all(|(name, _)| *name != candidate.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_member_takes_the_first_free_number() {
        let others = [("pi", true), ("pi-2", true), ("pi-4", false)];

        assert_eq!(replacement("pi", "pi", &others).as_deref(), Some("pi-3"));
        assert_eq!(replacement("pi", "pi-2", &others).as_deref(), Some("pi-3"));
    }

    #[test]
    fn earlier_member_and_chosen_name_stay() {
        assert_eq!(replacement("pi", "pi", &[("pi", false)]), None);
        assert_eq!(replacement("pi", "pi-attic", &[("pi-attic", true)]), None);
        assert_eq!(replacement("pi", "attic", &[("attic", true)]), None);
    }

    #[test]
    fn cluster_name_fits_the_limit_of_names() {
        assert_eq!(cluster_name("studio"), "studio's cluster");
        assert_eq!(cluster_name(&"a".repeat(40)).len(), Node::MAX_NAME_LEN);
    }
}
