//! Comparison of a plan with a cluster: the steps that make the cluster equal the file.
//!
//! The node collects what the cluster has in a [`ClusterContents`], and compares the plan of a file
//! with it. The result has one step for each agent and schedule, and lists the obstacles that
//! prevent the plan from being applied. Nothing in this module changes the cluster.

mod sync_replication;
mod text;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use covey_types::{
    Name, NodeId,
    agent::{
        AgentSpec, Port, PortProtocol, Runtime,
        difference::{self, FieldChange},
    },
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use crate::{
    plan::{ImportPlan, ImportScope, ImportedAgent, ORIGIN_FIELD},
    schedule::ImportedSchedule,
    stack::{FileDiff, StackSources},
};

/// The current state of a cluster, as far as an import or an export needs it.
#[derive(Clone, Debug, Default)]
pub struct ClusterContents {
    pub agents: Vec<ExistingAgent>,
    pub schedules: Vec<ImportedSchedule>,
    /// Names of the members.
    pub computers: Vec<String>,
    /// All secrets. A value is loaded only if the caller needs it and this node can decrypt it.
    pub secrets: BTreeMap<SecretName, Option<SecretValue>>,
    /// The stored compose and environment files of stacks, loaded under the same conditions.
    pub texts: BTreeMap<Name, StackSources>,
    /// The node that makes the comparison, and that has the file.
    pub node: Option<NodeId>,
    /// Virtual addresses of the stacks that have their own.
    pub addresses: BTreeMap<Name, IpAddr>,
    /// Addresses of `node` in its networks, without the virtual addresses that it holds.
    pub computer_addresses: Vec<IpAddr>,
}

/// Agent of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExistingAgent {
    pub spec: AgentSpec,
    /// Name of the preferred computer.
    pub on: Option<String>,
    /// `true` if a user has stopped the agent.
    pub is_stopped: bool,
}

/// The steps that make a cluster match a plan, and anything that prevents them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportComparison {
    /// Steps in order: the agents, the schedules, and then the removals.
    pub steps: Vec<ImportStep>,
    /// Sentences that explain why the steps cannot be applied. Missing secrets have their own list.
    pub obstacles: Vec<String>,
    /// Secrets that the plan needs, and that neither the cluster nor the file has.
    pub missing_secrets: Vec<SecretName>,
}

/// Step for one agent or schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportStep {
    pub name: Name,
    pub subject: ImportSubject,
    pub action: ImportAction,
    /// Fields that differ, except those that `diffs` explains. A secret appears without its values.
    pub changes: Vec<FieldChange>,
    /// `true` if the existing agent has a data folder or a state.
    pub has_data: bool,
    /// Line-by-line changes to a stack's compose and environment files.
    pub diffs: Vec<FileDiff>,
    /// Why the user must confirm before the stack's stored files are replaced, if that is so.
    pub question: Option<String>,
}

/// Subject of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ImportSubject {
    Agent,
    Schedule,
}

/// Action of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ImportAction {
    Add,
    Change,
    /// Change of an agent that does not belong to the file; needs the user's consent.
    Replace,
    /// Nothing differs.
    Keep,
    /// The file no longer has it; needs the user's consent.
    Remove,
}

impl ClusterContents {
    /// Returns the agent of this name.
    #[must_use]
    pub fn agent(&self, name: &Name) -> Option<&ExistingAgent> {
        self.agents.iter().find(|agent| agent.spec.name == *name)
    }

    /// Returns the schedule of this name.
    #[must_use]
    pub fn schedule(&self, name: &Name) -> Option<&ImportedSchedule> {
        self.schedules.iter().find(|schedule| schedule.name == *name)
    }

    /// Returns `true` if the secret is known to have this value.
    #[must_use]
    pub fn has_secret(&self, name: &SecretName, value: &SecretValue) -> bool {
        self.secrets
            .get(name)
            .is_some_and(|stored| stored.as_ref() == Some(value))
    }

