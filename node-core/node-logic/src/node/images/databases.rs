//! Databases that a stack uses in other stacks, and their part in its updates.
//!
//! A new version may migrate such a database. A rollback leaves it alone, because other apps keep
//! their rows there too. So the database's stack gets a snapshot before the update, a failure names
//! that snapshot, and automatic updates need a person's consent.

use covey_types::{
    agent::{AgentSpec, ClientUpdate, UnprotectedLocation},
    ids::Name,
};

use crate::{node::Node, supervision::Update};

impl Node {
    /// Returns the other stacks with data whose services the settings of `spec` name. Any of them
    /// may be its database. Secrets count only if this node can read them.
    #[must_use]
    pub fn databases_of(&self, spec: &AgentSpec) -> Vec<&AgentSpec> {
        let Some(project) = spec.compose_project() else {
            return Vec::new();
        };

        // Decrypting takes time, so it is left until a stack shares a network with this one.
        let mut hosts = None;
        let reveal = |name: &_| self.secret_values(name).map(|values| values.present);

        let mut databases = Vec::new();
        for other in self.specs().filter(|other| other.name != spec.name) {
            let Some(other_project) = other.compose_project() else {
                continue;
            };

            // Networks of the same name on two computers have nothing to do with each other.
            let is_elsewhere = project.home.zip(other_project.home).is_some_and(|(a, b)| a != b);
            let has_data = other.data.is_some() || !other.unprotected_places().is_empty();
            let is_connected = project.shared_with(other_project).is_some()
                || other_project.shared_with(project).is_some();
            if is_elsewhere || !has_data || !is_connected {
                continue;
            }

            let hosts = hosts.get_or_insert_with(|| project.named_hosts(reveal));
            if hosts.names_service_of(other_project) {
                databases.push(&**other);
            }
        }

        databases
    }

    /// Returns the stacks that need a snapshot before `client` starts, each with the label for it.
    /// There are none unless `client` is about to try a new version.
    #[must_use]
    pub fn databases_to_snapshot(&self, client: &Name) -> Vec<(Name, ClientUpdate)> {
        let update = Update::of(&self.gossip, client).filter(|update| update.is_on_trial(client));
        let Some(update) = update else { return Vec::new() };

        let label = ClientUpdate { client: client.clone(), update: update.id };
        self.databases_of(update.spec)
            .into_iter()
            .filter(|database| database.data.is_some())
            .map(|database| (database.name.clone(), label.clone()))
            .collect()
    }

    /// Returns the places that rule out an automatic update of `spec` until a person accepts them.
    #[must_use]
    pub fn update_obstacles(&self, spec: &AgentSpec) -> Vec<UnprotectedLocation> {
        spec.update_obstacles(self.places_without_rollback(spec))
    }

    /// Returns the places that a new version may change, and that no rollback restores.
    pub(in crate::node) fn places_without_rollback(
        &self,
        spec: &AgentSpec,
    ) -> Vec<UnprotectedLocation> {
        let mut places = spec.unprotected_places();
        for database in self.databases_of(spec) {
            places.push(UnprotectedLocation::Stack(database.name.to_string()));
        }
        places
    }
}
