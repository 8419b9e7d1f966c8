//! Shared state of all programs and containers of a node.
//!
//! `RuntimeResources` exists once per host, and `RunContext` adds the parts of a single instance.
//! This module also runs the task that enforces memory limits, and tracks leases.
//!
//! An *exclusive* agent must never run twice, so a node may run it only while it holds a *lease*.
//! If the lease runs out, a helper process, the *guard*, kills the program.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::PathBuf,
    sync::{Arc, Weak},
    time::Duration,
};

use covey_os::task::{TaskSet, spawn_blocking};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, DataFolder, ExitReason},
    secret::{SecretName, SecretValue},
};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, watch},
    time,
};

use super::{
    ended_instances::EndedInstances,
    exec::ExecEnvironment,
    folders::{ContainerCheck, DataFolders, ProxySource},
    instance::Instance,
    job_meter::JobMeter,
    lifecycle::ProgramStartError,
    mailbox::Mailbox,
    ports,
    process::spawner::Spawner,
    stack_table::StackTable,
    start_timeout::{PendingStarts, ProgramStart},
    usage,
    workload::Workload,
};
use crate::{
    config::HostConfig,
    container_network::ContainerNetworks,
    identity::ProgramTokens,
    leftovers::Leftovers,
    log::InstanceLog,
    node_api::{AgentSecrets, NodeApi},
    process_guard::GuardProgram,
};

/// Shared state of all programs and containers of a node.
#[derive(Debug)]
pub(crate) struct RuntimeResources {
    /// Data folder of the node.
    pub(crate) home: PathBuf,
    /// Parent of the temporary working folders of instances.
    pub(crate) work_dir: PathBuf,
    pub(crate) node: NodeId,
    pub(crate) guard: GuardProgram,
    pub(crate) agent_api: Arc<dyn NodeApi>,
    pub(crate) folders: Arc<DataFolders>,
    /// Files that programs wrote outside of their data, which are set aside for a person.
    pub(crate) leftovers: Leftovers,
    pub(crate) job_meter: JobMeter,
    pub(crate) tokens: ProgramTokens,
    /// Thread that starts programs. If it could not be created, each start reports the error.
    spawner: io::Result<Spawner>,
    groups: Arc<ProcessGroups>,
    /// Ended instances whose containers have yet to be removed.
    pub(crate) ended: Arc<EndedInstances>,
    pub(crate) stacks: Arc<StackTable>,
    pub(crate) container_networks: watch::Sender<ContainerNetworks>,
    starts: PendingStarts,
    /// Leases of exclusive agents.
    leases: Mutex<BTreeMap<Name, LeaseTerm>>,
}

/// Lease of an exclusive agent.
#[derive(Clone, Copy, Debug, Default)]
struct LeaseTerm {
    /// End of the lease, in time since the machine booted.
    until: Duration,
    /// Process group that runs under the lease.
    group: Option<u32>,
}

/// Owners of process groups by the id of the group, for enforcing memory limits.
#[derive(Debug, Default)]
struct ProcessGroups {
    owners: Mutex<BTreeMap<i32, GroupOwner>>,
}

/// Instance or job with a memory limit.
#[derive(Clone, Debug)]
enum GroupOwner {
    Instance(Weak<Instance>),
    Job {
        limit_mib: u32,
        /// Receives a message once the job exceeds the limit; closed at the end of the job.
        excess: mpsc::Sender<()>,
    },
}

impl GroupOwner {
    /// Records the group's usage, and returns its limit in MiB; `None` if the instance has ended.
    fn record(&self, usage: usage::GroupUsage) -> Option<u32> {
        match self {
            Self::Instance(instance) => {
                let instance = instance.upgrade()?;
                instance.meter.set_usage(usage.cpu, usage.kib);
                Some(instance.limits.memory_mib)
            }
            Self::Job { limit_mib, .. } => Some(*limit_mib),
        }
    }

    fn kill(&self, reason: ExitReason) {
        match self {
            Self::Instance(instance) => {
                if let Some(instance) = instance.upgrade() {
                    instance.kill(reason);
                }
            }
            Self::Job { excess, .. } => {
                // A full channel means that the excess is already reported.
                let _ = excess.try_send(());
            }
        }
    }

    fn is_ended_job(&self) -> bool {
        matches!(self, Self::Job { excess, .. } if excess.is_closed())
    }
}

/// References to the parts of one instance that its program or container needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunContext<'a> {
    pub(crate) instance: &'a Arc<Instance>,
    pub(crate) spec: &'a AgentSpec,
    pub(crate) mailbox: &'a Mailbox,
    pub(crate) log: &'a InstanceLog,
    /// Secrets of the instance, empty before its start. The log masks their values.
    pub(crate) secrets: &'a [(SecretName, SecretValue)],
}

