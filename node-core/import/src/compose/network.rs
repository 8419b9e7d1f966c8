//! Networks and host names of services.

use std::collections::BTreeSet;

use covey_types::agent::{ProjectService, ServiceNetwork};

use super::{merge::normalize, service::ServiceReader, values::texts};
use crate::yaml::Yaml;

impl ServiceReader<'_> {
    /// Reads `network_mode`.
    pub(super) fn network_mode(&mut self, name: &str, mode: &str) -> ServiceNetwork {
        if let Some(owner) = mode.strip_prefix("service:") {
            return ServiceNetwork::Service(owner.to_owned());
        }
        match mode {
            "host" => {
                let note = "network_mode: its ports are open at the address of the computer that runs \
                            it, which changes with a move";
                self.note_changed(name, note);
                ServiceNetwork::Host
            }
            "none" => ServiceNetwork::None,
            "" | "default" => ServiceNetwork::Project,
            _ => {
                self.note_unsupported(name, "network_mode", "it is in the network of the project");
                ServiceNetwork::Project
            }
        }
    }

    /// Reads `networks`, `container_name` and `links`, which give the service further names.
    pub(super) fn network(&mut self, name: &str, service: &mut ProjectService, value: &Yaml) {
        for (on, _) in links(value) {
            service.depends_on.entry(on.to_owned()).or_default();
        }
        if service.network != ServiceNetwork::Project {
            return;
        }
        let default = Yaml::map([("default".to_owned(), Yaml::Null)]);
        let networks = normalize("networks", value.get("networks").unwrap_or(&default));
        for (network, settings) in networks.pairs() {
            let definition = self.root.get("networks").and_then(|all| all.get(network));
            let has =
                |key: &str| definition.is_some_and(|definition| definition.get(key).is_some());
            if has("external") {
                let reason =
                    "the network of a project is private; other projects use published ports";
                self.note_unsupported(name, &format!("networks.{network}"), reason);
            } else if network != "default" || has("internal") || has("ipam") || has("driver") {
                let reason = "all services share one network, with the defaults of the engine";
                self.note_unsupported(name, "networks", reason);
            }
            for (key, _) in settings.pairs().iter().filter(|(key, _)| key != "aliases") {
                let reason = "services reach each other by name";
                self.note_unsupported(name, &format!("networks.{network}.{key}"), reason);
            }
        }
        let aliases =
            networks.pairs().iter().flat_map(|(_, settings)| settings.items_of("aliases"));
        let own_names =
            value.get("container_name").into_iter().chain(aliases).filter_map(Yaml::text);
        let all_links = self.root.pairs_of("services").iter().flat_map(|(_, client)| links(client));
        let link_names = all_links.filter(|(target, _)| *target == name).map(|(_, alias)| alias);
        let names = own_names.chain(link_names).filter(|alias| !alias.is_empty() && *alias != name);
        service.aliases = names.map(str::to_owned).collect::<BTreeSet<_>>().into_iter().collect();
    }
}

/// Iterates over the `links` of a service, as `(linked service, alias)`.
fn links(service: &Yaml) -> impl Iterator<Item = (&str, &str)> {
    let entries = service.items_of("links").iter().filter_map(Yaml::text);
    entries.map(|entry| entry.split_once(':').unwrap_or((entry, entry)))
}

/// Reads `extra_hosts` as entries `NAME:ADDRESS`.
pub(super) fn extra_hosts(value: &Yaml) -> Result<Vec<String>, String> {
    let mut entries = Vec::new();
    for (host, addresses) in normalize("extra_hosts", value).pairs() {
        for address in texts(addresses)? {
            entries.push(format!("{host}:{}", address.trim_matches(['[', ']'])));
        }
    }
    Ok(entries)
}
