//! Plan of an import as text.

use std::collections::BTreeSet;

use covey_import::{
    ImportAccess, ImportNote, ImportNoteKind, ImportPlan, ImportedAgent, http_address,
};
use covey_types::agent::{AgentSpec, Port, Runtime, RuntimeKind};

use crate::out::{clean, table};

/// Describes a plan for people.
pub(super) fn describe(plan: &ImportPlan) -> String {
    let rows: Vec<_> = plan.agents.iter().map(row).collect();
    let mut parts = vec![table(&["SERVICE", "AGENT", "RUNS", "ADDRESS"], &rows)];
    if let Some(address) = service_address(plan) {
        parts.push(format!("The services reach each other by name, such as {address}."));
    }
    let access: Vec<String> = plan.agents.iter().flat_map(access_lines).collect();
    if !access.is_empty() {
        parts.push(format!("Gets access to:\n{}", access.join("\n")));
    }
    for (kind, title) in [
        (ImportNoteKind::LeftOut, "Left out"),
        (ImportNoteKind::ToDo, "To do before the start"),
        (ImportNoteKind::Changed, "Changed"),
        (ImportNoteKind::NotTakenOver, "Not taken over"),
    ] {
        let notes = plan.notes.0.iter().filter(|note| note.kind == kind);
        let lines: Vec<String> = notes.map(note_line).collect();
        if !lines.is_empty() {
            parts.push(format!("{title}:\n{}", lines.join("\n")));
        }
    }
    let supported_keys: BTreeSet<&str> =
        plan.agents.iter().flat_map(|agent| &agent.taken_over).map(String::as_str).collect();
    if !supported_keys.is_empty() {
        let supported_keys: Vec<&str> = supported_keys.into_iter().collect();
        parts.push(format!("Taken over: {}", supported_keys.join(", ")));
    }
    parts.join("\n\n")
}

fn row(agent: &ImportedAgent) -> Vec<String> {
    let spec = &agent.spec;
    let workload = match &spec.runtime {
        Runtime::Program(program) => match &*program.command {
            [shell, option, line] if shell == "sh" && option == "-c" => line.clone(),
            command => command.join(" "),
        },
        Runtime::Container(container) => container.image.clone(),
        Runtime::Project(project) => {
            project.services.keys().cloned().collect::<Vec<_>>().join(", ")
        }
        Runtime::Builtin { .. } => "-".to_owned(),
        Runtime::Endpoint { port, .. } => format!("port {port}"),
    };
    let replica_count =
        if spec.replicas > 1 { format!(" ({})", spec.replicas) } else { String::new() };
    vec![agent.service.clone(), format!("{}{replica_count}", spec.name), workload, addresses(spec)]
}

/// Returns an example of an address at which the containers reach each other. Returns `None` for a
/// single agent, or if no container has a TCP port.
fn service_address(plan: &ImportPlan) -> Option<String> {
    let address = |agent: &ImportedAgent| {
        let is_container = agent.spec.runtime.kind() == RuntimeKind::Container;
        let number = agent.spec.ports.iter().find_map(Port::tcp_number);
        Some(format!("{}:{}", clean(&agent.service), number.filter(|_| is_container)?))
    };
    plan.agents.iter().find_map(address).filter(|_| plan.agents.len() > 1)
}

fn access_lines(agent: &ImportedAgent) -> Vec<String> {
    let line = |access| format!("  {}: {}", clean(&agent.service), clean(&access_text(access)));
    agent.access.iter().map(line).collect()
}

fn access_text(access: &ImportAccess) -> String {
    let mode = |is_writable: bool| if is_writable { "reads and writes" } else { "reads" };
    match access {
        ImportAccess::UserFiles => "all files of the user that runs Covey".to_owned(),
        ImportAccess::Path { path, is_writable } => format!("{} {path}", mode(*is_writable)),
        ImportAccess::Volume { name, is_writable } => {
            format!("{} the volume {name}", mode(*is_writable))
        }
        ImportAccess::Command { line } => format!("runs {line}"),
        ImportAccess::Port { address } => format!("opens {address} on every computer"),
        ImportAccess::Secret { name } => format!("the secret {name}"),
        ImportAccess::Variable { name, source, is_secret } => {
            let source = source.as_ref().map(|source| format!(" from {source}"));
            let storage = if *is_secret { "as a secret" } else { "which every member can read" };
            format!("{name}{}, {storage}", source.unwrap_or_default())
        }
    }
}

fn note_line(note: &ImportNote) -> String {
    // Replace control characters: a newline from the imported file could forge a line of the plan.
    let text = clean(&note.text);
    if note.services.is_empty() {
        format!("  {text}")
    } else {
        format!("  {}: {text}", clean(&note.services.join(", ")))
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
