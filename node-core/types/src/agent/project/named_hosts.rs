//! Hosts that the settings of a project name, such as a database in another stack.
//!
//! Nothing in a compose file declares that an app keeps its rows in another stack. It shows only in
//! a setting such as `DB_HOST=mariadb`, together with a network in which that name leads to a
//! service of the other stack. Configuration files and the defaults of images are not seen here.

use std::{collections::BTreeSet, fmt};

use super::{NetworkEndpoint, Project, ProjectService};
use crate::secret::{SecretName, SecretValue};

/// Parts of the names of variables that hold an address. Other variables are not searched, because
/// a database's own settings, such as `POSTGRES_USER=gitea`, often equal the name of its client.
const ADDRESS_WORDS: [&str; 8] =
    ["ADDR", "CONNECT", "DSN", "ENDPOINT", "HOST", "SERVER", "URI", "URL"];

/// Words in the settings of a project that may be the hosts of another project. They may come from
/// secrets, so they are never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct NamedHosts(BTreeSet<HostInNetwork>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct HostInNetwork {
    /// Name of the network in the engine.
    network: String,
    /// Host name in lower case, or IP address.
    host: String,
}

impl Project {
    /// Returns the hosts that the services name, except the project's own. `reveal` returns the
    /// value of a secret, if the caller can read it.
    #[must_use]
    pub fn named_hosts(&self, reveal: impl Fn(&SecretName) -> Option<SecretValue>) -> NamedHosts {
        let own_hosts: BTreeSet<String> = self.hosts().into_iter().map(|own| own.host).collect();

        let mut hosts = BTreeSet::new();
        for service in self.services.values() {
            let mut words = address_words(service, &reveal);
            words.retain(|word| !own_hosts.contains(word));

            let network_owner = service.network.owner().and_then(|name| self.services.get(name));
            for (network, _) in self.shareable_endpoints(network_owner.unwrap_or(service)) {
                for host in words.iter().cloned() {
                    hosts.insert(HostInNetwork { network: network.clone(), host });
                }
            }
        }

        NamedHosts(hosts)
    }

    /// Returns the hosts under which other projects can reach the services.
    #[must_use]
    pub fn own_hosts(&self) -> NamedHosts {
        NamedHosts(self.hosts().into_iter().collect())
    }

    /// Returns `true` if a secret holds an address, so that not every member knows all hosts.
    #[must_use]
    pub fn has_secret_address(&self) -> bool {
        self.secrets().iter().any(|name| is_address_variable(name.variable()))
    }

    /// Returns the names and fixed addresses under which other projects can reach the services.
    fn hosts(&self) -> Vec<HostInNetwork> {
        let mut hosts = Vec::new();
        for (name, service) in &self.services {
            let container = self.container_name("", name);

            for (network, endpoint) in self.shareable_endpoints(service) {
                let mut names = endpoint.aliases;
                names.extend([name.clone(), container.clone()]);
                names.extend(service.hostname.clone());
                names.extend(endpoint.ipv4_address.map(|ip| ip.to_string()));

                for host in names.iter().map(|name| name.to_ascii_lowercase()) {
                    hosts.push(HostInNetwork { network: network.clone(), host });
                }
            }
        }

        hosts
    }

    /// Returns the interfaces of a service, with the names of their networks in the engine. Without
    /// a `compose_name`, the undeclared networks are private to the project, and are left out.
    fn shareable_endpoints(&self, service: &ProjectService) -> Vec<(String, NetworkEndpoint)> {
        service
            .endpoints()
            .into_iter()
            .filter(|(key, _)| self.compose_name.is_some() || self.networks.contains_key(*key))
            .map(|(key, endpoint)| (self.network_name("", key), endpoint))
            .collect()
    }
}

impl NamedHosts {
    /// Returns `true` if a setting names a service of `other`, in a network that both join.
    #[must_use]
    pub fn names_service_of(&self, other: &Project) -> bool {
        self.meets(&other.own_hosts())
    }

