//! Plan of an import: the agents, and their differences from the file.
//!
//! The reader of each file format produces an [`ImportPlan`]. The command line and the panel show
//! it to the user, who consents to the access that the agents get, and a node then applies it.
//! *Notes* tell the user where the agents differ from the file, and what remains to be done.

mod adoption;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

use covey_types::{
    Name,
    agent::{
        AgentExit, AgentPhase, AgentSpec, MountClass, ProjectDocument, Runtime, UnprotectedLocation,
    },
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use self::adoption::{Adoption, WrittenFiles};
use crate::{files::MASK, schedule::ImportedSchedule, stack::StackSources};

/// Timeout for the start of a program with a port, in milliseconds: servers load data first.
pub const SERVER_START_MS: u64 = 60_000;

/// Field of an agent's metadata that identifies the file which describes the agent.
pub(crate) const ORIGIN_FIELD: &str = "file";

/// Words that follow the name of a pinned stack in the note of its plan.
pub(crate) const PINNED_NOTE: &str = "stays on one computer";

/// Agents that an import starts, and their differences from the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportPlan {
    /// Agents in start order: each comes after the agents that it waits for.
    pub agents: Vec<ImportedAgent>,
    pub schedules: Vec<ImportedSchedule>,
    pub scope: ImportScope,
    pub notes: ImportNotes,
}

/// The agents and schedules that belong to a file. Applying the file may change or remove them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum ImportScope {
    /// Nothing belongs to the plan, because it does not come from a file.
    Listed,
    /// Agents whose metadata field `file` has `origin`, and the schedules in `namespace`.
    File { origin: String, namespace: Option<Name> },
    /// All of them, as for an export.
    Cluster,
}

/// Agent that a file describes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportedAgent {
    /// Name in the file.
    pub service: String,
    pub spec: AgentSpec,
    /// Name of the preferred computer; `None` keeps the current preference.
    pub on: Option<String>,
    /// `true` if the agent must not run.
    pub is_stopped: bool,
    /// Agents that start earlier, in addition to the dependencies.
    pub after: Vec<Name>,
    /// `true` if the following agents start only after this agent has exited successfully.
    pub ends_first: bool,
    /// Keys in the file that were carried over into the specification.
    pub taken_over: BTreeSet<String>,
    /// Access that the agent gets with the user's consent to the plan.
    pub access: Vec<ImportAccess>,
    /// Secrets that the import sets before the first agent starts.
    pub secrets: Vec<ImportedSecret>,
    /// Classes that a person has chosen for mounts, by source.
    #[serde(default)]
    pub mount_choices: BTreeMap<String, MountClass>,
    /// Mounts of a stack; empty until a node has classified them.
    #[serde(default)]
    pub mounts: Vec<PlannedMount>,
    /// A stack's compose and environment files, which the import stores in the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub sources: Option<StackSources>,
    /// The existing Compose project that the stack takes over, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub adoption: Option<Adoption>,
    /// The address in the stack's `ports`, if it is the only reason why the stack is pinned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub pinning_address: Option<IpAddr>,
    /// `true` if the stack is pinned only because a service needs something from its computer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub is_pinned_by_default: bool,
    /// What a stack's file says about synchronous replication; `None` if it says nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub sync_replication: Option<bool>,
}

/// Mount of a planned stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlannedMount {
    /// Name of a volume, or absolute path.
    pub source: String,
    pub class: MountClass,
    /// Reason for the class, as a phrase.
    pub reason: String,
    /// Size of the files in bytes; `None` if the plan has not measured it.
    pub bytes: Option<u64>,
    /// Number of files; `None` if the plan has not counted them.
    pub files: Option<u64>,
    /// Bytes that the files and one snapshot take on each computer; `None` if the mount gets no
    /// snapshots of its own, or was not measured.
    pub needed_bytes: Option<u64>,
    /// Classes that the user can choose, including the current one.
    pub choices: Vec<MountClass>,
    /// Sentence on why the plan cannot be applied.
    pub obstacle: Option<String>,
}

