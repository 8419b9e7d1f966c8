//! Networks and host names of services.
//!
//! A service either has a `network_mode`, or joins networks that are defined at the top of the
//! file. Its settings in one network are an *endpoint*. A stack that is imported with a prefix is a
//! *copy*: its containers and networks get that prefix, so that it can run beside the original.

#[cfg(test)]
mod tests;

use covey_types::agent::{
    AgentSpec, BindingProtocol, NetworkEndpoint, NetworkSubnet, ProjectNetwork, ProjectService,
    Runtime, ServiceNetwork,
};
use serde_json::Value;

use super::{
    merge::normalize,
    options,
    service::ServiceReader,
    unsupported_keys,
    values::{is_true, named_texts, non_empty_text, parse_value, texts},
};
use crate::yaml::Yaml;

impl ServiceReader<'_> {
    /// Reads `container_name`, `network_mode`, `networks` and `links`.
    pub(super) fn network(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        let container = value.text_of("container_name").filter(|text| !text.is_empty());
        service.container_name = container.map(|container| self.prefixed(container));
        self.parts.project.compose_name = Some(self.prefixed(self.compose_name));

        match value.text_of("network_mode").unwrap_or_default() {
            "" => self.join_networks(name, service, value)?,
            mode if value.items_of("networks").is_empty() => self.network_mode(name, service, mode),
            _ => return Err("network_mode: it cannot be combined with `networks`".to_owned()),
        }

        for (linked, alias) in links(value) {
            // A link implies a dependency. If `depends_on` has one already, its condition is kept.
            service.depends_on.entry(linked.to_owned()).or_default();
            if service.network == ServiceNetwork::Bridge {
                options::append(service, "Links", format!("service:{linked}:{alias}"));
            }
        }

        // A `mac_address` of the whole service applies to the first network that it joins.
        let first_key = service.endpoints().first().map(|(key, _)| (*key).to_owned());
        if let Some(first) = first_key.and_then(|key| service.networks.get_mut(&key))
            && let Some(Value::String(address)) = service.options.remove("MacAddress")
        {
            first.mac_address.get_or_insert(address);
        }

        // The default network with default settings need not be spelled out.
        if service.endpoints() == ProjectService::default().endpoints() {
            service.networks.clear();
        }

        Ok(())
    }

    /// Reads `network_mode`, which is a keyword, `service:NAME` or `container:NAME`.
    fn network_mode(&mut self, name: &str, service: &mut ProjectService, mode: &str) {
        service.network = match mode.split_once(':').unwrap_or((mode, "")) {
            ("service", owner) => ServiceNetwork::Service(owner.to_owned()),
            ("container", container) => {
                // The container may belong to a service of this very file.
                let owner = self
                    .root
                    .pairs_of("services")
                    .iter()
                    .find(|(_, other)| other.text_of("container_name") == Some(container));

                match owner {
                    Some((owner, _)) => ServiceNetwork::Service(owner.clone()),
                    None => ServiceNetwork::Container(container.to_owned()),
                }
            }
            ("host", "") => {
                let note = "network_mode: its ports are open at the address of the computer that runs \
                            it, which changes with a move";
                self.note_changed(name, note);
                ServiceNetwork::Host
            }
            ("none", "") => ServiceNetwork::None,
            ("bridge" | "default", "") => ServiceNetwork::Bridge,
            // The engine takes any other mode for the name of a network.
            _ => {
                let key = format!("mode:{mode}");
                let network = ProjectNetwork {
                    name: Some(mode.to_owned()),
                    external: true,
                    ..ProjectNetwork::default()
                };

                self.parts.project.networks.insert(key.clone(), network);
                service.networks.insert(key, NetworkEndpoint::default());
                ServiceNetwork::Project
            }
        };
    }

    /// Reads the `networks` of a service, and their definitions at the top of the file.
    fn join_networks(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        let listed = normalize("networks", value.get("networks").unwrap_or(&Yaml::Null));
        let default = [(ProjectNetwork::DEFAULT.to_owned(), Yaml::Null)];
        let entries = if listed.pairs().is_empty() {
            &default
        } else {
            listed.pairs()
        };
        let aliases = self.implied_aliases(name, value);

        for (key, settings) in entries {
            let with_key = |error: String| format!("networks: {key}: {error}");
            let network = self.network_definition(key).map_err(with_key)?;
            let mut endpoint = endpoint(settings).map_err(with_key)?;
            if !network.external || entries.len() == 1 {
                endpoint.aliases.extend(aliases.iter().cloned());
            }

            service.networks.insert(key.clone(), endpoint);
            if network != ProjectNetwork::default() {
                self.parts.project.networks.insert(key.clone(), network);
            }
        }

        Ok(())
    }

    /// Returns the host names that the service `name` needs besides the `aliases` in the file.
    fn implied_aliases(&self, name: &str, value: &Yaml) -> Vec<String> {
        let mut aliases = Vec::new();

        // Podman has no links, so their names become aliases.
        for (_, client) in self.root.pairs_of("services") {
            for (target, alias) in links(client) {
                if target == name {
                    aliases.push(alias.to_owned());
                }
            }
        }

        // The container of a copy is renamed, but must still answer to its original name.
        if self.source.options.engine_prefix().is_some()
            && let Some(original) = value.text_of("container_name")
        {
            aliases.push(original.to_owned());
        }

        aliases.retain(|alias| alias != name);
        aliases
    }

    /// Reads the definition of the network `key` at the top of the file.
    fn network_definition(&self, key: &str) -> Result<ProjectNetwork, String> {
        let definition = self.root.get("networks").and_then(|networks| networks.get(key));
        if definition.is_none() && key != ProjectNetwork::DEFAULT {
            return Err("it is not among the `networks` at the top of the file".to_owned());
        }

        let mut network = ProjectNetwork::default();
        for (key, value) in non_empty_settings(definition.unwrap_or(&Yaml::Null)) {
            match key {
                "name" => network.name = non_empty_text(value)?,
                // Older versions of the file format put the name under `external`.
                "external" if value.get("name").is_some() => {
                    network.name = value.text_of("name").map(str::to_owned);
                    network.external = true;
                }
                "external" => network.external = is_true(value),
                "internal" => network.internal = is_true(value),
                "attachable" => network.attachable = is_true(value),
                "enable_ipv4" if is_true(value) => {}
                "enable_ipv6" => network.enable_ipv6 = is_true(value),
                "driver" => network.driver = non_empty_text(value)?,
                "driver_opts" => network.driver_opts = named_texts(key, value),
                "labels" => network.labels = named_texts(key, value),
                "ipam" => network.subnets = subnets(value)?,
                _ => return Err(unsupported_keys::refusal(key)),
            }
        }

        if !network.external {
            network.name = network.name.map(|name| self.prefixed(name.as_str()));
        }
        Ok(network)
    }

    /// Adds the import's prefix, if any, to a name in the container engine. Without it, a copy of a
    /// stack would collide with the original.
    fn prefixed(&self, name: &str) -> String {
        match self.source.options.engine_prefix() {
            Some(prefix) => format!("{}-{name}", prefix.as_str().replace('/', "-")),
            None => name.to_owned(),
        }
    }
}