    /// Returns `true` if both have a host in common.
    #[must_use]
    pub fn meets(&self, other: &Self) -> bool {
        !self.0.is_disjoint(&other.0)
    }
}

impl fmt::Debug for NamedHosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NamedHosts").finish_non_exhaustive()
    }
}

/// Returns the possible host names in the settings of a service that hold addresses.
fn address_words(
    service: &ProjectService,
    reveal: &impl Fn(&SecretName) -> Option<SecretValue>,
) -> BTreeSet<String> {
    let mut words = BTreeSet::new();
    for (name, value) in &service.env {
        if is_address_variable(name) || value.contains("://") {
            words.extend(possible_hosts(value));
        }
    }

    for name in service
        .secrets
        .iter()
        .filter(|name| is_address_variable(name.variable()))
    {
        if let Some(value) = reveal(name) {
            words.extend(possible_hosts(value.reveal()));
        }
    }

    // An option has its value in the same word, as in `--db-host=db`, or in the next word.
    let mut previous = "";
    for word in service.entrypoint.iter().chain(&service.command) {
        let follows_option = previous.starts_with('-') && is_address_variable(previous);
        if follows_option || is_address_variable(word) || word.contains("://") {
            words.extend(possible_hosts(word));
        }
        previous = word;
    }

    words
}

fn is_address_variable(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    ADDRESS_WORDS.iter().any(|word| name.contains(word))
}

/// Splits a value into words in lower case. Of a URL, only the part with the hosts is used, because
/// the scheme and the user in `postgres://gitea@db/gitea` are common names of services.
fn possible_hosts(value: &str) -> impl Iterator<Item = String> {
    let hosts = match value.split_once("://") {
        Some((_scheme, rest)) => {
            let after_login = rest.rsplit('@').next().unwrap_or(rest);
            after_login.split('/').next().unwrap_or(after_login)
        }
        None => value,
    };

    hosts
        .split(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c))
        .filter(|word| !word.is_empty())
        .map(str::to_ascii_lowercase)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn database_is_named_by_an_address_in_a_shared_network() {
        let shared = json!({ "backend": { "aliases": ["sql"] } });
        let database = project("store", &json!({ "postgres": { "networks": shared } }));

        for (mut app, is_named) in [
            (json!({ "env": { "DB_HOST": "postgres:5432" } }), true),
            (json!({ "env": { "DB": "pg://ann:pw@store-postgres-1/blog" } }), true),
            (json!({ "secrets": ["blog/DATABASE_URL"] }), true),
            (json!({ "command": ["serve", "--db-host", "SQL"] }), true),
            (json!({ "env": { "DB_TYPE": "postgres" } }), false),
            (json!({ "env": { "DB_URL": "postgres://sql@elsewhere/sql" } }), false),
            (json!({ "env": { "DB_HOST": "postgres.example.org" } }), false),
            (json!({ "env": { "DB_HOST": "postgres" }, "networks": {} }), false),
        ] {
            if app.get("networks").is_none() {
                app["networks"] = json!({ "backend": {} });
            }

            let hosts = project("blog", &json!({ "web": app })).named_hosts(reveal);

            assert_eq!(hosts.names_service_of(&database), is_named, "{app}");
        }
    }

    #[test]
    fn own_service_hides_that_of_another_stack() {
        let shared = json!({ "backend": {} });
        let other = project("store", &json!({ "db": { "networks": shared } }));
        let web =
            json!({ "env": { "DB_HOST": "db" }, "networks": { "backend": {}, "default": {} } });

        let hosts = project("blog", &json!({ "web": web, "db": {} })).named_hosts(reveal);

        assert!(!hosts.names_service_of(&other));
    }

    fn reveal(_: &SecretName) -> Option<SecretValue> {
        SecretValue::new("postgres://ann:pw@sql:5432/blog".to_owned()).ok()
    }

    fn project(name: &str, services: &Value) -> Project {
        let networks = json!({ "backend": { "external": true } });
        let project = json!({ "compose_name": name, "services": services, "networks": networks });
        serde_json::from_value(project).unwrap()
    }
}
