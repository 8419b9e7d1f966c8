//! Validation of projects.
//!
//! [`AgentSpec::check`] applies these rules to every agent that consists of containers. Each
//! service is checked first, and then the project as a whole. The text of a rule completes the
//! error message "… needs …".

use std::collections::BTreeSet;

use super::{
    MountClass, MountRecord, Project, ProjectService, ServiceCondition, ServiceGpus, ServiceNetwork,
};
use crate::{
    agent::{
        AgentLimits, AgentSpec, PartitionClass, RestartPolicy, SpecError, image::is_digest,
        spec::require,
    },
    secret::SecretName,
};

/// Maximum number of services. The largest well-known compose file, that of Sentry, has about 70.
const MAX_SERVICES: usize = 128;
/// Maximum length of a name in bytes, which is the limit of a label in DNS.
const MAX_NAME_LEN: usize = 63;
/// Longest interval, timeout or start period of a health check, in milliseconds: a day.
const MAX_CHECK_MS: u64 = 86_400_000;
/// Stands in for the prefix that a node gives the names of containers and networks. The real prefix
/// is not known yet, and any valid one will do for checking the rest of a name.
const PLACEHOLDER_PREFIX: &str = "prefix";

/// Result of checking a service. The error states what the service needs.
type ServiceResult = Result<(), &'static str>;

impl Project {
    /// Validates the project, and the parts of its specification that refer to it.
    ///
    /// # Errors
    ///
    /// Returns the first violated rule.
    pub fn check(&self, spec: &AgentSpec) -> Result<(), SpecError> {
        for (name, service) in &self.services {
            self.check_service(name, service, spec)
                .map_err(|needs| SpecError::Service { service: name.clone(), needs })?;

            if let Some(volume) = service.volumes.iter().find(|volume| !is_volume(volume)) {
                return Err(SpecError::Volume { volume: volume.clone() });
            }
        }

        require(
            spec.class != PartitionClass::Exclusive,
            "class exclusive",
            "a program: a container engine may end a container later than its lease",
        )?;
        self.check_structure(spec)?;
        self.check_secrets_and_mounts(spec)?;
        self.check_compose_names(spec)
    }

    /// Checks that the services fit together, and that each port leads to one of them.
    fn check_structure(&self, spec: &AgentSpec) -> Result<(), SpecError> {
        let service_count = self.services.len();
        require((1..=MAX_SERVICES).contains(&service_count), "a stack", "1 to 128 services")?;

        // A standalone container could replace its volumes with symbolic links, and that is only
        // checked when a new instance of the agent starts. So the container must not restart by
        // itself.
        if self.standalone {
            let never_restarts = self
                .services
                .values()
                .all(|service| service.restart == RestartPolicy::Temporary);
            require(
                service_count == 1 && never_restarts,
                "a standalone project",
                "exactly one service, with \"restart\": \"temporary\": the agent restarts it",
            )?;
        }

        require(
            self.has_valid_home_services(),
            "home_services",
            "a home computer, and some services of the stack on which no other service depends",
        )?;
        if !self.home_services.is_empty() {
            let part = self.portable_part();
            let mut sources = part.mount_sources().into_iter();
            require(
                sources.all(|source| part.data_path(source) == self.data_path(source)),
                "each entry of mounts",
                "a service that mounts it",
            )?;
        }

        // `stages` leaves out services that depend on each other, so a missing one means a cycle.
        let staged_count: usize = self.stages().iter().map(Vec::len).sum();
        require(
            staged_count == service_count,
            "a stack",
            "services that do not depend on each other in a circle",
        )?;

        for port in &spec.ports {
            let link_count = self
                .services
                .values()
                .flat_map(|service| &service.ports)
                .filter(|link| link.name == port.name)
                .count();
            require(
                link_count == 1,
                "each port of a stack",
                "exactly one service that lists it in its ports",
            )?;
        }

        let containers: BTreeSet<String> = self
            .services
            .keys()
            .map(|name| self.container_name(PLACEHOLDER_PREFIX, name))
            .collect();
        require(
            containers.len() == service_count && containers.iter().all(|name| is_name(name)),
            "each container",
            "a different name of letters, digits, `.`, `_` and `-`",
        )
    }

    fn check_secrets_and_mounts(&self, spec: &AgentSpec) -> Result<(), SpecError> {
        require(
            self.secrets() == spec.secrets.iter().collect::<BTreeSet<_>>(),
            "secrets",
            "exactly the secrets that the services list",
        )?;
        require(
            self.mounts
                .iter()
                .all(|(source, record)| self.is_valid_record(source, record)),
            "each entry of mounts",
            "a volume name, or a path without `..` and, for the class data, a home computer",
        )?;
        require(
            self.mounts
                .iter()
                .all(|(source, record)| self.has_valid_owner(source, record)),
            "a mount of the class shared",
            "read-only access, and a path in the data of the stack that owns its files",
        )?;
        require(
            spec.data.is_some() || self.data_roots().is_empty(),
            "a stack with named volumes",
            "a data folder (data), which holds them",
        )
    }

