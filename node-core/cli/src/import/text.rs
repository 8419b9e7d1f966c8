//! Formats the plan of an import, which the user reads before agreeing to it.
//!
//! The text lists the agents and schedules, what they get access to, and how the cluster would
//! change. It quotes an imported file that may be untrusted, so control characters are replaced.

use std::collections::BTreeSet;

use covey_adoption::ImportOutcome;
use covey_import::{
    FileDiff, ImportAccess, ImportAction, ImportComparison, ImportNote, ImportNoteKind, ImportPlan,
    ImportStep, ImportSubject, ImportedAgent, http_address,
};
use covey_types::{
    Name,
    agent::{AgentSpec, Port, Runtime},
};

use crate::out::{clean, table};

/// Describes a plan, followed by the steps that apply it. Removals happen only with `prune`.
pub(super) fn describe_comparison(
    plan: &ImportPlan,
    comparison: &ImportComparison,
    prune: bool,
) -> String {
    let mut parts = vec![describe(plan)];

    let steps: Vec<String> = comparison
        .steps
        .iter()
        .flat_map(|step| step_lines(step, prune))
        .collect();
    if !steps.is_empty() {
        parts.push(format!("In the cluster:\n{}", steps.join("\n")));
    }

    let mut obstacles = Vec::new();
    for obstacle in &comparison.obstacles {
        obstacles.push(format!("  {}", clean(obstacle)));
    }
    for name in &comparison.missing_secrets {
        obstacles.push(clean(&format!("  the secret {name} is not set")));
    }
    if !obstacles.is_empty() {
        parts.push(format!("Cannot be applied:\n{}", obstacles.join("\n")));
    }

    parts.join("\n\n")
}

/// Describes the action of a step, with its details indented below.
fn step_lines(step: &ImportStep, prune: bool) -> Vec<String> {
    let action = match step.action {
        ImportAction::Add => "new",
        ImportAction::Change => "changes",
        ImportAction::Replace if step.question.is_some() => "is replaced",
        ImportAction::Replace if step.has_data => {
            "replaces an agent that is not of this file, and gets its data"
        }
        ImportAction::Replace => "replaces an agent that is not of this file",
        ImportAction::Keep => "unchanged",
        ImportAction::Remove if !prune => "no longer in the file; `--prune` removes it",
        ImportAction::Remove if step.has_data => "is removed, with its data",
        ImportAction::Remove => "is removed",
    };

    let mut details = Vec::new();
    if let Some(question) = &step.question {
        details.push(question.clone());
    }
    details.extend(diff_lines(&step.diffs));
    if !step.diffs.is_empty() && !step.changes.is_empty() {
        details.push("This also changes:".to_owned());
    }
    details.extend(step.changes.iter().map(ToString::to_string));

    let mut lines = vec![format!("  {}: {action}", label(step.subject, &step.name))];
    for detail in &details {
        lines.push(format!("    {}", clean(detail)));
    }
    lines
}

/// Returns the changed lines of files, each group under the name of its file.
pub(super) fn diff_lines(diffs: &[FileDiff]) -> Vec<String> {
    let mut lines = Vec::new();
    for FileDiff { name, hunks } in diffs {
        for hunk in hunks {
            lines.push(format!("@@ {}", clean(name)));
            lines.extend(hunk.iter().map(|line| clean(&line.to_string())));
        }
    }
    lines
}

/// Describes the steps that were taken.
pub(super) fn describe_outcomes(outcomes: &[ImportOutcome]) -> String {
    if outcomes.is_empty() {
        return "nothing to change".to_owned();
    }

    let mut lines = Vec::new();
    for outcome in outcomes {
        let result = match outcome.action {
            _ if outcome.error.is_some() => "failed",
            ImportAction::Add => "added",
            ImportAction::Change | ImportAction::Replace => "changed",
            ImportAction::Keep => "unchanged",
            ImportAction::Remove => "removed",
        };
        lines.push(format!("{}: {result}", label(outcome.subject, &outcome.name)));
    }

    lines.join("\n")
}

fn label(subject: ImportSubject, name: &Name) -> String {
    match subject {
        ImportSubject::Agent => name.to_string(),
        ImportSubject::Schedule => format!("schedule {name}"),
    }
}