impl RunContext<'_> {
    /// Makes the started processes or containers available to snapshots and commands.
    pub(crate) fn attach(&self, workload: Workload) {
        self.instance.set_workload(Some(workload.clone()));
        self.instance.execs.open(ExecEnvironment {
            spec: Arc::new(self.spec.clone()),
            log: self.log.clone(),
            secrets: self.secrets.to_vec(),
            workload,
        });
    }

    /// Returns the environment variables of the instance: its ports, `env` of its specification,
    /// its secrets, and its identity. If a name occurs twice, the later of these sources wins.
    pub(crate) fn variables(
        &self,
        node: NodeId,
        env: &BTreeMap<String, String>,
        ports: &BTreeMap<&str, String>,
    ) -> BTreeMap<String, String> {
        let mut variables = BTreeMap::new();
        for (&name, number) in ports {
            variables.insert(name.to_owned(), number.clone());
        }
        for (name, value) in env {
            variables.insert(name.clone(), ports::expand(value, ports));
        }
        for (name, value) in self.secrets {
            variables.insert(name.variable().to_owned(), value.reveal().to_owned());
        }

        variables.insert("COVEY_AGENT".to_owned(), self.spec.name.to_string());
        variables.insert("COVEY_NODE".to_owned(), node.to_string());
        variables.insert("COVEY_EPOCH".to_owned(), self.instance.epoch.0.to_string());
        if let Some(token) = self.instance.token {
            variables.insert("COVEY_TOKEN".to_owned(), token.to_string());
        }

        variables
    }
}

impl RuntimeResources {
    /// Creates the state, and starts enforcing memory limits.
    pub(crate) fn start(
        config: HostConfig,
        ended: Arc<EndedInstances>,
        proxy: Option<Box<dyn ProxySource>>,
        container_check: ContainerCheck,
        container_networks: watch::Sender<ContainerNetworks>,
        tasks: &TaskSet,
    ) -> Self {
        let groups = Arc::new(ProcessGroups::default());
        tasks.spawn_critical("memory limits", enforce_memory_limits(Arc::downgrade(&groups)));

        let folders = DataFolders::new(
            config.node,
            config.wall,
            &config.data_dir,
            config.content,
            proxy,
            container_check,
        );

        Self {
            folders: Arc::new(folders),
            leftovers: Leftovers::new(config.home.join("leftovers"), config.wall),
            home: config.home,
            work_dir: config.work_dir,
            node: config.node,
            spawner: Spawner::start(config.guard.clone()),
            guard: config.guard,
            agent_api: config.agent_api,
            job_meter: JobMeter::default(),
            tokens: ProgramTokens::default(),
            groups,
            stacks: Arc::clone(&ended.stacks),
            ended,
            container_networks,
            starts: PendingStarts::default(),
            leases: Mutex::default(),
        }
    }

    /// Fetches the values of the secrets `names` from the node.
    pub(crate) async fn secrets(
        &self,
        names: &[SecretName],
    ) -> Result<AgentSecrets, ProgramStartError> {
        if names.is_empty() {
            return Ok(AgentSecrets::new());
        }

        self.agent_api
            .secrets(names.to_vec())
            .await
            .map_err(ProgramStartError::CannotRun)
    }

    /// Returns the variable with the path of an agent's data folder, if there is one.
    pub(crate) fn folder_variable(&self, spec: &AgentSpec) -> Option<(&'static str, String)> {
        spec.data.as_ref()?;
        let path = self.folders.path(&spec.name);
        Some((DataFolder::VARIABLE, path.to_string_lossy().into_owned()))
    }

    /// Starts the timeout for the start of a program.
    pub(crate) fn begin_start_timeout(&self, limit_ms: u64) -> ProgramStart {
        self.starts.begin(Duration::from_millis(limit_ms))
    }

    pub(crate) fn spawner(&self) -> io::Result<&Spawner> {
        self.spawner
            .as_ref()
            .map_err(|error| io::Error::new(error.kind(), error.to_string()))
    }

    /// Extends the lease of an exclusive agent's program.
    pub(crate) async fn extend_lease(&self, name: &Name, until: Duration) {
        let group = {
            let mut leases = self.leases.lock();
            let lease = leases.entry(name.clone()).or_default();
            lease.until = until;
            lease.group
        };

        if let Some(group) = group
            && let Ok(spawner) = self.spawner()
        {
            spawner.extend_lease(group, until).await;
        }
    }

    /// Forgets the lease of an exclusive agent. The caller makes sure that the agent is not
    /// running, and does not start until it has a new lease.
    pub(crate) fn drop_lease(&self, name: &Name) {
        self.leases.lock().remove(name);
    }

