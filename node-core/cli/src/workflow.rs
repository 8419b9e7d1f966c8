//! Implements `covey workflow`: starts, lists, shows and cancels workflows.
//!
//! A workflow is a set of steps that depend on each other, and that are undone after a failure.
//! The cluster runs the steps; this module only sends the requests and formats the responses.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::workflows::{
    StepState, StepView, WorkflowPhase, WorkflowRow, WorkflowView,
};
use covey_node::control::{CancelWorkflow, GetWorkflow, ListWorkflows, StartWorkflow};
use covey_types::{Name, event::Excerpt};

use crate::{
    CliError, CliResult,
    args::WorkflowVerb,
    client::Client,
    out::{Out, table},
    text,
};

/// How long each poll waits for the workflow to end before it returns the current steps.
const CHECK_INTERVAL_MS: u64 = 1_000;

pub(super) async fn run(client: &Client, out: &Out, verb: WorkflowVerb) -> CliResult<()> {
    match verb {
        WorkflowVerb::Start { file, wait } => {
            let workflow = StartWorkflow::read(&file)
                .map_err(|error| CliError::Usage(format!("{}: {error}", file.display())))?;
            client.request(&workflow).await?;

            if wait {
                return follow(client, out, workflow.name).await;
            }
            out.done(&format!("started {}", workflow.name));
        }
        WorkflowVerb::Ls => {
            client
                .show(out, &ListWorkflows {}, |workflows| workflow_table(workflows))
                .await?;
        }
        WorkflowVerb::Show { name } => {
            client
                .show(out, &GetWorkflow { name, wait_ms: None }, details)
                .await?;
        }
        WorkflowVerb::Cancel { name } => {
            client.request(&CancelWorkflow { name: name.clone() }).await?;
            out.done(&format!("cancelled {name}; its effects are being undone"));
        }
    }

    Ok(())
}

/// Waits for a workflow, and prints each step as it ends. Finally prints the whole workflow.
async fn follow(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let request = GetWorkflow { name, wait_ms: Some(CHECK_INTERVAL_MS) };
    let mut last_states = BTreeMap::new();

    let view = loop {
        let view = client.request(&request).await?;

        for step in &view.steps {
            let has_changed = last_states.insert(step.name.clone(), step.state) != Some(step.state);
            let is_pending =
                matches!(step.state, StepState::Waiting | StepState::Queued | StepState::Running);
            if has_changed && !is_pending {
                out.note(&format!("{}: {}", step.name, step_state_text(step)));
            }
        }

        if matches!(view.workflow.state, WorkflowPhase::Done | WorkflowPhase::Failed) {
            break view;
        }
    };

    out.result(&view, || details(&view));
    match view.workflow.state {
        WorkflowPhase::Failed => Err(CliError::Exit(1)),
        WorkflowPhase::Running | WorkflowPhase::Undoing | WorkflowPhase::Done => Ok(()),
    }
}

fn workflow_table(workflows: &[WorkflowRow]) -> String {
    if workflows.is_empty() {
        return "No workflows yet. Start one: covey workflow start FILE".to_owned();
    }

    let rows: Vec<_> = workflows.iter().map(workflow_cells).collect();
    table(&["NAME", "STATE", ">STEPS", "STARTED", ">TOOK", "REASON"], &rows)
}

fn workflow_cells(row: &WorkflowRow) -> Vec<String> {
    let state = if row.is_queued {
        "queued"
    } else {
        phase_label(row.state)
    };
    vec![
        row.name.to_string(),
        state.to_owned(),
        format!("{}/{}", row.ended, row.total),
        text::format_time(row.at),
        text::span(Duration::from_millis(row.elapsed_ms)),
        row.reason.as_ref().map_or("", Excerpt::as_str).to_owned(),
    ]
}

/// Formats one workflow, followed by the table of its steps.
fn details(view: &WorkflowView) -> String {
    let summary = workflow_table(std::slice::from_ref(&view.workflow));
    let rows: Vec<_> = view.steps.iter().map(step_cells).collect();
    let steps = table(&["STEP", "STATE", "NEEDS", "TASKS"], &rows);

    format!("{summary}\n\n{steps}")
}

fn step_cells(step: &StepView) -> Vec<String> {
    // A step that runs once for each item of a list may have a thousand tasks, so show only one.
    let tasks = match step.tasks.as_slice() {
        [] => String::new(),
        [only] => only.to_string(),
        [first, rest @ ..] => format!("{first} and {} more", rest.len()),
    };

    vec![step.name.clone(), step_state_text(step), step.needs.join(" "), tasks]
}

/// Formats a step's state, followed by its progress if it has several tasks, and by the reason if
/// it has failed.
fn step_state_text(step: &StepView) -> String {
    let state = match step.state {
        StepState::Waiting => "waiting",
        StepState::Queued => "queued",
        StepState::Running => "running",
        StepState::Done => "done",
        StepState::Failed => "failed",
        StepState::Skipped => "skipped",
        StepState::Undoing => "undoing",
        StepState::Undone => "undone",
        StepState::UndoFailed => "not undone",
    };
    let progress = match step.total {
        0 | 1 => String::new(),
        total => format!(" {}/{total}", step.ended),
    };
    let reason = step.reason.as_ref().map(|reason| format!(": {}", reason.as_str()));

    format!("{state}{progress}{}", reason.unwrap_or_default())
}

fn phase_label(phase: WorkflowPhase) -> &'static str {
    match phase {
        WorkflowPhase::Running => "running",
        WorkflowPhase::Undoing => "undoing",
        WorkflowPhase::Done => "done",
        WorkflowPhase::Failed => "failed",
    }
}