    /// Checks the names that the project chooses in the engine. Fixed names and ports exist only
    /// once on a computer, so they rule out replicas.
    fn check_compose_names(&self, spec: &AgentSpec) -> Result<(), SpecError> {
        if let Some(name) = &self.compose_name {
            require(
                is_name(name) && !self.standalone && spec.replica_count() == 1,
                "compose_name",
                "letters, digits, `.`, `_` and `-`, and a stack without replicas",
            )?;
        } else {
            let has_ports = self.services.values().any(|service| !service.bindings.is_empty());
            let has_names = self.services.values().any(|service| service.container_name.is_some());
            let is_single_container = self.standalone && spec.replica_count() == 1;
            require(
                (!has_ports || is_single_container) && !has_names,
                "a service with bindings or a container_name",
                "a stack with a compose_name, and without replicas",
            )?;
        }

        require(
            self.used_networks()
                .keys()
                .all(|key| is_name(&self.network_name(PLACEHOLDER_PREFIX, key))),
            "each network",
            "a name of letters, digits, `.`, `_` and `-`",
        )
    }

    /// Checks an entry of `mounts`. Its `source` is either a volume name or an absolute path.
    fn is_valid_record(&self, source: &str, record: &MountRecord) -> bool {
        if !source.starts_with('/') {
            return is_name(source) && record.volume.as_deref().is_none_or(is_name);
        }

        let path = record.real_path.as_deref().unwrap_or(source);
        let is_plain = path.starts_with('/') && path.split('/').all(|part| part != "..");
        let has_home = record.class != MountClass::Data || self.home.is_some();
        is_plain && has_home && record.volume.is_none()
    }

    /// Checks that exactly the shared mounts name an owner, and stay within that owner's data.
    fn has_valid_owner(&self, source: &str, record: &MountRecord) -> bool {
        let Some(owner) = &record.owner else {
            return record.class != MountClass::Shared;
        };

        let is_inside = owner
            .data_path
            .split('/')
            .all(|part| !matches!(part, "" | "." | ".."));
        record.class == MountClass::Shared && is_inside && !self.writes_to(source)
    }

    fn check_service(
        &self,
        name: &str,
        service: &ProjectService,
        spec: &AgentSpec,
    ) -> ServiceResult {
        check_strings(name, service)?;
        check_numbers(service)?;
        self.check_dependencies(service)?;
        self.check_service_ports(service, spec)?;
        check_network_mode(service)
    }

    fn check_dependencies(&self, service: &ProjectService) -> ServiceResult {
        if !service
            .prerequisites()
            .all(|(name, _)| self.services.contains_key(name))
        {
            return Err("dependencies that are services of the stack");
        }

        let waits_forever = service.prerequisites().any(|(name, condition)| {
            let restart = self.services.get(name).map(|other| other.restart);
            condition == ServiceCondition::Completed && restart == Some(RestartPolicy::Permanent)
        });
        if waits_forever {
            return Err(
                "a service that ends, if it waits for its completion: the other always restarts",
            );
        }

        Ok(())
    }

    /// Checks `service.ports`, each of which links one of the agent's ports to a port in the
    /// container, its *target*.
    fn check_service_ports(&self, service: &ProjectService, spec: &AgentSpec) -> ServiceResult {
        let find_port = |name: &str| spec.ports.iter().find(|port| port.name == name);

        for link in &service.ports {
            // A standalone service needs no target, because it gets the number in `PORT`.
            let has_target = link.target.map_or(self.standalone, |number| number > 0);
            if !has_target || find_port(&link.name).is_none() {
                return Err("ports that the specification lists, each with a target above 0");
            }
        }

        if service.network == ServiceNetwork::Host {
            // With host networking, the engine cannot map one port number to another.
            for link in &service.ports {
                let number = find_port(&link.name).and_then(|port| port.number);
                if link.target.is_some() && link.target != number {
                    return Err(
                        "ports whose number is their target, in the network of the computer",
                    );
                }
            }
        } else if !service.ports.is_empty() && !service.network.publishes_ports() {
            return Err("the network of the stack or of the computer for its ports");
        }

        Ok(())
    }
}

/// Checks that a service has only the network options that its network mode supports.
fn check_network_mode(service: &ProjectService) -> ServiceResult {
    let networks_fit = service.networks.is_empty() || service.network == ServiceNetwork::Project;
    let bindings_fit = service.bindings.is_empty() || service.network.publishes_ports();
    if !networks_fit || !bindings_fit {
        return Err("a network of its own for networks and bindings");
    }

    let has_name_options =
        !service.extra_hosts.is_empty() || !service.dns.is_empty() || service.hostname.is_some();
    if has_name_options && service.network.owner().is_some() {
        return Err("a network of its own for hostname, extra_hosts and dns");
    }

    Ok(())
}