/// Prepares a replicated stack, so that several replicas can run on one computer.
///
/// They would collide on Compose's names and on published ports. So we drop the Compose name, and
/// the bindings that Covey's gateway can serve instead: single TCP ports reachable on loopback.
pub(super) fn separate_replicas(spec: &mut AgentSpec) {
    if spec.replica_count() <= 1 {
        return;
    }
    let Runtime::Project(project) = &mut spec.runtime else {
        return;
    };

    project.compose_name = None;
    for service in project.services.values_mut() {
        service.bindings.retain(|binding| {
            let suits_gateway = binding.protocol == BindingProtocol::Tcp
                && binding.is_on_loopback()
                && binding.further == 0;
            !suits_gateway
        });
    }
}

/// Reads the settings of a service in one network.
fn endpoint(settings: &Yaml) -> Result<NetworkEndpoint, String> {
    let mut endpoint = NetworkEndpoint::default();
    for (key, value) in non_empty_settings(settings) {
        match key {
            "aliases" => endpoint.aliases.extend(texts(value)?),
            "ipv4_address" => endpoint.ipv4_address = Some(parse_value(value)?),
            "ipv6_address" => endpoint.ipv6_address = Some(parse_value(value)?),
            "link_local_ips" => endpoint.link_local_ips = texts(value)?,
            "mac_address" => endpoint.mac_address = non_empty_text(value)?,
            "driver_opts" => endpoint.driver_opts = named_texts(key, value),
            "priority" => endpoint.priority = parse_value(value)?,
            "gw_priority" => endpoint.gw_priority = parse_value(value)?,
            _ => return Err(unsupported_keys::refusal(key)),
        }
    }

    Ok(endpoint)
}

/// Reads the subnets in `ipam`, the section on IP address management.
fn subnets(ipam: &Yaml) -> Result<Vec<NetworkSubnet>, String> {
    let mut subnets = Vec::new();
    for (key, value) in non_empty_settings(ipam) {
        match key {
            "driver" if value.text() == Some("default") => {}
            "config" => {
                subnets = serde_json::from_value(value.to_json())
                    .map_err(|error| format!("ipam: {error}"))?;
            }
            _ => return Err(unsupported_keys::refusal(&format!("ipam.{key}"))),
        }
    }

    Ok(subnets)
}

/// Iterates over the entries of a mapping, skipping extensions (`x-…`) and empty values.
fn non_empty_settings(mapping: &Yaml) -> impl Iterator<Item = (&str, &Yaml)> {
    mapping
        .pairs()
        .iter()
        .map(|(key, value)| (key.as_str(), value))
        .filter(|(key, _)| !key.starts_with("x-"))
        .filter(|(_, value)| !matches!(value, Yaml::Null) && value.text() != Some(""))
}

/// Iterates over the `links` of a service, as `(linked service, alias)`.
fn links(service: &Yaml) -> impl Iterator<Item = (&str, &str)> {
    service
        .items_of("links")
        .iter()
        .filter_map(Yaml::text)
        .map(|entry| entry.split_once(':').unwrap_or((entry, entry)))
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
