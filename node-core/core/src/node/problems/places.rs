//! Problems of the places that agents use on their computers.

use covey_types::{
    agent::{AgentSpec, UnprotectedPlace},
    alert::Subject,
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    node::{Node, NodeView},
    problems::{DataAtStake, ProblemKind, ProblemView, Remedy},
    supervision::desired_state,
};

impl Node {
    /// Returns a notice for each agent, also a stopped one, with places that have no snapshots.
    pub(super) fn unprotected_notices(&self) -> impl Iterator<Item = ProblemView> {
        self.specs().filter_map(|spec| unprotected_notice(spec))
    }

    /// Returns the files that pin agents to their nodes, for each affected agent and node.
    pub(super) fn local_files(
        &self,
        nodes: &[NodeView],
        is_affected: impl Fn(&Name, NodeId) -> bool,
    ) -> Vec<DataAtStake> {
        let at_stake = |agent: Name| {
            let desired = desired_state(&self.gossip, &agent)?;
            let home = desired.intent.pin.filter(|home| is_affected(&agent, *home))?;
            let places = UnprotectedPlace::list(&desired.spec.pinning_places())?;
            let text = format!(
                "The files of {agent} in {places} are only on {}, and Covey doesn't copy them",
                name_of(home, nodes)
            );
            Some(DataAtStake { agent, text, is_lasting: true })
        };
        self.specs().flat_map(|spec| spec.instances()).filter_map(at_stake).collect()
    }
}

fn unprotected_notice(spec: &AgentSpec) -> Option<ProblemView> {
    let places = UnprotectedPlace::list(&spec.unprotected_places())?;
    let instance = spec.instances().next()?;

    let text = format!("{} has no snapshots of {places}", spec.name);
    let notice = ProblemView::new(ProblemKind::NoSnapshots, Subject::Agent(instance.clone()), text)
        .detail("Covey doesn't copy, export or roll back these files. Back them up yourself.");
    Some(notice.remedy(Remedy::view_agent(&instance)))
}