/// Describes a plan for people.
pub(super) fn describe(plan: &ImportPlan) -> String {
    let rows: Vec<_> = plan.agents.iter().flat_map(agent_rows).collect();
    let mut parts = vec![table(&["SERVICE", "AGENT", "RUNS", "ADDRESS"], &rows)];
    if !plan.schedules.is_empty() {
        parts.push(schedule_table(plan));
    }
    parts.extend(super::adopt::describe(&plan.agents));
    parts.extend(crate::data::mounts::plan_text(&plan.agents));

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

    // These keys of the imported file were carried over into the agents.
    let supported_keys: BTreeSet<&str> = plan
        .agents
        .iter()
        .flat_map(|agent| &agent.taken_over)
        .map(String::as_str)
        .collect();
    if !supported_keys.is_empty() {
        let supported_keys: Vec<&str> = supported_keys.into_iter().collect();
        parts.push(format!("Taken over: {}", supported_keys.join(", ")));
    }

    parts.join("\n\n")
}

fn schedule_table(plan: &ImportPlan) -> String {
    let mut rows = Vec::new();
    for schedule in &plan.schedules {
        let work = match (&schedule.job, &schedule.task) {
            (Some(job), _) => job.command.join(" "),
            (None, Some(task)) => task.method.clone(),
            (None, None) => String::new(),
        };
        rows.push(vec![schedule.name.to_string(), schedule.cron.clone(), work]);
    }

    table(&["SCHEDULE", "CRON", "RUNS"], &rows)
}

/// Returns the table rows of an agent: a single row or, for a stack (`Runtime::Project`), a row for
/// each of its services.
fn agent_rows(agent: &ImportedAgent) -> Vec<Vec<String>> {
    let spec = &agent.spec;

    let workload = match &spec.runtime {
        Runtime::Program(program) => match &*program.command {
            [shell, option, line] if shell == "sh" && option == "-c" => line.clone(),
            command => command.join(" "),
        },
        Runtime::Builtin { .. } => "-".to_owned(),
        Runtime::Endpoint { port, url } => url.clone().unwrap_or_else(|| format!("port {port}")),
        Runtime::Project(project) => {
            let mut rows = Vec::new();
            for (name, service) in &project.services {
                let ports: Vec<&Port> = spec
                    .ports
                    .iter()
                    .filter(|port| service.ports.iter().any(|link| link.name == port.name))
                    .collect();
                rows.push(service_row(spec, name, service.image.clone(), &ports));
            }
            return rows;
        }
    };

    let ports: Vec<&Port> = spec.ports.iter().collect();
    vec![service_row(spec, &agent.service, workload, &ports)]
}

fn service_row(spec: &AgentSpec, service: &str, workload: String, ports: &[&Port]) -> Vec<String> {
    let replicas = if spec.replicas > 1 {
        format!(" ({})", spec.replicas)
    } else {
        String::new()
    };
    vec![service.to_owned(), format!("{}{replicas}", spec.name), workload, addresses(spec, ports)]
}

/// Lists the files, ports, secrets and privileges that an agent would get.
fn access_lines(agent: &ImportedAgent) -> Vec<String> {
    let service = clean(&agent.service);
    agent
        .access
        .iter()
        .map(|access| format!("  {service}: {}", clean(&access_text(access))))
        .collect()
}

pub(crate) fn access_text(access: &ImportAccess) -> String {
    match access {
        ImportAccess::UserFiles => "all files of the user that runs Covey".to_owned(),
        ImportAccess::Path { path, is_writable } => format!("{} {path}", mode(*is_writable)),
        ImportAccess::Volume { name, is_writable } => {
            format!("{} the volume {name}", mode(*is_writable))
        }
        ImportAccess::Command { line } => format!("runs {}", line.replace('\n', "\\n")),
        ImportAccess::Port { address, is_on_lan } => {
            let lan = if *is_on_lan { ", and to the local network" } else { "" };
            format!("opens {address} on every computer{lan}")
        }
        ImportAccess::Privilege { name } => name.clone(),
        ImportAccess::Secret { name } => format!("the secret {name}"),
        ImportAccess::Variable { name } => format!("the variable {name} of your shell"),
    }
}

fn mode(is_writable: bool) -> &'static str {
    if is_writable { "reads and writes" } else { "reads" }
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

/// Returns the addresses of an agent's `ports`, on the computer that runs it.
fn addresses(spec: &AgentSpec, ports: &[&Port]) -> String {
    let mut address_list = Vec::new();
    if ports.iter().any(|port| port.protocol.is_http()) {
        address_list.push(http_address(&spec.name));
    }
    for port in ports {
        if let Some(number) = port.published.or(port.tcp_number()) {
            address_list.push(format!("localhost:{number}"));
        }
    }

    if address_list.is_empty() {
        "-".to_owned()
    } else {
        address_list.join(", ")
    }
}
