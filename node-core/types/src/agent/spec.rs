//! Specification of an agent, and its validation.

use std::{collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{
        Confinement, ContinuityError, DataFolder, Dependency, Handoff, McpOptions, PartitionClass,
        Placement, PlacementStrategy, Port, PortProtocol, Program, RestartPolicy, RestartRule,
        Runtime, RuntimeKind, Stdio, SupervisionGroup, relative_program,
    },
    ids::Name,
    metadata::{self, Metadata, MetadataError},
    secret::SecretName,
};

/// Specification of an agent; identical on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub struct AgentSpec {
    /// Name of the agent; unique in the cluster.
    pub name: Name,
    #[serde(with = "crate::wire::tagged")]
    #[ts(as = "Runtime")]
    pub runtime: Runtime,
    #[serde(default)]
    pub capabilities: Vec<String>,
    #[serde(default)]
    pub restart: RestartRule,
    /// Placement constraints and strategy.
    #[serde(default)]
    pub placement: Placement,
    #[serde(default)]
    pub limits: AgentLimits,
    /// Searchable metadata in addition to the capabilities.
    #[serde(default)]
    pub metadata: Metadata,
    /// Number of replicas; more than one are named `NAME.1`, `NAME.2` and so on, and placed
    /// independently.
    #[serde(default = "default_replicas")]
    pub replicas: u32,
    /// Behaviour during a network partition.
    #[serde(default)]
    pub class: PartitionClass,
    /// State transfer on a move.
    #[serde(default)]
    pub handoff: Handoff,
    #[serde(default)]
    pub group: Option<SupervisionGroup>,
    #[serde(default)]
    pub depends_on: Vec<Dependency>,
    /// Ports of the agent's program.
    #[serde(default)]
    pub ports: Vec<Port>,
    /// Secrets that the program gets as environment variables of the same names.
    #[serde(default)]
    pub secrets: Vec<SecretName>,
    /// Folder that the program keeps, also on other nodes.
    #[serde(default)]
    pub data: Option<DataFolder>,
    /// Options of an MCP server.
    #[serde(default)]
    #[ts(optional = nullable)]
    pub mcp: Option<McpOptions>,
}

fn default_replicas() -> u32 {
    1
}

/// Resource limits of an agent; the host ends an agent that exceeds them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default, rename_all = "snake_case")]
pub struct AgentLimits {
    /// Resident memory of the process group, in MiB.
    pub memory_mib: u32,
    /// Maximum time per message, in milliseconds.
    pub handle_ms: u64,
    /// Maximum time from the start of a program to its response to `initialize`, in milliseconds.
    /// Time counts in full only while every starting program on the node has a CPU to itself.
    pub start_ms: u64,
    /// Maximum number of queued messages; further messages are rejected as busy.
    pub mailbox: u32,
    /// Messages that a program handles concurrently; further messages wait in the mailbox.
    pub concurrency: u32,
    /// Maximum number of tokens that the models of a server process in a day (UTC), prompts
    /// included; `None`: no limit.
    #[ts(optional = nullable)]
    pub tokens_per_day: Option<u64>,
    /// Maximum time from the request to stop until the end of the program, in milliseconds; `None`:
    /// 30 seconds, or five for the classes `exclusive` and `majority_only`.
    #[ts(optional = nullable)]
    pub stop_ms: Option<u64>,
    /// CPU time in percent of one CPU, to which the agent is throttled; `None`: no limit.
    #[ts(optional = nullable)]
    pub cpu_percent: Option<u32>,
}

impl AgentLimits {
    /// Maximum of `memory_mib`, above the memory of any machine.
    pub const MAX_MEMORY_MIB: u32 = 1 << 20;
    /// Maximum of `stop_ms`. A year is longer than any stop, and overflows no deadline.
    pub const MAX_STOP_MS: u64 = 365 * 86_400_000;
    /// Default stop timeout, as in Kubernetes.
    pub const STOP_TIMEOUT: Duration = Duration::from_secs(30);
    /// Default stop timeout of an agent that must end before it starts in another partition. It is
    /// short, because each takeover waits for it.
    pub const FENCED_STOP_TIMEOUT: Duration = Duration::from_secs(5);
}

