//! Plan of an import: the agents, and their differences from the file.

use std::collections::BTreeSet;

use covey_types::{
    Name,
    agent::{AgentSpec, Port, Runtime, RuntimeKind},
};
use serde::Serialize;

use crate::out::{clean, table};

/// Agents that an import starts, and their differences from the file.
#[derive(Debug, Serialize)]
pub(super) struct ImportPlan {
    /// Agents in start order: each comes after the agents that it waits for.
    pub(super) agents: Vec<ImportedAgent>,
    pub(super) notes: ImportNotes,
}

/// Service of a file as an agent.
#[derive(Debug, Serialize)]
pub(super) struct ImportedAgent {
    /// Name in the file.
    pub(super) service: String,
    pub(super) spec: AgentSpec,
    /// Agents that start earlier, in addition to the dependencies.
    pub(super) after: Vec<Name>,
    /// `true` if the following agents start only after this agent has exited successfully.
    pub(super) ends_first: bool,
    /// Keys of the file that the specification contains.
    pub(super) taken_over: BTreeSet<String>,
}

/// Differences between a file and the agents; equal notes about several services are joined.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct ImportNotes(Vec<ImportNote>);

#[derive(Debug, Serialize)]
struct ImportNote {
    kind: ImportNoteKind,
    /// Services that the note is about; empty for a note about the whole file.
    services: Vec<String>,
    text: String,
}

/// Kind of a difference, in the order in which a plan shows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ImportNoteKind {
    /// Service that does not become an agent.
    LeftOut,
    /// Step that the user must take before the start.
    ToDo,
    /// Value that differs in the agent.
    Changed,
    /// Key that agents do not support.
    NotTakenOver,
}

impl ImportPlan {
    /// Creates a plan with the agents sorted into start order. Fails on a circular dependency.
    pub(super) fn new(
        mut unsorted: Vec<ImportedAgent>,
        notes: ImportNotes,
    ) -> Result<Self, String> {
        let mut agents = Vec::new();
        while !unsorted.is_empty() {
            let is_ready = |agent: &ImportedAgent| {
                let mut prerequisites = agent
                    .spec
                    .depends_on
                    .iter()
                    .map(|dependency| &dependency.on)
                    .chain(&agent.after);
                !prerequisites
                    .any(|name| unsorted.iter().any(|candidate| candidate.spec.name == *name))
            };
            let Some(next) = unsorted.iter().position(is_ready) else {
                let names: Vec<&str> = unsorted.iter().map(|agent| &*agent.service).collect();
                return Err(format!("circular dependency among {}", names.join(", ")));
            };
            agents.push(unsorted.remove(next));
        }
        Ok(Self { agents, notes })
    }

    /// Returns an example of an address at which the containers reach each other. Returns `None`
    /// for a single agent, or if no container has a TCP port.
    fn service_address(&self) -> Option<String> {
        let address = |agent: &ImportedAgent| {
            let is_container = agent.spec.runtime.kind() == RuntimeKind::Container;
            let number = agent.spec.ports.iter().find_map(Port::tcp_number);
            Some(format!("{}:{}", clean(&agent.service), number.filter(|_| is_container)?))
        };
        self.agents.iter().find_map(address).filter(|_| self.agents.len() > 1)
    }

    /// Describes the plan for people.
    pub(super) fn text(&self) -> String {
        let row = |agent: &ImportedAgent| {
            let spec = &agent.spec;
            let workload = match &spec.runtime {
                Runtime::Program(program) => match &*program.command {
                    [shell, option, line] if shell == "sh" && option == "-c" => line.clone(),
                    command => command.join(" "),
                },
                Runtime::Container(container) => container.image.clone(),
                Runtime::Builtin { .. } => "-".to_owned(),
                Runtime::Endpoint { port, .. } => format!("port {port}"),
            };
            let replica_count =
                if spec.replicas > 1 { format!(" ({})", spec.replicas) } else { String::new() };
            vec![
                agent.service.clone(),
                format!("{}{replica_count}", spec.name),
                workload,
                addresses(spec),
            ]
        };
        let rows: Vec<_> = self.agents.iter().map(row).collect();
        let mut parts = vec![table(&["SERVICE", "AGENT", "RUNS", "ADDRESS"], &rows)];
        if let Some(address) = self.service_address() {
            parts.push(format!("The services reach each other by name, such as {address}."));
        }
        for (kind, title) in [
            (ImportNoteKind::LeftOut, "Left out"),
            (ImportNoteKind::ToDo, "To do before the start"),
            (ImportNoteKind::Changed, "Changed"),
            (ImportNoteKind::NotTakenOver, "Not taken over"),
        ] {
            let notes = self.notes.0.iter().filter(|note| note.kind == kind);
            let lines: Vec<String> = notes.map(ImportNote::line).collect();
            if !lines.is_empty() {
                parts.push(format!("{title}:\n{}", lines.join("\n")));
            }
        }
        let supported_keys: BTreeSet<&str> =
            self.agents.iter().flat_map(|agent| &agent.taken_over).map(String::as_str).collect();
        if !supported_keys.is_empty() {
            let supported_keys: Vec<&str> = supported_keys.into_iter().collect();
            parts.push(format!("Taken over: {}", supported_keys.join(", ")));
        }
        parts.join("\n\n")
    }
}

impl ImportNotes {
    /// Adds a note about a service, or about the whole file.
    pub(super) fn add(&mut self, kind: ImportNoteKind, service: Option<&str>, text: String) {
        let same_note = self.0.iter_mut().find(|note| note.kind == kind && note.text == text);
        match (same_note, service) {
            (Some(note), Some(service)) if !note.services.iter().any(|name| name == service) => {
                note.services.push(service.to_owned());
            }
            (Some(_), _) => {}
            (None, service) => {
                let services = service.map(str::to_owned).into_iter().collect();
                self.0.push(ImportNote { kind, services, text });
            }
        }
    }
}

impl ImportNote {
    fn line(&self) -> String {
        // Replace control characters: a newline from the imported file could forge a line of the
        // plan.
        let text = clean(&self.text);
        if self.services.is_empty() {
            format!("  {text}")
        } else {
            format!("  {}: {text}", clean(&self.services.join(", ")))
        }
    }
}

/// Returns the addresses of an agent, as every computer of the cluster reaches them.
fn addresses(spec: &AgentSpec) -> String {
    let http = spec.ports.iter().any(|port| port.protocol.is_http());
    let http = http.then(|| http_address(&spec.name));
    let tcp = spec.ports.iter().filter_map(Port::tcp_number);
    let address_list: Vec<String> =
        http.into_iter().chain(tcp.map(|number| format!("localhost:{number}"))).collect();
    if address_list.is_empty() { "-".to_owned() } else { address_list.join(", ") }
}

/// Returns the address of an agent with an HTTP port, at the usual port of the panel.
pub(super) fn http_address(agent: &Name) -> String {
    format!("http://{agent}.localhost:4702")
}

/// Returns the name of the agent for a service: lower-case letters, digits and hyphens.
pub(super) fn agent_name(prefix: Option<&Name>, service: &str) -> Result<Name, String> {
    let sanitize = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
    let name: String = service.chars().map(sanitize).collect();
    let name = name.trim_matches('-');
    let name = prefix.map_or_else(|| name.to_owned(), |prefix| format!("{prefix}-{name}"));
    Name::new(&name).map_err(|error| format!("{service}: no name for an agent: {error}"))
}
