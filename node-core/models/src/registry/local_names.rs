//! Names of the models that the cluster's own servers had when they last ran.
//!
//! Suppose that a computer in the cluster and a hosted API both offer `llama3`. If we forgot the
//! local model while its computer is off, private prompts would go to the hosted API instead. We
//! therefore remember the names of local models, in a file so that they survive a restart.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

use covey_os::{task::spawn_blocking, volume};
use covey_types::Name;
use serde::{Deserialize, Serialize};

use super::{ModelTable, Models, candidates::is_same_model};

/// Ids of the models by server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LocalNames(BTreeMap<Name, Vec<String>>);

impl LocalNames {
    /// Reads the file. If that fails, we start empty and learn the names again from the servers.
    pub(super) fn read(path: &Path) -> Self {
        match fs::read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
            Ok(names) => names,
            Err(error) => {
                if error.kind() != io::ErrorKind::NotFound {
                    tracing::warn!(%error, "cannot read the names of local models");
                }
                Self::default()
            }
        }
    }

    /// Replaces the file.
    async fn write(&self, path: PathBuf) -> io::Result<()> {
        let bytes = serde_json::to_vec(self)?;
        spawn_blocking(move || volume::replace_private(&path, &bytes)).await?
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = &str> {
        self.0.values().flatten().map(String::as_str)
    }
}

impl Models {
    /// Returns the reason why the names of local models are not stored.
    pub(crate) fn save_error(&self) -> Option<String> {
        self.table.lock().routing.save_error.clone()
    }

    /// Writes `names` to the file at `path`, and keeps the error until the next attempt.
    pub(super) async fn save_names(&self, names: &LocalNames, path: PathBuf) {
        let error = names.write(path).await.err().map(|error| error.to_string());
        self.table.lock().routing.save_error = error;
    }

    /// Notes the models of the running servers, and forgets the agents that are no longer servers.
    /// Returns the names to store.
    pub(super) fn note_servers(&self, is_server: impl Fn(&Name) -> bool) -> LocalNames {
        let mut table = self.table.lock();

        let mut names = table.routing.local_names.clone();
        for (agent, models, is_silent) in table.servers() {
            if is_silent {
                continue;
            }

            let own_models = models.iter().filter(|model| !model.facts.is_hosted);
            names
                .0
                .insert(agent.clone(), own_models.map(|model| model.id.clone()).collect());
        }
        names.0.retain(|agent, ids| is_server(agent) && !ids.is_empty());
        table.routing.local_names = names.clone();

        table.local.retain(|agent, _| is_server(agent));
        table.routing.speeds.retain(|agent, _| is_server(agent));
        for (report, _) in table.reports.values_mut() {
            report.servers.retain(|server| is_server(&server.agent));
        }

        names
    }
}

impl ModelTable {
    /// Returns the names of local models that a hosted API shared by this node offers too.
    ///
    /// They are sent in the same report that announces the API. A member that has never seen the
    /// local server thus learns at once not to send prompts for these models to the API.
    pub(super) fn contested_names(&self) -> BTreeSet<String> {
        self.local
            .values()
            .flat_map(|(models, _)| models)
            .filter(|model| model.facts.is_hosted)
            .filter(|model| self.routing.local_names.ids().any(|id| is_same_model(id, &model.id)))
            .map(|model| model.id.clone())
            .collect()
    }
}
