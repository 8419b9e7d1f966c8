//! Shared state of all programs and containers of a node.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Weak},
    time::Duration,
};

use covey_os::task::TaskSet;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, DataFolder, ExitReason, Program, Runtime},
    job::JobExit,
    secret::{SecretName, SecretValue},
};
use parking_lot::Mutex;
use tokio::{
    sync::{OnceCell, mpsc, watch},
    task, time,
};

use super::{
    container,
    data::folders::DataFolders,
    instance::{Instance, TerminateOrder},
    memory, ports,
    program::{
        files::{self, ProgramStartError},
        job,
        mailbox::Mailbox,
        run,
        spawner::Spawner,
        tree,
    },
    starting::{PendingStarts, ProgramStart},
};
use crate::{
    config::HostConfig,
    container_network::ContainerNetwork,
    guard::GuardProgram,
    job::{JobError, JobProgram, JobSpool},
    log::InstanceLog,
    node_api::{AgentSecrets, NodeApi},
};

/// Shared state of all programs and containers of a node.
#[derive(Debug)]
pub(crate) struct Programs {
    pub(crate) home: PathBuf,
    pub(crate) work_dir: PathBuf,
    pub(crate) node: NodeId,
    pub(crate) guard: GuardProgram,
    pub(crate) agent_api: Arc<dyn NodeApi>,
    pub(crate) folders: Arc<DataFolders>,
    spawner: io::Result<Spawner>,
    groups: Arc<ProcessGroups>,
    /// Set once the containers of earlier processes of this node are removed.
    pub(crate) swept: Arc<OnceCell<()>>,
    pub(crate) container_network: watch::Sender<Option<ContainerNetwork>>,
    starts: PendingStarts,
    /// Leases of exclusive agents.
    terms: Mutex<BTreeMap<Name, LeaseTerm>>,
}

/// Lease of an exclusive agent: its end, and the process group that runs under it.
#[derive(Clone, Copy, Debug, Default)]
struct LeaseTerm {
    until: Duration,
    group: Option<u32>,
}

/// Running process groups, for the memory limits.
#[derive(Debug, Default)]
struct ProcessGroups {
    instances: Mutex<BTreeMap<i32, Weak<Instance>>>,
}

/// Parts of one instance.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProgramParts<'a> {
    pub(crate) instance: &'a Arc<Instance>,
    pub(crate) spec: &'a AgentSpec,
    pub(crate) mailbox: &'a Mailbox,
    pub(crate) log: &'a InstanceLog,
    /// Secrets, once the instance starts; its log masks them.
    pub(crate) secrets: &'a [(SecretName, SecretValue)],
}

impl ProgramParts<'_> {
    /// Returns the variables of the instance: its ports, `env` of its specification, its secrets,
    /// and its identity.
    pub(crate) fn variables(
        &self,
        node: NodeId,
        env: &BTreeMap<String, String>,
        ports: &BTreeMap<&str, String>,
    ) -> BTreeMap<String, String> {
        let token = self.instance.token.map(|token| ("COVEY_TOKEN", token.to_string()));
        let identity = [
            ("COVEY_AGENT", self.spec.name.to_string()),
            ("COVEY_NODE", node.to_string()),
            ("COVEY_EPOCH", self.instance.epoch.0.to_string()),
        ];
        let own = |(name, value): (&str, String)| (name.to_owned(), value);
        let numbers = ports.iter().map(|(name, number)| own((*name, number.clone())));
        let mut variables: BTreeMap<_, _> = numbers.collect();
        variables.extend(
            env.iter().map(|(name, value)| own((name.as_str(), ports::expand(value, ports)))),
        );
        let secrets = self.secrets.iter();
        variables
            .extend(secrets.map(|(name, value)| own((name.as_str(), value.reveal().to_owned()))));
        variables.extend(identity.into_iter().chain(token).map(own));
        variables
    }
}

impl Programs {
    pub(crate) fn start(
        config: HostConfig,
        container_network: watch::Sender<Option<ContainerNetwork>>,
        tasks: &TaskSet,
    ) -> Self {
        files::sweep(&config.work_dir);
        tree::resume_below(&config.data_dir);
        let groups = Arc::new(ProcessGroups::default());
        tasks.spawn_critical("memory limits", watch(Arc::downgrade(&groups)));
        let swept = Arc::new(OnceCell::new());
        tasks.spawn(container::sweep_at_start(Arc::clone(&swept), config.node));
        let folders = DataFolders::new(config.node, config.wall, &config.data_dir, config.content);
        Self {
            folders: Arc::new(folders),
            home: config.home,
            work_dir: config.work_dir,
            node: config.node,
            spawner: Spawner::start(config.guard.clone()),
            guard: config.guard,
            agent_api: config.agent_api,
            groups,
            swept,
            container_network,
            starts: PendingStarts::default(),
            terms: Mutex::default(),
        }
    }

    /// Runs a program or container until its end, and calls `started` once it accepts calls or
    /// connections. Returns the exit reason, and whether a message was in progress.
    pub(crate) async fn live(
        &self,
        part: ProgramParts<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: impl FnMut() + Send,
    ) -> (ExitReason, bool) {
        if let Runtime::Container(container) = &part.spec.runtime {
            return (container::live(self, part, container, orders, started).await, false);
        }
        run::live(self, part, orders, started).await
    }

