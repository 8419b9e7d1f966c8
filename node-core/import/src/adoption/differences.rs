//! Settings in which a planned service differs from the container that Compose created for it.
//!
//! When Covey *adopts* a running Compose project, it replaces the containers with new ones made
//! from the compose file. Each difference becomes a sentence that tells the user what will change.
//! The sentences name variables but never their values, which may be secret.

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
    /// `true` if variables, labels, the command or ports differ. The cause may be a `${VARIABLE}`
    /// that was set when Compose ran, and that this import lacks.
    pub(super) has_other_values: bool,
}

/// Compares a container with its service in `project`, whose secrets are `secrets`.
pub(super) fn between(
    project: &Project,
    secrets: &[ImportedSecret],
    container: &ComposeContainer,
) -> Differences {
    let name = &container.service;
    let Some(service) = project.services.get(name) else {
        return Differences::default();
    };

    let mut changes = changed_values(service, secrets, container);
    let has_other_values = !changes.is_empty();

    if service.network == ServiceNetwork::Project {
        // The prefix is only a fallback for projects without a Compose name.
        let no_prefix = "";
        let networks: BTreeSet<_> = service
            .endpoints()
            .into_iter()
            .map(|(key, _)| project.network_name(no_prefix, key))
            .collect();
        changes.extend(phrase_with_list(
            "leaves the network",
            container.networks.difference(&networks),
        ));
    }

    for Mount { source, target, .. } in service.volumes.iter().map(|text| Mount::parse(text)) {
        let is_mounted = container
            .mounts
            .iter()
            .any(|mount| mount.target == target.trim_end_matches('/'));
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

/// Describes the changes to variables, labels, the command and ports. These are the settings that
/// can differ merely because a `${VARIABLE}` in the file is unset.
fn changed_values(
    service: &ProjectService,
    secrets: &[ImportedSecret],
    container: &ComposeContainer,
) -> Vec<String> {
    let mut changes = Vec::new();

    let variables = changed_variables(service, secrets, container);
    changes.extend(phrase_with_list("gets the file's values of", &variables));

    let labels = service
        .labels
        .iter()
        .filter(|&(key, value)| container.labels.get(key) != Some(value))
        .map(|(key, _)| key);
    changes.extend(phrase_with_list("gets the file's labels", labels));

    if !service.command.is_empty() && service.command != container.command {
        changes.push("gets the file's command, which differs".to_owned());
    }

    let ports = fixed_ports(service);
    changes.extend(phrase_with_list("no longer publishes", container.ports.difference(&ports)));
    changes.extend(phrase_with_list("also publishes", ports.difference(&container.ports)));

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

    // The engine adds some variables by itself. Don't report those as removed.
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
fn phrase_with_list(
    phrase: &str,
    items: impl IntoIterator<Item = impl AsRef<str>>,
) -> Option<String> {
    let items: Vec<String> = items.into_iter().map(|item| item.as_ref().to_owned()).collect();
    if items.is_empty() {
        return None;
    }
    Some(format!("{phrase} {}", items.join(", ")))
}