/// A value from the imported file that will be stored as a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportedSecret {
    /// Name, with the agent's name as its scope.
    pub name: SecretName,
    pub value: SecretValue,
}

/// Access of an imported agent to something outside its image and its file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum ImportAccess {
    /// All files of the user who runs Covey, because the agent runs outside a container.
    UserFiles,
    /// File or folder of the computer.
    Path { path: String, is_writable: bool },
    /// Volume of the container engine.
    Volume { name: String, is_writable: bool },
    /// Command that the file states.
    Command { line: String },
    /// Address of a port, which is open on every computer of the cluster.
    Port { address: String, is_on_lan: bool },
    /// Right on the computer beyond those of an ordinary container, such as `the device /dev/dri`.
    Privilege { name: String },
    /// Secret of the cluster whose value the file does not supply.
    Secret { name: SecretName },
    /// Variable of the importing shell that the file reads.
    Variable { name: String },
}

/// Differences between a file and the agents; equal notes about several services are joined.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportNotes(pub Vec<ImportNote>);

/// Difference between a file and its agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportNote {
    pub kind: ImportNoteKind,
    /// Services that the note is about; empty for a note about the whole file.
    pub services: Vec<String>,
    /// Sentence for the command line.
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub need: Option<ImportNeed>,
}

/// Kind of a difference, in the order in which a plan shows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ImportNoteKind {
    /// Service that does not become an agent.
    LeftOut,
    /// Step that the user must take before the start.
    ToDo,
    /// Value that differs in the agent.
    Changed,
    /// Key that agents do not support.
    NotTakenOver,
}

/// The missing thing that a note is about, so that the panel can offer a control to supply it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum ImportNeed {
    /// Variable without a value.
    Variable { name: String },
    /// Secret that an agent uses.
    Secret { name: SecretName },
    /// Folder of a volume that does not exist.
    Folder { path: String },
    /// Profile that includes the service.
    Profile { name: String },
    /// Image that has to be built.
    Image { name: String },
}

impl ImportedAgent {
    /// Start timeout of an agent. Most of it is for pulling the image, since 1 GB takes 7 minutes
    /// at 20 Mbit/s.
    pub const START_TIMEOUT: Duration = Duration::from_mins(15);

    /// Creates an agent that waits for no other one, without access and secrets.
    #[must_use]
    pub fn new(service: String, spec: AgentSpec) -> Self {
        Self {
            service,
            spec,
            on: None,
            is_stopped: false,
            after: Vec::new(),
            ends_first: false,
            taken_over: BTreeSet::new(),
            adoption: None,
            pinning_address: None,
            is_pinned_by_default: false,
            sync_replication: None,
            access: Vec::new(),
            secrets: Vec::new(),
            mount_choices: BTreeMap::new(),
            mounts: Vec::new(),
            sources: None,
        }
    }

    /// Attaches a stack's compose files, and records the main file's path in the specification.
    pub(crate) fn with_sources(mut self, sources: Option<StackSources>) -> Self {
        self.spec
            .set_document(sources.as_ref().map(|sources| ProjectDocument {
                file: Some(sources.file.display().to_string()),
                ..ProjectDocument::default()
            }));
        Self { sources, ..self }
    }

    /// Returns `true` for a stack whose mounts get classes. A replicated stack gets none, because
    /// each replica would need folders of its own.
    #[must_use]
    pub fn has_mount_classes(&self) -> bool {
        matches!(&self.spec.runtime, Runtime::Project(project) if project.compose_name.is_some())
            && self.spec.replica_count() == 1
    }

    /// Returns `true` if the import sets the secret `name` for this agent.
    #[must_use]
    pub fn supplies(&self, name: &SecretName) -> bool {
        self.secrets.iter().any(|secret| secret.name == *name)
    }