/// Checks the syntax of a service's names, paths and other strings.
fn check_strings(name: &str, service: &ProjectService) -> ServiceResult {
    if name.len() > MAX_NAME_LEN || !is_name(name) || !service.joined_containers().all(is_name) {
        return Err("names of letters, digits, `.`, `_` and `-`, its own of at most 63");
    }
    if !is_image(&service.image) {
        return Err("the name of an image, such as postgres:16");
    }
    if !service
        .digest
        .iter()
        .chain(&service.image_id)
        .all(|hash| is_digest(hash))
    {
        return Err("a digest of sha256: and 64 hexadecimal digits");
    }

    let variables: BTreeSet<&str> = service.secrets.iter().map(SecretName::variable).collect();
    let overlaps_env = variables.iter().any(|variable| service.env.contains_key(*variable));
    if variables.len() != service.secrets.len() || overlaps_env {
        return Err("a different variable for each secret, which env does not set");
    }

    if !service
        .folder
        .iter()
        .chain(&service.tmpfs)
        .all(|path| path.starts_with('/'))
    {
        return Err("absolute paths as folder and tmpfs");
    }
    if !service.extra_hosts.iter().all(|host| host.contains(':')) {
        return Err("extra_hosts as NAME:ADDRESS");
    }
    if !is_health_test(&service.health.test) {
        return Err("a health test that begins with CMD, CMD-SHELL or NONE");
    }
    if service.hooks().any(|hook| hook.command.is_empty()) {
        return Err("a command in each entry of post_start and pre_stop");
    }
    if service.labels.keys().any(|label| label.starts_with("covey.")) {
        return Err("labels that do not begin with `covey.`");
    }

    let devices = &service.privileges.devices;
    if !devices
        .iter()
        .all(|device| device.starts_with('/') || device.contains('='))
    {
        return Err("devices such as /dev/dri or nvidia.com/gpu=all");
    }

    Ok(())
}

/// Checks the limits, times and other numbers of a service.
fn check_numbers(service: &ProjectService) -> ServiceResult {
    for size in [service.memory_mib, service.shm_mib] {
        if size.is_some_and(|mib| !(1..=AgentLimits::MAX_MEMORY_MIB).contains(&mib)) {
            return Err("memory_mib and shm_mib within 1 to 1048576");
        }
    }
    if service.cpu_millis.is_some_and(|millis| millis < 10) {
        return Err("cpu_millis of at least 10");
    }
    if service.stop_ms.is_some_and(|ms| ms > AgentLimits::MAX_STOP_MS) {
        return Err("a stop timeout of at most a year");
    }

    let health = &service.health;
    let has_valid_times = health.every_ms.is_none_or(|ms| (1..=MAX_CHECK_MS).contains(&ms))
        && health.timeout_ms.is_none_or(|ms| (1..=MAX_CHECK_MS).contains(&ms))
        && health.start_period_ms.is_none_or(|ms| ms <= MAX_CHECK_MS);
    if !has_valid_times || health.failures == Some(0) {
        return Err("a health check with values above 0, and times of at most a day");
    }

    if !service.bindings.iter().all(|binding| binding.is_valid()) {
        return Err("ports from 1 to 65535, except the TCP ports 4700 to 4709, which Covey uses");
    }
    if !service.has_valid_options() {
        return Err("options that a compose file can set");
    }
    if !service.privileges.gpus.iter().all(has_gpu) {
        return Err("at least one GPU in gpus");
    }

    Ok(())
}

fn has_gpu(gpus: &ServiceGpus) -> bool {
    match gpus {
        ServiceGpus::All => true,
        ServiceGpus::Count(count) => *count > 0,
        ServiceGpus::Ids(ids) => !ids.is_empty(),
    }
}

/// Returns `true` if `test` is empty, or is one of Compose's three forms with the right number of
/// arguments.
fn is_health_test(test: &[String]) -> bool {
    let Some((form, words)) = test.split_first() else {
        return true;
    };
    matches!((form.as_str(), words.len()), ("NONE", 0) | ("CMD-SHELL", 1) | ("CMD", 1..))
}

fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

fn is_image(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "._-/:@".contains(c))
}

/// Returns `true` for a mount of the form `SOURCE:TARGET[:OPTIONS]`.
fn is_volume(text: &str) -> bool {
    let parts: Vec<&str> = text.split(':').collect();
    let (source, target, options) = match *parts {
        [source, target] => (source, target, "rw"),
        [source, target, options] => (source, target, options),
        _ => return false,
    };

    (is_name(source) || source.starts_with('/'))
        && target.starts_with('/')
        && options
            .split(',')
            .all(|option| super::Mount::OPTIONS.contains(&option))
}
