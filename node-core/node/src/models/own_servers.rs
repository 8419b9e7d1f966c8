//! Models on the cluster's own servers, which are the ones that can be reserved.

use covey_types::Name;

use super::{Models, candidates::Candidate};

/// Model of a server that runs in the cluster, as opposed to a hosted API.
#[derive(Debug)]
pub(crate) struct OwnModel {
    pub(crate) agent: Name,
    /// Name of the model on that server.
    pub(crate) id: String,
}

impl Models {
    /// Returns the models of all own servers.
    pub(crate) fn own_models(&self) -> Vec<OwnModel> {
        let table = self.table.lock();
        table.served_models().filter_map(OwnModel::from_candidate).collect()
    }

    /// Returns the models of own servers that may answer a request for the model or alias `name`.
    pub(crate) fn own_candidates(&self, name: &str) -> Vec<OwnModel> {
        let table = self.table.lock();
        table
            .candidates(name)
            .into_iter()
            .filter_map(OwnModel::from_candidate)
            .collect()
    }
}

impl OwnModel {
    fn from_candidate(candidate: Candidate<'_>) -> Option<Self> {
        if candidate.model.facts.is_hosted || candidate.is_expired() {
            return None;
        }

        Some(Self { agent: candidate.agent.clone(), id: candidate.model.id.clone() })
    }
}
