//! Validation of projects.

use std::collections::BTreeSet;

use super::{
    Project, ProjectService, PublishedPort, ServiceCondition, ServiceGpus, ServiceNetwork,
};
use crate::{
    agent::{AgentLimits, AgentSpec, PartitionClass, RestartPolicy, SpecError, image::is_digest},
    secret::SecretName,
};

/// Maximum number of services. The largest well-known compose file, that of Sentry, has about 70.
const MAX_SERVICES: usize = 128;
/// Maximum length of a name in bytes: that of a label in DNS.
const MAX_NAME_LEN: usize = 63;
/// Maximum of the times of a health check, in milliseconds: a day.
const MAX_CHECK_MS: u64 = 86_400_000;
/// Options of a volume: its access, and its label on systems that label files (`z` for a shared
/// volume, `Z` for a private one).
const VOLUME_OPTIONS: [&str; 4] = ["ro", "rw", "z", "Z"];

/// Rule of a service: `true` if it is met, and the requirement.
type Rule = (bool, &'static str);

impl Project {
    /// Validates the project, and the parts of its specification that refer to it.
    ///
    /// # Errors
    ///
    /// Returns the first violated rule.
    pub fn check(&self, spec: &AgentSpec) -> Result<(), SpecError> {
        let links = || self.services.values().flat_map(|service| &service.ports);
        let is_linked_once = |name: &str| links().filter(|link| link.name == name).count() == 1;
        let udp_ports = || self.services.values().flat_map(|service| &service.udp_ports);
        let udp_numbers: BTreeSet<u16> = udp_ports().map(|port| port.number).collect();
        for (name, service) in &self.services {
            let rules = value_rules(name, service).into_iter();
            let mut rules = rules.chain(limit_rules(service)).chain(self.link_rules(service, spec));
            if let Some((_, needs)) = rules.find(|(is_met, _)| !is_met) {
                return Err(SpecError::Service { service: name.clone(), needs });
            }
            if let Some(volume) = service.volumes.iter().find(|volume| !is_volume(volume)) {
                return Err(SpecError::Volume { volume: volume.clone() });
            }
        }

        // A standalone service can replace its volumes by links, which only a new instance checks.
        let never_restarts =
            self.services.values().all(|service| service.restart == RestartPolicy::Temporary);
        let rules = [
            (
                spec.class != PartitionClass::Exclusive,
                "class exclusive",
                "a program: a container engine may end a container later than its lease",
            ),
            ((1..=MAX_SERVICES).contains(&self.services.len()), "a project", "1 to 128 services"),
            (
                !self.standalone || self.services.len() == 1 && never_restarts,
                "a standalone project",
                "exactly one service, with \"restart\": \"temporary\": the agent restarts it",
            ),
            (
                self.stages().iter().map(Vec::len).sum::<usize>() == self.services.len(),
                "a project",
                "services that do not depend on each other in a circle",
            ),
            (
                spec.ports.iter().all(|port| is_linked_once(&port.name)),
                "each port of a project",
                "exactly one service that lists it in its ports",
            ),
            (udp_numbers.len() == udp_ports().count(), "each UDP port", "a different number"),
            (
                self.secrets() == spec.secrets.iter().collect::<BTreeSet<_>>(),
                "secrets",
                "exactly the secrets that the services list",
            ),
            (
                spec.data.is_some() || self.data_volumes().is_empty(),
                "a project with named volumes",
                "a data folder (data), which holds them",
            ),
        ];
        let violated = rules.into_iter().find(|(is_met, ..)| !is_met);
        violated.map_or(Ok(()), |(_, field, needs)| Err(SpecError::Needs { field, needs }))
    }

    /// Returns the rules for the references of a service to other services, and to ports.
    fn link_rules(&self, service: &ProjectService, spec: &AgentSpec) -> [Rule; 7] {
        let port = |name: &str| spec.ports.iter().find(|port| port.name == name);
        let has_own_network = service.network == ServiceNetwork::Project;
        let is_on_host = service.network == ServiceNetwork::Host;
        let has_target =
            |link: &PublishedPort| link.target.map_or(self.standalone, |number| number > 0);
        let can_meet = |(name, condition): (&str, ServiceCondition)| {
            let restart = self.services.get(name).map(|other| other.restart);
            condition != ServiceCondition::Completed || restart != Some(RestartPolicy::Permanent)
        };
        [
            (
                service.prerequisites().all(|(name, _)| self.services.contains_key(name)),
                "dependencies that are services of the project",
            ),
            (
                service.prerequisites().all(can_meet),
                "a service that ends, if it waits for its completion: the other always restarts",
            ),
            (
                service.ports.iter().all(|link| has_target(link) && port(&link.name).is_some()),
                "ports that the specification lists, each with a target above 0",
            ),
            (
                service.network.publishes_ports() || is_on_host || service.ports.is_empty(),
                "the network of the project or of the computer for its ports",
            ),
            (
                !is_on_host
                    || service.ports.iter().all(|link| {
                        port(&link.name)
                            .is_some_and(|port| link.target.is_none() || port.number == link.target)
                    }),
                "ports whose number is their target, in the network of the computer",
            ),
            (
                has_own_network || service.aliases.is_empty() && service.udp_ports.is_empty(),
                "the network of the project for aliases and UDP ports",
            ),
            (
                service.network.owner().is_none()
                    || service.extra_hosts.is_empty()
                        && service.dns.is_empty()
                        && service.hostname.is_none(),
                "a network of its own for hostname, extra_hosts and dns",
            ),
        ]
    }
}

/// Returns the rules for the texts of a service.
fn value_rules(name: &str, service: &ProjectService) -> [Rule; 9] {
    let variables: BTreeSet<&str> = service.secrets.iter().map(SecretName::variable).collect();
    let is_test = match service.health.test.split_first() {
        None => true,
        Some((form, words)) => {
            matches!((form.as_str(), words.len()), ("NONE", 0) | ("CMD-SHELL", 1) | ("CMD", 1..))
        }
    };
    let is_device = |device: &String| device.starts_with('/') || device.contains('=');
    [
        (
            name.len() <= MAX_NAME_LEN
                && is_name(name)
                && service.aliases.iter().all(|a| is_name(a)),
            "a name and aliases of letters, digits, `.`, `_` and `-`, the name of at most 63",
        ),
        (is_image(&service.image), "the name of an image, such as postgres:16"),
        (
            service.digest.as_deref().is_none_or(is_digest),
            "a digest of sha256: and 64 hexadecimal digits",
        ),
        (
            variables.len() == service.secrets.len()
                && !variables.iter().any(|variable| service.env.contains_key(*variable)),
            "a different variable for each secret, which env does not set",
        ),
        (
            service.folder.iter().chain(&service.tmpfs).all(|path| path.starts_with('/')),
            "absolute paths as folder and tmpfs",
        ),
        (service.extra_hosts.iter().all(|host| host.contains(':')), "extra_hosts as NAME:ADDRESS"),
        (is_test, "a health test that begins with CMD, CMD-SHELL or NONE"),
        (
            !service.labels.keys().any(|label| label.starts_with("covey.")),
            "labels that do not begin with `covey.`",
        ),
        (
            service.privileges.devices.iter().all(is_device),
            "devices such as /dev/dri or nvidia.com/gpu=all",
        ),
    ]
}

/// Returns the rules for the numbers of a service.
fn limit_rules(service: &ProjectService) -> [Rule; 6] {
    let health = &service.health;
    let mut sizes = [service.memory_mib, service.shm_mib].into_iter().flatten();
    let mut times = [health.every_ms, health.timeout_ms].into_iter().flatten();
    let has_gpu = |gpus: &ServiceGpus| match gpus {
        ServiceGpus::All => true,
        ServiceGpus::Count(count) => *count > 0,
        ServiceGpus::Ids(ids) => !ids.is_empty(),
    };
    [
        (
            sizes.all(|mib| (1..=AgentLimits::MAX_MEMORY_MIB).contains(&mib)),
            "memory_mib and shm_mib within 1 to 1048576",
        ),
        (service.cpu_millis.is_none_or(|millis| millis >= 10), "cpu_millis of at least 10"),
        (
            service.stop_ms.is_none_or(|ms| ms <= AgentLimits::MAX_STOP_MS),
            "a stop timeout of at most a year",
        ),
        (
            times.all(|ms| (1..=MAX_CHECK_MS).contains(&ms))
                && health.start_period_ms.is_none_or(|ms| ms <= MAX_CHECK_MS)
                && health.failures != Some(0),
            "a health check with values above 0, and times of at most a day",
        ),
        (
            service.udp_ports.iter().all(|port| port.number > 0 && port.target > 0),
            "UDP ports above 0",
        ),
        (service.privileges.gpus.iter().all(has_gpu), "at least one GPU in gpus"),
    ]
}

fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

fn is_image(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-/:@".contains(c))
}

fn is_volume(text: &str) -> bool {
    let parts: Vec<&str> = text.split(':').collect();
    let (source, target, options) = match *parts {
        [source, target] => (source, target, "rw"),
        [source, target, options] => (source, target, options),
        _ => return false,
    };
    (is_name(source) || source.starts_with('/'))
        && target.starts_with('/')
        && options.split(',').all(|option| VOLUME_OPTIONS.contains(&option))
}