    /// Returns the end of the lease of an exclusive agent's instance; `None` for other agents.
    pub(crate) fn lease_end(&self, instance: &Instance) -> Option<Duration> {
        // Only exclusive agents have a fencing token.
        instance.token?;

        // A lease that was never granted counts as expired.
        let leases = self.leases.lock();
        Some(leases.get(&instance.name).map_or(Duration::ZERO, |lease| lease.until))
    }

    /// Records which process group runs under an exclusive agent's lease; `group` is `None` once
    /// the program has ended. Returns the current end of the lease, or `None` if there is no lease.
    pub(crate) fn set_process_group(
        &self,
        instance: &Instance,
        group: Option<u32>,
    ) -> Option<Duration> {
        // Only exclusive agents have a fencing token.
        instance.token?;

        let mut leases = self.leases.lock();
        let lease = leases.get_mut(&instance.name)?;
        lease.group = group;
        Some(lease.until)
    }

    /// Starts enforcing the memory limit of `instance` on the process group `group`.
    pub(crate) fn watch(&self, group: i32, instance: &Arc<Instance>) {
        self.groups
            .owners
            .lock()
            .insert(group, GroupOwner::Instance(Arc::downgrade(instance)));
    }

    /// Waits until the process group of a job uses more than `limit_mib`.
    pub(crate) async fn wait_for_memory_excess(&self, group: i32, limit_mib: u32) {
        let (excess, mut report) = mpsc::channel(1);
        self.groups
            .owners
            .lock()
            .insert(group, GroupOwner::Job { limit_mib, excess });
        report.recv().await;
    }

    /// Stops enforcing a memory limit on the process group `group`.
    pub(crate) fn unwatch(&self, group: i32) {
        self.groups.owners.lock().remove(&group);
    }
}

/// Kills instances and jobs that exceed their memory limit; ends with the host.
async fn enforce_memory_limits(groups: Weak<ProcessGroups>) {
    // The cheap samples below count shared pages once per process, so a group can seem to be over
    // its limit when it is not. We confirm with an exact but slow measurement. If the group passes,
    // this map holds the earliest time to measure it again.
    let mut next_measurements: BTreeMap<i32, time::Instant> = BTreeMap::new();
    let mut pace = usage::pace::SamplePace::default();

    loop {
        pace.wait().await;
        let Some(groups) = groups.upgrade() else { return };

        groups.owners.lock().retain(|_, owner| !owner.is_ended_job());
        let ids: BTreeSet<i32> = groups.owners.lock().keys().copied().collect();
        if !pace.is_due(&ids) {
            continue;
        }

        let usages = match spawn_blocking(move || usage::group_usage(&ids)).await {
            Ok(Ok(usages)) => usages,
            Ok(Err(error)) => {
                tracing::warn!(%error, "memory of agents cannot be read");
                continue;
            }
            Err(_runtime_ends) => return,
        };
        pace.record(&usages);

        next_measurements.retain(|_, until| *until > time::Instant::now());
        for (group, usage) in usages {
            let Some(owner) = groups.owners.lock().get(&group).cloned() else {
                continue;
            };
            let Some(limit_mib) = owner.record(usage) else { continue };

            let seems_over_limit = usage.kib > u64::from(limit_mib) * 1_024;
            if !seems_over_limit || next_measurements.contains_key(&group) {
                continue;
            }

            if let Some(next) = kill_if_over_limit(group, &owner, usage.kib, limit_mib).await {
                next_measurements.insert(group, next);
            }
        }
    }
}

/// Measures a group exactly, and kills it if it exceeds its limit. Otherwise returns the earliest
/// time for the next exact measurement.
///
/// `summed_kib` is the estimate from the cheap sample. It is used only if no exact value is
/// available.
async fn kill_if_over_limit(
    group: i32,
    owner: &GroupOwner,
    summed_kib: u64,
    limit_mib: u32,
) -> Option<time::Instant> {
    /// Pause after an exact measurement of a group, as a multiple of the time that the measurement
    /// took. This limits the cost to 5 % of a CPU.
    const PAUSE_FACTOR: u32 = 20;

    let start = time::Instant::now();
    let kib = match spawn_blocking(move || usage::deduplicated_resident_kib(group)).await {
        Ok(Some(exact_kib)) => exact_kib,
        _ => summed_kib,
    };
    if kib <= u64::from(limit_mib) * 1_024 {
        return Some(time::Instant::now() + PAUSE_FACTOR * start.elapsed());
    }

    let used_mib = u32::try_from(kib.div_ceil(1_024)).unwrap_or(u32::MAX);
    owner.kill(ExitReason::OverMemory { used_mib, limit_mib });
    None
}