impl Default for AgentLimits {
    fn default() -> Self {
        Self {
            memory_mib: 512,
            handle_ms: 60_000,
            start_ms: 10_000,
            mailbox: 1_024,
            concurrency: 1,
            tokens_per_day: None,
            stop_ms: None,
            cpu_percent: None,
        }
    }
}

/// Error of validating a specification.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpecError {
    /// Empty command.
    #[error("the command is empty")]
    NoCommand,
    /// State hand-off of an exclusive agent, whose state would be transferred before the agent
    /// ends: remove `handoff.state`.
    #[error("agents of class exclusive do not support state hand-off")]
    ExclusiveHandOff,
    /// Field without its precondition.
    #[error("{field} needs {needs}")]
    Needs { field: &'static str, needs: &'static str },
    /// Cyclic dependency: remove one of the relations.
    #[error("circular dependency: {}", path.iter().map(Name::as_str).collect::<Vec<_>>().join(" → "))]
    Cycle {
        /// Agents of the cycle, from the agent back to itself.
        path: Vec<Name>,
    },
    /// Specification of a replica: change the replicated agent.
    #[error("this is a replica of {of}: change {of} instead")]
    Replica {
        /// Replicated agent, whose specification sets the number of replicas.
        of: Name,
    },
    /// Edit after which the agent would not find its data.
    #[error(transparent)]
    OtherData(#[from] ContinuityError),
    /// Files too large.
    #[error("the files have {size} bytes in total, and the limit is {max}")]
    TooBig {
        /// Total size, in bytes.
        size: usize,
        /// Limit, in bytes.
        max: usize,
    },
    /// Invalid metadata.
    #[error("invalid metadata: {0}")]
    Metadata(#[from] MetadataError),
    /// Program missing from the files: send the program along, or use an absolute path or a bare
    /// name.
    #[error("the program {path} is not among the files of the agent: add it with `--file {path}`")]
    ProgramFile {
        /// Program as stated in the command.
        path: String,
    },
    /// Invalid or repeated name of a port: use lower-case letters, digits and hyphens.
    #[error("{name:?} is no valid name for a port, or names two of them")]
    PortName { name: String },
    /// Port number of another agent: choose a different one, or leave the choice to the node.
    #[error("port {number} belongs to the agent {owner}: use a different one, or let Covey choose")]
    PortTaken { number: u16, owner: Name },
    /// Path that leaves the agent's folder.
    #[error("the path {path:?} is outside of the agent's folder")]
    Path { path: String },
    /// Value out of bounds.
    #[error("{field} is {value}, which is not within {min} to {max}")]
    OutOfBounds {
        field: &'static str,
        value: u64,
        /// Minimum.
        min: u64,
        /// Maximum.
        max: u64,
    },
    /// Volume of a container in an unsupported form.
    #[error("the volume {volume:?} is neither NAME:/PATH nor /FOLDER:/PATH, with or without :ro")]
    Volume { volume: String },
    /// Invalid service of a project.
    #[error("the service {service} needs {needs}")]
    Service { service: String, needs: &'static str },
    /// Host name of another agent: remove it there first.
    #[error("the host name {host} belongs to the agent {owner}")]
    HostTaken { host: String, owner: Name },
}

impl AgentSpec {
    /// Maximum total size of an agent's files, in bytes. Larger sets of files go to the content
    /// store, and [`Program::tree`] refers to them.
    pub const MAX_FILES_SIZE: usize = 1 << 20;
    /// Maximum number of replicas: every node holds a name and a status per replica.
    pub const MAX_REPLICAS: u32 = 256;
    /// Maximum number of ports.
    const MAX_PORTS: u64 = 16;
    /// Maximum number of agents per relation.
    const MAX_RELATIONS: u64 = 32;
    /// Maximum number of secrets. An import makes one of each line of an environment file, and
    /// large ones have about a hundred lines.
    const MAX_SECRETS: u64 = 256;

    /// Creates a specification with default values.
    #[must_use]
    pub fn new(name: Name, runtime: Runtime) -> Self {
        Self {
            name,
            runtime,
            capabilities: Vec::new(),
            restart: RestartRule::default(),
            placement: Placement::default(),
            limits: AgentLimits::default(),
            metadata: Metadata::new(),
            replicas: default_replicas(),
            class: PartitionClass::default(),
            handoff: Handoff::default(),
            group: None,
            depends_on: Vec::new(),
            ports: Vec::new(),
            secrets: Vec::new(),
            data: None,
            mcp: None,
        }
    }

    /// Validates all rules that do not depend on a node.
    ///
    /// # Errors
    ///
    /// Returns the first violated rule.
    pub fn check(&self) -> Result<(), SpecError> {
        if self.class == PartitionClass::Exclusive && self.handoff.state {
            return Err(SpecError::ExclusiveHandOff);
        }
        metadata::check(&self.metadata)?;
        self.check_program()?;
        self.runtime.confinement().map_or(Ok(()), Confinement::check)?;
        self.check_ports()?;
        self.check_secrets()?;
        self.check_data()?;
        self.check_mcp()?;
        self.check_cpu_limit()?;
        let bounds = [
            (
                "limits.memory_mib",
                u64::from(self.limits.memory_mib),
                1,
                u64::from(AgentLimits::MAX_MEMORY_MIB),
            ),
            ("limits.handle_ms", self.limits.handle_ms, 1, 86_400_000),
            ("limits.start_ms", self.limits.start_ms, 1, 3_600_000),
            ("limits.stop_ms", self.limits.stop_ms.unwrap_or(0), 0, self.max_stop_ms()),
            ("limits.mailbox", u64::from(self.limits.mailbox), 1, 65_536),
            ("limits.concurrency", u64::from(self.limits.concurrency), 1, 65_536),
            ("restart.max_restarts", u64::from(self.restart.max_restarts), 0, 1_000),
            ("restart.window_ms", self.restart.window_ms, 1_000, 86_400_000),
            ("restart.backoff_ms", self.restart.backoff_ms, 1, 60_000),
            ("replicas", u64::from(self.replicas), 1, u64::from(Self::MAX_REPLICAS)),
            ("handoff.checkpoint_ms", self.handoff.checkpoint_ms, 100, 3_600_000),
            ("depends_on", self.depends_on.len() as u64, 0, Self::MAX_RELATIONS),
            ("ports", self.ports.len() as u64, 0, Self::MAX_PORTS),
            ("secrets", self.secrets.len() as u64, 0, Self::MAX_SECRETS),
            ("placement.near", self.placement.near.len() as u64, 0, Self::MAX_RELATIONS),
            ("placement.apart", self.placement.apart.len() as u64, 0, Self::MAX_RELATIONS),
            (
                "placement.capabilities",
                self.placement.capabilities.len() as u64,
                0,
                Self::MAX_RELATIONS,
            ),
            ("the length of the name", self.longest_instance_name_len(), 1, Name::MAX_LEN as u64),
        ];
        if self.limits.concurrency != 1 && self.runtime.kind() == RuntimeKind::Builtin {
            let needs = "a program: builtin agents handle any number of messages at a time";
            return Err(SpecError::Needs { field: "limits.concurrency", needs });
        }
        if self.limits.tokens_per_day.is_some() && !self.serves_models() {
            let needs = "a hosted API, or a port with \"protocol\": \"openai\"";
            return Err(SpecError::Needs { field: "limits.tokens_per_day", needs });
        }
        let is_spread = self.placement.strategy == PlacementStrategy::Spread && self.replicas > 1;
        if self.placement.spread_by.is_some() && !is_spread {
            let needs = "the strategy spread and more than one replica";
            return Err(SpecError::Needs { field: "placement.spread_by", needs });
        }
        bounds
            .into_iter()
            .find(|(_, value, min, max)| value < min || value > max)
            .map_or(Ok(()), |(field, value, min, max)| {
                Err(SpecError::OutOfBounds { field, value, min, max })
            })
    }

    /// Returns the maximum of `limits.stop_ms`.
    fn max_stop_ms(&self) -> u64 {
        // The stop timeout is part of the lease, which lasts 12 hours at most.
        if self.class == PartitionClass::Exclusive {
            11 * 3_600_000
        } else {
            AgentLimits::MAX_STOP_MS
        }
    }

    fn check_program(&self) -> Result<(), SpecError> {
        if let Runtime::Project(project) = &self.runtime {
            return project.check(self);
        }
        if let Runtime::Endpoint { port, url } = &self.runtime {
            return self.check_endpoint(*port, url.as_deref());
        }
        let Runtime::Program(Program { command, files, folder, tree, .. }) = &self.runtime else {
            return Ok(());
        };
        if command.first().is_none_or(String::is_empty) {
            return Err(SpecError::NoCommand);
        }
        if self.runtime.stdio() == Stdio::Mcp && self.name.as_str().contains('/') {
            let needs = "an agent without a namespace in its name, which begins the names of tools";
            return Err(SpecError::Needs { field: "runtime.stdio", needs });
        }
        let size = files.iter().map(|file| file.contents.len() + file.path.len()).sum();
        if size > Self::MAX_FILES_SIZE {
            return Err(SpecError::TooBig { size, max: Self::MAX_FILES_SIZE });
        }
        if let Some(file) = files.iter().find(|file| !is_inside_folder(&file.path)) {
            return Err(SpecError::Path { path: file.path.clone() });
        }
        if folder.as_ref().is_some_and(|folder| !super::runtime::is_absolute_path(folder)) {
            return Err(SpecError::Needs { field: "runtime.folder", needs: "an absolute path" });
        }
        if tree.is_some() && !files.is_empty() {
            let needs = "an agent without stored files (runtime.tree)";
            return Err(SpecError::Needs { field: "runtime.files", needs });
        }
        if folder.is_some() && (tree.is_some() || !files.is_empty()) {
            let needs = "a folder of its own, which an agent with runtime.folder has not";
            return Err(SpecError::Needs { field: "runtime.files", needs });
        }
        if let Some(command) = command.first()
            && folder.is_none()
            && tree.is_none()
            && let Some(path) = relative_program(command)
            && !files.iter().any(|file| file.path == path)
        {
            return Err(SpecError::ProgramFile { path: command.clone() });
        }
        Ok(())
    }

    fn check_ports(&self) -> Result<(), SpecError> {
        if self.handoff.state && self.accepts_no_messages() {
            let needs = "a program that accepts messages (runtime.stdio is json_rpc)";
            return Err(SpecError::Needs { field: "handoff.state", needs });
        }
        if self.ports.is_empty() {
            return Ok(());
        }
        if self.runtime.kind() == RuntimeKind::Builtin {
            return Err(SpecError::Needs { field: "ports", needs: "a program" });
        }
        let speaks_http = |port: &Port| port.protocol.is_http();
        if self.name.as_str().contains('/') && self.ports.iter().any(speaks_http) {
            let needs = "an agent without a namespace in its name, which is part of its address";
            return Err(SpecError::Needs { field: "ports", needs });
        }
        for (index, port) in self.ports.iter().enumerate() {
            let is_repeated = self.ports.iter().take(index).any(|other| other.name == port.name);
            if is_repeated || !port.has_valid_name() {
                return Err(SpecError::PortName { name: port.name.clone() });
            }
            let mut earlier_numbers =
                self.ports.iter().take(index).filter_map(|other| other.number);
            if earlier_numbers.any(|number| port.number == Some(number)) {
                let needs = "a different number for each port";
                return Err(SpecError::Needs { field: "ports.number", needs });
            }
            let is_first_http_port =
                speaks_http(port) && !self.ports.iter().take(index).any(speaks_http);
            port.check_addresses(self, is_first_http_port)?;
            if port.protocol == PortProtocol::Openai && !is_first_http_port {
                let needs = "the models at the first port that speaks HTTP";
                return Err(SpecError::Needs { field: "ports.protocol", needs });
            }
            if !speaks_http(port) && port.belongs_to_nodes() {
                let needs = "a number outside of 4700 to 4799, the ports of Covey itself";
                return Err(SpecError::Needs { field: "ports.number", needs });
            }
            let health = &port.health;
            for (field, value, min, max) in [
                ("ports.number", port.number.map_or(1, u64::from), 1, 65_535),
                ("ports.health.every_ms", health.every_ms, 100, 3_600_000),
                ("ports.health.timeout_ms", health.timeout_ms.unwrap_or(100), 100, 86_400_000),
                ("ports.health.failures", u64::from(health.failures), 1, 1_000),
            ] {
                if !(min..=max).contains(&value) {
                    return Err(SpecError::OutOfBounds { field, value, min, max });
                }
            }
            if health.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
                let needs = "a `/` at its beginning";
                return Err(SpecError::Needs { field: "ports.health.path", needs });
            }
            if health.timeout_ms.is_some() && health.path.is_none() {
                let needs = "ports.health.path: a busy server passes the check without a path";
                return Err(SpecError::Needs { field: "ports.health.timeout_ms", needs });
            }
            if health.path.is_some() && !speaks_http(port) {
                let needs = "a port that speaks HTTP";
                return Err(SpecError::Needs { field: "ports.health.path", needs });
            }
        }
        Ok(())
    }

    fn check_secrets(&self) -> Result<(), SpecError> {
        let needs_error = |needs| Err(SpecError::Needs { field: "secrets", needs });
        let variables: BTreeSet<&str> = self.secrets.iter().map(SecretName::variable).collect();
        match &self.runtime {
            Runtime::Project(_) => Ok(()),
            _ if variables.len() < self.secrets.iter().collect::<BTreeSet<_>>().len() => {
                needs_error("a different variable for each secret")
            }
            Runtime::Builtin { .. } | Runtime::Endpoint { url: None, .. }
                if !self.secrets.is_empty() =>
            {
                needs_error("a program, or an API at runtime.url")
            }
            Runtime::Program(Program { env, .. })
                if variables.iter().any(|name| env.contains_key(*name)) =>
            {
                needs_error("variables that runtime.env does not set")
            }
            Runtime::Builtin { .. } | Runtime::Program(_) | Runtime::Endpoint { .. } => Ok(()),
        }
    }

    fn check_data(&self) -> Result<(), SpecError> {
        let Some(data) = &self.data else { return Ok(()) };
        if matches!(self.runtime.kind(), RuntimeKind::Builtin | RuntimeKind::Endpoint) {
            return Err(SpecError::Needs { field: "data", needs: "a program" });
        }
        if self.handoff.state {
            let needs = "an agent without data, which is its state";
            return Err(SpecError::Needs { field: "handoff.state", needs });
        }
        let patterns = data.exclude.len() as u64;
        for (field, value, min, max) in [
            ("data.copy_every_s", data.copy_every_s, 1, 86_400),
            ("data.takeover_after_s", data.takeover_after_s, 0, 30 * 86_400),
            ("data.max_loss_s", data.max_loss_s, 1, 30 * 86_400),
            ("data.exclude", patterns, 0, DataFolder::MAX_PATTERNS),
        ] {
            if !(min..=max).contains(&value) {
                return Err(SpecError::OutOfBounds { field, value, min, max });
            }
        }
        Ok(())
    }

    /// Returns `true` if the agent moves by a hand-off of its exported state or of its data folder.
    ///
    /// With a data folder, the program ends before the hand-off, and the hand-off may then fail. An
    /// exclusive agent therefore has no hand-off: it releases its lease, and continues elsewhere
    /// from the last snapshot. An agent that does not restart after every exit also continues from
    /// the last snapshot, unless it has original folders, which are checked before it stops.
    #[must_use]
    pub fn hands_over_state(&self) -> bool {
        let resumes =
            self.restart.policy == RestartPolicy::Permanent || self.home_of_data().is_some();
        match self.data {
            Some(_) => resumes && self.class != PartitionClass::Exclusive,
            None => self.handoff.state,
        }
    }

    /// Returns `true` if the agent starts again at a long interval after it has exceeded its restart
    /// limit. In a supervision group the limit is final: each attempt would restart the siblings.
    #[must_use]
    pub fn retries_after_failure(&self) -> bool {
        self.restart.policy == RestartPolicy::Permanent && self.group.is_none()
    }

    /// Returns `true` if each instance continues with the state of the last one.
    #[must_use]
    pub fn keeps_state(&self) -> bool {
        self.handoff.state || self.data.is_some()
    }

    /// Returns `true` unless the agent is built in or speaks JSON-RPC on its standard streams.
    #[must_use]
    pub fn accepts_no_messages(&self) -> bool {
        match &self.runtime {
            Runtime::Builtin { .. } => false,
            Runtime::Program(Program { stdio, .. }) => *stdio != Stdio::JsonRpc,
            Runtime::Endpoint { .. } | Runtime::Project(_) => true,
        }
    }

    /// Returns `true` for a program that reads messages from its standard input.
    #[must_use]
    pub fn reads_input(&self) -> bool {
        self.runtime.stdio() != Stdio::Log
    }

    /// Returns the concurrency limit; `None` if unlimited.
    #[must_use]
    pub fn concurrency_limit(&self) -> Option<u32> {
        (self.runtime.kind() != RuntimeKind::Builtin).then_some(self.limits.concurrency)
    }

    /// Returns the number of replicas, clamped to the range that this version of Covey supports.
    #[must_use]
    pub fn replica_count(&self) -> u32 {
        self.replicas.clamp(1, Self::MAX_REPLICAS)
    }

    /// Returns the names of the instances: the agent's name, or a name per replica.
    pub fn instances(&self) -> impl Iterator<Item = Name> + '_ {
        let single = self.replica_count() == 1;
        let numbers = 1..=if single { 0 } else { self.replica_count() };
        let numbered = numbers.filter_map(|number| self.instance(number));
        single.then(|| self.name.clone()).into_iter().chain(numbered)
    }

    /// Returns the name of a replica, counted from 1.
    #[must_use]
    pub fn instance(&self, number: u32) -> Option<Name> {
        Name::new(&format!("{}.{number}", self.name)).ok()
    }

    fn longest_instance_name_len(&self) -> u64 {
        let digits =
            if self.replica_count() == 1 { 0 } else { self.replica_count().to_string().len() + 1 };
        (self.name.as_str().len() + digits) as u64
    }

    /// Returns `true` if two instances may run at once for a moment. A move then starts the new
    /// instance before it stops the old one, and clients of the ports notice nothing.
    ///
    /// These agents must not overlap:
    /// - Agents without a port: both instances would act, such as two bots that answer one message.
    /// - Agents that use a folder of the node: the folder may be on a shared disk, so both
    ///   instances could write to the same files.
    /// - Agents that accept messages: they call their node under their own name, which only one
    ///   instance owns.
    #[must_use]
    pub fn may_overlap(&self) -> bool {
        let uses_folder = match &self.runtime {
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => false,
            Runtime::Program(program) => program.folder.is_some(),
            Runtime::Project(project) => project.uses_computer(),
        };
        self.accepts_no_messages()
            && !self.ports.is_empty()
            && !uses_folder
            && !self.keeps_state()
            && self.class.permits_duplicates()
    }

    /// Returns the grace period of a stop before the host kills the agent: its stop timeout.
    #[must_use]
    pub fn stop_grace(&self) -> Duration {
        match (self.limits.stop_ms, self.class) {
            (Some(ms), _) => Duration::from_millis(ms),
            (None, PartitionClass::Exclusive | PartitionClass::MajorityOnly) => {
                AgentLimits::FENCED_STOP_TIMEOUT
            }
            (None, _) => AgentLimits::STOP_TIMEOUT,
        }
    }
}

