//! Settings in which a planned service differs from the container that Compose created for it.
//!
//! Each difference becomes a sentence that tells the person what the adoption will change. The
//! sentences name variables but never their values, which may be secret.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::agent::{
    ComposeContainer, ComposeState, Mount, Project, ProjectService, ServiceNetwork,
};

use crate::plan::ImportedSecret;

/// Variables that Podman adds to each container.
const ENGINE_VARIABLES: [&str; 5] = ["HOME", "HOSTNAME", "PATH", "TERM", "container"];

/// Differences of one service.
#[derive(Debug, Default)]
pub(super) struct Differences {
    pub(super) sentences: Vec<String>,
    /// `true` if a setting differs that a missing variable of the file could explain.
    pub(super) has_other_values: bool,
}

/// Compares a container with its service in `project`, whose secrets are `secrets`.
pub(super) fn between(
    project: &Project,
    secrets: &[ImportedSecret],
    container: &ComposeContainer,
) -> Differences {
    let name = &container.service;
    let Some(service) = project.services.get(name) else { return Differences::default() };

    let mut changes = changed_values(service, secrets, container);
    let has_other_values = !changes.is_empty();

    if service.network == ServiceNetwork::Project {
        let networks: BTreeSet<_> =
            service.endpoints().into_iter().map(|(key, _)| project.network_name("", key)).collect();
        changes.extend(listed("leaves the network", container.networks.difference(&networks)));
    }

    for Mount { source, target, .. } in service.volumes.iter().map(|text| Mount::parse(text)) {
        let is_mounted =
            container.mounts.iter().any(|mount| mount.target == target.trim_end_matches('/'));
        if !is_mounted {
            changes.push(format!("also mounts {source} at {target}"));
        }
    }

    if container.state == ComposeState::Failing {
        changes.push("is unhealthy now; if it stays so, the adoption is undone".to_owned());
    }

    let sentences = changes.iter().map(|change| format!("{name} {change}")).collect();
    Differences { sentences, has_other_values }
}

/// Describes the changes that a missing variable of the file could explain: changes of variables,
/// labels, the command and ports.
fn changed_values(
    service: &ProjectService,
    secrets: &[ImportedSecret],
    container: &ComposeContainer,
) -> Vec<String> {
    let mut changes = Vec::new();

    let variables = changed_variables(service, secrets, container);
    changes.extend(listed("gets the file's values of", &variables));

    let labels = service
        .labels
        .iter()
        .filter(|&(key, value)| container.labels.get(key) != Some(value))
        .map(|(key, _)| key);
    changes.extend(listed("gets the file's labels", labels));

    if !service.command.is_empty() && service.command != container.command {
        changes.push("gets the file's command, which differs".to_owned());
    }

    let ports = fixed_ports(service);
    changes.extend(listed("no longer publishes", container.ports.difference(&ports)));
    changes.extend(listed("also publishes", ports.difference(&container.ports)));

    changes
}

/// Returns the names of the variables that the adoption adds, changes or removes.
fn changed_variables(
    service: &ProjectService,
    secrets: &[ImportedSecret],
    container: &ComposeContainer,
) -> BTreeSet<String> {
    // The new container gets the variables of its image, then of the file, then its secrets.
    let mut planned: BTreeMap<String, String> = container.image_env.clone();
    planned.extend(service.env.clone());
    for secret in secrets.iter().filter(|secret| service.secrets.contains(&secret.name)) {
        planned.insert(secret.name.variable().to_owned(), secret.value.reveal().to_owned());
    }

    // Variables that only the engine has added are no difference.
    let mut actual = container.env.clone();
    actual
        .retain(|name, _| planned.contains_key(name) || !ENGINE_VARIABLES.contains(&name.as_str()));

    planned
        .keys()
        .chain(actual.keys())
        .filter(|name| planned.get(*name) != actual.get(*name))
        .cloned()
        .collect()
}

/// Returns the ports that a service publishes under a fixed number, in the form `8080:80/tcp`.
fn fixed_ports(service: &ProjectService) -> BTreeSet<String> {
    let mut ports = BTreeSet::new();
    for binding in &service.bindings {
        for (number, target) in binding.pairs() {
            if let Some(number) = number {
                ports.insert(format!("{number}:{target}/{}", binding.protocol));
            }
        }
    }
    ports
}

/// Returns `phrase` followed by the items; `None` without items.
fn listed(phrase: &str, items: impl IntoIterator<Item = impl AsRef<str>>) -> Option<String> {
    let items: Vec<String> = items.into_iter().map(|item| item.as_ref().to_owned()).collect();
    if items.is_empty() {
        return None;
    }
    Some(format!("{phrase} {}", items.join(", ")))
}
