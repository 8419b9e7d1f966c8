//! Specification of an agent, and its validation.
//!
//! An [`AgentSpec`] describes what to run, where it may run, and within which limits. It is
//! replicated to all nodes, so [`AgentSpec::check`] covers only the rules that hold on every node.
//! The rules for projects, endpoints and addresses are in the modules of these names.

use std::{collections::BTreeSet, ops::RangeInclusive, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{
        ContinuityError, DataFolder, Dependency, Handoff, McpOptions, PartitionClass, Placement,
        PlacementStrategy, Port, PortProtocol, Program, RestartPolicy, RestartRule, Runtime,
        RuntimeKind, Stdio, SupervisionGroup, relative_program,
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
    /// State that the agent keeps, also on other nodes.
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
    /// Exceptions from the default probes, each as `[SERVICE=]off` or `[SERVICE=][PORT]/PATH`. A
    /// change needs no restart.
    #[serde(default)]
    #[ts(as = "Option<Vec<String>>", optional)]
    pub probes: Vec<String>,
    /// `true` if the command, the variables and the other private parts are left out, because the
    /// reader may neither run nor edit the agent.
    // The last field can be left out on the wire, so stored specifications keep their bytes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub redacted: bool,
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
    /// The clock runs slower while the node is starting more programs than it has CPUs.
    pub start_ms: u64,
    /// Maximum number of queued messages; further messages are rejected as busy.
    pub mailbox: u32,
    /// Messages that a program handles concurrently; further messages wait in the mailbox.
    /// `None`: the number that the program announces when it starts, or else one.
    #[serde(with = "zero_if_none")]
    #[ts(as = "Option<u32>")]
    pub concurrency: Option<u32>,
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

/// Encodes an optional positive number as a plain number on the wire, with zero for `None`.
mod zero_if_none {
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    pub(super) fn serialize<S: Serializer>(
        number: &(impl Copy + Into<Option<u32>>),
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let number: Option<u32> = (*number).into();
        if serializer.is_human_readable() {
            return number.serialize(serializer);
        }
        number.unwrap_or(0).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<u32>, D::Error> {
        if deserializer.is_human_readable() {
            return Option::deserialize(deserializer);
        }
        let number = u32::deserialize(deserializer)?;
        Ok(if number == 0 { None } else { Some(number) })
    }
}

impl AgentLimits {
    /// Maximum of `memory_mib`, above the memory of any machine.
    pub const MAX_MEMORY_MIB: u32 = 1 << 20;
    /// Maximum of `stop_ms`. A year is longer than any stop, and overflows no deadline.
    pub const MAX_STOP_MS: u64 = 365 * 86_400_000;
    /// Default stop timeout, as in Kubernetes.
    pub const STOP_TIMEOUT: Duration = Duration::from_secs(30);
    /// Default stop timeout for the classes `exclusive` and `majority_only`. Such an agent must
    /// have stopped before another node may start it, so a long timeout would delay every takeover.
    pub const FENCED_STOP_TIMEOUT: Duration = Duration::from_secs(5);
}

impl Default for AgentLimits {
    fn default() -> Self {
        Self {
            memory_mib: 512,
            handle_ms: 60_000,
            start_ms: 10_000,
            mailbox: 1_024,
            concurrency: None,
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
    /// A field is invalid, or does not fit the rest of the specification; `needs` says what it
    /// takes.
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
    /// Command or environment with which no program can be started: pass the data in a file.
    #[error("{what} has {size} bytes, and the limit is {max}: pass large data in a file")]
    TooLong {
        /// Argument or variable, or all of them.
        what: String,
        /// Size, in bytes.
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
    #[error("{name:?} is not a valid port name, or is used for two ports")]
    PortName { name: String },
    /// Port number of another agent: choose a different one, or leave the choice to the node.
    #[error("port {number} belongs to the agent {owner}: use a different one, or let Covey choose")]
    PortTaken { number: u16, owner: Name },
    /// Path that leaves the agent's folder.
    #[error("the path {path:?} is outside of the agent's folder")]
    Path { path: String },
    /// Value out of bounds.
    #[error("{field} is {value}, but must be from {min} to {max}")]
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
    /// Synchronous replication that could not keep its promise; `reason` names the remedy.
    #[error("{reason}")]
    Synchronous { reason: String },
}

impl AgentSpec {
    /// Maximum total size of an agent's files, in bytes. Larger sets of files go to the content
    /// store, and [`Program::tree`] refers to them.
    pub const MAX_FILES_SIZE: usize = 1 << 20;
    /// Maximum number of replicas: every node holds a name and a status per replica.
    pub const MAX_REPLICAS: u32 = 256;
    /// Maximum number of ports: one for each service of the largest stack. Every member listens at
    /// each of them.
    pub const MAX_PORTS: usize = 128;
    /// Maximum length of lists such as `depends_on`, `placement.near` and `placement.apart`.
    const MAX_RELATIONS: u64 = 32;
    /// Maximum number of secrets. Importing an environment file creates one secret per line. This
    /// leaves thirty lines of its own to each service of the largest stack.
    const MAX_SECRETS: u64 = 4_096;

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
            probes: Vec::new(),
            redacted: false,
        }
    }

    /// Validates all rules that do not depend on a node.
    ///
    /// # Errors
    ///
    /// Returns the first violated rule.
    pub fn check(&self) -> Result<(), SpecError> {
        let needs = "its command and variables, which only an admin's computer shows";
        require(!self.redacted, "a redacted specification", needs)?;
        if self.class == PartitionClass::Exclusive && self.handoff.state {
            return Err(SpecError::ExclusiveHandOff);
        }

        metadata::check(&self.metadata)?;
        self.check_runtime()?;
        if let Some(confinement) = self.runtime.confinement() {
            confinement.check()?;
        }
        self.check_ports()?;
        self.check_secrets()?;
        self.check_data()?;
        self.check_synchronous()?;
        self.check_mcp()?;
        self.check_cpu_limit()?;
        self.check_applicable_options()?;
        self.check_bounds()?;
        self.check_probes()
    }

    /// Rejects options that would have no effect on this agent.
    fn check_applicable_options(&self) -> Result<(), SpecError> {
        let is_concurrent = self.limits.concurrency.is_some_and(|limit| limit != 1);
        if is_concurrent && self.runtime.kind() == RuntimeKind::Builtin {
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

        Ok(())
    }

    /// Checks the ranges of numbers, and the lengths of lists and of the name.
    fn check_bounds(&self) -> Result<(), SpecError> {
        let Self { limits, restart, placement, .. } = self;

        let max_memory_mib = u64::from(AgentLimits::MAX_MEMORY_MIB);
        check_range("limits.memory_mib", limits.memory_mib.into(), 1..=max_memory_mib)?;
        check_range("limits.handle_ms", limits.handle_ms, 1..=86_400_000)?;
        check_range("limits.start_ms", limits.start_ms, 1..=3_600_000)?;
        check_range("limits.stop_ms", limits.stop_ms.unwrap_or(0), 0..=self.max_stop_ms())?;
        check_range("limits.mailbox", limits.mailbox.into(), 1..=65_536)?;
        check_range("limits.concurrency", limits.concurrency.unwrap_or(1).into(), 1..=65_536)?;

        check_range("restart.max_restarts", restart.max_restarts.into(), 0..=1_000)?;
        check_range("restart.window_ms", restart.window_ms, 1_000..=86_400_000)?;
        check_range("restart.backoff_ms", restart.backoff_ms, 1..=60_000)?;

        check_range("replicas", self.replicas.into(), 1..=u64::from(Self::MAX_REPLICAS))?;

        check_len("depends_on", &self.depends_on, Self::MAX_RELATIONS)?;
        check_len("probes", &self.probes, Self::MAX_RELATIONS)?;
        check_len("ports", &self.ports, Self::MAX_PORTS as u64)?;
        check_len("secrets", &self.secrets, Self::MAX_SECRETS)?;
        check_len("placement.near", &placement.near, Self::MAX_RELATIONS)?;
        check_len("placement.apart", &placement.apart, Self::MAX_RELATIONS)?;
        check_len("placement.capabilities", &placement.capabilities, Self::MAX_RELATIONS)?;

        let name_len = self.longest_instance_name_len();
        check_range("the length of the name", name_len, 1..=Name::MAX_LEN as u64)
    }

    /// Returns the maximum of `limits.stop_ms`.
    fn max_stop_ms(&self) -> u64 {
        // An exclusive agent must stop before its lease ends, and a lease lasts 12 hours at most.
        if self.class == PartitionClass::Exclusive {
            11 * 3_600_000
        } else {
            AgentLimits::MAX_STOP_MS
        }
    }

    fn check_runtime(&self) -> Result<(), SpecError> {
        match &self.runtime {
            Runtime::Program(program) => self.check_program(program),
            Runtime::Project(project) => {
                for service in project.services.values() {
                    let arguments = service.entrypoint.iter().chain(&service.command);
                    super::start_size::check(arguments, &service.env)?;
                }
                project.check(self)
            }
            Runtime::Endpoint { port, url } => self.check_endpoint(*port, url.as_deref()),
            Runtime::Builtin { .. } => Ok(()),
        }
    }

    fn check_program(&self, program: &Program) -> Result<(), SpecError> {
        let Program { command, files, folder, tree, .. } = program;

        if command.first().is_none_or(String::is_empty) {
            return Err(SpecError::NoCommand);
        }
        if self.runtime.stdio() == Stdio::Mcp && self.name.as_str().contains('/') {
            let needs = "an agent without a namespace in its name, which begins the names of tools";
            return Err(SpecError::Needs { field: "runtime.stdio", needs });
        }

        super::start_size::check(command, &program.env)?;

        let size = files.iter().map(|file| file.contents.len() + file.path.len()).sum();
        if size > Self::MAX_FILES_SIZE {
            return Err(SpecError::TooBig { size, max: Self::MAX_FILES_SIZE });
        }
        if let Some(file) = files.iter().find(|file| !is_inside_folder(&file.path)) {
            return Err(SpecError::Path { path: file.path.clone() });
        }
        if folder
            .as_ref()
            .is_some_and(|folder| !super::runtime::is_absolute_path(folder))
        {
            return Err(SpecError::Needs { field: "runtime.folder", needs: "an absolute path" });
        }

        // The files come from one source only: the specification, the content store, or a folder.
        if tree.is_some() && !files.is_empty() {
            let needs = "an agent without stored files (runtime.tree)";
            return Err(SpecError::Needs { field: "runtime.files", needs });
        }
        if folder.is_some() && (tree.is_some() || !files.is_empty()) {
            let needs = "a working folder that Covey manages, so remove runtime.folder";
            return Err(SpecError::Needs { field: "runtime.files", needs });
        }

        // A command such as `./run` must be among the agent's files. We can check that only if the
        // files are in the specification itself, and not in a folder or the content store.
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
        if self.name.as_str().contains('/') && Port::first_http(&self.ports).is_some() {
            let needs = "an agent without a namespace in its name, which is part of its address";
            return Err(SpecError::Needs { field: "ports", needs });
        }

        for (index, port) in self.ports.iter().enumerate() {
            let (earlier_ports, _) = self.ports.split_at(index);
            self.check_port(port, earlier_ports)?;
            check_health(port)?;
        }

        Ok(())
    }

    /// Checks the name, number and addresses of a port, also against the ports listed before it.
    fn check_port(&self, port: &Port, earlier_ports: &[Port]) -> Result<(), SpecError> {
        let is_repeated = earlier_ports.iter().any(|other| other.name == port.name);
        if is_repeated || !port.has_valid_name() {
            return Err(SpecError::PortName { name: port.name.clone() });
        }
        if port.number.is_some() && earlier_ports.iter().any(|other| other.number == port.number) {
            let needs = "a different number for each port";
            return Err(SpecError::Needs { field: "ports.number", needs });
        }

        let speaks_http = port.protocol.is_http();
        let is_first_http_port = speaks_http && Port::first_http(earlier_ports).is_none();
        port.check_addresses(self, is_first_http_port)?;
        if port.protocol == PortProtocol::Openai && !is_first_http_port {
            let needs = "the models at the first port that speaks HTTP";
            return Err(SpecError::Needs { field: "ports.protocol", needs });
        }

        if !speaks_http && port.belongs_to_nodes() {
            let needs = "a port outside of 4700 to 4709, which Covey uses itself";
            return Err(SpecError::Needs { field: "ports.number", needs });
        }
        if let Some(number) = port.number {
            check_range("ports.number", number.into(), 1..=65_535)?;
        }

        Ok(())
    }

    fn check_secrets(&self) -> Result<(), SpecError> {
        // A project checks the secrets of each service separately.
        if matches!(self.runtime, Runtime::Project(_)) {
            return Ok(());
        }

        let names: BTreeSet<&SecretName> = self.secrets.iter().collect();
        let variables: BTreeSet<&str> = self.secrets.iter().map(SecretName::variable).collect();
        require(variables.len() == names.len(), "secrets", "a different variable for each secret")?;

        match &self.runtime {
            Runtime::Builtin { .. } | Runtime::Endpoint { url: None, .. } => {
                require(self.secrets.is_empty(), "secrets", "a program, or an API at runtime.url")
            }
            Runtime::Program(Program { env, .. }) => {
                let overlaps_env = variables.iter().any(|name| env.contains_key(*name));
                require(!overlaps_env, "secrets", "variables that runtime.env does not set")
            }
            Runtime::Endpoint { url: Some(_), .. } | Runtime::Project(_) => Ok(()),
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

        check_range("data.copy_every_s", data.copy_every_s, 1..=86_400)?;
        check_range("data.takeover_after_s", data.takeover_after_s, 0..=30 * 86_400)?;
        check_range("data.max_loss_s", data.max_loss_s, 1..=30 * 86_400)?;
        check_len("data.exclude", &data.exclude, DataFolder::MAX_PATTERNS)
    }

    /// Returns `true` if the agent moves by a *hand-off*, in which its node passes the state or
    /// the data folder directly to the next node.
    ///
    /// To hand off its data, the program must exit first, and must restart on its old node if
    /// the hand-off then fails. Three kinds of agents therefore just stop, and continue elsewhere
    /// from their last snapshot:
    /// - Exclusive agents, which give up their lease when they stop.
    /// - Stacks that cannot start before another stack has arrived.
    /// - Agents that do not restart after every exit. The exception is a stack whose data lives in
    ///   the user's own folders, because a hand-off checks those for edits before the stack stops.
    #[must_use]
    pub fn hands_over_state(&self) -> bool {
        let resumes =
            self.restart.policy == RestartPolicy::Permanent || self.home_of_data().is_some();

        let needs_neighbour = self.compose_project().is_some_and(super::Project::needs_neighbour);

        self.keeps_state() && resumes && self.class != PartitionClass::Exclusive && !needs_neighbour
    }

    /// Returns `true` if the agent is still retried, at long intervals, after it has exceeded its
    /// restart limit. Agents in a supervision group are not, because each attempt would restart the
    /// other agents in the group.
    #[must_use]
    pub fn retries_after_failure(&self) -> bool {
        self.restart.policy == RestartPolicy::Permanent && self.group.is_none()
    }

    /// Returns `true` if each instance continues with the state or the data folder of the last one.
    #[must_use]
    pub fn keeps_state(&self) -> bool {
        self.stored_data().is_some()
    }

    /// Returns the settings of the agent's data set, which holds its data folder or its state;
    /// `None` if it has neither.
    #[must_use]
    pub fn stored_data(&self) -> Option<&DataFolder> {
        static STATE: DataFolder = DataFolder::STATE;

        if self.handoff.state {
            Some(&STATE)
        } else {
            self.data.as_ref()
        }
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

    /// Returns the number of tasks that the agent is assigned at a time; `None` if unlimited.
    ///
    /// A concurrency that the program announces does not count. It says how many calls may overlap
    /// safely, not how much work gets done, and an agent that started first would take tasks that
    /// idle agents could run.
    #[must_use]
    pub fn concurrency_limit(&self) -> Option<u32> {
        if self.runtime.kind() == RuntimeKind::Builtin {
            return None;
        }
        Some(self.limits.concurrency.unwrap_or(1))
    }

    /// Returns the number of replicas, clamped to the range that this version of Covey supports.
    #[must_use]
    pub fn replica_count(&self) -> u32 {
        self.replicas.clamp(1, Self::MAX_REPLICAS)
    }

    /// Returns the names of the instances: the agent's name, or a name per replica.
    pub fn instances(&self) -> impl Iterator<Item = Name> + '_ {
        let count = self.replica_count();
        (1..=count).filter_map(move |number| {
            if count == 1 {
                Some(self.name.clone())
            } else {
                self.instance(number)
            }
        })
    }

    /// Returns the name of a replica, counted from 1.
    #[must_use]
    pub fn instance(&self, number: u32) -> Option<Name> {
        Name::new(&format!("{}.{number}", self.name)).ok()
    }

    fn longest_instance_name_len(&self) -> u64 {
        let suffix_len = match self.replica_count() {
            1 => 0,
            count => format!(".{count}").len(),
        };
        (self.name.as_str().len() + suffix_len) as u64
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
    /// - Single containers with ports that the engine publishes: only one can bind each port.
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
            && !self.runtime.has_standalone_bindings()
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

/// Validates the health check of a port.
fn check_health(port: &Port) -> Result<(), SpecError> {
    let health = &port.health;
    check_range("ports.health.every_ms", health.every_ms, 100..=3_600_000)?;
    if let Some(timeout_ms) = health.timeout_ms {
        check_range("ports.health.timeout_ms", timeout_ms, 100..=86_400_000)?;
    }
    check_range("ports.health.failures", health.failures.into(), 1..=1_000)?;

    match &health.path {
        Some(path) => {
            require(path.starts_with('/'), "ports.health.path", "a `/` at its beginning")?;
            require(port.protocol.is_http(), "ports.health.path", "a port that speaks HTTP")
        }
        None => require(
            health.timeout_ms.is_none(),
            "ports.health.timeout_ms",
            "ports.health.path: a busy server passes the check without a path",
        ),
    }
}

/// Fails with the message "`field` needs `needs`" unless a rule is met.
pub(super) fn require(
    is_met: bool,
    field: &'static str,
    needs: &'static str,
) -> Result<(), SpecError> {
    if is_met {
        Ok(())
    } else {
        Err(SpecError::Needs { field, needs })
    }
}

fn check_range(
    field: &'static str,
    value: u64,
    range: RangeInclusive<u64>,
) -> Result<(), SpecError> {
    if range.contains(&value) {
        return Ok(());
    }

    let (min, max) = range.into_inner();
    Err(SpecError::OutOfBounds { field, value, min, max })
}

fn check_len<T>(field: &'static str, list: &[T], max: u64) -> Result<(), SpecError> {
    check_range(field, list.len() as u64, 0..=max)
}

/// Returns `true` for a relative path that cannot lead out of its folder on any operating system.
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
