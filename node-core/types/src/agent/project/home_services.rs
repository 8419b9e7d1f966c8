//! Services that wait for their home computer, while the rest of their stack fails over.
//!
//! One compose file often holds several apps, of which one needs a device or a film library. That
//! service is a *home service*, and the others are *portable*. The stack still has one instance and
//! one data folder, so a home service runs nowhere while its stack is on another computer.

use std::{borrow::Cow, collections::BTreeSet};

use super::{Mount, Project, ProjectService, ServiceNetwork};
use crate::{
    agent::{AgentSpec, PlacementStrategy, image::ImageName},
    ids::NodeId,
};

impl AgentSpec {
    /// Returns `true` if a failover starts the stack without its home services.
    ///
    /// Synchronous replication rules that out, because the node opens the ports of all services.
    #[must_use]
    pub fn fails_over_in_part(&self) -> bool {
        self.compose_project().is_some_and(|it| !it.home_services.is_empty())
            && self.placement.strategy != PlacementStrategy::Pinned
            && !self.is_synchronous()
    }

    /// Returns the services that do not run while the agent is on `node`.
    #[must_use]
    pub fn services_missing_on(&self, node: NodeId) -> Vec<&str> {
        self.compose_project()
            .filter(|project| project.home != Some(node))
            .into_iter()
            .flat_map(|project| &project.home_services)
            .map(String::as_str)
            .collect()
    }
}

impl Project {
    /// Iterates over the services that run on any computer, with their names.
    pub fn portable_services(&self) -> impl Iterator<Item = (&String, &ProjectService)> {
        self.services
            .iter()
            .filter(|(name, _)| !self.home_services.contains(*name))
    }