    /// Fills the gaps in `spec` with the values that the cluster has already chosen for the agent:
    /// numbers of TCP ports, digests of unchanged images, and the data folder of a project.
    ///
    /// Without this, an unchanged file would seem to differ from the agents that it created.
    #[must_use]
    pub fn complete(&self, spec: &AgentSpec) -> AgentSpec {
        let mut spec = spec.clone();
        let Some(ExistingAgent { spec: old, .. }) = self.agent(&spec.name) else {
            return spec;
        };

        for port in spec
            .ports
            .iter_mut()
            .filter(|port| port.protocol == PortProtocol::Tcp)
        {
            let old_port = old.ports.iter().find(|old_port| old_port.name == port.name);
            port.number = port.number.or(old_port.and_then(Port::tcp_number));
        }

        // A plan that was freshly read from a file doesn't know which secrets (`parts`) hold the
        // cluster's copy of that file. If the path is the same, keep pointing to that copy.
        if let (Some(new), Some(current)) = (spec.document(), old.document())
            && new.parts.is_empty()
            && new.file == current.file
        {
            spec.set_document(Some(current.clone()));
        }

        // The plan decides on synchronous replication, even if it inherits the folder.
        let is_synchronous = spec.is_synchronous();
        spec.inherit_data_folder(old);
        if let Some(data) = &mut spec.data {
            data.synchronous = is_synchronous;
        }

        if let (Runtime::Project(new), Runtime::Project(old)) = (&mut spec.runtime, &old.runtime) {
            new.inherit_mounts(old);
        }
        spec.inherit_containers(old);
        spec.runtime.inherit_image_state(&old.runtime);

        spec
    }

    /// Returns the steps that make the cluster equal `plan`.
    #[must_use]
    pub fn compare(&self, plan: &ImportPlan) -> ImportComparison {
        let mut steps = Vec::new();
        for agent in &plan.agents {
            steps.push(self.agent_step(agent, &plan.scope));
        }
        for schedule in &plan.schedules {
            steps.push(self.schedule_step(schedule));
        }
        steps.extend(self.removals(plan));

        let mut obstacles = self.unknown_computers(plan);
        obstacles.extend(plan.agents.iter().flat_map(ImportedAgent::mount_obstacles));
        obstacles.extend(self.text_obstacles(plan));
        obstacles.extend(self.port_conflicts(plan));

        ImportComparison { steps, obstacles, missing_secrets: self.missing_secrets(plan) }
    }

    /// Returns the secrets that `plan` needs, and that neither the cluster nor the file has.
    fn missing_secrets(&self, plan: &ImportPlan) -> Vec<SecretName> {
        let mut needed: BTreeSet<&SecretName> = BTreeSet::new();
        for agent in &plan.agents {
            needed.extend(&agent.spec.secrets);
        }
        for schedule in &plan.schedules {
            if let Some(job) = &schedule.job {
                needed.extend(&job.secrets);
            }
        }

        needed
            .into_iter()
            .filter(|name| !self.secrets.contains_key(*name))
            .filter(|name| !plan.agents.iter().any(|agent| agent.supplies(name)))
            .cloned()
            .collect()
    }

    /// Returns the step that gives the cluster the planned `agent`.
    fn agent_step(&self, agent: &ImportedAgent, scope: &ImportScope) -> ImportStep {
        let name = &agent.spec.name;
        let Some(old) = self.agent(name) else {
            return ImportStep::new(name, ImportSubject::Agent, ImportAction::Add);
        };

        let changes = self.agent_changes(old, agent);
        let action = if changes.is_empty() {
            ImportAction::Keep
        } else if scope.has_agent(&old.spec) {
            ImportAction::Change
        } else {
            ImportAction::Replace
        };

        let mut step = ImportStep {
            changes,
            has_data: old.spec.keeps_state(),
            ..ImportStep::new(name, ImportSubject::Agent, action)
        };
        self.compare_text(agent, &mut step);
        step
    }

