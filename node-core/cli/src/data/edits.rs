//! Finds files that the user has edited in a stack's original folders, and sends them to the stack.
//!
//! The *original folders* are the folders that a stack mounts on the computer where it was
//! imported. While the stack runs on another computer, edits in those folders do not reach it.
//! `covey apply` and `covey data send` find such edits, and send them to the stack.

use covey_import::{ImportAction, ImportComparison};
use covey_node::control::{EditedFiles, EditsStep, GetStatus, ListEdits, SendEdits};
use covey_types::{Name, alert::ProblemKind};

use super::tables::count_with_noun;
use crate::{
    CliResult,
    client::{Client, MAX_TIMEOUT},
    out::Out,
};

/// Edited files that `covey apply` offers to send along with its plan, the list of changes that it
/// is about to make.
#[derive(Debug)]
pub(crate) struct PlannedEdits {
    /// Name and files of each stack that has edits.
    stacks: Vec<(Name, EditedFiles)>,
}

impl PlannedEdits {
    /// Asks the node for the edited files of each stack that exists already and is not removed by
    /// the plan. A failed request only prints a note.
    pub(crate) async fn find(client: &Client, out: &Out, comparison: &ImportComparison) -> Self {
        let mut stacks = Vec::new();
        for step in &comparison.steps {
            if !step.has_data || !matches!(step.action, ImportAction::Keep | ImportAction::Change) {
                continue;
            }

            let name = step.name.clone();
            match client
                .request_within(&ListEdits { name: name.clone() }, MAX_TIMEOUT)
                .await
            {
                Ok(Some(files)) => stacks.push((name, files)),
                Ok(None) => {}
                Err(error) => out.note(&format!("cannot look for edited files of {name}: {error}")),
            }
        }

        Self { stacks }
    }

    /// Returns the paragraphs that follow the description of the plan.
    pub(crate) fn describe(&self) -> String {
        let mut text = String::new();
        for (name, files) in &self.stacks {
            text.push_str("\n\n");
            text.push_str(&describe_planned_step(name, files));
        }
        text
    }

    /// Returns `true` if no stack has edited files.
    pub(crate) fn is_empty(&self) -> bool {
        self.stacks.is_empty()
    }

    /// Sends the edited files, except where a person has to choose between two versions.
    pub(crate) async fn send(&self, client: &Client, out: &Out) -> CliResult<()> {
        for (name, files) in &self.stacks {
            if matches!(files.step, EditsStep::Choose { .. }) {
                out.note(&format!("the edited files of {name} were not sent"));
                continue;
            }

            let request = SendEdits { name: name.clone() };
            let sent = client.request_within(&request, MAX_TIMEOUT).await?;
            if !out.json {
                out.line(&confirmation(name, &sent));
            }
        }

        Ok(())
    }
}

/// Implements `covey data send`.
pub(super) async fn send(client: &Client, out: &Out, name: Name) -> CliResult<()> {
    let files = client
        .request_within(&SendEdits { name: name.clone() }, MAX_TIMEOUT)
        .await?;
    out.result(&files, || format!("{}\n{}", confirmation(&name, &files), path_list(&files)));
    Ok(())
}

/// Warns in `covey show` if the stack's original folders are out of date, or have been edited.
pub(super) async fn print_originals(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    let status = client.request(&GetStatus {}).await?;
    for problem in status.all_problems() {
        if problem.kind != ProblemKind::OriginalsDiffer || problem.subject.agent() != Some(name) {
            continue;
        }

        out.line(&format!("{}. {}", problem.text, problem.detail));
        for remedy in &problem.remedies {
            out.line(&format!("  {}: {}", remedy.label, remedy.line));
        }
    }

    Ok(())
}

/// Describes what applying the plan would do with the edited files of a stack.
fn describe_planned_step(name: &Name, files: &EditedFiles) -> String {
    let heading = match &files.step {
        EditsStep::Restart => {
            format!("Restart {name}, because these files changed since its start")
        }
        EditsStep::Send => format!("Send these edited files to {name}, which restarts it"),
        EditsStep::Choose { reason } => format!(
            "The edited files can't be sent to {name}, because {reason}. Choose a version with \
             `covey data ls {name}`"
        ),
    };

    format!("{heading}:\n{}", path_list(files))
}

fn confirmation(name: &Name, files: &EditedFiles) -> String {
    format!("{name}: continues with {}", count_with_noun(files.total, "edited file"))
}

fn path_list(files: &EditedFiles) -> String {
    let mut lines: Vec<String> = files.paths.iter().map(|path| format!("  {path}")).collect();

    // The node reports only the first paths.
    let more = files.total.saturating_sub(lines.len() as u64);
    if more > 0 {
        lines.push(format!("  and {more} more"));
    }

    lines.join("\n")
}
