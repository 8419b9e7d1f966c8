//! Metrics of the agents on this node.
//!
//! Each instance has a meter that counts its calls and holds its latest CPU and memory usage. The
//! node reads the meters through these methods. A *project* is a stack: an agent whose containers,
//! its *services*, come from a compose file.

use std::{collections::BTreeMap, sync::atomic::Ordering};

use covey_node_logic::{metrics::Histogram, node::ProbeOrders};
use covey_types::{
    Epoch, Name,
    agent::{
        AgentKind, ProjectHealth, ServicePhase, ServiceStatus,
        probe::{ProbeState, ProbeStatus},
        wait::StartProgress,
    },
};

use super::{Host, InstanceRuntime};
use crate::{
    icon::Icon, job::JobMeasure, method_counters::MethodMeasure, probe::LatestResponses,
    runtime::instance::Instance, wait_meter::MeasuredWait,
};

/// Health of one instance of a stack.
#[derive(Debug)]
pub struct HealthReport {
    pub name: Name,
    pub epoch: Epoch,
    pub health: ProjectHealth,
}

/// Metrics of one instance; `None` for values that cannot be measured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentMeasure {
    pub name: Name,
    pub epoch: Epoch,
    pub kind: AgentKind,
    /// `true` if calls can reach the agent: as messages, or as calls of MCP tools.
    pub accepts_calls: bool,
    /// Number of messages in the mailbox or in progress, and the capacity of the mailbox.
    pub mailbox: (u32, u32),
    /// Calls to the instance, failures included.
    pub calls: u64,
    /// Failed calls: answered with an error, timed out, or unanswered.
    pub failed: u64,
    /// Unexpected exits of the agent on this node since the node started.
    pub crashes: u64,
    /// CPU time of its processes, in microseconds per second.
    pub cpu_us_per_s: Option<u64>,
    /// Resident memory of its processes, in KiB.
    pub memory_kib: Option<u64>,
    /// Latencies of responses since the last measurement; `None` if not requested or without
    /// responses.
    pub latency: Option<Histogram>,
}

impl Host {
    /// Measures every agent on this node. If `with_latency` is set, also returns and resets the
    /// latencies that were recorded since the last such call.
    #[must_use]
    pub fn measure(&self, with_latency: bool) -> Vec<AgentMeasure> {
        self.table
            .all()
            .iter()
            .map(|agent| self.measure_instance(&agent.instance, with_latency))
            .collect()
    }

    fn measure_instance(&self, instance: &Instance, with_latency: bool) -> AgentMeasure {
        let (calls, failed) = instance.meter.counts();

        AgentMeasure {
            name: instance.name.clone(),
            epoch: instance.epoch,
            kind: instance.kind,
            accepts_calls: !instance.accepts_no_messages || instance.kind == AgentKind::Mcp,
            mailbox: instance.backlog.fill(),
            calls,
            failed,
            crashes: self.inner.exits.count(&instance.name),
            cpu_us_per_s: instance.meter.cpu_us_per_s(),
            memory_kib: instance.meter.memory_kib(),
            latency: if with_latency {
                instance.meter.take_latency()
            } else {
                None
            },
        }
    }

    /// Returns the usage of the jobs on this node since the last call, by name. Blocks to read the
    /// process table while jobs run.
    #[must_use]
    pub fn measure_jobs(&self) -> BTreeMap<Name, JobMeasure> {
        self.inner.programs.job_meter.measure()
    }

    /// Returns the calls of each method of an agent on this node; empty if this node does not run
    /// the agent.
    #[must_use]
    pub fn measure_methods(&self, name: &Name) -> Vec<MethodMeasure> {
        self.table
            .latest(name)
            .map(|agent| agent.instance.meter.methods.all())
            .unwrap_or_default()
    }

    /// Records that an agent waits for another agent or for a lock, until the result is dropped.
    /// Returns `None` unless the agent is a program on this node.
    #[must_use]
    pub fn begin_wait(&self, name: &Name) -> Option<MeasuredWait> {
        let agent = self.table.latest(name)?;
        let InstanceRuntime::Process(mailbox) = &agent.runtime else {
            return None;
        };
        Some(agent.instance.meter.waits.begin_wait(mailbox.concurrency()))
    }

    /// Returns the share of its recent time in calls that each agent has waited, in parts per
    /// million. Leaves out the programs that were not called yet.
    #[must_use]
    pub fn measure_waits(&self) -> Vec<(Name, u32)> {
        let mut shares = Vec::new();
        for agent in self.table.all() {
            let share = match agent.runtime {
                InstanceRuntime::Process(_) => agent.instance.meter.waits.waiting_ppm(),
                // These cannot send requests to the node, so they never wait for it.
                InstanceRuntime::Builtin(_) | InstanceRuntime::Endpoint(_) => Some(0),
            };
            shares.extend(share.map(|ppm| (agent.instance.name.clone(), ppm)));
        }

        shares
    }