    /// Returns `true` if the agent stays on one computer: by default the importing one.
    #[must_use]
    pub fn is_pinned(&self) -> bool {
        self.spec.is_pinned()
    }

    /// Returns `true` if an instance in this state lets the next agent start: the instance runs,
    /// or has done its work.
    #[must_use]
    pub fn has_started(&self, phase: Option<AgentPhase>, last_exit: Option<&AgentExit>) -> bool {
        match phase {
            Some(AgentPhase::Finished) => last_exit.is_some_and(|exit| exit.reason.is_clean()),
            Some(AgentPhase::Running) => !self.ends_first,
            _ => false,
        }
    }

    /// Whether this agent has to start after any of `others`.
    fn waits_for_any(&self, others: &[Self]) -> bool {
        self.spec
            .depends_on
            .iter()
            .map(|dependency| &dependency.on)
            .chain(&self.after)
            .any(|name| others.iter().any(|other| other.spec.name == *name))
    }
}

impl ImportPlan {
    /// Creates a plan with the agents sorted into start order.
    ///
    /// # Errors
    ///
    /// The dependencies form a cycle.
    pub fn new(mut unsorted: Vec<ImportedAgent>, mut notes: ImportNotes) -> Result<Self, String> {
        // Always taking the first agent that is ready keeps the given order where possible.
        let mut agents = Vec::new();
        while !unsorted.is_empty() {
            let Some(next) = unsorted.iter().position(|agent| !agent.waits_for_any(&unsorted))
            else {
                let names: Vec<&str> = unsorted.iter().map(|agent| &*agent.service).collect();
                return Err(format!("circular dependency among {}", names.join(", ")));
            };
            agents.push(unsorted.remove(next));
        }

        // Warn about files that get no snapshots. Where mounts have classes, those show it already.
        for agent in agents.iter().filter(|agent| !agent.has_mount_classes()) {
            if let Some(places) = UnprotectedLocation::list(&agent.spec.unprotected_places()) {
                let note = format!(
                    "back up {places} yourself: no snapshot, export or rollback includes these files"
                );
                notes.add(ImportNoteKind::ToDo, Some(&agent.service), note);
            }
        }

        Ok(Self { agents, schedules: Vec::new(), scope: ImportScope::Listed, notes })
    }

    /// Sets the plan's scope. If that is a file, records it in each agent's metadata, so that the
    /// next import of the file recognizes its agents. Fails if two agents have the same name.
    pub(crate) fn within(mut self, scope: ImportScope) -> Result<Self, String> {
        let mut names = BTreeSet::new();
        for ImportedAgent { spec, .. } in &mut self.agents {
            if !names.insert(spec.name.clone()) {
                return Err(format!("two agents have the name {}", spec.name));
            }
            if let ImportScope::File { origin, .. } = &scope {
                spec.metadata.insert(ORIGIN_FIELD.to_owned(), origin.as_str().into());
            }
        }

        Ok(Self { scope, ..self })
    }

    /// Adds the classes that a person has chosen. They take precedence over those of the file.
    pub fn choose_mounts(&mut self, choices: impl IntoIterator<Item = (String, MountClass)>) {
        for (source, class) in choices {
            let owner = self.agents.iter().position(|agent| match &agent.spec.runtime {
                Runtime::Project(project) => project.mount_sources().contains(source.as_str()),
                _ => false,
            });

            // An unknown source goes to the first agent, which reports it as an obstacle.
            if let Some(agent) = self.agents.get_mut(owner.unwrap_or(0)) {
                agent.mount_choices.insert(source, class);
            }
        }
    }