    /// Iterates over the mounts of the portable services.
    pub fn portable_mounts(&self) -> impl Iterator<Item = Mount<'_>> {
        self.portable_services()
            .flat_map(|(_, service)| &service.volumes)
            .map(|text| Mount::parse(text))
    }

    /// Returns the project without its home services. Its data keeps its paths in the data folder.
    #[must_use]
    pub fn portable_part(&self) -> Cow<'_, Self> {
        if self.home_services.is_empty() {
            return Cow::Borrowed(self);
        }

        let mut part = self.clone();
        part.services.retain(|name, _| !self.home_services.contains(name));
        Cow::Owned(part)
    }

    /// Returns the part of the project that runs on `node`.
    #[must_use]
    pub fn part_on(&self, node: NodeId) -> Cow<'_, Self> {
        if self.home == Some(node) {
            Cow::Borrowed(self)
        } else {
            self.portable_part()
        }
    }

    /// Returns `true` if [`Self::portable_part`] has taken services out of this project.
    pub(super) fn is_part(&self) -> bool {
        self.home_services
            .iter()
            .any(|name| !self.services.contains_key(name))
    }

    /// Returns the `bound` services and those that need them, if the others are worth a failover.
    ///
    /// They are not if they serve no client, like the cache of a photo library, or only assist the
    /// app that the stack is named after. A takeover would then only lose the latest changes.
    #[must_use]
    pub fn separate(&self, mut bound: BTreeSet<String>) -> Option<BTreeSet<String>> {
        while let Some(dependent) = self.first_dependent_on(&bound) {
            bound.insert(dependent.clone());
        }

        // Compose files rarely declare all the services that rely on a proxy or a database.
        let waiting = || bound.iter().filter_map(|name| self.services.get(name));
        if waiting().any(|service| service.is_proxy() || service.is_database()) {
            return None;
        }

        if bound.iter().any(|name| self.is_named_after(name)) {
            return None;
        }

        let has_app = self.services.iter().any(|(name, service)| {
            let serves_waiting = waiting().any(|other| other.network.owner() == Some(name));
            !bound.contains(name) && !serves_waiting && self.has_clients(service)
        });
        has_app.then_some(bound)
    }

    /// Returns `true` if the home services exist, and no portable service needs one of them.
    pub(super) fn has_valid_home_services(&self) -> bool {
        let is_whole = self.home_services.is_empty();
        let has_both_parts = self.home.is_some()
            && !self.standalone
            && !self.is_part()
            && self.portable_services().next().is_some();

        is_whole || (has_both_parts && self.first_dependent_on(&self.home_services).is_none())
    }

    /// Returns a service outside of `names` that cannot start without one of them.
    fn first_dependent_on(&self, names: &BTreeSet<String>) -> Option<&String> {
        let (dependent, _) = self.services.iter().find(|(name, service)| {
            let joined = service
                .options
                .values()
                .filter_map(|option| option.as_str()?.strip_prefix("service:"));
            let mut needed = service.prerequisites().map(|(other, _)| other).chain(joined);
            !names.contains(*name) && needed.any(|other| names.contains(other))
        })?;
        Some(dependent)
    }

    /// Returns `true` if the project has the name of a service or of its image, as `immich` has that
    /// of `immich-server`.
    fn is_named_after(&self, service: &str) -> bool {
        let image = self.services.get(service).map(|it| ImageName::parse(&it.image).path);
        let program = image.and_then(|path| path.rsplit('/').next());

        [Some(service), program]
            .into_iter()
            .flatten()
            .any(|name| self.compose_name.as_deref() == Some(name.trim_suffix("-server")))
    }

    /// Returns `true` if devices can reach a service, at a port or through a reverse proxy.
    fn has_clients(&self, service: &ProjectService) -> bool {
        let has_route = service.labels.iter().any(|(key, value)| {
            key.starts_with("caddy") || (key.starts_with("traefik.") && value != "false")
        });
        let is_in_foreign_network = service
            .networks
            .keys()
            .any(|key| self.networks.get(key).is_some_and(|network| network.external));
        let has_port = !service.bindings.is_empty() || service.network == ServiceNetwork::Host;

        (has_port || has_route || is_in_foreign_network) && !service.is_database()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::ids::Name;

    const HOME: NodeId = NodeId([1; 32]);

    #[test]
    fn services_are_separated_only_if_an_app_remains() {
        let app = json!({ "image": "app", "network": "host" });
        let behind_vpn = json!({ "image": "torrent", "network": { "service": "other" } });
        let needs_bound =
            json!({ "image": "app", "network": "host", "depends_on": { "bound": "started" } });

        for (bound, other, is_separated) in [
            (&app, &app, true),
            (&app, &json!({ "image": "worker" }), false),
            (&app, &json!({ "image": "postgres", "network": "host" }), false),
            (&app, &needs_bound, false),
            (&behind_vpn, &app, false),
            (&json!({ "image": "traefik" }), &app, false),
            (&json!({ "image": "example.org/apps/house-server:2" }), &app, false),
            (&json!({ "image": "house-agent" }), &app, true),
        ] {
            let project = project(&json!({ "services": { "bound": bound, "other": other } }));

            let result = project.separate(["bound".to_owned()].into());

            assert_eq!(result.is_some(), is_separated, "{bound} {other}");
        }
    }

    #[test]
    fn portable_part_finds_its_data_inside_a_mount_of_a_home_service() {
        let project = media();

        let part = project.part_on(NodeId([2; 32]));

        assert_eq!(Vec::from_iter(part.services.keys()), ["wiki"]);
        assert_eq!(part.data_path("/srv/apps/wiki"), project.data_path("/srv/apps/wiki"));
        assert_eq!(project.part_on(HOME).services.len(), 2);
    }

    #[test]
    fn only_the_mounts_of_portable_services_pin_a_stack() {
        let spec = |project: Project| project.into_spec(Name::new("media").unwrap(), Vec::new());
        let mut with_library = media();
        let wiki = with_library.services.get_mut("wiki").unwrap();
        wiki.volumes.push("/films:/films:ro".to_owned());

        assert!(!spec(media()).is_pinned());
        assert!(spec(with_library).is_pinned());
    }

    fn media() -> Project {
        project(&json!({
            "services": {
                "films": { "image": "films", "volumes": ["/srv/apps:/config", "/films:/films"] },
                "wiki": { "image": "wiki", "volumes": ["/srv/apps/wiki:/data"] },
            },
            "mounts": {
                "/srv/apps": {},
                "/srv/apps/wiki": {},
                "/films": { "class": "stays_here" },
            },
            "home_services": ["films"],
        }))
    }

    fn project(value: &Value) -> Project {
        let compose_name = Some("house".to_owned());
        Project { home: Some(HOME), compose_name, ..serde_json::from_value(value.clone()).unwrap() }
    }
}
