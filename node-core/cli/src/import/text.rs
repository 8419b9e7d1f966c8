//! Plan of an import as text.

use std::collections::BTreeSet;

use covey_import::{
    FileDiff, ImportAccess, ImportAction, ImportComparison, ImportNote, ImportNoteKind, ImportPlan,
    ImportStep, ImportSubject, ImportedAgent, http_address,
};
use covey_node::control::ImportOutcome;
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
    let steps: Vec<String> =
        comparison.steps.iter().flat_map(|step| step_lines(step, prune)).collect();
    if !steps.is_empty() {
        parts.push(format!("In the cluster:\n{}", steps.join("\n")));
    }
    let secrets =
        comparison.missing_secrets.iter().map(|name| format!("the secret {name} is not set"));
    let obstacles = comparison.obstacles.iter().cloned().chain(secrets);
    let obstacles: Vec<String> = obstacles.map(|text| format!("  {}", clean(&text))).collect();
    if !obstacles.is_empty() {
        parts.push(format!("Cannot be applied:\n{}", obstacles.join("\n")));
    }
    parts.join("\n\n")
}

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
        ImportAction::Remove if step.has_data => "is removed, with its data folder",
        ImportAction::Remove => "is removed",
    };

    let mut details = Vec::from_iter(step.question.clone());
    details.extend(diff_lines(&step.diffs));
    if !step.diffs.is_empty() && !step.changes.is_empty() {
        details.push("This also changes:".to_owned());
    }
    details.extend(step.changes.iter().map(ToString::to_string));

    let details = details.iter().map(|line| format!("    {}", clean(line)));
    [format!("  {}: {action}", label(step.subject, &step.name))]
        .into_iter()
        .chain(details)
        .collect()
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
    let line = |outcome: &ImportOutcome| {
        let result = match outcome.action {
            _ if outcome.error.is_some() => "failed",
            ImportAction::Add => "added",
            ImportAction::Change | ImportAction::Replace => "changed",
            ImportAction::Keep => "unchanged",
            ImportAction::Remove => "removed",
        };
        format!("{}: {result}", label(outcome.subject, &outcome.name))
    };
    let lines: Vec<String> = outcomes.iter().map(line).collect();
    if lines.is_empty() { "nothing to change".to_owned() } else { lines.join("\n") }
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
    let schedules = plan.schedules.iter().map(|schedule| {
        let command = schedule.job.as_ref().map(|job| job.command.join(" "));
        let work = command.or_else(|| Some(schedule.task.as_ref()?.method.clone()));
        vec![schedule.name.to_string(), schedule.cron.clone(), work.unwrap_or_default()]
    });
    if !plan.schedules.is_empty() {
        parts.push(table(&["SCHEDULE", "CRON", "RUNS"], &schedules.collect::<Vec<_>>()));
    }
    parts.extend(plan.agents.iter().filter_map(super::adopt::describe));
    parts.extend(plan.agents.iter().filter_map(crate::data::mounts::plan_text));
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

/// Returns the row of an agent, or a row for each service of a project.
fn agent_rows(agent: &ImportedAgent) -> Vec<Vec<String>> {
    let spec = &agent.spec;
    let replicas = if spec.replicas > 1 { format!(" ({})", spec.replicas) } else { String::new() };
    let row = |service: &str, workload: String, ports: Vec<&Port>| {
        vec![
            service.to_owned(),
            format!("{}{replicas}", spec.name),
            workload,
            addresses(spec, &ports),
        ]
    };
    let workload = match &spec.runtime {
        Runtime::Program(program) => match &*program.command {
            [shell, option, line] if shell == "sh" && option == "-c" => line.clone(),
            command => command.join(" "),
        },
        Runtime::Builtin { .. } => "-".to_owned(),
        Runtime::Endpoint { port, url } => url.clone().unwrap_or_else(|| format!("port {port}")),
        Runtime::Project(project) => {
            let rows = project.services.iter().map(|(name, service)| {
                let is_own = |port: &&Port| service.ports.iter().any(|link| link.name == port.name);
                row(name, service.image.clone(), spec.ports.iter().filter(is_own).collect())
            });
            return rows.collect();
        }
    };
    vec![row(&agent.service, workload, spec.ports.iter().collect())]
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
        ImportAccess::Command { line } => format!("runs {}", line.replace('\n', "\\n")),
        ImportAccess::Port { address, is_on_lan } => {
            let lan = if *is_on_lan { ", and to the local network" } else { "" };
            format!("opens {address} on every computer{lan}")
        }
        ImportAccess::Privilege { name } => name.clone(),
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

/// Returns the addresses of an agent's `ports`, on the computer that runs it.
fn addresses(spec: &AgentSpec, ports: &[&Port]) -> String {
    let http = ports.iter().any(|port| port.protocol.is_http()).then(|| http_address(&spec.name));
    let numbers = ports.iter().filter_map(|port| port.published.or(port.tcp_number()));
    let address_list: Vec<String> =
        http.into_iter().chain(numbers.map(|number| format!("localhost:{number}"))).collect();
    if address_list.is_empty() { "-".to_owned() } else { address_list.join(", ") }
}
