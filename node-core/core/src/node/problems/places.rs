//! Problems of the places that agents use on their computers.

use covey_types::{
    agent::{AgentSpec, UnprotectedPlace},
    alert::Subject,
};

use crate::{
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
};

impl Node {
    /// Returns a notice for each agent, also a stopped one, with places that have no snapshots.
    pub(super) fn unprotected_notices(&self) -> impl Iterator<Item = ProblemView> {
        self.specs().filter_map(|spec| unprotected_notice(spec))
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