    /// Returns the health of the stacks on this node, except those that are still being prepared,
    /// and of the agents that have failed to export their state.
    #[must_use]
    pub fn project_health(&self) -> Vec<HealthReport> {
        let mut projects = Vec::new();
        for agent in self.table.all() {
            let instance = &agent.instance;
            if let Some(health) = instance.project_health() {
                projects.push(HealthReport {
                    name: instance.name.clone(),
                    epoch: instance.epoch,
                    health,
                });
            }
        }

        projects
    }

    /// Returns the working set of each stack on this node that has been measured, in MiB.
    #[must_use]
    pub fn stack_memory(&self) -> Vec<(Name, Epoch, u32)> {
        let mut stacks = Vec::new();
        for agent in self.table.all() {
            let instance = &agent.instance;
            if instance.project_health().is_some()
                && let Some(kib) = instance.meter.memory_kib()
            {
                let mib = u32::try_from(kib / 1_024).unwrap_or(u32::MAX);
                stacks.push((instance.name.clone(), instance.epoch, mib));
            }
        }

        stacks
    }

    /// Returns the progress of each instance whose start timeout is running.
    #[must_use]
    pub fn start_progress(&self) -> Vec<(Name, Epoch, StartProgress)> {
        let mut starts = Vec::new();
        for agent in self.table.all() {
            let instance = &agent.instance;
            if let Some(progress) = instance.start_progress.lock().clone() {
                starts.push((instance.name.clone(), instance.epoch, progress));
            }
        }

        starts
    }

    /// Sets whether an instance may keep starting after its start timeout.
    pub fn hold_start(&self, name: &Name, epoch: Epoch, is_held: bool) {
        if let Some(agent) = self.table.latest(name)
            && agent.instance.epoch == epoch
        {
            agent.instance.is_start_held.store(is_held, Ordering::Release);
        }
    }

    /// Starts the first probes of an agent that has just become ready, ahead of its clients.
    ///
    /// Only a probe that has passed can fail. An app that its first clients break would otherwise
    /// stay unchecked.
    pub fn start_probes(&self, name: &Name, orders: &ProbeOrders<'_>) {
        if let Some(agent) = self.table.latest(name)
            && let Some(prober) = &agent.prober
            && !agent.instance.is_stopping()
        {
            prober
                .lock()
                .poll(&agent.instance, orders, LatestResponses::default());
        }
    }

    /// Starts the probes that are due, and returns the results so far for each instance. Call this
    /// about once a second. `orders_of` returns `None` for an agent that was removed.
    pub fn poll_probes<'a>(
        &self,
        orders_of: impl Fn(&Name) -> Option<(ProbeOrders<'a>, LatestResponses)>,
    ) -> Vec<(Name, Epoch, Vec<ProbeStatus>)> {
        let mut reports = Vec::new();
        for agent in self.table.all() {
            let instance = &agent.instance;
            if let Some(prober) = &agent.prober
                && !instance.is_stopping()
                && let Some((orders, clients)) = orders_of(&instance.name)
            {
                let mut prober = prober.lock();
                prober.poll(instance, &orders, clients);
                reports.push((instance.name.clone(), instance.epoch, prober.statuses()));
            }
        }

        reports
    }

    /// Returns the icon of an agent on this node, which may first have to be fetched from its web
    /// port. That takes at most [`Icon::FETCH_TIMEOUT`].
    pub async fn icon(&self, name: &Name) -> Option<Icon> {
        let agent = self.table.latest(name)?;
        let servers = agent.prober.as_ref()?.lock().web_servers();
        agent.icon.get(&servers).await
    }

    /// Returns the status of each service of a stack on this node; empty until its containers
    /// exist, and for other agents.
    #[must_use]
    pub fn services(&self, name: &Name) -> BTreeMap<String, ServiceStatus> {
        let Some(agent) = self.table.latest(name) else {
            return BTreeMap::new();
        };
        let mut services = agent
            .instance
            .project()
            .map(|project| project.statuses())
            .unwrap_or_default();

        // The supervisor must not see this verdict, because a failing service can move its stack.
        for probe in agent.prober.iter().flat_map(|prober| prober.lock().statuses()) {
            if let Some(service) = services.get_mut(&probe.target.name)
                && probe.state == ProbeState::Down
                && service.phase == ServicePhase::Running
            {
                service.phase = ServicePhase::Unhealthy;
                service.fault = Some(probe.to_string());
            }
        }
        services
    }

    /// Returns the warnings about the container of a service of the stack `name`, as sentences. Most
    /// come from the engine, and name a setting that it has dropped.
    #[must_use]
    pub fn service_warnings(&self, name: &Name, service: &str) -> Vec<String> {
        self.table
            .latest(name)
            .and_then(|agent| Some(agent.instance.project()?.warnings(service)))
            .unwrap_or_default()
    }
}
