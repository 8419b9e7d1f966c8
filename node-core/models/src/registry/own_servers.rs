//! Models on the cluster's own servers, which are the ones that can be reserved.

use covey_node::gateway::OwnModel;

use super::{Models, candidates::Candidate};

impl Models {
    /// Returns the models of all own servers.
    pub(crate) fn own_models(&self) -> Vec<OwnModel> {
        let table = self.table.lock();
        table.served_models().filter_map(own_model).collect()
    }

    /// Returns the models of own servers that may answer a request for the model or alias `name`.
    pub(crate) fn own_candidates(&self, name: &str) -> Vec<OwnModel> {
        let table = self.table.lock();
        table.candidates(name).into_iter().filter_map(own_model).collect()
    }
}

fn own_model(candidate: Candidate<'_>) -> Option<OwnModel> {
    if candidate.model.facts.is_hosted || candidate.is_expired() {
        return None;
    }

    Some(OwnModel { agent: candidate.agent.clone(), id: candidate.model.id.clone() })
}
