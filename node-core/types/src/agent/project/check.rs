//! Validation of projects.

use std::collections::BTreeSet;

use super::{
    MountClass, MountRecord, Project, ProjectService, PublishedPort, ServiceCondition, ServiceGpus,
    ServiceNetwork,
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
        let containers: BTreeSet<String> =
            self.services.keys().map(|name| self.container_name("prefix", name)).collect();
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
            ((1..=MAX_SERVICES).contains(&self.services.len()), "a stack", "1 to 128 services"),
            (
                !self.standalone || self.services.len() == 1 && never_restarts,
                "a standalone project",
                "exactly one service, with \"restart\": \"temporary\": the agent restarts it",
            ),
            (
                self.stages().iter().map(Vec::len).sum::<usize>() == self.services.len(),
                "a stack",
                "services that do not depend on each other in a circle",
            ),
            (
                spec.ports.iter().all(|port| is_linked_once(&port.name)),
                "each port of a stack",
                "exactly one service that lists it in its ports",
            ),
            (
                containers.len() == self.services.len() && containers.iter().all(|it| is_name(it)),
                "each container",
                "a different name of letters, digits, `.`, `_` and `-`",
            ),
            (
                self.secrets() == spec.secrets.iter().collect::<BTreeSet<_>>(),
                "secrets",
                "exactly the secrets that the services list",
            ),
            (
                self.mounts.iter().all(|(source, record)| self.is_valid_record(source, record)),
                "each entry of mounts",
                "a volume name, or a path without `..` and, for the class data, a home computer",
            ),
            (
                spec.data.is_some() || self.data_roots().is_empty(),
                "a stack with named volumes",
                "a data folder (data), which holds them",
            ),
        ];
        let violated =
            rules.into_iter().chain(self.network_rules(spec)).find(|(is_met, ..)| !is_met);
        violated.map_or(Ok(()), |(_, field, needs)| Err(SpecError::Needs { field, needs }))
    }

    /// Returns the rules for names and networks, each with its field.
    fn network_rules(&self, spec: &AgentSpec) -> [(bool, &'static str, &'static str); 3] {
        let has_ports = self.services.values().any(|service| !service.bindings.is_empty());
        let has_names = self.services.values().any(|service| service.container_name.is_some());
        let is_unique =
            |name: &String| is_name(name) && !self.standalone && spec.replica_count() == 1;
        [
            (
                self.compose_name.is_some() || !has_ports && !has_names,
                "a service with bindings or a container_name",
                "a stack with a compose_name, and without replicas",
            ),
            (
                self.compose_name.as_ref().is_none_or(is_unique),
                "compose_name",
                "letters, digits, `.`, `_` and `-`, and a stack without replicas",
            ),
            (
                self.used_networks().keys().all(|key| is_name(&self.network_name("prefix", key))),
                "each network",
                "a name of letters, digits, `.`, `_` and `-`",
            ),
        ]
    }

    fn is_valid_record(&self, source: &str, record: &MountRecord) -> bool {
        if !source.starts_with('/') {
            return is_name(source) && record.volume.as_deref().is_none_or(is_name);
        }

        let path = record.real_path.as_deref().unwrap_or(source);
        let is_plain = path.starts_with('/') && path.split('/').all(|part| part != "..");
        let has_home = record.class != MountClass::Data || self.home.is_some();
        is_plain && has_home && record.volume.is_none()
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
                "dependencies that are services of the stack",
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
                "the network of the stack or of the computer for its ports",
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
                (has_own_network || service.networks.is_empty())
                    && (service.network.publishes_ports() || service.bindings.is_empty()),
                "a network of its own for networks and bindings",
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
            name.len() <= MAX_NAME_LEN && is_name(name) && service.joined_containers().all(is_name),
            "names of letters, digits, `.`, `_` and `-`, its own of at most 63",
        ),
        (is_image(&service.image), "the name of an image, such as postgres:16"),
        (
            service.digest.iter().chain(&service.image_id).all(|hash| is_digest(hash)),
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
fn limit_rules(service: &ProjectService) -> [Rule; 7] {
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
            service.bindings.iter().all(|binding| binding.is_valid()),
            "ports from 1 to 65535, except the TCP ports 4700 to 4799, which Covey uses",
        ),
        (service.has_valid_options(), "options that a compose file can set"),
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
        && options.split(',').all(|option| super::Mount::OPTIONS.contains(&option))
}