    /// Returns the mounted folders that do not exist. Data folders are left out, because they are
    /// created when access to them is granted.
    #[must_use]
    pub fn missing_folders(&self) -> Vec<String> {
        let mut folders = Vec::new();
        for note in &self.notes.0 {
            let Some(ImportNeed::Folder { path }) = &note.need else {
                continue;
            };

            let is_data = self
                .agents
                .iter()
                .flat_map(|agent| &agent.mounts)
                .any(|mount| mount.source == *path && mount.class == MountClass::Data);
            if !is_data {
                folders.push(path.clone());
            }
        }

        folders
    }

    /// Returns a copy that is safe to print: without the values of secrets and variables, and
    /// without the compose files.
    #[must_use]
    pub fn without_secrets(&self) -> Self {
        let mut plan = self.clone();
        for agent in &mut plan.agents {
            agent.secrets.clear();
            agent.sources = None;
            let variables: Vec<_> = match &mut agent.spec.runtime {
                Runtime::Program(program) => vec![&mut program.env],
                Runtime::Project(project) => project
                    .services
                    .values_mut()
                    .map(|service| &mut service.env)
                    .collect(),
                Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
            };
            for value in variables.into_iter().flat_map(|env| env.values_mut()) {
                MASK.clone_into(value);
            }
        }
        plan
    }
}

impl ImportNotes {
    /// Removes the note about the missing `folder`. Folders are created from these notes, so the
    /// import will then not create it.
    pub fn remove_folder(&mut self, folder: &str) {
        self.0.retain(
            |note| !matches!(&note.need, Some(ImportNeed::Folder { path }) if path == folder),
        );
    }

    /// Removes the note that asks the user to create `file`, for when a snapshot will restore it.
    pub fn remove_file(&mut self, file: &str) {
        self.0
            .retain(|note| note.text.strip_prefix("create the file ") != Some(file));
    }

    /// Adds a note about a service, or about the whole file.
    pub(crate) fn add(&mut self, kind: ImportNoteKind, service: Option<&str>, text: String) {
        self.push(kind, service, text, None);
    }

    /// Adds a note with its remedy.
    pub(crate) fn add_need(
        &mut self,
        kind: ImportNoteKind,
        service: Option<&str>,
        text: String,
        need: ImportNeed,
    ) {
        self.push(kind, service, text, Some(need));
    }

    /// Adds a note for each variable that was referenced without a value.
    pub(crate) fn add_unset(&mut self, names: impl Iterator<Item = impl AsRef<str>>) {
        for name in names {
            let name = name.as_ref();
            let text = format!("the variable {name} is not set, so Covey uses an empty value");
            let need = ImportNeed::Variable { name: name.to_owned() };
            self.add_need(ImportNoteKind::ToDo, None, text, need);
        }
    }

    /// Adds a note. If an equal note exists, only adds `service` to that note.
    pub(crate) fn push(
        &mut self,
        kind: ImportNoteKind,
        service: Option<&str>,
        text: String,
        need: Option<ImportNeed>,
    ) {
        let same_note = self.0.iter_mut().find(|note| note.kind == kind && note.text == text);
        let Some(note) = same_note else {
            let services = Vec::from_iter(service.map(str::to_owned));
            self.0.push(ImportNote { kind, services, text, need });
            return;
        };

        if let Some(service) = service
            && !note.services.iter().any(|name| name == service)
        {
            note.services.push(service.to_owned());
        }
    }
}

/// Returns the address of an agent with an HTTP port, at the usual port of the panel.
#[must_use]
pub fn http_address(agent: &Name) -> String {
    format!("http://{agent}.localhost:4702")
}

/// Returns the name of the agent for a service: lower-case letters, digits and hyphens.
pub(crate) fn agent_name(prefix: Option<&Name>, service: &str) -> Result<Name, String> {
    let sanitized = service
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-")
        .to_ascii_lowercase();
    let own_name = sanitized.trim_matches('-');

    let name = match prefix {
        Some(prefix) => format!("{prefix}-{own_name}"),
        None => own_name.to_owned(),
    };
    Name::new(&name).map_err(|error| format!("{service}: not a valid agent name: {error}"))
}