    /// Runs the program of a job; see [`Host::run_job`](crate::Host::run_job).
    pub(crate) async fn run_job(
        &self,
        job: JobProgram,
        spool: &JobSpool,
        stop: impl Future<Output = ()> + Send,
    ) -> Result<JobExit, JobError> {
        job::run(self, job, spool, stop).await
    }

    /// Returns secrets with their values.
    pub(crate) async fn secrets(
        &self,
        names: &[SecretName],
    ) -> Result<AgentSecrets, ProgramStartError> {
        if names.is_empty() {
            return Ok(AgentSecrets::new());
        }
        let found = self.agent_api.secrets(names.to_vec()).await;
        found.map_err(ProgramStartError::CannotRun)
    }

    /// Returns the variable with the path of an agent's data folder, if there is one.
    pub(crate) fn folder_variable(&self, spec: &AgentSpec) -> Option<(&'static str, String)> {
        spec.data.as_ref()?;
        let path = self.folders.path(&spec.name);
        Some((DataFolder::VARIABLE, path.to_string_lossy().into_owned()))
    }

    /// Writes the stored files of an agent to the `folder` of an instance.
    pub(crate) async fn fetch_files(
        &self,
        spec: &AgentSpec,
        folder: &Path,
    ) -> Result<(), ProgramStartError> {
        let Runtime::Program(Program { tree: Some(tree), .. }) = &spec.runtime else {
            return Ok(());
        };
        files::remove(folder)?;
        let written = self.agent_api.files(*tree, folder.to_owned()).await;
        written.map_err(ProgramStartError::CannotRun)
    }

    /// Starts the timeout for the start of a program.
    pub(crate) fn starts(&self, limit_ms: u64) -> ProgramStart {
        self.starts.begin(Duration::from_millis(limit_ms))
    }

    pub(crate) fn spawner(&self) -> io::Result<&Spawner> {
        self.spawner.as_ref().map_err(|error| io::Error::new(error.kind(), error.to_string()))
    }

    /// Extends the lease of an exclusive agent's program.
    pub(crate) async fn extend_lease(&self, name: &Name, until: Duration) {
        let group = {
            let mut terms = self.terms.lock();
            let term = terms.entry(name.clone()).or_default();
            term.until = until;
            term.group
        };
        if let (Some(group), Ok(spawner)) = (group, self.spawner()) {
            spawner.extend_lease(group, until).await;
        }
    }

    /// Drops the lease of an exclusive agent; none of its programs runs, or will before the next
    /// grant.
    pub(crate) fn drop_lease(&self, name: &Name) {
        self.terms.lock().remove(name);
    }

    /// Returns the end of the lease of an exclusive agent's instance; `None` for other agents.
    pub(crate) fn term(&self, instance: &Instance) -> Option<Duration> {
        instance.token?;
        Some(self.terms.lock().get(&instance.name).copied().unwrap_or_default().until)
    }

    /// Records the process group of an exclusive agent's program, or its end with `None`. Returns
    /// the end of the lease, which may have changed meanwhile.
    pub(crate) fn runs_in(&self, instance: &Instance, group: Option<u32>) -> Option<Duration> {
        instance.token?;
        let mut terms = self.terms.lock();
        let term = terms.get_mut(&instance.name)?;
        term.group = group;
        Some(term.until)
    }

    pub(crate) fn watch(&self, group: i32, instance: &Arc<Instance>) {
        self.groups.instances.lock().insert(group, Arc::downgrade(instance));
    }

    pub(crate) fn unwatch(&self, group: i32) {
        self.groups.instances.lock().remove(&group);
    }
}

/// Kills instances that exceed their memory limit; ends with the host.
async fn watch(groups: Weak<ProcessGroups>) {
    /// Pause after a count of shared pages, as a multiple of its duration: 5 % of a CPU.
    const PAUSE: u32 = 20;

    // Groups that are below their limits only without duplicates.
    let mut paused: BTreeMap<i32, time::Instant> = BTreeMap::new();
    loop {
        time::sleep(memory::SAMPLE_INTERVAL).await;
        let Some(groups) = groups.upgrade() else { return };
        let ids =
            groups.instances.lock().keys().copied().collect::<std::collections::BTreeSet<_>>();
        if ids.is_empty() {
            drop(groups);
            continue;
        }
        let used = match task::spawn_blocking(move || memory::used(&ids)).await {
            Ok(Ok(used)) => used,
            Ok(Err(error)) => {
                tracing::warn!(%error, "memory of agents cannot be read");
                continue;
            }
            Err(_runtime_ends) => return,
        };
        paused.retain(|_, until| *until > time::Instant::now());
        for (group, memory::GroupUsage { kib, cpu }) in used {
            let instance = groups.instances.lock().get(&group).and_then(Weak::upgrade);
            let Some(instance) = instance else { continue };
            instance.meter.set_use(cpu, kib);
            let limit_mib = instance.limits.memory_mib;
            let limit_kib = u64::from(limit_mib) * 1_024;
            if kib <= limit_kib || paused.contains_key(&group) {
                continue;
            }
            let begun = time::Instant::now();
            let counted = task::spawn_blocking(move || memory::without_duplicates(group)).await;
            let kib = counted.ok().flatten().unwrap_or(kib);
            if kib <= limit_kib {
                paused.insert(group, time::Instant::now() + PAUSE * begun.elapsed());
            } else {
                let used_mib = u32::try_from(kib.div_ceil(1_024)).unwrap_or(u32::MAX);
                instance.kill(ExitReason::OverMemory { used_mib, limit_mib });
            }
        }
    }
}