    /// Lists what changes if the planned `agent` replaces `old`.
    fn agent_changes(&self, old: &ExistingAgent, agent: &ImportedAgent) -> Vec<FieldChange> {
        let mut changes = difference::between(&old.spec, &self.complete(&agent.spec));
        mask_variables(&mut changes);

        let volumes = own_volumes(&agent.spec);
        for volume in own_volumes(&old.spec).difference(&volumes) {
            let after = "no service gets its data any more";
            changes.push(change(&format!("volume {volume}"), Some("in use"), Some(after)));
        }

        // A file that is silent on these two settings leaves them as they are.
        if agent.on.is_some() && agent.on != old.on {
            changes.push(change("on", old.on.as_deref(), agent.on.as_deref()));
        }
        if agent.is_stopped && !old.is_stopped {
            changes.push(change("stopped", Some("false"), Some("true")));
        }

        for secret in &agent.secrets {
            if old.spec.secrets.contains(&secret.name)
                && !self.has_secret(&secret.name, &secret.value)
            {
                let field = format!("secret {}", secret.name);
                changes.push(change(&field, Some("present value"), Some("value of the file")));
            }
        }

        changes
    }

    /// Returns the step that gives the cluster the planned `schedule`.
    fn schedule_step(&self, schedule: &ImportedSchedule) -> ImportStep {
        let name = &schedule.name;
        let Some(old) = self.schedule(name) else {
            return ImportStep::new(name, ImportSubject::Schedule, ImportAction::Add);
        };

        // If the file names no time zone, the schedule keeps its current one.
        let zone = schedule.zone.clone().or_else(|| old.zone.clone());
        let new = ImportedSchedule { zone, ..schedule.clone() };

        let before = serde_json::to_value(old).unwrap_or_default();
        let after = serde_json::to_value(new).unwrap_or_default();
        let root_path = "";
        let changes = field_changes(root_path, &before, &after);

        let action = if changes.is_empty() {
            ImportAction::Keep
        } else {
            ImportAction::Change
        };
        ImportStep { changes, ..ImportStep::new(name, ImportSubject::Schedule, action) }
    }

    /// Returns a removal step for each schedule and agent that belongs to the file, but that the
    /// file no longer lists.
    fn removals(&self, plan: &ImportPlan) -> Vec<ImportStep> {
        let mut steps = Vec::new();

        for ImportedSchedule { name, .. } in &self.schedules {
            if plan.scope.has_schedule(name) && plan.schedules.iter().all(|new| new.name != *name) {
                steps.push(ImportStep::new(name, ImportSubject::Schedule, ImportAction::Remove));
            }
        }

        for ExistingAgent { spec, .. } in &self.agents {
            if plan.scope.has_agent(spec)
                && plan.agents.iter().all(|new| new.spec.name != spec.name)
            {
                let step = ImportStep::new(&spec.name, ImportSubject::Agent, ImportAction::Remove);
                steps.push(ImportStep { has_data: spec.keeps_state(), ..step });
            }
        }

        steps
    }

    /// Returns an obstacle for each `on` in the plan that does not name exactly one computer.
    fn unknown_computers(&self, plan: &ImportPlan) -> Vec<String> {
        let of_agents = plan.agents.iter().map(|agent| (&agent.spec.name, &agent.on));
        let of_schedules = plan.schedules.iter().map(|schedule| (&schedule.name, &schedule.on));

        let mut obstacles = Vec::new();
        for (name, on) in of_agents.chain(of_schedules) {
            let Some(on) = on else { continue };

            match self.computers.iter().filter(|computer| *computer == on).count() {
                0 => obstacles.push(format!("{name}: the cluster has no computer {on}")),
                1 => {}
                _ => obstacles.push(format!("{name}: several computers have the name {on}")),
            }
        }

        obstacles
    }

