//! Comparison of a plan with a cluster: the steps that make the cluster equal the file.

mod text;

use std::collections::{BTreeMap, BTreeSet};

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

/// Parts of a cluster that a file describes or names.
#[derive(Clone, Debug, Default)]
pub struct ClusterContents {
    pub agents: Vec<ExistingAgent>,
    pub schedules: Vec<ImportedSchedule>,
    /// Names of the members.
    pub computers: Vec<String>,
    /// All secrets, with the values of those that are needed and that this node can read.
    pub secrets: BTreeMap<SecretName, Option<SecretValue>>,
    /// Compose texts of the stacks that are needed and that this node can read.
    pub texts: BTreeMap<Name, StackSources>,
    /// Node that compares, and has the file.
    pub node: Option<NodeId>,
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

/// Steps that make a cluster equal a plan, and the reasons against them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportComparison {
    /// Steps in order: the agents, the schedules, and then the removals.
    pub steps: Vec<ImportStep>,
    /// Sentences on all that prevents the steps, except missing secrets.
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
    /// `true` if the existing agent has a data folder.
    pub has_data: bool,
    /// Differences of the compose text of a stack.
    pub diffs: Vec<FileDiff>,
    /// Reason why the text of a stack replaces the present one only with consent.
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
        self.secrets.get(name).is_some_and(|stored| stored.as_ref() == Some(value))
    }

    /// Returns `spec` with the values that the cluster has chosen for the agent, where `spec` leaves
    /// them open: numbers of TCP ports, digests of unchanged images, and the data folder of a project.
    #[must_use]
    pub fn complete(&self, spec: &AgentSpec) -> AgentSpec {
        let mut spec = spec.clone();
        let Some(ExistingAgent { spec: old, .. }) = self.agent(&spec.name) else { return spec };
        for port in spec.ports.iter_mut().filter(|port| port.protocol == PortProtocol::Tcp) {
            let old_port = old.ports.iter().find(|old_port| old_port.name == port.name);
            port.number = port.number.or(old_port.and_then(Port::tcp_number));
        }
        if let (Some(new), Some(present)) = (spec.document(), old.document())
            && new.parts.is_empty()
            && new.file == present.file
        {
            spec.set_document(Some(present.clone()));
        }
        spec.inherit_data_folder(old);
        if let (Runtime::Project(new), Runtime::Project(old)) = (&mut spec.runtime, &old.runtime) {
            new.inherit_mounts(old);
        }
        spec.inherit_containers(old);
        spec.runtime.inherit_images(&old.runtime);
        spec
    }

    /// Returns the steps that make the cluster equal `plan`.
    #[must_use]
    pub fn compare(&self, plan: &ImportPlan) -> ImportComparison {
        let agents = plan.agents.iter().map(|agent| self.agent_step(agent, &plan.scope));
        let schedules = plan.schedules.iter().map(|schedule| self.schedule_step(schedule));
        let steps = agents.chain(schedules).chain(self.removals(plan)).collect();
        let of_agents = plan.agents.iter().flat_map(|agent| &agent.spec.secrets);
        let jobs = plan.schedules.iter().filter_map(|schedule| schedule.job.as_ref());
        let needed: BTreeSet<&SecretName> =
            of_agents.chain(jobs.flat_map(|job| &job.secrets)).collect();
        let is_missing = |name: &SecretName| {
            !self.secrets.contains_key(name)
                && !plan.agents.iter().any(|agent| agent.supplies(name))
        };
        let missing_secrets = needed.into_iter().filter(|name| is_missing(name)).cloned().collect();
        let of_mounts = plan.agents.iter().flat_map(ImportedAgent::mount_obstacles).collect();
        let obstacles = [
            self.unknown_computers(plan),
            of_mounts,
            self.text_obstacles(plan),
            self.taken_ports(plan),
        ]
        .concat();
        ImportComparison { steps, obstacles, missing_secrets }
    }

    fn agent_step(&self, agent: &ImportedAgent, scope: &ImportScope) -> ImportStep {
        let step = |action| ImportStep::new(&agent.spec.name, ImportSubject::Agent, action);
        let Some(old) = self.agent(&agent.spec.name) else { return step(ImportAction::Add) };
        let mut changes = difference::between(&old.spec, &self.complete(&agent.spec));
        let volumes = own_volumes(&agent.spec);
        for volume in own_volumes(&old.spec).difference(&volumes) {
            let after = "no service gets its data any more";
            changes.push(change(&format!("volume {volume}"), Some("in use"), Some(after)));
        }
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
        let action = if changes.is_empty() {
            ImportAction::Keep
        } else if scope.has_agent(&old.spec) {
            ImportAction::Change
        } else {
            ImportAction::Replace
        };
        let mut step = ImportStep { changes, has_data: old.spec.data.is_some(), ..step(action) };
        self.compare_text(agent, &mut step);
        step
    }

    fn schedule_step(&self, schedule: &ImportedSchedule) -> ImportStep {
        let step = |action| ImportStep::new(&schedule.name, ImportSubject::Schedule, action);
        let Some(old) = self.schedule(&schedule.name) else { return step(ImportAction::Add) };
        let zone = schedule.zone.clone().or_else(|| old.zone.clone());
        let [before, after] = [old.clone(), ImportedSchedule { zone, ..schedule.clone() }]
            .map(|schedule| serde_json::to_value(schedule).unwrap_or_default());
        let changes = field_changes("", &before, &after);
        let action = if changes.is_empty() { ImportAction::Keep } else { ImportAction::Change };
        ImportStep { changes, ..step(action) }
    }

    /// Returns the steps for the schedules and agents of the plan's scope that the plan lacks.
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
                steps.push(ImportStep { has_data: spec.data.is_some(), ..step });
            }
        }
        steps
    }

    fn unknown_computers(&self, plan: &ImportPlan) -> Vec<String> {
        let of_agents = plan.agents.iter().map(|agent| (&agent.spec.name, &agent.on));
        let of_schedules = plan.schedules.iter().map(|schedule| (&schedule.name, &schedule.on));
        let obstacles = of_agents.chain(of_schedules).filter_map(|(name, on)| {
            let on = on.as_ref()?;
            match self.computers.iter().filter(|computer| *computer == on).count() {
                0 => Some(format!("{name}: the cluster has no computer {on}")),
                1 => None,
                _ => Some(format!("{name}: several computers have the name {on}")),
            }
        });
        obstacles.collect()
    }

    /// Names the port numbers of the plan that belong to a different agent.
    fn taken_ports(&self, plan: &ImportPlan) -> Vec<String> {
        let numbers = |spec: &AgentSpec| -> Vec<u16> {
            spec.ports.iter().filter_map(|port| port.published.or(port.tcp_number())).collect()
        };
        let is_planned = |name: &Name| plan.agents.iter().any(|agent| agent.spec.name == *name);
        let mut owners = BTreeMap::new();
        for agent in self.agents.iter().filter(|agent| !is_planned(&agent.spec.name)) {
            owners.extend(numbers(&agent.spec).into_iter().map(|number| (number, &agent.spec)));
        }
        let mut obstacles = Vec::new();
        for ImportedAgent { spec, .. } in &plan.agents {
            for number in numbers(spec) {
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
        let steps = self.steps.iter().filter(|step| step.action == action);
        steps.map(|step| step.name.clone()).collect()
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
    fn has_agent(&self, spec: &AgentSpec) -> bool {
        match self {
            Self::Listed => false,
            Self::File { origin, .. } => {
                spec.metadata.get(ORIGIN_FIELD).is_some_and(|values| values.0.contains(origin))
            }
            Self::Cluster => true,
        }
    }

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

/// Returns the named volumes that a project owns; none for other agents.
fn own_volumes(spec: &AgentSpec) -> BTreeSet<&str> {
    if let Runtime::Project(project) = &spec.runtime {
        let sources = project.mount_sources().into_iter();
        sources
            .filter(|it| !it.starts_with('/') && !project.external_volumes.contains(*it))
            .collect()
    } else {
        BTreeSet::new()
    }
}

fn change(field: &str, before: Option<&str>, after: Option<&str>) -> FieldChange {
    let [before, after] = [before, after].map(|text| text.map(str::to_owned));
    FieldChange { field: field.to_owned(), before, after }
}

/// Returns the fields below `path` that differ between two JSON values.
fn field_changes(path: &str, before: &Value, after: &Value) -> Vec<FieldChange> {
    if before == after {
        return Vec::new();
    }
    let (Value::Object(old), Value::Object(new)) = (before, after) else {
        let [before, after] = [before, after].map(|value| {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            (!value.is_null()).then_some(text)
        });
        return vec![FieldChange { field: path.to_owned(), before, after }];
    };
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let changes = keys.into_iter().flat_map(|key| {
        let [before, after] = [old, new].map(|fields| fields.get(key).unwrap_or(&Value::Null));
        field_changes(format!("{path}.{key}").trim_start_matches('.'), before, after)
    });
    changes.collect()
}
