//! Reports which version of a watched agent runs, and why a version has failed.

use covey_node::control::{DismissProblem, GetAgentHistory, GetStatus};
use covey_node_logic::{
    node::{AgentHealth, AgentView, SpecVersionState, SpecVersionView},
    problems::ProblemKind,
};
use covey_types::{Name, agent::AgentPhase, alert::Subject};

use crate::{
    CliResult,
    agent::{addresses_at, instances, is_running},
    client::Client,
    last_output, node,
    out::Out,
    text::{self, NodeNameTable},
};

pub(super) struct Progress<'a> {
    client: &'a Client,
    out: &'a Out,
    name: Name,
    node_names: NodeNameTable,
    instances: Vec<AgentView>,
    /// Instances from before the latest save, which say nothing about the new version.
    outdated: Vec<AgentView>,
    /// History of the agent, the latest version first.
    versions: Vec<SpecVersionView>,
    reported_state: String,
    /// Number of the latest version whose failure was reported.
    reported_failure: Option<u32>,
    /// Number of the latest version for whose trial a save had to wait.
    reported_wait: Option<u32>,
}

impl<'a> Progress<'a> {
    pub(super) fn new(client: &'a Client, out: &'a Out, name: Name) -> Self {
        Self {
            client,
            out,
            name,
            node_names: NodeNameTable::default(),
            instances: Vec::new(),
            outdated: Vec::new(),
            versions: Vec::new(),
            reported_state: String::new(),
            reported_failure: None,
            reported_wait: None,
        }
    }

    /// Notes the instances that the next version will replace.
    pub(super) async fn remember_instances(&mut self) -> CliResult<()> {
        self.outdated = instances(self.client, &self.name).await?;
        Ok(())
    }

    /// Notes that the latest save replaces no instance.
    pub(super) fn keep_instances(&mut self) {
        self.outdated.clear();
    }

    /// Makes the next report print the state, even if it is the same.
    pub(super) fn repeat(&mut self) {
        self.reported_state.clear();
    }

    /// Returns `true` if the agent was up before the latest save, so that the node has not restarted
    /// it.
    pub(super) fn was_up(&self) -> bool {
        self.outdated
            .iter()
            .filter(|agent| agent.should_run)
            .filter_map(|agent| agent.phase)
            .any(AgentPhase::is_active)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.instances.iter().all(|agent| !agent.should_run)
    }

    pub(super) fn is_updating(&self) -> bool {
        self.versions
            .first()
            .is_some_and(|version| matches!(version.state, SpecVersionState::Updating { .. }))
    }

    /// Returns `true`, and says so once, if the next version has to wait. An update that interrupts
    /// a trial would undo what the agent has written to its data during that trial.
    pub(super) fn must_finish_trial(&mut self) -> bool {
        let writes_data = self
            .instances
            .iter()
            .any(|agent| agent.data.is_some() && agent.should_run && agent.phase.is_some());
        if !writes_data || !self.is_updating() {
            return false;
        }

        let number = self.versions.first().map(|version| version.number);
        if self.reported_wait != number {
            self.reported_wait = number;
            self.out
                .note("waiting: the previous change is still being checked ...");
        }
        true
    }

    /// Reads the state of the agent. Fails if the agent was removed.
    pub(super) async fn refresh(&mut self) -> CliResult<()> {
        self.versions = self
            .client
            .request(&GetAgentHistory { name: self.name.clone() })
            .await?;
        self.instances = instances(self.client, &self.name).await?;
        self.node_names = node::names(self.client).await?;
        Ok(())
    }

    /// Prints what has happened since the last call. Fails if the agent was removed.
    pub(super) async fn report(&mut self) -> CliResult<()> {
        // The history compares the files of ten versions, so it is not read while nothing happens.
        let current = instances(self.client, &self.name).await?;
        let is_unchanged = current.len() == self.instances.len()
            && current.iter().zip(&self.instances).all(|(a, b)| is_same_run(a, b));
        if is_unchanged && !current.is_empty() && !self.is_updating() {
            self.instances = current;
        } else {
            self.refresh().await?;
        }

        if let Some(latest) = self.versions.first()
            && let SpecVersionState::Failed { instance, reason } = &latest.state
            && self.reported_failure != Some(latest.number)
        {
            let reason = last_output::explain(self.client, instance, reason).await;
            self.out.note(&format!("version {} failed: {reason}", latest.number));
            if reason.contains("ModuleNotFoundError") {
                self.out.note(text::MISSING_MODULE_ADVICE);
            }

            self.reported_failure = Some(latest.number);
            self.outdated.clear();
            // If this fails, the warning merely stays until the next update.
            let _ = self.dismiss_failure().await;
        }

        if let Some(state) = self.describe().await
            && state != self.reported_state
        {
            self.out.note(&state);
            self.reported_state = state;
        }
        Ok(())
    }

    /// Dismisses the warning about the failed update. Its author has just read it here, and a typo
    /// is no reason to notify everybody's phone.
    async fn dismiss_failure(&self) -> CliResult<()> {
        for problem in self.client.request(&GetStatus {}).await?.problems {
            if problem.kind == ProblemKind::UpdateFailed
                && let Some(rule) = problem.rule
                && let Subject::Agent(name) = &problem.subject
                && self.instances.iter().any(|agent| agent.id == *name)
            {
                let request = DismissProblem { rule, subject: problem.subject, always: None };
                self.client.request(&request).await?;
            }
        }
        Ok(())
    }

    /// Describes the state of the agent; `None` while it is in transition.
    async fn describe(&self) -> Option<String> {
        // Replicas are updated in order, so the first one is the first with news.
        let agent = self.instances.first()?;
        let name = &agent.id;
        if agent.phase.is_some() && self.outdated.iter().any(|old| is_same_run(old, agent)) {
            return None;
        }

        match agent.phase {
            None if !agent.should_run => {
                Some(format!("{name} is stopped; the next save starts it"))
            }
            None if !agent.waiting.is_empty() => {
                Some(format!("{name} has no computer yet: {}", agent.waiting.join("; ")))
            }
            Some(AgentPhase::BackingOff | AgentPhase::Failed | AgentPhase::Finished)
                if !self.is_updating() =>
            {
                let is_crashing = agent.phase == Some(AgentPhase::BackingOff);
                let state = if is_crashing {
                    "crashing"
                } else {
                    text::agent_state(agent)
                };
                Some(last_output::describe_exit(self.client, agent, state).await)
            }
            // A program in a crash loop also runs for moments.
            _ if is_running(agent)
                && (agent.restarts == 0 || agent.health == AgentHealth::Healthy) =>
            {
                self.describe_running(agent)
            }
            _ => None,
        }
    }

    fn describe_running(&self, agent: &AgentView) -> Option<String> {
        let version = self.versions.iter().find(|version| {
            matches!(version.state, SpecVersionState::Current | SpecVersionState::Updating { .. })
        })?;
        let node = self.node_names.of(agent.node?);
        let text = format!("version {} of {} runs on {node}", version.number, agent.id);

        match addresses_at(self.client, &self.name, agent)
            .unwrap_or_default()
            .first()
        {
            Some(address) => Some(format!("{text}: {address}")),
            None => Some(text),
        }
    }
}

/// Returns `true` if two views show the same instance in the same phase.
fn is_same_run(a: &AgentView, b: &AgentView) -> bool {
    a.id == b.id && a.node == b.node && a.since == b.since && a.phase == b.phase
}