    /// Returns an obstacle for each port number in the plan that belongs to a different agent.
    fn port_conflicts(&self, plan: &ImportPlan) -> Vec<String> {
        let mut owners = BTreeMap::new();
        for ExistingAgent { spec, .. } in &self.agents {
            // The plan replaces this agent, so its current ports become free.
            if plan.agents.iter().any(|planned| planned.spec.name == spec.name) {
                continue;
            }
            for number in port_numbers(spec) {
                owners.insert(number, spec);
            }
        }

        // The planned agents become owners too, which reveals conflicts within the file.
        let mut obstacles = Vec::new();
        for ImportedAgent { spec, .. } in &plan.agents {
            for number in port_numbers(spec) {
                if let Some(owner) = owners.insert(number, spec)
                    && !spec.may_share_port(owner, number)
                {
                    let (name, owner) = (&spec.name, &owner.name);
                    obstacles.push(format!(
                        "{name}: port {number} belongs to {owner}; publish a different one"
                    ));
                }
            }
        }

        obstacles
    }
}

impl ImportComparison {
    /// Returns the names in the steps with this action.
    #[must_use]
    pub fn names(&self, action: ImportAction) -> Vec<Name> {
        self.steps
            .iter()
            .filter(|step| step.action == action)
            .map(|step| step.name.clone())
            .collect()
    }
}

impl ImportStep {
    fn new(name: &Name, subject: ImportSubject, action: ImportAction) -> Self {
        Self {
            name: name.clone(),
            subject,
            action,
            changes: Vec::new(),
            has_data: false,
            diffs: Vec::new(),
            question: None,
        }
    }
}

impl ImportScope {
    /// Whether the agent belongs to the file.
    fn has_agent(&self, spec: &AgentSpec) -> bool {
        match self {
            Self::Listed => false,
            Self::File { origin, .. } => spec
                .metadata
                .get(ORIGIN_FIELD)
                .is_some_and(|values| values.0.contains(origin)),
            Self::Cluster => true,
        }
    }

    /// Whether the schedule belongs to the file.
    fn has_schedule(&self, name: &Name) -> bool {
        match self {
            Self::Listed | Self::File { namespace: None, .. } => false,
            Self::File { namespace: Some(namespace), .. } => {
                name.as_str().starts_with(&format!("{namespace}/"))
            }
            Self::Cluster => true,
        }
    }
}

/// Returns the fixed port numbers that an agent uses.
fn port_numbers(spec: &AgentSpec) -> Vec<u16> {
    spec.ports
        .iter()
        .filter_map(|port| port.published.or(port.tcp_number()))
        .collect()
}

/// Returns the named volumes that a project owns; none for other agents.
fn own_volumes(spec: &AgentSpec) -> BTreeSet<&str> {
    let Runtime::Project(project) = &spec.runtime else {
        return BTreeSet::new();
    };

    project
        .mount_sources()
        .into_iter()
        .filter(|source| !source.starts_with('/') && !project.external_volumes.contains(*source))
        .collect()
}

/// Hides the values of variables, which mostly come from files that the user keeps private.
fn mask_variables(changes: &mut [FieldChange]) {
    for change in changes.iter_mut().filter(|change| change.field.contains(".env.")) {
        for value in change.before.iter_mut().chain(&mut change.after) {
            crate::files::MASK.clone_into(value);
        }
    }
}

fn change(field: &str, before: Option<&str>, after: Option<&str>) -> FieldChange {
    FieldChange {
        field: field.to_owned(),
        before: before.map(str::to_owned),
        after: after.map(str::to_owned),
    }
}

/// Returns the fields below `path` that differ between two JSON values.
fn field_changes(path: &str, before: &Value, after: &Value) -> Vec<FieldChange> {
    if before == after {
        return Vec::new();
    }
    let (Value::Object(old), Value::Object(new)) = (before, after) else {
        return vec![FieldChange {
            field: path.to_owned(),
            before: display_value(before),
            after: display_value(after),
        }];
    };

    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let mut changes = Vec::new();
    for key in keys {
        let field = format!("{path}.{key}");
        let old_value = old.get(key).unwrap_or(&Value::Null);
        let new_value = new.get(key).unwrap_or(&Value::Null);
        changes.extend(field_changes(field.trim_start_matches('.'), old_value, new_value));
    }

    changes
}

/// Formats a JSON value for people: a string loses its quotes, and `null` counts as absent.
fn display_value(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        _ => Some(value.to_string()),
    }
}