fn is_inside_folder(path: &str) -> bool {
    !path.is_empty()
        && !path.contains(['\\', ':', '\0'])
        && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stop_timeout_is_short_by_default_only_where_a_takeover_waits_for_it() {
        let seconds = |class, stop_ms| {
            let spec =
                AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(Program::default()));
            let limits = AgentLimits { stop_ms, ..spec.limits };
            AgentSpec { limits, class, ..spec }.stop_grace().as_secs()
        };

        assert_eq!(seconds(PartitionClass::default(), None), 30);
        assert_eq!(seconds(PartitionClass::Exclusive, None), 5);
        assert_eq!(seconds(PartitionClass::MajorityOnly, None), 5);
        assert_eq!(seconds(PartitionClass::Exclusive, Some(600_000)), 600);
    }

    #[test]
    fn second_instance_may_run_beside_a_service_but_not_beside_a_bot_or_a_database() {
        let spec = |program, ports| {
            let name = Name::new("a").unwrap();
            AgentSpec { ports, ..AgentSpec::new(name, Runtime::Program(program)) }
        };
        let ports = || vec![Port::default()];
        let database = Program { folder: Some("/srv/db".to_owned()), ..Program::default() };
        let messages = Program { stdio: Stdio::JsonRpc, ..Program::default() };
        let class = PartitionClass::MajorityOnly;

        assert!(spec(Program::default(), ports()).may_overlap());
        for non_overlapping_spec in [
            spec(Program::default(), Vec::new()),
            spec(database, ports()),
            spec(messages, ports()),
            AgentSpec { class, ..spec(Program::default(), ports()) },
        ] {
            assert!(!non_overlapping_spec.may_overlap(), "{non_overlapping_spec:?}");
        }
    }
}
